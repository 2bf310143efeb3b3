import assert from 'node:assert/strict';
import { editStack, generations, registered, setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { assertNoChange } from '../../support/lab-suite';
import { testAddress } from '../../support/network';
import { outcomesOf } from '../../support/run-events';
import { production } from '../../support/stack-files';

const HOSTS = ['config', 'prox-ops:proxmox', 'hosts'];
const WORKER = 'k8s-work-3';

/** Removes thor from the stack file. */
export function removeLastHost(engine: EngineLab): void {
  editStack(engine, (document) => document.deleteIn([...HOSTS, production().proxmox.hosts.length - 1]));
}

/**
 * Follows docs/hosts.md and docs/control-planes.md. The bootstrap of etcd depends on the control plane with the lowest VM id, and
 * every node depends on the bootstrap. So a worker moves in the runs that change that control plane.
 * Needs one control plane, and a stack file without thor. Leaves k8s-work-3 on baldar, and its old data disks.
 */
export function testGrowAndShrink(engine: EngineLab, base: number): void {
  describe('a cluster that grows and shrinks as the manual describes', () => {
    let nodes: string[];
    before(async () => void (nodes = await registered(engine)));

    const guestsOnThor = () => engine.lab.status().vms.filter(({ host }) => host === 'thor');

    /** Asserts that no other node than the worker gets a new VM. */
    async function rollWithWorkerOn(host: string): Promise<{ stdout: string }> {
      const before = generations(engine);
      setKey(engine, `nodes.${WORKER}.host`, host);
      const stdout = await engine.exits(0, 'roll', '--yes', '--json');
      const after = generations(engine);
      assert.deepEqual(
        nodes.filter((node) => after[node] !== before[node]),
        [WORKER],
      );
      await assertInvariants(engine);
      return { stdout };
    }

    it('gets a host, a worker on it, and two control planes with lower VM ids in one run', async () => {
      const { name, memory, cores, bridges, storages } = production().proxmox.hosts.at(-1)!;
      editStack(engine, (document) => document.addIn(HOSTS, { name, memory, cores, bridges, storages }));
      await engine.exits(0, 'config', 'check', '--online');
      for (const [number, host] of [
        [8, 'heimdall'],
        [9, 'odin'],
      ] as const) {
        const address = testAddress(base, `67.5${number}`);
        setKey(engine, `nodes.k8s-ctrl-${number}`, { role: 'controlplane', vmId: 7050 + number, host, address });
      }
      const roll = await rollWithWorkerOn('thor');
      assert.deepEqual(outcomesOf(roll), { 'k8s-ctrl-8': 'added', 'k8s-ctrl-9': 'added', [WORKER]: 'replaced' });
      assert.match(roll.stdout, /k8s-ctrl-8.*etcd: snapshot verified/);
      const voters = engine.lab.status().etcd.members.filter(({ role }) => role === 'voter');
      assert.deepEqual(voters.map(({ node }) => node).sort(), ['k8s-ctrl-1', 'k8s-ctrl-8', 'k8s-ctrl-9']);
      assert.ok(guestsOnThor().some(({ template }) => template));
      assert.ok(guestsOnThor().some((vm) => vm.name === WORKER && vm.running));
      await assertNoChange(engine);
    });

    it('loses them in one run, and leaves only a data disk on the retired host, which orphans names', async () => {
      for (const name of ['k8s-ctrl-8', 'k8s-ctrl-9']) setKey(engine, `nodes.${name}`, undefined);
      const roll = await rollWithWorkerOn('baldar');
      assert.deepEqual(outcomesOf(roll), { 'k8s-ctrl-8': 'removed', 'k8s-ctrl-9': 'removed', [WORKER]: 'replaced' });
      assert.deepEqual(await registered(engine), nodes);
      const left = guestsOnThor();
      assert.deepEqual(
        left.map(({ name }) => name),
        [`${WORKER}-data`],
      );
      assert.match((await engine.proxOps('orphans')).output, new RegExp(`qm destroy ${left[0]!.vmid}`));
      removeLastHost(engine);
      await engine.exits(0, 'plan', '--exit-code');
    });
  });
}
