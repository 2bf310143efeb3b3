import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import type { Change } from '../../../driver/engine/changes';
import { OWN_PACK } from '../../../driver/engine/policyPacks';
import { NODE_READY_TYPE } from '../../../driver/engine/state';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import { enforceChangePolicies } from '../../../driver/policyCheck/enforce';
import type { RunEvent } from '../../../driver/run/events';
import { policyRefusal } from '../../../driver/plan/rollPlan';

const W1 = { name: 'w1', action: 'replace' } as PlannedNode;
const [before, after] = [{ release: { kubernetes: 'v1.34.2' } }, { release: { kubernetes: 'v1.34.1' } }];
const DOWNGRADE: Change = {
  urn: 'gate',
  type: NODE_READY_TYPE,
  name: 'gate',
  node: 'w1',
  ops: ['replace'],
  before,
  after,
};
const NEW_SECRETS: Change = {
  urn: 'secrets',
  type: 'talos:machine/secrets:Secrets',
  name: 'secrets',
  ops: ['replace'],
};

describe('the change policies in a command that changes the cluster', () => {
  let workDir: string;

  beforeEach(() => {
    workDir = mkdtempSync(join(tmpdir(), 'prox-ops-enforce-'));
    copyFileSync(join(__dirname, '../../simulation/stack.yaml'), join(workDir, 'Pulumi.home.yaml'));
  });
  afterEach(() => rmSync(workDir, { recursive: true }));

  function configure(config: object): void {
    writeFileSync(join(workDir, 'Pulumi.home.policies.json'), JSON.stringify(config));
  }

  /** @returns the subjects of its notices. */
  async function enforce(change: Change, nodes = [W1], policyPacks = [OWN_PACK]): Promise<string[]> {
    const subjects: string[] = [];
    const log = { emit: (event: RunEvent) => void (event.type === 'notice' && subjects.push(event.subject)) };
    const stack = { name: 'home', workspace: { workDir, envVars: {} } } as Stack;
    await enforceChangePolicies(
      { stack, log, policyPacks },
      { nodes: [W1], prepare: [], remaining: [], changes: [change] },
      nodes,
    );
    return subjects;
  }

  it('stop it with exit code 2, unless they are skipped or advisory', async () => {
    await assert.rejects(enforce(NEW_SECRETS), { exitCode: 2, message: /cluster-identity-kept/ });
    assert.deepEqual(await enforce(NEW_SECRETS, [W1], []), []);
    configure({ 'cluster-identity-kept': 'advisory' });
    assert.deepEqual(await enforce(NEW_SECRETS), ['policy cluster-identity-kept']);
  });

  it('warn of a downgrade, and refuse it if the stack configures that policy', async () => {
    assert.deepEqual(await enforce(DOWNGRADE), ['policy no-downgrade']);
    configure({ 'no-downgrade': 'mandatory' });
    await assert.rejects(enforce(DOWNGRADE), /no-downgrade: w1: Kubernetes would be downgraded from v1\.34\.2 /);
  });

  it('allow a rollback, and ignore nodes that the command does not change', async () => {
    configure({ 'no-downgrade': 'mandatory' });
    assert.deepEqual(await enforce(DOWNGRADE, [{ ...W1, action: 'roll back' }]), []);
    assert.deepEqual(await enforce(DOWNGRADE, []), []);
  });
});

describe('the refusal by policies', () => {
  it('names a cause once, with all nodes that have it', () => {
    const violation = (node: string, cause: string) =>
      ({
        policy: 'p',
        description: '',
        level: 'mandatory',
        message: `${node}: ${cause}`,
        urn: undefined,
        node,
      }) as const;
    const { message } = policyRefusal('home', [
      violation('w1', 'Off.'),
      violation('w2', 'Off.'),
      violation('w2', 'Big.'),
    ]);
    assert.match(message, /2 policy violations:\n {2}p: w1 and w2: Off\.\n {2}p: w2: Big\.\n/);
  });
});
