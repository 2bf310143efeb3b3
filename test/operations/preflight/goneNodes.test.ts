import assert from 'node:assert/strict';
import { leave } from '../../../operations/src/migrations/storedProviders';
import type { NodeChange } from '../../../operations/src/preflight/request';
import { admitting, LivedIn } from '../storage/livedIn';
import { NodeSteps } from '../storage/nodeSteps';
import { assertBlocks, change, cluster, codes, preflight, KEEPS_DISK, type ChangeFields } from '../support/preflight';
import { World } from '../support/world';

const FINISH: ChangeFields = { action: 'finish' };

function lose(world: World, ...names: string[]): void {
  for (const name of names) {
    world.proxmox.vms.delete(world.inputs(name).node.vmId);
    world.machine(name).reachable = false;
    world.ready(name, false);
    if (name.startsWith('w')) world.linstor.find(name).connection_status = 'OFFLINE';
  }
  world.set({ goneNodes: names });
}

describe('nodes whose VMs are gone with their host', () => {
  let home: LivedIn;

  beforeEach(() => {
    home = new LivedIn();
    home.world.linstor.replica('pvc-1', 'w1');
    lose(home.world, 'c1', 'w1');
  });

  const blockers = async (nodes: string[], how = FINISH) => codes(await home.findings(nodes, how), 'blocker');
  const secondReplica = () => home.world.linstor.replica('pvc-1', 'w2');

  it('do not block each other, in the plan or in the first step', async () => {
    secondReplica();
    assert.deepEqual(await blockers(['c1', 'w1']), []);
    await home.firstStep({}, 'c1');
  });

  it('block a node that still has its VM', async () => {
    secondReplica();
    home.world.proxmox.add(900, 'w1');
    home.world.proxmox.off.add(900);
    const findings = await home.findings(['w2']);
    assertBlocks(findings, 'node-unhealthy', 'roll --replace c1 w1');
    assert.doesNotMatch(JSON.stringify(findings), /VM 900/);
    assert.ok((await blockers(['c1', 'w2'], {})).includes('node-unhealthy'));
    await assert.rejects(home.firstStep({}, 'w2'), /No healthy node is drained while c1/);
  });

  it('are no interrupted run, so other problems still block', async () => {
    secondReplica();
    home.world.ready('w3', false);
    assert.deepEqual(await blockers(['c1', 'w1']), ['node-unhealthy']);
  });

  it('name restore-disk for the last copy in LINSTOR, and keep it there', async () => {
    assertBlocks(await home.findings(['c1', 'w1'], FINISH), 'linstor-last-copy-gone', 'restore-disk w1');
    await assert.rejects(new NodeSteps(home.world).leave('evacuation'), /restore-disk w1/);
    assert.deepEqual(home.world.linstor.writes, []);
  });

  it('are forgotten by LINSTOR if other nodes have their data', async () => {
    secondReplica();
    await new NodeSteps(home.world).leave('evacuation');
    assert.deepEqual(home.world.linstor.writes, ['lose w1']);
    assert.match(home.world.lease()?.metadata.annotations['prox-ops.io/places'] ?? '', /:2\b/);
  });

  it('get their replicas replaced when they join again', async () => {
    const { world } = home;
    const steps = new NodeSteps(world);
    secondReplica();
    await steps.leave('evacuation');
    world.linstor.satellite('w1');
    await steps.join('evacuation');
    assert.deepEqual(world.linstor.writes, ['lose w1', 'place pvc-1 2 times']);
  });

  it('name restore-disk for a local volume, which counts as kept once the disk is back', async () => {
    secondReplica();
    home.volume('photos', { local: { path: '/var/mnt/data/photos' }, ...admitting('w1') });
    assertBlocks(await home.findings(['c1', 'w1'], FINISH), 'last-copy', 'default/photos', 'restore-disk w1');
    assert.deepEqual(await blockers(['c1', 'w1'], { ...FINISH, ...KEEPS_DISK }), []);
    await home.firstStep(KEEPS_DISK);
  });

  it('do not count a volume on the system disk as restored', async () => {
    secondReplica();
    home.volume('notes', { local: { path: '/var/notes' }, ...admitting('w1') });
    const findings = await home.findings(['c1', 'w1'], { ...FINISH, ...KEEPS_DISK });
    assertBlocks(findings, 'last-copy', 'default/notes', 'with its own id');
  });
});

describe('control planes that were lost together', () => {
  it('leave etcd together, because it accepts no new member while one is silent', async () => {
    const world = new World(['c1', 'c2', 'c3', 'c4', 'c5']);
    world.withoutLinstor = true;
    lose(world, 'c1', 'c2');
    const { ctx, deps } = world.run('run-1');
    await world.clock.run(leave('etcd', world.inputs('c1'), ctx, deps));
    assert.deepEqual(world.talos.writes, ['remove a1', 'remove a2']);
  });
});

describe('a node that gets another host while its VM is still listed', () => {
  const planned = (old: { name: string; online: boolean }[], world = cluster()) => {
    const { datacenter } = world.proxmox;
    world.proxmox.datacenter = { ...datacenter, hosts: [...datacenter.hosts, ...old] };
    Object.assign(world.proxmox.vms.get(8011)!, { host: 'pve2' });
    return preflight(world, [change(world, 'w1')]);
  };

  it('waits for a host that is only silent', async () => {
    assertBlocks(await planned([{ name: 'pve2', online: false }]), 'vm-on-silent-host', 'pve2');
  });

  it('names the folder of a host that was removed', async () => {
    assertBlocks(await planned([]), 'removed-host-has-vms', 'mv /etc/pve/nodes/pve2');
  });

  it('gives no other advice until the host is back, or its folder is gone', async () => {
    const world = cluster();
    world.ready('w2', false);
    assert.deepEqual(codes(await planned([], world), 'blocker'), ['removed-host-has-vms']);
    assert.deepEqual(codes(await planned([{ name: 'pve2', online: false }], world), 'blocker'), ['vm-on-silent-host']);
  });
});

describe('a plan with fewer control planes', () => {
  const warnings = async (...changes: [string, NodeChange['action']][]) => {
    const world = cluster();
    const findings = await preflight(
      world,
      changes.map(([name, action]) => change(world, name, { action })),
    );
    return findings.filter(({ code }) => code === 'fewer-control-planes').map(({ message }) => message);
  };

  it('warns that the cluster survives fewer failures', async () => {
    assert.match((await warnings(['c2', 'remove'], ['c3', 'remove'])).join(), /only one control plane/);
    assert.match((await warnings(['c3', 'remove'])).join(), /2 control planes, .* one fails/);
  });

  it('does not warn if another one takes its place', async () => {
    assert.deepEqual(await warnings(['c2', 'add'], ['c3', 'remove']), []);
  });
});
