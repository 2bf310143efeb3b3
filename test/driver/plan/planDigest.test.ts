import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { UNKNOWN } from '../../../operations/src/lifecycle/diff';
import type { ResourceChange } from '../../../driver/engine/pulumi/changes';
import { planDigest, isVmFullyKnown } from '../../../driver/plan/planDigest';
import { VM_TYPE } from '../../../driver/engine/state/state';

describe('driver/plan/planDigest: whether the policies have checked all of a node', () => {
  let directory: string;
  const stack = () => ({ name: 'lab', workspace: { workDir: directory } }) as unknown as Stack;
  const write = (name: string, text: string) => {
    writeFileSync(join(directory, name), text);
  };

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'prox-ops-digest-'));
    write('Pulumi.yaml', 'name: prox-ops\n');
    write('Pulumi.lab.yaml', 'config: {}\n');
  });

  afterEach(() => {
    rmSync(directory, { recursive: true });
  });

  it('is the same when nothing has changed', () => {
    assert.equal(planDigest(stack()), planDigest(stack()));
  });

  for (const file of ['Pulumi.yaml', 'Pulumi.lab.yaml', 'Pulumi.lab.policies.json'])
    it(`changes with ${file}`, () => {
      const before = planDigest(stack());
      write(file, '# edited\n');
      assert.notEqual(planDigest(stack()), before);
    });

  it('does not change with the file of another stack', () => {
    const before = planDigest(stack());
    write('Pulumi.prod.yaml', 'config: {}\n');
    assert.equal(planDigest(stack()), before);
  });

  it('does not count a VM as checked when the preview had an unknown value', () => {
    const vm = (inputs: Record<string, unknown>): ResourceChange => ({
      urn: 'urn:pulumi:lab::prox-ops::x::w1-vm',
      type: VM_TYPE,
      name: 'w1-vm',
      ops: ['replace'],
      after: inputs,
    });
    assert.equal(isVmFullyKnown([vm({ clone: { vmId: 9001 } })]), true);
    assert.equal(isVmFullyKnown([vm({ clone: { vmId: UNKNOWN } })]), false);
  });
});
