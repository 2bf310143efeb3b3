import assert from 'node:assert/strict';
import { ProxmoxError } from '../../../operations/src/clients/proxmox/request';
import { type DataDiskSizeInputs, dataDiskSizeProvider } from '../../../operations/src/lifecycle/dataDiskProviders';
import { growDataDisk } from '../../../operations/src/dataDisk/grow';
import { handOver, refuseUsedDisk, reattachAndStart, usesDataDisk } from '../../../operations/src/dataDisk/handOver';
import { OWNED_BY_VM, provideVolume } from './provideVolume';
import { withDataDisk } from '../../../operations/src/dataDisk/custody';
import type { DataDiskOrder } from '../../../operations/src/dataDisk/holder';
import { refuseOwnedDisk, saveDataDisks } from '../../../operations/src/dataDisk/ownedDisk';
import { dataDiskFindings } from '../../../operations/src/preflight/rules/storage/dataDisks';
import { Refusal } from '../../../operations/src/runtime/findings/refusal';
import { Lab } from '../../lab/proxmox/harness';
import { labApi } from '../support/labApi';
import { NO_DETAILS } from '../support/preflight';

const HOLDER = 1_008_004;
const VOLUME = `local-lvm:vm-${HOLDER}-disk-0`;
const KEPT = { dataDisk: { custody: 'held', change: 'replace' } } as const;
const ORDER: DataDiskOrder = {
  cluster: 'home',
  node: 'k8s-work-1',
  vmId: 8004,
  host: 'odin',
  storage: 'local-lvm',
  size: 20,
  description: 'Talos v1.12.4',
};

