import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { destroy, NO_CONSENTS, waitForStackLock } from '../../../driver/engine/pulumi/engine';
import { changeEntries } from '../../../driver/engine/repairs/repairs';
import type { StateEntry } from '../../../driver/engine/state/deployment';
import { StackView } from '../../../driver/engine/view';
import { stackInMemory } from '../../support/stackInMemory';

describe('a view of a stack', () => {
  const entry = (name: string): StateEntry => ({
    urn: `urn:pulumi:home::prox-ops::pulumi:pulumi:Stack::${name}`,
    type: 'pulumi:pulumi:Stack',
    custom: false,
  });
  const report = (): void => undefined;
  let stack: Stack;
  let entries: () => StateEntry[];
  let view: StackView;
  const seen = async (): Promise<number> => (await view.state()).wholeStack().length;

  beforeEach(async () => {
    [stack, entries] = stackInMemory({ version: 3, deployment: { resources: [entry('first')] } });
    view = new StackView(stack);
    assert.equal(await seen(), 1);
  });

  it('reads the state once, and a new view reads it again', async () => {
    entries().push(entry('of another run'));
    assert.equal(await seen(), 1);
    view = new StackView(stack);
    assert.equal(await seen(), 2);
  });

  it('never answers with the state from before a repair', async () => {
    await changeEntries(stack, { report }, (all) => [...all, entry('repaired')]);
    assert.equal(await seen(), 2);
  });

  it('never answers with the state from before a wait for the lock', async () => {
    entries().push(entry('of the run that held it'));
    await waitForStackLock(stack, report);
    assert.equal(await seen(), 2);
  });

  it('never answers with the state from before or during a run of the engine, also if that has failed', async () => {
    const { ports } = stack as unknown as { ports: object };
    Object.assign(ports, { installPlugins: async () => undefined, deps: { env: {} } });
    Object.assign(ports, { readStackFile: () => Promise.reject(new Error('not needed')) });
    stack.destroy = async () => {
      await seen();
      entries().pop();
      throw new Error('a later resource has failed');
    };
    await assert.rejects(destroy(stack, NO_CONSENTS, report));
    assert.equal(await seen(), 0);
  });
});

describe('the readers of the state', () => {
  it('are at most 15 files: the others get a view, or the state itself', () => {
    const cwd = join(__dirname, '../../..');
    const files = execFileSync('grep', ['-rl', 'readState(', 'driver'], { cwd, encoding: 'utf8' }).trim().split('\n');
    assert.ok(files.length <= 15, files.join('\n'));
  });
});
