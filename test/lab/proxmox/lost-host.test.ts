import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:tls';
import { Lab } from './harness.js';

type Row = Record<string, unknown>;

describe('Proxmox: a host that is lost', () => {
  let lab: Lab;

  beforeEach(async () => {
    lab = await Lab.start();
    const options = { scsi0: 'vms-ceph:8', scsi1: 'local-lvm:20' };
    lab.cluster.byHand.create({ name: 'k8s-work-1', vmid: 8004, host: 'thor', options, running: true });
  });
  afterEach(() => lab.close());

  const rows = async (path: string): Promise<Row[]> => (await lab.ok('GET', path)) as Row[];
  const ofThor = async (path: string): Promise<Row[]> =>
    (await rows(path)).filter(({ node, name }) => (node ?? name) === 'thor');

  it('lists the address of each member, where the member shows its own certificate', async () => {
    const members = (await rows('cluster/status')).filter(({ type }) => type === 'node');
    assert.equal(members.length, 4);
    for (const { name, ip } of members) {
      const socket = connect({ host: String(ip), port: lab.world.network.ports.proxmox, ca: lab.authority.crt });
      await once(socket, 'secureConnect');
      const { subjectaltname } = socket.getPeerCertificate();
      socket.destroy();
      assert.equal(
        subjectaltname,
        `DNS:localhost, DNS:${String(name)}, IP Address:127.0.0.1, IP Address:${String(ip)}`,
      );
    }
  });

  it('keeps a dead host as a member, and its disks for its return', async () => {
    lab.cluster.byHand.killHost('thor');
    assert.equal((await ofThor('cluster/status'))[0]?.online, 0);
    assert.equal((await lab.get('nodes/thor/qemu')).status, 595);
    lab.world.faults.clear('host-offline');
    assert.equal((await rows('nodes/thor/qemu'))[0]?.status, 'stopped');
    assert.equal(await lab.task('POST', 'nodes/thor/qemu/8004/status/start'), 'OK');
  });

  it('lists nothing of a removed host but its VMs, whose ids stay taken', async () => {
    const { address } = lab.cluster.site.hosts.find('thor')!;
    lab.cluster.byHand.removeHost('thor');
    assert.deepEqual([await ofThor('cluster/status'), await ofThor('nodes')], [[], []]);
    const left = { id: 'qemu/8004', type: 'qemu', vmid: 8004, node: 'thor', status: 'unknown' };
    assert.deepEqual(await ofThor('cluster/resources'), [left]);
    assert.match((await lab.call('DELETE', 'nodes/thor/qemu/8004')).reason, /^hostname lookup 'thor' failed/);
    assert.match((await lab.call('POST', 'nodes/odin/qemu', { vmid: 8004 })).reason, /already exists on node 'thor'/);
    assert.deepEqual(lab.story('vm.stopped', 'vm.deleted'), ['vm.stopped k8s-work-1', 'vm.deleted k8s-work-1']);
    assert.ok(lab.events.some((event) => event.type === 'vm.deleted' && event.dataDiskKept === false));

    const socket = connect({ host: address, port: lab.world.network.ports.proxmox, ca: lab.authority.crt });
    let answer = '';
    socket.on('data', (chunk) => (answer += String(chunk))).on('error', () => {});
    socket.write('GET /api2/json/version HTTP/1.1\r\nHost: thor\r\n\r\n');
    await new Promise((resolve) => socket.on('close', resolve));
    assert.equal(answer, '');
  });

  it('is removed by a fault, which leaves its folder and refuses an unknown name', async () => {
    assert.throws(() => lab.world.faults.set('host-removed', 'tor'), /expected the name of a host, found 'tor'/);
    lab.world.faults.set('host-removed', 'thor');
    assert.deepEqual(await ofThor('nodes'), []);
    assert.deepEqual(
      (await ofThor('cluster/resources')).map(({ id }) => id),
      ['qemu/8004'],
    );
  });

  it('frees the ids with the folder of the removed host, and keeps the disks on shared storage', async () => {
    lab.world.faults.set('host-folder-removed', 'thor');
    assert.deepEqual(await ofThor('cluster/resources'), []);
    assert.equal(lab.cluster.site.volumes.find('local-lvm:vm-8004-disk-0', 'thor'), undefined);
    assert.equal((await rows('nodes/odin/storage/vms-ceph/content'))[0]?.volid, 'vms-ceph:vm-8004-disk-0');
    assert.equal(await lab.task('POST', 'nodes/odin/qemu', { vmid: 8004 }), 'OK');
  });
});
