import assert from 'node:assert/strict';
import { assertImageExists, removeStaleImage } from '../../../operations/src/vm/staleImage';
import {
  assertComplete,
  assertDisksAreFree,
  assertHostHasParts,
  assertIdIsFree,
  assertNoOtherDisks,
  type GuardedVm,
} from '../../../operations/src/vm/vmGuard';
import { localServer } from '../clients/localServer';

const NODE: GuardedVm = {
  vmId: 8004,
  name: 'k8s-work-1',
  host: 'thor',
  template: false,
  disks: [
    { interface: 'scsi0', size: 100, storage: 'vms-ceph' },
    { interface: 'scsi1', size: 200, storage: 'local-lvm' },
  ],
  cores: 4,
  bridges: ['vmbr1'],
  pci: [],
  uuid: 'aaaaaaaa-0000-8000-8000-000000000001',
};
const WHOLE = {
  name: 'k8s-work-1',
  smbios1: 'base64=1,uuid=AAAAAAAA-0000-8000-8000-000000000001',
  scsi0: 'vms-ceph:vm-8004-disk-0,size=100G',
  scsi1: 'local-lvm:vm-8004-disk-0,size=204804M',
};

describe('checks before a VM is created or changed', () => {
  let access: { endpoint: string; token: string };
  let rows: object[];
  let config: Record<string, unknown>;
  let files: string[];
  let asked: string[];

  const api = localServer((request, response) => {
    const { method = '', url = '' } = request;
    asked.push(`${method} ${url}`);
    const path = url.replace('/api2/json', '');
    if (path === '/image/misspelt')
      return void response.writeHead(400).end('official extension "x/y" is not available\n');
    const taken = rows.length > 0 || config['hidden'] === true;
    const answer = (status: number, data: unknown): void => {
      response.writeHead(status).end(JSON.stringify({ data }));
    };
    if (path.startsWith('/cluster/nextid')) return taken ? answer(400, null) : answer(200, '8004');
    if (path === '/cluster/options') return answer(200, { 'next-id': config['next-id'] });
    if (path.startsWith('/cluster/resources')) return answer(200, rows);
    if (/^\/nodes\/\w+\/(qemu|lxc)$/.test(path)) return answer(200, rows);
    if (path.endsWith('/config')) return answer(200, config);
    if (path.endsWith('/network?type=any_bridge')) return answer(200, [{ iface: 'vmbr0' }, { iface: 'vmbr1' }]);
    if (method === 'DELETE') {
      files = [];
      return answer(200, 'UPID:thor:00000001:00000001:00000001:imgdel:x:root@pam:');
    }
    if (path.includes('/tasks/')) return answer(200, { status: 'stopped', exitstatus: 'OK' });
    return answer(
      200,
      files.map((volid) => ({ volid })),
    );
  });

  beforeEach(() => {
    [rows, config, files, asked] = [[], {}, [], []];
    access = { endpoint: api.url, token: 'a@pve!b=c' };
  });

  it('accept an unused id', async () => {
    await assertIdIsFree(access, NODE);
  });

  it('refuse the id of a foreign machine, and report its name', async () => {
    rows = [{ vmid: 8004, name: 'accounting-db', node: 'odin', type: 'lxc', status: 'running' }];
    await assert.rejects(assertIdIsFree(access, NODE), /8004.*accounting-db \(lxc, running\) on odin.*\nNext: .*vmId/);
    await assert.rejects(assertIdIsFree(access, { ...NODE, template: true }), /Next: set proxmox\.templateIds/);
    assert.ok(asked.every((request) => request.startsWith('GET ')));
  });

  it('say that a node cannot be renamed if a node of prox-ops has the id', async () => {
    rows = [{ vmid: 8004, name: 'media', node: 'thor', type: 'qemu', status: 'running', tags: 'home;prox-ops;worker' }];
    await assert.rejects(assertIdIsFree(access, NODE), /cannot be renamed.*npx prox-ops plan$/);
  });

  it('name the datacenter option that forbids an id', async () => {
    config = { hidden: true, 'next-id': 'enforce=1,unique=1' };
    await assert.rejects(assertIdIsFree(access, NODE), /next-id enforces unique ids/);
    config = { 'next-id': { unique: 1, upper: 200 } };
    await assertIdIsFree(access, NODE);
  });

  it('refuse the id of a machine that the token cannot see', async () => {
    config = { hidden: true };
    await assert.rejects(assertIdIsFree(access, NODE), /token may not see/);
  });

  it('refuse an id with our own name, and suggest the command for a killed run', async () => {
    rows = [{ vmid: 8004, name: 'k8s-work-1', node: 'thor', type: 'qemu' }];
    await assert.rejects(
      assertIdIsFree(access, NODE),
      /killed while it created that VM.*npx prox-ops up\n.*state was lost/,
    );
  });

  it('refuse a data disk that another VM uses, because two running VMs destroy its file system', async () => {
    rows = [{ vmid: 300, name: 'nas', node: 'thor', type: 'qemu' }];
    const disk = { interface: 'scsi1', size: 200, storage: 'local-lvm', path: 'vm-1008004-disk-0' };
    await assertDisksAreFree(access, { ...NODE, disks: [disk] });
    config = { sata2: 'local-lvm:vm-1008004-disk-0,size=200G' };
    await assert.rejects(
      assertDisksAreFree(access, { ...NODE, disks: [disk] }),
      /VM 300.*\n.*qm set 300 --delete sata2\n/,
    );
  });

  it('fail if Proxmox does not answer', async () => {
    await assert.rejects(assertIdIsFree({ ...access, endpoint: 'http://127.0.0.1:1' }, NODE), /did not answer/);
  });

  it('allow a new VM although a host does not answer, which may be another one', async () => {
    await assertHostHasParts({ ...access, endpoint: 'http://127.0.0.1:1' }, NODE);
  });

  it('refuse a VM that could not start on its host, with everything that the host lacks', async () => {
    const storage = { type: 'storage', node: 'thor', status: 'available', content: 'images,rootdir' };
    rows = [
      { type: 'node', node: 'thor', status: 'online', maxcpu: 8 },
      { ...storage, storage: 'vms-ceph' },
      { ...storage, storage: 'local-lvm' },
    ];
    await assertHostHasParts(access, NODE);
    const wrong = {
      ...NODE,
      cores: 12,
      bridges: ['vmbr1', 'vmbr7'],
      pci: ['gpu'],
      disks: [{ ...NODE.disks[0]!, storage: 'ssd' }],
    };
    await assert.rejects(assertHostHasParts(access, wrong), ({ message }: Error) => {
      for (const fact of [/storage ssd/, /12 cores.* 8/, /bridge vmbr7 .*vmbr0 and vmbr1/, /PCI mapping gpu/])
        assert.match(message, fact);
      return true;
    });
  });

  it('accept changes of a complete VM', async () => {
    rows = [{ vmid: 8004, name: 'k8s-work-1', node: 'thor', type: 'qemu' }];
    config = WHOLE;
    await assertComplete(access, NODE);
  });

  it('refuse changes of an incomplete VM', async () => {
    rows = [{ vmid: 8004, name: 'k8s-work-1', node: 'thor', type: 'qemu' }];
    config = { scsi0: 'vms-ceph:vm-8004-disk-0,size=10G', smbios1: 'uuid=bbbbbbbb-0000-4000-8000-000000000002' };
    const facts = /UUID bbbbbbbb.* aaaaaaaa.*scsi0 has 10 GiB .* 100.*lacks .*scsi1.*\n.*npx prox-ops up\n/;
    await assert.rejects(assertComplete(access, NODE), facts);
  });

  it('refuse a change of a disk while others have attached one, because it would be detached', async () => {
    rows = [{ vmid: 8004, name: 'k8s-work-1', node: 'thor', type: 'qemu' }];
    config = { ...WHOLE, ide2: 'vms-ceph:vm-8004-cloudinit,media=cdrom', ide3: 'none,media=cdrom' };
    await assertNoOtherDisks(access, NODE);
    config = { ...config, scsi2: 'local-lvm:vm-9999-pvc-1,size=10G', sata0: '/dev/disk/by-id/ata-1' };
    await assert.rejects(assertNoOtherDisks(access, NODE), /detach scsi2 \(\S+pvc-1\) and sata0 \(\S+ata-1\) /);
  });

  it('refuse to attach a data disk in the slot of a volume of Proxmox CSI', async () => {
    rows = [{ vmid: 8004, name: 'k8s-work-1', node: 'thor', type: 'qemu' }];
    config = { ...WHOLE, scsi1: 'local-lvm:vm-9999-pvc-1,size=10G' };
    await assert.rejects(assertNoOtherDisks(access, NODE), /would detach scsi1 \(local-lvm:vm-9999-pvc-1\)/);
  });

  it('refuse a machine instead of a template, and never suggest to replace it, because it may be in use', async () => {
    rows = [{ vmid: 8004, name: 'nas', node: 'thor', type: 'qemu' }];
    config = { name: 'nas', scsi0: 'vms-ceph:base-9000-disk-0,size=100G', template: 0 };
    const template: GuardedVm = { ...NODE, template: true, disks: NODE.disks.slice(0, 1) };
    delete template.uuid;
    await assert.rejects(assertComplete(access, template), (error: Error) => {
      assert.match(error.message, /VM 8004 \(nas\) .*: it is not a template.*\nIf you do not need this VM/);
      assert.doesNotMatch(error.message, /--replace/);
      return true;
    });
    config = { ...config, template: 1 };
    await assertComplete(access, template);
  });

  it('report why the image factory refuses an image, and let Proxmox try if there is no answer', async () => {
    await assert.rejects(assertImageExists(`${access.endpoint}/image/misspelt`), /"x\/y".*\nNext: .*talos\.extensions/);
    await assertImageExists(`${access.endpoint}/image/known`);
    await assertImageExists('http://127.0.0.1:1/image');
  });

  it('remove an image that is missing in the state before it is downloaded again', async () => {
    const image = { host: 'thor', storage: 'local', file: 'talos-v1.11.3-abc.raw' };
    files = ['local:import/other.raw'];
    await removeStaleImage(access, image);
    assert.ok(!asked.some((request) => request.startsWith('DELETE')));
    files = ['local:import/talos-v1.11.3-abc.raw'];
    await removeStaleImage(access, image);
    const [removed, awaited] = asked.slice(-2);
    assert.match(removed ?? '', /DELETE .*\/content\/local%3Aimport%2Ftalos-v1\.11\.3-abc\.raw$/);
    assert.match(awaited ?? '', /GET .*\/tasks\//);
  });
});
