import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { validate } from '../../config/validate';
import { makeMachines } from '../../lab/handmade/machines';
import { keyOf, NODE_POOL } from '../../lab/linstor/model/state';
import { registered, setKey } from '../support/engine-cluster';
import { metalLab, metalNode } from '../support/handmade';
import { QUICK, useHandmade } from '../support/handmade-lab';
import { rawStack } from '../support/stack-files';

describe('a cluster of machines without a VM', () => {
  const lab = useHandmade(198, metalLab);
  const machine = (name: string) => lab.engine.lab.parts.talos.byNode(name);

  before(async () => {
    lab.unset = ['PROXMOX_VE_API_TOKEN', 'PROXMOX_VE_ENDPOINT'];
    while (!lab.engine.lab.parts.linstor.model.cluster.node('node-1')?.pools.has(keyOf(NODE_POOL))) await sleep(200);
  });

  it('is adopted without Proxmox and with its disk for LINSTOR, and nothing is written to it', async () => {
    const { length } = lab.writes();
    await lab.adopt(0, '--metal', '--linstor-url', lab.engine.lab.world.network.linstorUrl);
    await lab.proxOps(0, 'up', '--yes');
    assert.deepEqual(lab.writes().slice(length), []);
    const raw = rawStack(lab.engine.stackFile);
    assert.deepEqual([raw['proxmox'], raw['roles']], [undefined, undefined]);
    const { nodes, linstor } = validate(raw);
    assert.deepEqual(nodes['node-1']?.metal, { installDisk: '/dev/sda', dataDisks: ['/dev/sdb'], platform: 'metal' });
    assert.equal(linstor?.storagePool, 'lvm-thick');
  });

  it('refuses a replacement, and a destroy while the machine runs', async () => {
    assert.match(await lab.proxOps(2, 'roll', '--yes', '--replace', 'node-1'), /has no VM/);
    assert.match(await lab.proxOps(2, 'destroy', '--yes'), /node-1: talosctl .* reset/);
  });

  it('gets a minor release in place, but not from a plain update', async () => {
    await lab.proxOps(0, 'release', 'v1.13.0');
    assert.match(await lab.engine.pulumiFails('preview'), /node-1 has no VM/);
    const output = await lab.proxOps(0, 'roll', '--yes', '--strategy', 'replace', ...QUICK);
    assert.match(output, /installing \S+\/metal-installer\//);
    assert.equal(machine('node-1')?.talosVersion, 'v1.13.0');
    assert.deepEqual(validate(rawStack(lab.engine.stackFile)).adopted.nodes, {});
  });

  it('configures a new machine in maintenance mode, but only the one with its UUID, and without foreign data', async () => {
    const added = metalNode(lab.engine.lab.world.network, 2, 'worker');
    const { name, address, metal } = added;
    makeMachines(lab.engine.lab.parts, { ...lab.spec, talos: 'v1.13.0', nodes: [added] });
    const uuid = '00000000-0000-4000-8000-000000000000';
    setKey(lab.engine, `nodes.${name}`, {
      role: 'worker',
      address,
      uuid,
      mac: metal?.mac,
      metal: { installDisk: '/dev/sda' },
    });
    assert.match(await lab.proxOps(1, 'up', '--yes'), /node-2 .*UUID/);
    assert.equal(machine(name)?.stage, 'maintenance');
    setKey(lab.engine, `nodes.${name}.uuid`, metal?.uuid);
    const { state } = machine(name)?.hardware.disks[0]?.content ?? assert.fail();
    state['foreignFileSystem'] = 'ext4';
    assert.match(await lab.proxOps(1, 'up', '--yes'), /the partition \/dev\/sda1 \(ext4\)[^]*wipe disk sda --insecure/);
    assert.equal(machine(name)?.stage, 'maintenance');
    delete state['foreignFileSystem'];
    await lab.proxOps(0, 'up', '--yes');
    assert.deepEqual(await registered(lab.engine), ['node-1', 'node-2']);
  });

  it('answers the commands that only read', async () => {
    await lab.proxOps(0, 'status');
    await lab.proxOps(0, 'orphans');
    assert.match(await lab.proxOps(0, 'config', 'check', '--online'), /no problem/);
  });

  it('removes a node from the cluster, and leaves its machine running', async () => {
    const bootId = lab.bootId('node-2');
    setKey(lab.engine, 'nodes.node-2', undefined);
    await lab.proxOps(0, 'roll', '--yes', ...QUICK);
    assert.deepEqual(await registered(lab.engine), ['node-1']);
    assert.equal(lab.bootId('node-2'), bootId);
    assert.doesNotMatch(lab.writes().join('\n'), /^proxmox|Reset|Shutdown/m);
  });
});