describe('the data disk of a node, on the API of Proxmox', () => {
  let lab: Lab;
  before(async () => (lab = await Lab.start()));
  after(() => lab.close());
  afterEach(() => {
    const { vms, volumes } = lab.cluster.site;
    for (const { vmid } of vms.all()) lab.cluster.byHand.remove(vmid);
    for (const storage of ['vms-ceph', 'local-lvm'])
      for (const host of ['odin', 'thor']) volumes.list(storage, host).forEach((volume) => volumes.free(volume));
  });

  const api = labApi(() => lab);
  const config = async (vmid: number, host = 'odin') =>
    (await lab.ok('GET', `nodes/${host}/qemu/${vmid}/config`)) as Record<string, unknown>;
  const provide = (change: Partial<DataDiskOrder> = {}) => provideVolume(api, { ...ORDER, ...change });
  const createVm = (disks: Record<string, string>, running = true): void => {
    const options = { scsi0: 'vms-ceph:8', ...disks };
    lab.cluster.byHand.create({ name: 'k8s-work-1', vmid: 8004, host: 'odin', options, running });
  };

  it('does not count as unused while another VM cannot be read', async () => {
    await provide();
    lab.cluster.byHand.create({ name: 'other', vmid: 8005, host: 'odin', options: {}, running: true });
    const listed = await api.call<object[]>('GET', '/cluster/resources?type=vm');
    const provideWith = (status: number): Promise<string> => {
      const call = (method: string, path: string): Promise<unknown> => {
        if (path.endsWith('?type=vm')) return Promise.resolve(listed.map((row) => ({ ...row, status: 'running' })));
        return path.includes('/8005/') ? Promise.reject(new ProxmoxError('no answer', status)) : api.call(method, path);
      };
      return provideVolume(Object.assign(Object.create(api) as typeof api, { call }), ORDER);
    };
    await assert.rejects(provideWith(500), /no answer/);
    assert.equal(await provideWith(595), VOLUME, 'its host is down');
  });

  it('belongs to a stopped, protected VM, which does not have it attached', async () => {
    assert.equal(await provide(), VOLUME);
    const holder = await config(HOLDER);
    assert.deepEqual(
      [holder['name'], holder['protection'], holder['onboot'], holder['scsi0'], holder['unused0']],
      ['k8s-work-1-data', 1, 0, undefined, VOLUME],
    );
    const refused = await lab.call('DELETE', `nodes/odin/qemu/${HOLDER}`, { purge: 1 });
    assert.notEqual(refused.status, 200);
  });

  it('stops the search for a free id if Proxmox forbids it, or fails', async () => {
    const answering = (start: string, answer: () => Promise<unknown>) => {
      const call = <T>(method: string, path: string) =>
        (path.startsWith(start) ? answer() : api.call(method, path)) as Promise<T>;
      return provideVolume({ ...api, call }, ORDER);
    };
    await assert.rejects(
      answering('/cluster/options', async () => ({ 'next-id': { enforce: 1 } })),
      /ids from 100 to 999999/,
    );
    await assert.rejects(
      answering(`/cluster/nextid?vmid=${HOLDER}`, () => Promise.reject(new ProxmoxError('busy', 500))),
      /busy/,
    );
  });

  it('is found again after the state was lost, and by a run that was killed before', async () => {
    await provide();
    assert.equal(await provide(), VOLUME);
    // As a run leaves it that was killed right after the creation.
    await lab.ok('PUT', `nodes/odin/qemu/${HOLDER}/config`, { protection: 0 });
    await lab.ok('PUT', `nodes/odin/qemu/${HOLDER}/config`, { scsi0: VOLUME });
    assert.equal(await provide(), VOLUME);
    const holder = await config(HOLDER);
    assert.deepEqual([holder['protection'], holder['scsi0'], holder['unused0']], [1, undefined, VOLUME]);
  });

  it('is known to exist without its node, so that a rebuild does not report its data as lost', async () => {
    const users = [ORDER, { ...ORDER, node: 'k8s-work-2', vmId: 8005 }];
    assert.deepEqual(await withDataDisk(api, users), []);
    await provide();
    assert.deepEqual(await withDataDisk(api, users), [ORDER.node]);
    assert.deepEqual(await withDataDisk(api, [{ ...ORDER, host: 'thor' }]), []);
  });

  it('is not that of a node with the same name in another cluster', async () => {
    await provide();
    assert.equal(await provide({ cluster: 'work' }), `local-lvm:vm-${HOLDER + 1}-disk-0`);
  });

  describe('and a volume of Proxmox CSI', () => {
    const withVolume = (vmid: number, slot: string): typeof api => ({
      ...api,
      call: async <T>(method: string, path: string): Promise<T> => {
        const found = await api.call<T>(method, path);
        return path.endsWith(`/${vmid}/config`) ? { ...found, [slot]: 'local-lvm:vm-9999-pvc-1,size=1G' } : found;
      },
    });

    it('are not confused if the volume is in its slot', async () => {
      lab.cluster.byHand.create({ name: 'k8s-work-1', vmid: 8004, host: 'odin', options: {}, running: false });
      const seen = withVolume(8004, 'scsi1');
      assert.equal(await provideVolume(seen, ORDER), VOLUME);
      assert.equal(await usesDataDisk(seen, ORDER), false);
      await growDataDisk({ ...seen, task: () => assert.fail('the volume was resized') }, ORDER);
    });

    it('are not confused if a rescan has given the volume to the holder', async () => {
      await provide();
      await assert.rejects(provideVolume(withVolume(HOLDER, 'unused0'), ORDER), /Do not delete this VM/);
    });
  });

  describe('that the VM of the node owns', () => {
    const user = { cluster: ORDER.cluster, node: ORDER.node, vmId: ORDER.vmId, host: ORDER.host };
    const create = (description: string): void => createVm({ scsi1: 'local-lvm:20', description });

    it('stays with the VM until it is replaced', async () => {
      create(ORDER.description);
      assert.equal(await provide(), OWNED_BY_VM);
      assert.equal(lab.cluster.site.vms.find(HOLDER), undefined);
    });

    it('moves to its holder before the VM is deleted, and nothing is copied', async () => {
      create('Talos v1.11.3');
      const { content } = lab.cluster.hardware(8004)!.disks[1]!;
      assert.equal(await provide(), VOLUME);
      assert.equal(await provide(), VOLUME);
      assert.equal(await handOver(api, user), VOLUME);
      assert.equal(await handOver(api, user), VOLUME);
      assert.equal(await provide(), VOLUME);
      assert.equal(
        await lab.task('DELETE', 'nodes/odin/qemu/8004', { purge: 1, 'destroy-unreferenced-disks': 1 }),
        'OK',
      );
      createVm({ scsi1: VOLUME });
      assert.equal(lab.cluster.hardware(8004)!.disks[1]!.content, content);
    });

    it('moves to a protected holder if the VM is replaced with the same release', async () => {
      create(ORDER.description);
      assert.equal(await provideVolume(api, ORDER, { is: 'replaced' }), VOLUME);
      assert.equal(await handOver(api, user), VOLUME);
      assert.equal((await config(HOLDER))['protection'], 1);
    });

    it('keeps its VM if the next one would start without it', async () => {
      create('Talos v1.11.3');
      await assert.rejects(refuseOwnedDisk(api, user), { message: /VM 8004 owns it\.$/, advice: /roll --replace/ });
      lab.cluster.byHand.snapshot(8004, 'monday');
      await assert.rejects(refuseOwnedDisk(api, user), { advice: /qm delsnapshot 8004 monday/ });
    });

    it('goes to a protected holder if no next VM wants it, where a rebuild finds it', async () => {
      create('Talos v1.11.3');
      const { content } = lab.cluster.hardware(8004)!.disks[1]!;
      for (let run = 0; run < 2; run++) await saveDataDisks(api, user, () => undefined);
      lab.cluster.byHand.remove(8004);
      assert.deepEqual([await withDataDisk(api, [user]), await provide()], [[user.node], VOLUME]);
      assert.equal(lab.cluster.site.volumes.get(VOLUME, 'odin').content, content);
      assert.equal((await config(HOLDER))['protection'], 1);
    });

    it('becomes an unused disk, which the deletion guard saves, if its detach waits for a stop', async () => {
      createVm({ scsi1: 'local-lvm:20', hotplug: '0' });
      await lab.cluster.console.run(['qm', 'set', '8004', '--delete', 'scsi1']);
      assert.equal((await config(8004))['unused0'], undefined);
      await saveDataDisks(api, user, () => undefined);
      assert.match(String((await config(8004))['unused0']), /^local-lvm:vm-8004-disk/);
    });

    it('is not confused with a scratch disk in its slot', async () => {
      createVm({ scsi1: 'local-lvm:20,serial=scratch1' });
      await saveDataDisks(api, user, () => undefined);
      assert.equal(lab.cluster.site.vms.find(HOLDER), undefined);
    });

    it('takes the place of an earlier data disk of the node, which is kept because it may still have data', async () => {
      const { volumes } = lab.cluster.site;
      const earlier = volumes.get(await provide(), 'odin').content;
      create('Talos v1.11.3');
      const { content } = lab.cluster.hardware(8004)!.disks[1]!;
      assert.equal(await handOver(api, user), VOLUME);
      assert.equal(volumes.get(VOLUME, 'odin').content, content);
      const spare = await config(31_008_004);
      assert.deepEqual([spare['name'], spare['protection']], ['k8s-work-1-old-disks', 1]);
      assert.equal(volumes.get(String(spare['unused0']), 'odin').content, earlier);
    });

    it('gets the next number if a template has left a disk with the first one', async () => {
      createVm({ scsi1: await provide() }, false);
      for (const verb of ['template', 'destroy']) await lab.cluster.console.run(['qm', verb, '8004']);
      create('Talos v1.11.3');
      assert.equal(await handOver(api, user), `local-lvm:vm-${HOLDER}-disk-1`);
    });

    it('gets a new holder if that was deleted', async () => {
      create('Talos v1.11.3');
      assert.equal(await handOver(api, user), VOLUME);
      assert.deepEqual([(await config(HOLDER))['unused0'], (await config(HOLDER))['protection']], [VOLUME, 1]);
    });

    it('goes back to a VM that is not deleted, which starts again', async () => {
      create('Talos v1.11.3');
      const { content } = lab.cluster.hardware(8004)!.disks[1]!;
      await provide();
      await handOver(api, user);
      await reattachAndStart(api, user);
      await reattachAndStart(api, user);
      assert.equal(lab.cluster.running(8004), true);
      assert.equal(lab.cluster.hardware(8004)!.disks[1]!.content, content);
    });

    const OPTIONS = 'backup=0,cache=writeback,serial=longhorn-1';

    it('goes back with its serial number and options', async () => {
      createVm({ scsi1: `local-lvm:20,${OPTIONS}` });
      await handOver(api, user);
      await handOver(api, user);
      await reattachAndStart(api, user);
      assert.equal((await config(8004))['scsi1'], `${VOLUME},${OPTIONS},size=20G`);
      assert.match(String((await config(HOLDER))['description']), /^Owns the data disk of k8s-work-1/);
    });

    it('does not give a later VM the options of this one', async () => {
      createVm({ scsi1: `local-lvm:20,${OPTIONS}` });
      await handOver(api, user);
      lab.cluster.byHand.remove(8004);
      createVm({}, false);
      await reattachAndStart(api, user);
      assert.match(String((await config(8004))['scsi1']), /,serial=data\b/);
    });
  });

  it('must be the one that the new VM has, before the node returns to service', async () => {
    createVm({ scsi1: await provide() });
    await reattachAndStart(api, ORDER);
    lab.cluster.byHand.remove(8004);
    createVm({});
    await assert.rejects(reattachAndStart(api, ORDER), /no disk as scsi1.*vm-1008004-disk-0/);
    lab.cluster.byHand.remove(8004);
    createVm({ scsi1: await provide({ node: 'k8s-work-2', vmId: 8005 }) });
    await assert.rejects(reattachAndStart(api, ORDER), /has local-lvm:vm-1008005-disk-0 as scsi1/);
  });

  it('is not that of a VM whose data is on another disk, or on none', async () => {
    const vm = { name: 'k8s-work-1', vmid: 8004, host: 'odin', running: true };
    // As an adopted VM may have it.
    lab.cluster.byHand.create({ ...vm, options: { virtio0: 'vms-ceph:8', virtio1: 'local-lvm:20' } });
    const scsi1 = await provide();
    assert.equal(await usesDataDisk(api, ORDER), false);
    lab.cluster.byHand.remove(8004);
    lab.cluster.byHand.create({ ...vm, options: { scsi0: 'vms-ceph:8', scsi1 } });
    assert.equal(await usesDataDisk(api, ORDER), true);
  });

  it('is not deleted by what is suggested for an owner that was migrated or lost its tags', async () => {
    createVm({ scsi1: await provide() });
    const { vms, volumes } = lab.cluster.site;
    const holder = vms.find(HOLDER)!;
    const next = async (): Promise<string> => {
      const error: unknown = await handOver(api, ORDER).catch((refused: unknown) => refused);
      assert.ok(error instanceof Refusal);
      return `${/belongs to (.*), and not/.exec(error.reason)?.[1]}: ${error.advice}`;
    };
    holder.host = 'thor';
    const back = 'mv /etc/pve/nodes/thor/qemu-server/1008004.conf /etc/pve/nodes/odin/qemu-server/';
    assert.match(await next(), new RegExp(`^VM 1008004 on thor.*: on odin: ${back}\n`));
    // A directory storage deletes the file although the node's VM still has it open.
    volumes.free(volumes.get(VOLUME, 'odin'));
    assert.match(await next(), /^VM 1008004 on thor.*: do not stop VM 8004/);
    holder.host = 'odin';
    delete holder.config['tags'];
    assert.match(await next(), /: on odin: qm set 1008004 --tags 'prox-ops;home;data-of-k8s-work-1'\n/);
    holder.config['name'] = 'nas';
    assert.match(await next(), /^VM 1008004 on odin: correct this in Proxmox/);
    assert.equal(lab.cluster.running(8004), true);
  });

  it('is the only disk besides the system disk, because the others are deleted with the VM', async () => {
    createVm({ scsi1: await provide(), scsi2: 'local-lvm:5' });
    const { config } = lab.cluster.site.vms.find(8004)!;
    const found = async (...disks: string[]): Promise<void> => {
      // Proxmox lists them in any order.
      for (const key of ['scsi0', 'scsi2']) {
        const drive = config[key]!;
        delete config[key];
        config[key] = drive;
        await assert.rejects(handOver(api, ORDER), new RegExp(`k8s-work-1 would lose ${disks.join(' and ')}, because`));
      }
    };
    await found('scsi2 \\(local-lvm:vm-8004-disk-\\d\\)');
    config['scsi2'] = '/dev/disk/by-id/ata-1,size=5G';
    await found('scsi2 \\(/dev/disk/by-id/ata-1\\)');
    assert.equal(lab.cluster.running(8004), true);
  });

  it('must not be attached to another VM, because two running VMs destroy its file system', async () => {
    const scsi1 = await provide();
    const { byHand } = lab.cluster;
    byHand.create({ name: 'k8s-work-1', vmid: 8004, host: 'odin', options: { scsi0: 'vms-ceph:8' } });
    byHand.create({ name: 'nas', vmid: 300, host: 'odin', options: { virtio1: scsi1 } });
    const advice = /VM 300 on odin.*qm set 300 --delete virtio1/s;
    const blocked = async () => {
      const change = { name: ORDER.node, role: 'worker', vmId: 8004, action: 'replace', host: 'odin' } as const;
      const findings = await dataDiskFindings(api, 'home', [{ ...NO_DETAILS, ...change, ...KEPT }]);
      return findings.map(({ message, found = message, next }) => `${found}: ${next?.text ?? 'nothing to do'}`);
    };
    // Detached from the node's VM, and still attached.
    await assert.rejects(refuseUsedDisk(api, ORDER), (error: Error) => advice.test(JSON.stringify(error)));
    assert.match((await blocked()).join(), advice);
    byHand.edit(8004, { scsi1 });
    assert.match((await blocked()).join(), advice);
    await assert.rejects(provide(), advice);
    byHand.edit(300, { virtio1: undefined });
    assert.deepEqual(await blocked(), []);
    await refuseUsedDisk(api, ORDER);
  });

  it('must be in no snapshot of the VM that is deleted', async () => {
    createVm({ scsi1: await provide() });
    lab.cluster.byHand.snapshot(8004, 'before-upgrade');
    await assert.rejects(handOver(api, ORDER), { advice: /qm delsnapshot 8004 before-upgrade/ });
    assert.equal(lab.cluster.running(8004), true);
    lab.cluster.byHand.snapshot(8004);
    assert.equal(await handOver(api, ORDER), VOLUME);
  });

  it('must belong to its holder before the VM is deleted', async () => {
    createVm({ scsi1: await provide() });
    delete lab.cluster.site.vms.find(HOLDER)!.config['unused0'];
    await assert.rejects(handOver(api, ORDER), { advice: /^on odin: qm disk rescan --vmid 1008004/ });
    lab.cluster.byHand.remove(HOLDER);
    await assert.rejects(handOver(api, ORDER), { advice: /^on odin: qm create 1008004 --name k8s-work-1-data/ });
    await assert.rejects(provide(), /vm-1008004-disk-0\), no longer exists/);
    assert.equal(lab.cluster.running(8004), true);
  });

  it('blocks the plan if it would not outlive the VM', async () => {
    const findings = async () => {
      const { node: name, vmId, host } = ORDER;
      const change = { name, vmId, vm: { host }, role: 'worker', action: 'replace', ...KEPT } as const;
      const all = await dataDiskFindings(api, ORDER.cluster, [{ ...NO_DETAILS, ...change }]);
      return all.map(({ severity, node, code, message, found = message, next }) =>
        [severity, node, code, found, next?.text].join(' | '),
      );
    };
    createVm({ scsi1: 'local-lvm:20' });
    // The replacement creates its holder.
    assert.deepEqual(await findings(), []);
    lab.cluster.byHand.snapshot(8004, 'before-upgrade');
    assert.match(
      (await findings()).join('\n'),
      /^blocker \| k8s-work-1 \| data-disk-not-transferable .*before-upgrade\. \| To remove each .*, run on odin: qm delsnapshot/,
    );
    lab.cluster.byHand.snapshot(8004);
    lab.cluster.byHand.remove(8004);
    createVm({ scsi1: await provide() });
    assert.deepEqual(await findings(), []);
    lab.cluster.byHand.remove(HOLDER);
    assert.match(
      (await findings()).join('\n'),
      /^blocker \| k8s-work-1 \| data-disk-not-transferable .*k8s-work-1-data .*not exist\. \| On odin: qm create 1008004 /,
    );
  });

  it('follows the node to another host only on shared storage', async () => {
    const shared = await provide({ storage: 'vms-ceph' });
    assert.equal(await provide({ storage: 'vms-ceph', host: 'thor' }), shared);
    const local = await provide({ node: 'k8s-work-2', vmId: 8005 });
    const other = await provide({ node: 'k8s-work-2', vmId: 8005, host: 'thor' });
    assert.notEqual(other, local);
  });

  it('gets a holder on its new host if the old host was lost, and the disk is on shared storage', async () => {
    const shared = await provide({ storage: 'vms-ceph' });
    const { content } = lab.cluster.site.volumes.get(shared, 'thor');
    lab.cluster.byHand.remove(HOLDER, { keepDisks: true });
    assert.equal(
      await provideVolume(
        api,
        { ...ORDER, storage: 'vms-ceph', host: 'thor' },
        { is: 'replaced' },
        { is: 'holder', volume: shared },
      ),
      shared,
    );
    assert.equal((await config(HOLDER, 'thor'))['unused0'], shared);
    assert.equal(lab.cluster.site.volumes.get(shared, 'thor').content, content);
  });

  it('is not replaced by an empty one if it is missing, or its owner is, as after a host was installed again', async () => {
    await provide();
    delete lab.cluster.site.vms.find(HOLDER)!.config['unused0'];
    await assert.rejects(provide(), /is missing: VM 1008004 .*\nNext: on odin: qm disk rescan --vmid 1008004/);
    lab.cluster.byHand.remove(HOLDER);
    await assert.rejects(provide(), {
      message: /vm-1008004-disk-0 may have /,
      advice: /qm create 1008004 .*rescan --vmid 1008004/,
    });
  });

  it('is not given to another cluster that has the same name', async () => {
    const scsi1 = await provide();
    createVm({ scsi1, tags: 'home;prox-ops;worker' });
    assert.equal(await provide(), scsi1);
    await assert.rejects(provide({ vmId: 9004 }), /VM 8004 on odin .*vm-1008004-disk-0.*another cluster\.name/s);
  });

  it('grows through the VM that it is attached to, and never shrinks', async () => {
    createVm({ scsi1: await provide() }, false);
    await growDataDisk(api, { vmId: 8004, host: 'odin', size: 30 });
    assert.match(String((await config(8004))['scsi1']), /size=30G/);
    await growDataDisk(api, { vmId: 8004, host: 'odin', size: 10 });
    assert.match(String((await config(8004))['scsi1']), /size=30G/);
    const size = (size: number) => ({ node: 'k8s-work-1', vm: '8004', size }) as DataDiskSizeInputs;
    await assert.rejects(dataDiskSizeProvider().diff('', size(30), size(10)), (error: Error) => {
      assert.match(error.message, /cannot shrink from 30 to 10 GiB/);
      return !error.stack?.includes('providers.ts');
    });
  });
});
