import assert from 'node:assert/strict';
import { editStack, generations, setKey } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { assertNoChange, useCluster } from '../support/lab-suite';
import { testNetwork } from '../support/network';
import { production } from '../support/stack-files';

const BASE = 126;
const HOSTS = ['config', 'prox-ops:proxmox', 'hosts'];

/** Follows the numbered steps of docs/hosts.md and docs/control-planes.md. */
describe('a cluster that grows and shrinks as the manual describes', () => {
  const { hosts } = production().proxmox;
  const removeLastHost = () => editStack(engine, (document) => document.deleteIn([...HOSTS, hosts.length - 1]));
  const engine = useCluster(
    { base: BASE, nodes: ['k8s-ctrl-1', 'k8s-work-2', 'k8s-work-3'], linstor: { placeCount: 1 } },
    removeLastHost,
  );
  const guestsOnThor = () => engine.lab.status().vms.filter(({ host }) => host === 'thor');
  const addNode = (name: string, role: string, vmId: number, host: string) =>
    setKey(engine, `nodes.${name}`, { role, vmId, host, address: testNetwork(BASE).map(`10.20.67.${vmId - 8000}`) });

  it('changes no node for a new host, and gives that host a template with its first node', async () => {
    const before = generations(engine);
    const { name, memory, cores, bridges, storages } = hosts.at(-1)!;
    editStack(engine, (document) => document.addIn(HOSTS, { name, memory, cores, bridges, storages }));
    await engine.exits(0, 'config', 'check', '--online');
    await engine.exits(0, 'plan', '--exit-code');

    addNode('k8s-work-20', 'worker', 8050, 'thor');
    await planAndRoll();
    assert.ok(guestsOnThor().some(({ template }) => template));
    assert.ok(guestsOnThor().some((vm) => vm.name === 'k8s-work-20' && vm.running));
    assert.deepEqual({ ...generations(engine), 'k8s-work-20': 0 }, { ...before, 'k8s-work-20': 0 });
  });

  it('leaves only a data disk on a retired host, which orphans names', async () => {
    setKey(engine, 'nodes.k8s-work-20', undefined);
    await planAndRoll();
    const left = guestsOnThor();
    assert.deepEqual(
      left.map(({ name }) => name),
      ['k8s-work-20-data'],
    );
    const { output } = await engine.proxOps('orphans');
    assert.match(output, new RegExp(`qm destroy ${left[0]!.vmid}`));
    removeLastHost();
    await engine.exits(0, 'plan', '--exit-code');
  });

  it('goes from one control plane to three in one run', async () => {
    const before = generations(engine)['k8s-ctrl-1'];
    addNode('k8s-ctrl-2', 'controlplane', 8002, 'heimdall');
    addNode('k8s-ctrl-3', 'controlplane', 8003, 'odin');
    assert.match(await planAndRoll(), /k8s-ctrl-2: etcd: snapshot verified/);
    const voters = engine.lab.status().etcd.members.filter(({ role }) => role === 'voter');
    assert.deepEqual(voters.map(({ node }) => node).sort(), ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3']);
    assert.equal(generations(engine)['k8s-ctrl-1'], before);
    await assertNoChange(engine);
  });

  async function planAndRoll(): Promise<string> {
    await engine.exits(0, 'plan');
    const output = await engine.exits(0, 'roll', '--yes');
    await assertInvariants(engine);
    return output;
  }
});
