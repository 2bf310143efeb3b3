import assert from 'node:assert/strict';
import {
  editStack,
  generations,
  objectIds,
  powerCut,
  registered,
  release,
  rollAt,
  talosVersions,
} from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { rawStack } from '../support/stack-files';

const ONLY = 'k8s-ctrl-1';
const STRATEGY = ['config', 'prox-ops:rollout', 'strategy'];
const NODES = [ONLY, 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];

/** No other machine has the data of etcd. */
describe('a cluster with one control plane on the real engine', () => {
  let engine: EngineLab;

  before(async () => {
    engine = await EngineLab.start({ base: 163, nodes: NODES, rollout: { healthPasses: 1, nodeReadyTimeout: 120 } });
    // Its VM is shut down before it is deleted, and the Kubernetes API with it.
    editStack(engine, (document, nodes) => document.setIn([...nodes, ONLY, 'hardware', 'dataDisk'], 10));
    await release(engine, 'v1.12.4');
    await succeeds('up');
  });

  after(async () => {
    await engine?.close();
  });

  async function succeeds(...args: string[]): Promise<string> {
    const { code, output } = await engine.proxOps(...args);
    assert.equal(code, 0, output);
    return output;
  }

  it('is not replaced in a CI job, as the plan shows', async () => {
    setMemory(6144);
    for (const command of [['plan'], ['roll', '--yes']]) {
      const { code, output } = await engine.proxOpsWith({ CI: 'true' }, ...command);
      assert.equal(code, 2, output);
      assert.match(output, /runs in a CI job/);
    }
    editStack(engine, (document, nodes) => document.deleteIn([...nodes, ONLY, 'hardware', 'memory']));
    editStack(engine, (document) => document.deleteIn(STRATEGY));
  }).timeout(600_000);

  it('rolls it back if the API server of its new VM never starts', async () => {
    const objects = await objectIds(engine);
    await release(engine, 'v1.13.0');
    engine.lab.faults.set('api-server-crashes', ONLY, 1);
    const options = ['--nodes', ONLY, '--strategy', 'replace', '--set', 'rollout.nodeReadyTimeout=45'];
    const { code, output } = await engine.proxOps('roll', '--yes', ...options);
    assert.equal(code, 3, output);
    assert.equal(talosVersions(engine)[ONLY], 'v1.12.4');
    assert.deepEqual(await objectIds(engine), objects);
    await succeeds('rollback', ONLY, '--clear');
  });

  it('upgrades it in place to a minor release', async () => {
    const built = generations(engine);
    await release(engine, 'v1.13.0');
    const output = await succeeds('roll', '--yes', '--nodes', ONLY);
    assert.match(output, /the Kubernetes API/);
    assert.equal(talosVersions(engine)[ONLY], 'v1.13.0');
    assert.deepEqual(generations(engine), built);
    assert.deepEqual(await registered(engine), NODES);
  });

  /** With the strategy that gives it a new VM for that. */
  function setMemory(memory: number): void {
    editStack(engine, (document) => document.setIn(STRATEGY, 'replace'));
    editStack(engine, (document, nodes) => document.setIn([...nodes, ONLY, 'hardware', 'memory'], memory));
  }

  function memoryOf(node: string): number {
    const vm = engine.lab.status().vms.find(({ name }) => name === node);
    return (engine.lab.parts.proxmox.hardware(vm?.vmid ?? 0)?.memory ?? 0) / 2 ** 20;
  }

  it('refuses a plain pulumi up that would replace it', async () => {
    const built = generations(engine);
    setMemory(12_288);
    const { code, output } = await engine.pulumi(['up', '--yes']);
    assert.notEqual(code, 0, output);
    assert.match(output, /found that it is the only one\. Nothing was changed\. Next: npx prox-ops roll/);
    assert.deepEqual(generations(engine), built);
  });

  it('replaces it, and every Kubernetes object keeps its UID', async () => {
    const built = generations(engine);
    const objects = await objectIds(engine);
    const output = await succeeds('roll', '--yes', '--nodes', ONLY);
    assert.match(output, /until its new VM has restored etcd from a snapshot/);
    assert.deepEqual(generations(engine), { ...built, [ONLY]: generations(engine)[ONLY] });
    assert.equal(memoryOf(ONLY), 12_288);
    assert.deepEqual(await objectIds(engine), objects);
    await succeeds('health');
  });

  it('gets another VM, with the steps of the manual, if its new API server never starts', async () => {
    const objects = await objectIds(engine);
    setMemory(13_312);
    engine.lab.faults.set('api-server-crashes', ONLY, 1);
    const failed = await engine.proxOps('roll', '--yes', '--nodes', ONLY, '--set', 'rollout.nodeReadyTimeout=20');
    assert.equal(failed.code, 4, failed.output);
    const { name } = rawStack(engine.stackFile).cluster as { name: string };
    await succeeds('snapshot', `.prox-ops/snapshots/etcd-${name}-${ONLY}-for-next-vm.db`);
    const { vmid } = engine.lab.status().vms.find((vm) => vm.name === ONLY) ?? assert.fail();
    engine.lab.parts.proxmox.byHand.stop(vmid);
    engine.lab.parts.proxmox.byHand.remove(vmid);
    assert.match(await succeeds('roll', '--yes', '--nodes', ONLY), /kubelet of k8s-work-1: restarted/);
    assert.deepEqual(await objectIds(engine), objects);
  });

  for (const [index, phase] of (['create VM', 'join'] as const).entries()) {
    it(`continues after a kill in the phase ${phase}`, async () => {
      const objects = await objectIds(engine);
      setMemory(14_336 + 2048 * index);
      const { driver, finished } = await rollAt(engine, ONLY, phase);
      powerCut(driver);
      await finished;
      // The workers still have the release from before.
      await succeeds('roll', '--yes', '--nodes', ONLY);
      assert.deepEqual(await objectIds(engine), objects);
      await succeeds('health');
      const replaced = generations(engine);
      assert.match(await succeeds('roll', '--yes', '--nodes', ONLY), /nothing to do/);
      assert.deepEqual(generations(engine), replaced);
    });
  }
});
