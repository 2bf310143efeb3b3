import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { cordoned, editStack, generations, killAt, planMove, registered, runUntil } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { placeOnlyCopy, replicasByNode } from '../../support/linstor-replicas';
import { testNetwork } from '../../support/network';
import { outcomesOf, phaseOf } from '../../support/run-events';

/**
 * Every change of the stack file's nodes uses the lifecycle steps of a replacement. Needs three control planes and four workers, among
 * them k8s-work-2 and k8s-work-5. Leaves a healthy cluster with one control plane, and with k8s-work-20 instead of k8s-work-5.
 */
export function testMembership(engine: EngineLab, base: number, nodes: string[]): void {
  describe('whose nodes are moved, removed and added', () => {
    const address = testNetwork(base).map('10.20.67.199');

    it('returns a worker to service after Ctrl-C during the change of its address', async () => {
      const before = generations(engine);
      editStack(engine, (document, path) => document.setIn([...path, 'k8s-work-5', 'address'], address));
      const { driver, finished } = await runUntil(engine, phaseOf('k8s-work-5', 'drain'), 'roll', '--yes');
      driver.kill('SIGINT');
      const stopped = await finished;
      assert.equal(stopped.code, 130, stopped.output);
      assert.deepEqual(generations(engine), before);
      assert.equal(await cordoned(engine, 'k8s-work-5'), false);
      await assertInvariants(engine);
    });

    it('gives that worker its address, and moves another one to another host after its replicas have left', async () => {
      const before = vm('k8s-work-2')?.host;
      planMove(engine, 'k8s-work-2');
      assert.deepEqual(await roll(), { 'k8s-work-2': 'replaced', 'k8s-work-5': 'replaced' });
      assert.equal(machine('k8s-work-5')?.address, address);
      assert.notEqual(vm('k8s-work-2')?.host, before);
      assert.ok(ready('k8s-work-2') && ready('k8s-work-5'));
    });

    it('returns a worker to service after Ctrl-C during its removal', async () => {
      take('k8s-work-5');
      const { driver, finished } = await runUntil(engine, phaseOf('k8s-work-5', 'drain'), 'roll', '--yes');
      driver.kill('SIGINT');
      const stopped = await finished;
      assert.equal(stopped.code, 130, stopped.output);
      assert.equal(await cordoned(engine, 'k8s-work-5'), false);
      await assertInvariants(engine);
    });

    it('removes a worker from Proxmox, Kubernetes and LINSTOR, also after two interrupted attempts', async () => {
      const node = 'k8s-work-5';
      take(node);

      await killBeforeDelete(node);
      // The state has none of its lifecycle steps any more, and LINSTOR uses the node again.
      await placeOnlyCopy(base, 'photos', node);
      const bare = await engine.pulumi(['up', '--yes', '--skip-preview']);
      assert.notEqual(bare.code, 0, bare.output);
      assert.match(bare.output, /k8s-work-5.*interrupted.*last check/);
      const up = await engine.proxOps('up');
      assert.equal(up.code, 2, up.output);
      assert.match(up.output, /would remove k8s-work-5\./);
      assert.ok(vm(node));
      await rollWithLostConnection(node);
      const aborted = await engine.proxOps('abort', node);
      assert.equal(aborted.code, 4, aborted.output);
      assert.match(aborted.output, /k8s-work-5.*removed/);
      await roll();
      assert.equal(vm(node), undefined);
      assert.deepEqual(await registered(engine), without(node));
      assert.ok(!engine.lab.status().linstor.nodes.some(({ name }) => name === node));
      assert.ok([...(await replicasByNode(base)).values()].flat().includes('photos'));
    });

    it('shrinks three control planes to one, one etcd member at a time', async () => {
      take('k8s-ctrl-3');
      take('k8s-ctrl-2');
      await roll();
      assert.deepEqual(voters(), ['k8s-ctrl-1']);
      assert.deepEqual(await registered(engine), without('k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-5'));
    });

    it('adds a worker with up, and touches no other node', async () => {
      const [node, before] = ['k8s-work-20', generations(engine)];
      const entry = { role: 'worker', vmId: 8020, host: 'baldar', address: testNetwork(base).map('10.20.67.50') };
      editStack(engine, (document, path) => document.setIn([...path, node], entry));
      await engine.exits(0, 'up');
      assert.ok(ready(node));
      assert.deepEqual({ ...generations(engine), [node]: 0 }, { ...before, [node]: 0 });
    });
  });

  function without(...removed: string[]): string[] {
    return nodes.filter((name) => !removed.includes(name));
  }

  function take(node: string): void {
    editStack(engine, (document, path) => {
      document.deleteIn([...path, node]);
    });
  }

  async function roll(): Promise<Record<string, string>> {
    const stdout = await engine.exits(0, 'roll', '--yes', '--json');
    await assertInvariants(engine);
    return outcomesOf({ stdout });
  }

  /** Kills a roll between the last check and the end of the VM. The check has shut the VM down, and its host starts it again. */
  async function killBeforeDelete(node: string): Promise<void> {
    const { site, byHand } = engine.lab.parts.proxmox;
    const vmid = vm(node)?.vmid ?? assert.fail();
    const { durations } = engine.lab.world;
    const usual = durations.destroy;
    // If Proxmox begins to delete the VM before the kill, its task is interrupted before it has done anything.
    durations.destroy = 3_600_000;
    try {
      await killAt(engine, phaseOf(node, 'delete VM'), 'roll', '--yes');
      await engine.pulumiSucceeds('cancel', '--yes');
    } finally {
      durations.destroy = usual;
      for (const { upid } of site.tasks.active('qmdestroy', vmid)) site.tasks.stop(upid);
    }
    assert.equal(vm(node)?.running, false);
    byHand.start(vmid);
    const isOnline = () =>
      engine.lab.status().linstor.nodes.some((one) => one.name === node && one.status === 'ONLINE');
    while (!ready(node) || !isOnline()) await sleep(200);
  }

  /** Runs a roll whose connection to Proxmox fails while the VM is being deleted. */
  async function rollWithLostConnection(node: string): Promise<void> {
    const { finished } = await runUntil(engine, phaseOf(node, 'delete VM'), 'roll', '--yes');
    engine.lab.faults.set('proxmox-500');
    const { code, output } = await finished;
    engine.lab.faults.clear();
    assert.notEqual(code, 0, output);
  }

  function vm(node: string) {
    return engine.lab.status().vms.find(({ name }) => name === node);
  }

  function machine(name: string) {
    return engine.lab.status().machines.find(({ node }) => node === name);
  }

  function ready(node: string): boolean {
    return engine.lab.status().kubernetes.nodes.some(({ name, ready }) => name === node && ready);
  }

  function voters(): string[] {
    const { members } = engine.lab.status().etcd;
    return members
      .filter(({ role }) => role === 'voter')
      .map(({ node }) => node)
      .sort();
  }
}
