import assert from 'node:assert/strict';
import { ProxmoxProvider } from '../../../lab/plugins/proxmoxve/provider.js';
import type { PropertyMap } from '../../../lab/plugins/protocol/values.js';
import { UNKNOWN } from '../../../lab/plugins/protocol/values.js';
import { text } from '../../../lab/plugins/protocol/read-value.js';
import { HalfMade, PluginClient } from './plugin-client.js';
import type { Created } from './plugin-client.js';
import { IMAGE_URL, ProxmoxLab } from './proxmox-lab.js';
import { REAL_PLUGINS } from './real-plugin.js';
import { planCluster } from '../../../config/plan.js';
import { validate } from '../../../config/validate.js';
import { vmHardware } from '../../../config/machines/vmHardware.js';
import { twoHosts, VM_ARGUMENTS } from '../../support/two-hosts.js';

const VM = 'proxmoxve:index/vmLegacy:VmLegacy';
const FILE = 'proxmoxve:download/file:File';
const SPEED = ['disks[0].speed', 'disks[1].speed'];

describe('proxmoxve plugin', () => {
  let lab: ProxmoxLab;
  let plugin: PluginClient;
  const saved = { ...process.env };

  before(async () => {
    lab = await ProxmoxLab.start();
    Object.assign(process.env, lab.environment);
    plugin = await PluginClient.startRealOr(new ProxmoxProvider());
    await createTemplate();
  });

  after(async () => {
    plugin.close();
    await lab.close();
    for (const name of Object.keys(lab.environment)) {
      if (saved[name] === undefined) delete process.env[name];
      else process.env[name] = saved[name];
    }
  });

  beforeEach(() => {
    lab.world.faults.clear();
    lab.writes();
  });

  async function checked(type: string, news: PropertyMap): Promise<PropertyMap> {
    const { inputs, failures } = await plugin.check(type, news);
    assert.deepEqual(failures, []);
    return inputs;
  }

  async function createTemplate(): Promise<void> {
    const file = {
      nodeName: 'baldar',
      datastoreId: 'local',
      contentType: 'import',
      fileName: 'talos.raw',
      url: IMAGE_URL,
    };
    const image = await plugin.create(FILE, await checked(FILE, file));
    await plugin.create(
      VM,
      await checked(VM, {
        vmId: 9000,
        nodeName: 'baldar',
        name: 'template',
        template: true,
        started: false,
        cdrom: { fileId: 'none', interface: 'ide3' },
        disks: [{ interface: 'scsi0', datastoreId: 'vms-ceph', importFrom: image.id, size: 10 }],
      }),
    );
  }

  function clone(vmId: number, more: PropertyMap = {}): PropertyMap {
    return {
      vmId,
      nodeName: 'baldar',
      name: `node-${vmId}`,
      clone: { vmId: 9000 },
      cdrom: { fileId: 'none', interface: 'ide3' },
      networkDevices: [{ bridge: 'vmbr0' }],
      disks: [{ interface: 'scsi0', datastoreId: 'vms-ceph', size: 10 }],
      ...more,
    };
  }

  async function createClone(vmId: number, more?: PropertyMap): Promise<Created & { inputs: PropertyMap }> {
    const inputs = await checked(VM, clone(vmId, more));
    return { ...(await plugin.create(VM, inputs)), inputs };
  }

  describe('Check', () => {
    it('reports every invalid input', async function () {
      // The emulation has its own messages.
      if (REAL_PLUGINS) this.skip();
      const { failures } = await plugin.check(VM, { nodeNam: 'baldar', vmId: 'eight', bios: 'uefi' });
      assert.deepEqual(failures.sort(), [
        "bios: expected one of seabios, ovmf, found 'uefi'",
        "nodeNam: an argument of this name is not expected here, or not supported by the lab's plugin",
        'nodeName: missing required argument',
        'vmId: expected number, found string',
      ]);
    });

    it('names a VM after its resource if the program sets no name, and keeps that name', async () => {
      const { inputs } = await plugin.check(VM, { nodeName: 'baldar' });
      assert.match(text(inputs['name']), /^thing-[0-9a-f]{7}$/);
      const again = await plugin.check(VM, { nodeName: 'baldar' }, inputs);
      assert.equal(again.inputs['name'], inputs['name']);
    });
  });

  it('keeps its defaults in a refresh, and their lists', async () => {
    const vm = await createClone(8189, { operatingSystem: { type: 'l26' } });
    const { inputs } = (await plugin.read(VM, vm, vm.inputs))!;
    assert.deepEqual(inputs['watchdog'], { action: 'none', enabled: false, model: 'i6300esb' });
    assert.ok((inputs['__defaults'] as string[]).includes('watchdog'));
    for (const one of [vm.inputs, inputs]) assert.deepEqual(one['operatingSystem'], { type: 'l26', __defaults: [] });
  });

  describe('Diff', () => {
    it('finds no change after a create, except the speed of every disk', async () => {
      const vm = await createClone(8101);
      const { detail } = await plugin.diff(VM, vm, vm.inputs);
      assert.deepEqual(detail, { 'disks[0].speed': 'ADD' });
      assert.equal((await plugin.diff(VM, vm, vm.inputs, SPEED)).changes, false);
    });

    it('finds no change in a VM with all arguments that a stack file can pass', async () => {
      const config = validate(twoHosts({ 'nodes.work-1.usb': ['zigbee'], 'roles.worker.vm': VM_ARGUMENTS }));
      const node = { ...planCluster(config).nodes[1]!, storage: 'vms-ceph' };
      const vm = await createClone(8190, vmHardware(config, node));
      const { usb0, cpu, numa0, tablet } = lab.cluster.site.vms.find(8190)!.config;
      assert.deepEqual([usb0, cpu, tablet], ['mapping=zigbee,usb3=1', 'cputype=x86-64-v3,flags=+aes;-pcid', '0']);
      assert.match(numa0 ?? '', /cpus=0-3/);
      assert.deepEqual((await plugin.diff(VM, vm, vm.inputs, SPEED)).detail, {});
    });

    it('replaces a VM if its template changes, and deletes it first if the program sets the name', async () => {
      const vm = await createClone(8102);
      const news = await checked(VM, clone(8102, { clone: { vmId: 9001 } }));
      const diff = await plugin.diff(VM, vm, news, SPEED);
      assert.deepEqual(diff.detail, { 'clone.vmId': 'UPDATE_REPLACE' });
      assert.deepEqual([diff.replaces, diff.deleteBeforeReplace], [['clone'], true]);
    });

    it('replaces a VM for another id or host, and reports the key __meta', async () => {
      const vm = await createClone(8103);
      const diff = await plugin.diff(VM, vm, await checked(VM, { ...clone(8104), name: 'node-8103' }), SPEED);
      assert.deepEqual(diff.detail, { vmId: 'UPDATE', __meta: 'UPDATE_REPLACE' });
      assert.deepEqual(diff.replaces, ['__meta']);
      const moved = await plugin.diff(
        VM,
        vm,
        await checked(VM, clone(8103, { nodeName: 'odin', migrate: true })),
        SPEED,
      );
      assert.deepEqual(moved.replaces, []);
    });

    it('never replaces a template because of another image', async () => {
      const template = await plugin.read(VM, { id: 'baldar/9000', properties: {} }, {});
      assert.ok(template);
      const news = {
        ...template.inputs,
        disks: [{ interface: 'scsi0', datastoreId: 'vms-ceph', importFrom: 'local:import/new.raw', size: 10 }],
      };
      const diff = await plugin.diff(VM, template, await checked(VM, news), SPEED);
      assert.deepEqual(diff.replaces, []);
      assert.ok('disks[0].importFrom' in diff.detail);
    });

    it('ignores the order of tags', async () => {
      const vm = await createClone(8105, { tags: ['b', 'a'] });
      assert.deepEqual(vm.properties['tags'], ['a', 'b']);
      assert.equal((await plugin.diff(VM, vm, vm.inputs, SPEED)).changes, false);
    });
  });

  describe('preview', () => {
    it('returns known values and marks the others as unknown', async () => {
      const unnumbered = clone(0);
      delete unnumbered['vmId'];
      const { id, properties } = await plugin.create(VM, await checked(VM, unnumbered), true);
      assert.equal(id, '');
      assert.equal(properties['vmId'], UNKNOWN);
      assert.equal(properties['ipv4Addresses'], UNKNOWN);
      assert.equal(properties['nodeName'], 'baldar');
      assert.deepEqual(lab.writes(), []);
    });
  });

  describe('Update', () => {
    it('changes tags without a restart', async () => {
      const vm = await createClone(8111);
      lab.writes();
      const news = await checked(VM, clone(8111, { tags: ['new'] }));
      const updated = await plugin.update(VM, vm, { ...news, disks: vm.properties['disks'] ?? [] });
      assert.deepEqual(updated.properties['tags'], ['new']);
      assert.deepEqual(lab.writes(), ['PUT /nodes/baldar/qemu/8111/config']);
    });

    it('grows a disk, and refuses to shrink one', async () => {
      const vm = await createClone(8112);
      const size = (gib: number) =>
        clone(8112, { disks: [{ interface: 'scsi0', datastoreId: 'vms-ceph', size: gib }] });
      const grown = await plugin.update(VM, vm, await checked(VM, size(12)));
      assert.equal(lab.cluster.hardware(8112)?.disks[0]?.bytes, 12 * 2 ** 30);
      await assert.rejects(
        plugin.update(VM, grown, await checked(VM, size(5))),
        /Cannot shrink vms-ceph:vm-8112-disk-0 in VM 8112/,
      );
    });

    it('refuses to grow the disk of a linked clone on Ceph', async () => {
      const linked = { clone: { vmId: 9000, full: false } };
      const vm = await createClone(8157, linked);
      const disks = [{ interface: 'scsi0', datastoreId: 'vms-ceph', size: 12 }];
      const update = plugin.update(VM, vm, await checked(VM, clone(8157, { ...linked, disks })));
      await assert.rejects(update, /Cannot resize vms-ceph:base-9000-disk-0\/vm-8157-disk-0 .* not owned by this VM/);
      await plugin.delete(VM, vm);
    });

    it('attaches a disk of another VM by its path', async () => {
      lab.cluster.byHand.create({ name: 'owner', vmid: 8199, host: 'baldar', options: { scsi0: 'local-lvm:20' } });
      const common = { interface: 'scsi1', size: 20 };
      const owned = {
        datastoreId: 'local-lvm',
        pathInDatastore: 'vm-8199-disk-0',
        serial: 'data',
        backup: false,
        ...common,
      };
      const system = { interface: 'scsi0', datastoreId: 'vms-ceph', size: 10 };
      const vm = await createClone(8110, { disks: [system, owned] });
      const ownedBefore = (vm.properties['disks'] as PropertyMap[])[1];
      assert.deepEqual(
        ['pathInDatastore', 'size', 'fileId', 'importFrom'].map((name) => ownedBefore?.[name]),
        ['vm-8199-disk-0', 20, '', ''],
      );
      assert.equal((await plugin.diff(VM, vm, vm.inputs, SPEED)).changes, false);
      const news = await checked(VM, clone(8110, { disks: [system, { ...common, datastoreId: 'local-lvm' }] }));
      const { detail } = await plugin.diff(VM, vm, news, SPEED);
      assert.deepEqual(detail, { 'disks[1].backup': 'UPDATE', 'disks[1].serial': 'UPDATE' });
      const disks = [system, owned, { ...system, interface: 'scsi2' }];
      const added = await plugin.diff(VM, vm, await checked(VM, clone(8110, { disks })), SPEED);
      assert.deepEqual(added.detail, { 'disks[2]': 'ADD' });
    });

    for (const [vmId, started] of [
      [8114, false],
      [8115, true],
    ] as const)
      it(`changes the hardware of a stopped VM, and ${started ? 'starts it' : 'leaves it stopped'} with started: ${started}`, async () => {
        const vm = await createClone(vmId);
        lab.cluster.byHand.stop(vmId);
        const disks = [{ interface: 'scsi0', datastoreId: 'vms-ceph', size: 10, cache: 'writeback' }];
        const more = { memory: { dedicated: 3072 }, cpu: { cores: 3, type: 'host' }, disks };
        await plugin.update(VM, vm, await checked(VM, clone(vmId, { ...more, started, rebootAfterUpdate: false })));
        const { memory, cores } = lab.cluster.hardware(vmId)!;
        assert.deepEqual([memory, cores, lab.cluster.running(vmId)], [3 * 2 ** 30, 3, started]);
        assert.match(lab.cluster.site.vms.find(vmId)!.config['scsi0']!, /cache=writeback/);
      });

    it('fails to start a VM with more memory than its host has, and leaves it changed', async () => {
      const vm = await createClone(8116);
      lab.cluster.byHand.stop(8116);
      const news = await checked(VM, clone(8116, { memory: { dedicated: 2 ** 20 } }));
      await assert.rejects(plugin.update(VM, vm, news), /start failed: QEMU exited with code 1/);
      assert.deepEqual([lab.cluster.hardware(8116)?.memory, lab.cluster.running(8116)], [2 ** 40, false]);
    });

    it('starts a VM that was stopped by hand', async () => {
      const vm = await createClone(8113);
      lab.cluster.byHand.stop(8113);
      const seen = await plugin.read(VM, vm, vm.inputs);
      assert.ok(seen);
      const diff = await plugin.diff(VM, seen, vm.inputs, SPEED);
      const { started, ...outputs } = diff.detail;
      assert.match(String(started), /^(UPDATE|ADD)$/);
      assert.deepEqual(outputs, { ipv4Addresses: 'ADD', ipv6Addresses: 'ADD', networkInterfaceNames: 'ADD' });
      await plugin.update(VM, seen, vm.inputs);
      assert.equal(lab.cluster.running(8113), true);
    });
  });

  describe('Read', () => {
    it('returns undefined for a missing VM', async () => {
      const vm = await createClone(8121);
      lab.cluster.byHand.remove(8121);
      assert.equal(await plugin.read(VM, vm, vm.inputs), undefined);
    });

    it('reports the new host of a VM that was moved, which then requires a replacement', async () => {
      const vm = await createClone(8122);
      lab.cluster.byHand.move(8122, 'odin');
      const seen = await plugin.read(VM, vm, vm.inputs);
      assert.equal(seen?.properties['nodeName'], 'odin');
      assert.deepEqual((await plugin.diff(VM, seen, vm.inputs, SPEED)).replaces, ['__meta']);
    });

    it('imports a VM by NODE/ID, with inputs that differ only in default blocks', async () => {
      await createClone(8123, { tags: ['adopted'], memory: { dedicated: 1024 } });
      const adopted = await plugin.read(VM, { id: 'baldar/8123', properties: {} }, {});
      assert.ok(adopted);
      assert.equal(adopted.id, '8123');
      const diff = await plugin.diff(VM, adopted, await checked(VM, adopted.inputs), SPEED);
      assert.deepEqual(diff.detail, { agent: 'ADD', cpu: 'ADD', operatingSystem: 'ADD', watchdog: 'ADD' });
    });
  });

  describe('Delete', () => {
    it('fails for a missing VM, until a refresh', async () => {
      const vm = await createClone(8131);
      lab.cluster.byHand.remove(8131);
      await assert.rejects(
        plugin.delete(VM, vm),
        /error retrieving VM status: the requested resource does not exist\nreceived an HTTP 500 response/,
      );
    });

    it('powers a protected VM off, and then fails to delete it', async () => {
      const vm = await createClone(8132, { protection: true });
      await assert.rejects(plugin.delete(VM, vm), /protection/);
      assert.equal(lab.cluster.running(8132), false);
      assert.ok(lab.cluster.hardware(8132));
    });
  });

  describe('the boot order of a clone with a new CD drive', () => {
    before(() => lab.cluster.byHand.edit(9000, { boot: 'order=scsi0' }));

    const differences = async (asked: PropertyMap, vm: Created): Promise<string[]> => {
      const { detail } = await plugin.diff(VM, vm, await checked(VM, clone(Number(vm.id), asked)), SPEED);
      return Object.keys(detail);
    };

    it('always differs for some VMs if the program sets it', async () => {
      const asked = { bootOrders: ['scsi0'] };
      const vms = [await createClone(8291, asked), await createClone(8292, asked)];
      const found = await Promise.all(vms.map((vm) => differences(asked, vm)));
      assert.equal(found.filter((paths) => paths.length > 0).length, 1);
    });

    it('never differs if the program does not set it, even if it did before', async () => {
      const vms = [
        await createClone(8293, { bootOrders: ['scsi0'] }),
        await createClone(8294, { bootOrders: ['scsi0'] }),
      ];
      const fresh = [await createClone(8295), await createClone(8296)];
      for (const vm of [...vms, ...fresh]) assert.deepEqual(await differences({}, vm), []);
      assert.deepEqual(
        fresh.map(({ properties }) => properties['bootOrders']),
        [
          ['scsi0', 'ide3'],
          ['scsi0', 'ide3'],
        ],
      );
    });
  });

  describe('a failed creation', () => {
    it('leaves nothing in the state if the clone task fails, and does not retry', async () => {
      lab.world.faults.set('clone-task-fails', 'node-8141');
      const failed = plugin.create(VM, await checked(VM, clone(8141, { clone: { vmId: 9000, retries: 3 } })));
      await assert.rejects(failed, (error: Error) => {
        assert.ok(!(error instanceof HalfMade));
        assert.match(error.message, /VM clone: task "UPID:.*" failed to complete with exit code/);
        return true;
      });
      assert.equal(lab.writes().filter((write) => write.endsWith('/clone')).length, 1);
    });

    it('reports a locked template with the number of attempts', async () => {
      const template = lab.cluster.site.vms.find(9000)!;
      template.lock = 'backup';
      await assert.rejects(
        plugin.create(VM, await checked(VM, clone(8142))),
        /VM clone: All attempts fail:\n#1: error cloning VM: received an HTTP 500 response - Reason: VM is locked \(backup\)/,
      );
      delete template.lock;
    });

    it('keeps a half-made VM with the planned values; the next update only sends its name and starts it', async () => {
      lab.world.faults.set('start-fails', 'node-8143', 1);
      const inputs = await checked(VM, clone(8143, { memory: { dedicated: 3072 } }));
      const half = await plugin.create(VM, inputs).then(
        () => assert.fail('expected the start to fail'),
        (error: unknown) => error,
      );
      assert.ok(half instanceof HalfMade);
      assert.equal(half.id, '8143');
      assert.deepEqual([half.properties['started'], half.reasons.length], [true, 1]);
      lab.writes();
      await plugin.update(VM, half, inputs);
      assert.equal(lab.cluster.running(8143), true);
      const writes = lab.writes();
      assert.equal(writes.at(-1), 'POST /nodes/baldar/qemu/8143/status/start');
    });

    it('refuses an existing id if it tries only once', async () => {
      lab.cluster.byHand.create({ vmid: 8144, name: 'stranger', host: 'odin', options: {} });
      const failed = plugin.create(VM, await checked(VM, clone(8144)));
      await assert.rejects(failed, /unable to create VM 8144: config file already exists/);
    });
  });

  describe('download.File', () => {
    const file = { nodeName: 'odin', datastoreId: 'local', contentType: 'import', url: IMAGE_URL };

    it('takes its name from the URL, refuses to overwrite a foreign file, and reports its size', async () => {
      const inputs = await checked(FILE, file);
      const image = await plugin.create(FILE, inputs);
      assert.deepEqual([inputs, image.properties['verify']], [file, true]);
      assert.equal(image.id, 'local:import/nocloud-amd64.raw');
      assert.equal(image.properties['size'], lab.imageSize);
      await assert.rejects(plugin.create(FILE, inputs), /refusing to override existing file/);
      assert.equal((await plugin.diff(FILE, image, inputs)).changes, false);
      const seen = await plugin.read(FILE, image, inputs);
      assert.ok(seen);
      assert.equal((await plugin.diff(FILE, seen, inputs)).changes, false);
      await plugin.delete(FILE, image);
    });

    it('is replaced if the URL changes', async () => {
      const inputs = await checked(FILE, { ...file, fileName: 'a.raw' });
      const image = await plugin.create(FILE, inputs);
      const diff = await plugin.diff(
        FILE,
        image,
        await checked(FILE, { ...file, fileName: 'a.raw', url: 'https://other/a.raw' }),
      );
      assert.deepEqual([diff.diffs, diff.replaces], [['url'], ['url']]);
      await plugin.delete(FILE, image);
    });
  });
});
