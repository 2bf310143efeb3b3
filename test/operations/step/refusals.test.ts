import assert from 'node:assert/strict';
import { KubernetesUnreachable } from '../../../operations/src/clients/kubernetes';
import { verifySnapshot } from '../../../operations/src/etcd/snapshot';
import { lifecycleProvider } from '../../../operations/src/lifecycle/providers';
import { continueStep, removeNode } from '../../../operations/src/lifecycle/steps';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';
import { findingsAbout } from '../../../operations/src/runtime/findings/finding';
import { Refusal, refuseBlockers } from '../../../operations/src/runtime/findings/refusal';
import { onHost } from '../../../operations/src/runtime/findings/ways';
import { requirePermission } from '../../../operations/src/step/permitted';
import { expectWithin, type Step } from '../../../operations/src/step/step';
import { splitData, prepareForEngine } from '../../../operations/src/runtime/findings/throughEngine';
import { expectStepError } from '../support/expectStepError';
import { World } from '../support/world';

const { blocker, warning } = findingsAbout('proxmox');

describe('the findings of a refusal', () => {
  let world: World;
  beforeEach(() => void (world = new World()));

  const codesOf = ({ findings }: Refusal) => findings.map(({ code, object }) => `${code}: ${object}`);
  const hasCodes =
    (...codes: string[]) =>
    (error: unknown) => {
      assert.ok(error instanceof Refusal);
      assert.deepEqual(codesOf(error), codes);
      return true;
    };

  async function codesOfStep(act: (step: Step) => Promise<void>): Promise<string[]> {
    const { ctx, deps } = world.run('run-1');
    return codesOf(
      (await expectStepError(world.clock.run(continueStep('drain', world.inputs('w1'), act, ctx, deps)))).refusal,
    );
  }

  /** What the driver reads from the message that the engine passes on. */
  async function throughEngine(): Promise<Refusal | undefined> {
    const { ctx, deps } = world.run('run-1');
    const provider = lifecycleProvider('turn', ctx, { ...deps, env: runEnvironment({ command: { name: 'roll' } }) });
    const { message } = await expectStepError(world.clock.run(provider.delete('w1/turn', world.inputs('w1'))));
    return splitData(message).stopped?.refusal;
  }

  it('reach the driver each with its code, subject, edits and commands', async () => {
    const blockers = [
      blocker('vm-locked', { object: 'VM 1', message: 'A.', next: onHost('unlock it', 'pve1', ['qm', 'unlock', 1]) }),
      blocker('vm-moved', { object: 'w1', message: 'B.', next: { text: 'C.', edits: [{ key: 'a.b', value: 1 }] } }),
    ];
    world.proxmox.vm = async () =>
      void refuseBlockers([...blockers, warning('vm-in-backup', { object: 'x', message: 'D.' })]);
    assert.deepEqual((await throughEngine())?.findings, blockers);
  });

  it('have the command that removes the protection of a VM', async () => {
    const vm = world.proxmox.vm.bind(world.proxmox);
    world.proxmox.vm = async (id) => {
      const found = await vm(id);
      return found && { ...found, config: { ...found.config, protection: 1 }, protected: true };
    };
    const [{ code, subject, next } = {}] = (await throughEngine())?.findings ?? [];
    assert.deepEqual(
      [code, subject, next?.host, next?.command],
      ['vm-protected', { kind: 'vm', name: '8011' }, 'pve1', ['qm', 'set', '8011', '--protection', '0']],
    );
  });

  it('reach the driver from a hook or a guard, too, while a direct update gets only the sentences', () => {
    const thrown = (): string => {
      const refusal = new Refusal([blocker('vm-locked', { object: 'VM 1', message: 'A.', next: { text: 'b' } })]);
      prepareForEngine(refusal);
      return refusal.message;
    };
    assert.equal(thrown(), 'A.\nNext: b');
    const { env } = process;
    process.env = runEnvironment({ command: { name: 'up' } });
    try {
      const { message, findings } = splitData(`before hook "x" failed: ${thrown()}`);
      assert.deepEqual(
        [message, findings.map(({ code }) => code)],
        ['before hook "x" failed: A.\nNext: b', ['vm-locked']],
      );
    } finally {
      process.env = env;
    }
  });

  it('say whether a request has failed or got no answer', async () => {
    assert.deepEqual(await codesOfStep(() => Promise.reject(new Error('no'))), ['step-failed: node w1']);
    assert.deepEqual(await codesOfStep(() => Promise.reject(new KubernetesUnreachable('no'))), [
      'unreachable: node w1',
    ]);
  });

  it('say that a wait has timed out', async () => {
    const wait = { failure: 'It did not happen', timeout: 5, look: async () => ({ waiting: 'not yet' }) };
    assert.deepEqual(await codesOfStep((step) => expectWithin<void>(step, wait)), ['step-timed-out: node w1']);
  });

  it('name the VM that keeps a node from being removed', async () => {
    const { ctx, deps } = world.run('run-1');
    const { refusal } = await expectStepError(world.clock.run(removeNode(world.inputs('w1'), ctx, deps)));
    assert.deepEqual(codesOf(refusal), ['machine-still-runs: VM 8011']);
  });

  it('name the node for which the plan allows less', () =>
    assert.throws(() => requirePermission('w1', 'delete', { upTo: 'drain' }), hasCodes('not-planned: node w1')));

  it('say that a file is no etcd snapshot', () =>
    assert.rejects(verifySnapshot(__filename), hasCodes('etcd-snapshot-failed: etcd snapshot')));
});
