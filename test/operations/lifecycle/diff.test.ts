import assert from 'node:assert/strict';
import { UpdateMemory } from '../../../operations/src/lifecycle/updateMemory';
import {
  announceReplacement,
  diffStep as diffBracket,
  diffIdentity,
  UNKNOWN,
} from '../../../operations/src/lifecycle/diff';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';
import type { LifecycleStep, LifecycleInputs } from '../../../operations/src/runtime/contract/contract';
import { World } from '../support/world';

describe('the diff of a lifecycle resource', () => {
  const inputs = (node: string, change: Partial<LifecycleInputs> = {}): LifecycleInputs => ({
    ...new World().inputs(node),
    ...change,
  });

  let calls = 0;
  const processes = { endWithEngine: () => void (calls += 1), engineDestroys: () => false };
  const diff = (step: LifecycleStep, olds: LifecycleInputs, news: LifecycleInputs) =>
    diffBracket(step, olds, news, processes, process.env, memory);

  let memory: UpdateMemory;
  beforeEach(() => void (memory = new UpdateMemory()));

  it('makes the provider process end with its engine', () => {
    calls = 0;
    diff('drain', inputs('w1'), inputs('w1'));
    assert.equal(calls, 1);
  });

  it('replaces it only if its VM is replaced', () => {
    const olds = inputs('w1');
    for (const [change, changes, replaces] of [
      [{}, false, []],
      [{ release: { ...olds.release, talos: 'v1.14.0' } }, true, []],
      [{ vm: UNKNOWN }, true, ['vm']],
    ] as const)
      assert.deepEqual(diff('drain', olds, { ...olds, ...change }), { changes, replaces, deleteBeforeReplace: true });
  });

  it('ignores the results of a join', () => {
    const olds = { ...inputs('w1'), found: { checks: '7/7' } };
    assert.equal(diff('turn', olds, inputs('w1', { settings: olds.settings })).changes, false);
  });

  it('refuses the only control plane in an update without prox-ops', () => {
    const olds = new World(['c1']).inputs('c1');
    const replace = (env: Record<string, string>) =>
      diffBracket('turn', olds, { ...olds, vm: UNKNOWN }, processes, env, memory).replaces;
    assert.throws(() => replace({}), /c1 is the only control plane.*\n.*npx prox-ops roll$/);
    assert.deepEqual(replace(runEnvironment({ preview: { planOnly: true } })), ['vm']);
  });

  it('refuses a second node in one update, with the next command', () => {
    const turn = (node: string): unknown => diff('turn', inputs(node), inputs(node, { vm: UNKNOWN }));
    turn('w1');
    turn('w1');
    assert.throws(() => turn('w2'), /w1 and w2\.\n.*npx prox-ops roll$/);
  });

  it('refuses another Kubernetes version for a second node in one update', () => {
    const olds = inputs('w1');
    const turn = (node: string): unknown =>
      diff('turn', inputs(node), inputs(node, { release: { ...olds.release, kubernetes: 'v1.36.4' } }));
    turn('w1');
    assert.throws(() => turn('w2'), /w1 and w2\.\n.*npx prox-ops roll$/);
  });

  it('checks this only for the first step of a node', () => {
    for (const node of ['w1', 'w2']) diff('drain', inputs(node), inputs(node, { vm: UNKNOWN }));
  });

  it('refuses a node that would be deleted without the LINSTOR guard', () => {
    const guarded = { ...inputs('w1'), macs: [] };
    const unguarded = { ...guarded, settings: { ...guarded.settings, linstorGuardEnabled: false } };
    const replaced = (olds: LifecycleInputs) => diff('evacuation', olds, { ...olds, vm: UNKNOWN });
    assert.equal(diffIdentity(guarded, guarded, processes, memory).changes, false);
    replaced(guarded);
    assert.equal(diffIdentity(unguarded, guarded, processes, memory).changes, true);
    assert.equal(diff('evacuation', unguarded, guarded).changes, true);
    assert.throws(() => replaced(unguarded), /w1 .*LINSTOR guard/);
    replaced(inputs('w2'));
  });

  it('refuses a direct update that would also destroy unreferenced disks', () => {
    const old = inputs('w1');
    delete old.deletesOnlyItself;
    assert.throws(() => diff('turn', old, { ...old, vm: UNKNOWN }), /w1 .*unreferenced disks/);
    assert.equal(diff('turn', old, { ...old, deletesOnlyItself: true }).changes, true, 'an update in place stores it');
  });

  it('refuses another role, for which Talos would reboot the machine at once', () => {
    const worker = { ...inputs('w1'), macs: [] };
    const promoted = { ...worker, node: { ...worker.node, role: 'controlplane' as const } };
    assert.throws(() => diffIdentity(worker, promoted, processes), /w1 .*from worker to controlplane.*\nNext: remove/);
    assert.equal(diffIdentity(worker, { ...worker, node: UNKNOWN as never }, processes).changes, true);
  });

  it('allows several nodes in the preview for a plan', () => {
    announceReplacement('w1', memory.changed, runEnvironment({ preview: { planOnly: true } }));
    announceReplacement('w2', memory.changed, runEnvironment({ preview: { planOnly: true } }));
  });

  it('allows every node in the destroy of the whole cluster', () => {
    const destroys = { ...processes, engineDestroys: () => true };
    const env = { PROX_OPS_TEARDOWN: 'test' };
    const deleted = (node: string) =>
      diffBracket('turn', inputs(node), inputs(node, { vm: UNKNOWN }), destroys, env, memory).replaces;
    for (const node of ['w1', 'w2']) assert.deepEqual(deleted(node), ['vm']);
  });

  it('refuses a second node even if the variable of a destroy is still set in the shell', () => {
    const turn = (node: string): unknown =>
      diffBracket(
        'turn',
        inputs(node),
        inputs(node, { vm: UNKNOWN }),
        processes,
        { PROX_OPS_TEARDOWN: 'test' },
        memory,
      );
    turn('w1');
    assert.throws(() => turn('w2'), /w1 and w2/);
  });
});
