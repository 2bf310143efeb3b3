import assert from 'node:assert/strict';
import { connect } from 'node:tls';
import { once } from 'node:events';
import { ProxmoxCluster, startProxmox } from '../../../lab/proxmox/index.js';
import { createAuthority } from '../../../lab/world/certificates.js';
import { Lab, TOKEN } from './harness.js';
import { testAddress, testBase } from '../../support/network';

describe('Proxmox: the API', () => {
  let lab: Lab;
  before(async () => (lab = await Lab.start()));
  after(() => lab.close());

  const [id, secret] = TOKEN.split('=') as [string, string];

  for (const { who, token, reason } of [
    { who: 'no token', token: null, reason: 'No ticket' },
    { who: 'a token without its secret', token: id, reason: 'no tokenid specified' },
    { who: 'a wrong secret', token: `${id}=${secret.replace('1', '9')}`, reason: 'Authentication failed!' },
    { who: 'an unknown token', token: `root@pam!x=${secret}`, reason: 'Authentication failed!' },
    { who: 'an unknown user', token: `me@pve!x=${secret}`, reason: 'Authentication failed!' },
  ]) {
    it(`refuses ${who} with 401 and the reason`, async () => {
      const answer = await lab.call('GET', 'version', {}, { token });
      assert.deepEqual([answer.status, answer.reason], [401, reason]);
    });
  }

  for (const version of ['TLSv1.2', 'TLSv1.3'] as const) {
    it(`accepts ${version}`, async () => {
      const [host] = lab.world.inventory.hosts;
      const pinned = { minVersion: version, maxVersion: version, rejectUnauthorized: false };
      const socket = connect({ host: host!.address, port: 8006, ...pinned });
      await once(socket, 'secureConnect');
      assert.equal(socket.getProtocol(), version);
      socket.destroy();
    });
  }

  it('answers for all hosts on every host’s address', async () => {
    for (const { name } of lab.world.inventory.hosts) {
      const { data } = await lab.call('GET', 'cluster/status', {}, { host: name });
      const local = data.find((row: Record<string, unknown>) => row.local === 1);
      assert.equal(local.name, name);
      assert.equal((await lab.call('GET', 'nodes/odin/status', {}, { host: name })).status, 200);
    }
  });

  it('names each wrong parameter in errors, and none in the reason', async () => {
    const options = { vmid: 100, cores: 'two', onboot: 'maybe', name: 'not_dns', colour: 'red', tags: 'a;b c;!' };
    const answer = await lab.call('POST', 'nodes/baldar/qemu', options);
    assert.deepEqual([answer.status, answer.reason], [400, 'Parameter verification failed.']);
    assert.deepEqual(Object.keys(answer.body.errors!).sort(), ['colour', 'cores', 'name', 'onboot', 'tags']);
    assert.equal(answer.body.message, 'Parameter verification failed.\n');
    const clone = await lab.call('POST', 'nodes/baldar/qemu/100/clone', { nwid: 3 });
    assert.deepEqual(Object.keys(clone.body.errors!).sort(), ['newid', 'nwid']);
  });

  it('refuses unknown calls and unknown hosts', async () => {
    const missing = await lab.call('POST', 'nodes/baldar/reboot');
    assert.deepEqual([missing.status, missing.reason], [501, "Method 'POST /nodes/baldar/reboot' not implemented"]);
    const host = await lab.get('nodes/loki/status');
    assert.match(host.reason, /^hostname lookup 'loki' failed/);
    assert.equal((await lab.get('nodes/localhost/status')).status, 200);
  });

  it('lists resources with the fields and types that clients need', async () => {
    const vmid = lab.cluster.byHand.create({ name: 'node', host: 'odin', options: { memory: '1024', cores: '2' } });
    lab.cluster.byHand.start(vmid);
    const all = (await lab.ok('GET', 'cluster/resources')) as Record<string, unknown>[];
    assert.deepEqual([...new Set(all.map(({ type }) => type))].sort(), ['node', 'qemu', 'storage']);
    const storage = all.find(({ id }) => id === 'storage/odin/vms-ceph')!;
    assert.deepEqual([storage.content, storage.shared, storage.status], ['images', 1, 'available']);
    for (const type of ['vm', 'storage', 'node']) {
      const rows = (await lab.ok('GET', 'cluster/resources', { type })) as Record<string, unknown>[];
      assert.ok(rows.length > 0 && rows.every((row) => row.type === (type === 'vm' ? 'qemu' : type)));
    }
    const [row] = (await lab.ok('GET', 'nodes/odin/qemu')) as Record<string, unknown>[];
    assert.deepEqual([row!.vmid, row!.name, row!.status, row!.template], [vmid, 'node', 'running', undefined]);
    const { memory } = (await lab.ok('GET', 'nodes/odin/status')) as { memory: Record<string, number> };
    const other = (await lab.ok('GET', 'nodes/baldar/status')) as { memory: Record<string, number> };
    assert.equal(memory.used! - other.memory.used!, 1024 * 2 ** 20);
    lab.cluster.byHand.remove(vmid);
  });

  it('returns the next free id, and refuses one that is taken', async () => {
    const vmid = lab.cluster.byHand.create({ name: 'a', host: 'odin', vmid: 100 });
    assert.equal(await lab.ok('GET', 'cluster/nextid'), '101');
    const taken = await lab.get('cluster/nextid', { vmid });
    assert.deepEqual(taken.body.errors, { vmid: 'VM 100 already exists' });
    lab.cluster.byHand.remove(vmid);
  });

  it('answers 400 for an unknown task, which makes the provider retry without end', async () => {
    const upid = 'UPID:baldar:00000001:00000001:00000001:qmstart:100:root@pam:';
    const unknown = await lab.get(`nodes/baldar/tasks/${upid}/status`);
    assert.deepEqual([unknown.status, unknown.body.errors], [400, { upid: 'no such task' }]);
    assert.equal((await lab.get('nodes/baldar/tasks/nonsense/status')).status, 400);
  });

  it('reports the status of a task with its user', async () => {
    const vmid = lab.cluster.byHand.create({ name: 'node', host: 'thor' });
    const upid = (await lab.ok('POST', `nodes/thor/qemu/${vmid}/status/start`)) as string;
    const status = await lab.ok('GET', `nodes/thor/tasks/${upid.replace('!', '%21')}/status`);
    assert.deepEqual([status.type, status.user, status.tokenid], ['qmstart', 'root@pam', 'prox-ops']);
    lab.cluster.byHand.stop(vmid);
    lab.cluster.byHand.remove(vmid);
  });

  it('returns the PCI mappings of the inventory', async () => {
    const list = await lab.ok('GET', 'cluster/mapping/pci');
    assert.deepEqual(list.map((row: Record<string, unknown>) => row.id).sort(), ['heimdall-gpu', 'thor-gpu']);
  });

  it('returns pools with their members', async () => {
    const vmid = lab.cluster.byHand.create({ name: 'node', host: 'thor' });
    await lab.ok('POST', 'pools', { poolid: 'k8s', comment: 'nodes' });
    await lab.ok('PUT', 'pools', { poolid: 'k8s', vms: vmid });
    const [pool] = await lab.ok('GET', 'pools', { poolid: 'k8s' });
    assert.deepEqual([pool.poolid, pool.members[0].id], ['k8s', `qemu/${vmid}`]);
    assert.match((await lab.call('DELETE', 'pools/k8s')).reason, /is not empty/);
    await lab.ok('PUT', 'pools/k8s', { vms: vmid, delete: 1 });
    await lab.ok('DELETE', 'pools/k8s');
    assert.match((await lab.get('pools', { poolid: 'k8s' })).reason, /does not exist/);
    lab.cluster.byHand.remove(vmid);
  });

  it('checks a configuration change before and during the change', async () => {
    const vmid = lab.cluster.byHand.create({
      name: 'node',
      host: 'thor',
      options: { scsi0: 'vms-ceph:8', boot: 'order=scsi0;net0', net0: 'virtio,bridge=vmbr0' },
    });
    const url = `nodes/thor/qemu/${vmid}/config`;
    const put = async (params: Record<string, string | number>) => (await lab.call('PUT', url, params)).reason;
    const mac = ((await lab.ok('GET', url)) as { net0: string }).net0;
    assert.equal(await put({}), 'no options specified');
    assert.equal(await put({ boot: 'order=scsi9' }), "invalid bootorder: device 'scsi9' does not exist'");
    assert.match(await put({ memory: 512, balloon: 1024 }), /balloon value too large/);
    assert.match(await put({ name: 'x', digest: 'old' }), /checksum mismatch/);
    const unknown = await lab.call('PUT', url, { delete: 'colour' });
    assert.deepEqual(unknown.body.errors, { delete: "unknown option 'colour'" });
    await lab.ok('PUT', url, {
      description: 'two lines\nand a third\n\n',
      delete: 'net0',
      net5: 'virtio=BC:24:11:00:00:0A',
    });
    const config = await lab.ok('GET', url);
    assert.deepEqual([config.description, config.boot], ['two lines\nand a third', 'order=scsi0']);
    assert.equal(config.net5, 'virtio=BC:24:11:00:00:0A');
    assert.match(mac, /^virtio=BC:24:11/);
    const upid = (await lab.ok('POST', url, { cores: 3 })) as string;
    assert.match(upid, /:qmconfig:/);
    assert.equal(await lab.ended(upid), 'OK');
    await lab.ok('PUT', url, { protection: 1 });
    assert.equal(await put({ delete: 'scsi0' }), "can't remove drive 'scsi0' - protection mode enabled");
    lab.cluster.byHand.remove(vmid);
  });

  it('applies new addresses to a running guest only after its cloud-init drive is rebuilt, and none without a drive', async () => {
    const options = { ipconfig0: `ip=127.${testBase(102)}.67.1/23` };
    const vmid = lab.cluster.byHand.create({ name: 'node', host: 'thor', options });
    assert.deepEqual(lab.cluster.hardware(vmid)!.ipConfigs, []);
    const vm = `nodes/thor/qemu/${vmid}`;
    await lab.ok('PUT', `${vm}/config`, { ide2: 'vms-ceph:cloudinit,media=cdrom' });
    lab.cluster.byHand.start(vmid);
    const address = () => lab.cluster.hardware(vmid)!.ipConfigs[0]!.address;
    await lab.ok('PUT', `${vm}/config`, { ipconfig0: `ip=127.${testBase(102)}.67.2/23` });
    assert.equal(address(), `127.${testBase(102)}.67.1/23`);
    await lab.ok('PUT', `${vm}/cloudinit`);
    assert.equal(address(), `127.${testBase(102)}.67.2/23`);
    lab.cluster.byHand.remove(vmid);
  });

  it('gives a guest with DHCP the address in its MAC address', () => {
    const address = (mac: string) => {
      const options = {
        net0: `virtio=${mac},bridge=vmbr0`,
        ipconfig0: 'ip=dhcp',
        ide2: 'vms-ceph:cloudinit,media=cdrom',
      };
      const vmid = lab.cluster.byHand.create({ name: 'node', host: 'thor', options });
      const { ipConfigs } = lab.cluster.hardware(vmid)!;
      lab.cluster.byHand.remove(vmid);
      return ipConfigs[0]?.address;
    };
    assert.equal(address('02:00:7F:14:43:05'), '127.20.67.5/16');
    assert.equal(address('BC:24:11:14:43:05'), undefined);
  });

  it('names the address when a port is in use, and closes the other servers', async () => {
    const cluster = new ProxmoxCluster(lab.world, { resolveImage: () => undefined });
    const [first, ...rest] = lab.world.inventory.hosts;
    const hosts = [{ ...first!, address: testAddress(102, '99.1') }, ...rest];
    const world = { ...lab.world, inventory: { ...lab.world.inventory, hosts } };
    const tls = await createAuthority({ commonName: 'x', algorithm: 'ecdsa' });
    const start = startProxmox(world, { cluster, tls, tokens: [TOKEN] });
    await assert.rejects(
      start,
      new RegExp(
        String.raw`Proxmox API of heimdall: expected 127\.${testBase(102)}\.66\.11:8006 to be free, found EADDRINUSE`,
      ),
    );
    const socket = connect({ host: testAddress(102, '99.1'), port: 8006 });
    await assert.rejects(once(socket, 'secureConnect'), { code: 'ECONNREFUSED' });
  });

  it('accepts only tokens of the right form, and never repeats one in an error', async () => {
    const cluster = new ProxmoxCluster(lab.world, { resolveImage: () => undefined });
    const options = { cluster, tls: { crt: '', key: '' }, tokens: ['root@pam:hunter2'] };
    await assert.rejects(startProxmox(lab.world, options), (error: Error) => {
      return error.message.includes('USER@REALM!ID=UUID') && !error.message.includes('hunter2');
    });
  });
});
