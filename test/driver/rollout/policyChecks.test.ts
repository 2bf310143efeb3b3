import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { OWN_PACK } from '../../../driver/engine/policyPacks/policyPacks';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import { planDigest } from '../../../driver/plan/planDigest';
import { basisOf, type Run, startRun } from '../../../driver/rollout/common/run';
import { policyPacksFor } from '../../../driver/rollout/common/update';

const OTHER = '/packs/company';

function nodes(known: boolean, ...names: string[]): PlannedNode[] {
  return names.map((name) => ({ name, known }) as PlannedNode);
}

describe('driver: when the policies check a node', () => {
  let directory: string;
  let run: Run;

  const edit = (text: string): void => writeFileSync(join(directory, 'Pulumi.lab.yaml'), text);

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'prox-ops-policies-'));
    edit('config: {}\n');
    const stack = { name: 'lab', workspace: { workDir: directory } } as unknown as Stack;
    const session = { log: undefined as never, runId: 'run', holder: 'me', signal: new AbortController().signal };
    const basis = basisOf({ planDigest: planDigest(stack), programDigest: '' }, [], 'checked');
    run = startRun({ ...session, stack, policyPacks: [OWN_PACK, OTHER] }, {}, basis);
  });

  afterEach(() => {
    rmSync(directory, { recursive: true });
  });

  it('does not run our own pack again for a node that the plan has checked', () => {
    assert.deepEqual(policyPacksFor(run, nodes(true, 'w1')), [OTHER]);
  });

  it('runs it again when a value of the node was unknown', () => {
    assert.deepEqual(policyPacksFor(run, [...nodes(true, 'w1'), ...nodes(false, 'w2')]), [OWN_PACK, OTHER]);
  });

  it('runs it again when someone has edited the stack file during the run', () => {
    edit('config: { edited: true }\n');
    assert.deepEqual(policyPacksFor(run, nodes(true, 'w1')), [OWN_PACK, OTHER]);
  });
});
