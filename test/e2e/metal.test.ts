import assert from 'node:assert/strict';
import { validate } from '../../config/validate';
import { makeMachines } from '../../lab/handmade/machines';
import { editStack, registered } from '../support/engine-cluster';
import { metalLab, metalNode } from '../support/handmade';
import { HandmadeLab, QUICK } from '../support/handmade-lab';
import { rawStack } from '../support/stack-files';

describe('a cluster of machines without a VM', function () {
  this.timeout(20 * 60_000);
  this.bail(true);
  let lab: HandmadeLab;

  const machine = (name: string) => lab.engine.lab.parts.talos.byNode(name);
  const edit = (path: string[], value: unknown): void =>
    editStack(lab.engine, (document) =>
      value === undefined
        ? document.deleteIn(['config', 'prox-ops:nodes', ...path])
        : document.setIn(['config', 'prox-ops:nodes', ...path], value),
    );

  before(async () => {
    lab = await HandmadeLab.start(198, metalLab);
    lab.unset = ['PROXMOX_VE_API_TOKEN', 'PROXMOX_VE_ENDPOINT'];
  });
  after(() => lab?.engine.close());

  it('is adopted without Proxmox, and nothing is written to it', async () => {
    const { length } = lab.writes();
    await lab.adopt(0, '--metal');
    await lab.proxOps(0, 'up', '--yes');
    assert.deepEqual(lab.writes().slice(length), []);
    const raw = rawStack(lab.engine.stackFile);
    assert.deepEqual([raw['proxmox'], raw['roles']], [undefined, undefined]);
    assert.deepEqual(validate(raw).nodes['node-1']?.metal, {
      installDisk: '/dev/sda',
      dataDisks: [],
      platform: 'metal',
    });
  });

  it('refuses a replacement, and a destroy while the machine runs', async () => {
    assert.match(await lab.proxOps(2, 'roll', '--yes', '--replace', 'node-1'), /has no VM/);
    assert.match(await lab.proxOps(2, 'destroy', '--yes'), /node-1: talosctl .* reset/);
  });

  it('gets a minor release in place, but not from a plain update', async () => {
    await lab.proxOps(0, 'release', 'v1.13.0');
    const direct = await lab.engine.pulumi(['preview']);
    assert.notEqual(direct.code, 0);
    assert.match(direct.output, /node-1 has no VM/);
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
    edit([name], { role: 'worker', address, uuid, mac: metal?.mac, metal: { installDisk: '/dev/sda' } });
    assert.match(await lab.proxOps(1, 'up', '--yes'), /node-2 .*UUID/);
    assert.equal(machine(name)?.stage, 'maintenance');
    edit([name, 'uuid'], metal?.uuid);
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
    const bootId = machine('node-2')?.bootId;
    edit(['node-2'], undefined);
    await lab.proxOps(0, 'roll', '--yes', ...QUICK);
    assert.deepEqual(await registered(lab.engine), ['node-1']);
    assert.equal(machine('node-2')?.bootId, bootId);
    assert.doesNotMatch(lab.writes().join('\n'), /^proxmox|Reset|Shutdown/m);
  });
});
