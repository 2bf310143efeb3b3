import assert from 'node:assert/strict';
import * as pulumi from '@pulumi/pulumi';
import { ignoredPaths, nodeVmArgs, replacingPaths } from '../../components/nodeVm';
import { adviceFor } from '../../config/advice/advice';
import { planCluster, targetOf } from '../../config/plan';
import { inspect, validate } from '../../config/validate';

const SWAP = {
  apiVersion: 'v1alpha1',
  kind: 'SwapVolumeConfig',
  name: 'swap',
  provisioning: { diskSelector: { match: '!system_disk' }, minSize: '8GiB' },
};

function stack(disks: object, node: object = {}): Record<string, unknown> {
  const host = {
    name: 'pve1',
    memory: 65_536,
    cores: 16,
    bridges: ['vmbr0'],
    storages: ['local', 'local-lvm', 'nvme'],
  };
  const size = { cores: 2, memory: 4096, disk: 40 };
  return {
    cluster: { name: 'home', subnet: '192.0.2.0/24', gateway: '192.0.2.1' },
    proxmox: {
      endpoint: 'https://192.0.2.2:8006',
      hosts: [host],
      storage: 'local-lvm',
      templateIds: { a: 9000, b: 9010 },
    },
    talos: { extensions: { standard: [] }, patches: { cluster: [SWAP] } },
    releases: { a: { talos: 'v1.13.9', kubernetes: 'v1.36.3' } },
    roles: { controlplane: { ...size, vm: { disks } }, worker: size },
    nodes: { c1: { role: 'controlplane', vmId: 101, host: 'pve1', address: '192.0.2.11', ...node } },
  };
}

describe('a scratch disk', () => {
  const problems = (disks: object, node?: object): string =>
    inspect(stack(disks, node))
      .problems.map(({ path, message }) => `${path}: ${message}`)
      .join('\n');

  it('belongs to the VM, and is no data disk', () => {
    const config = validate(stack({ scsi1: { size: 10, cache: 'writeback' } }));
    const node = planCluster(config).first;
    const { disks } = nodeVmArgs(config, node, pulumi.output('abc'));
    const options = { iothread: true, discard: 'on', ssd: true, cache: 'writeback' };
    assert.deepEqual((disks as object[]).slice(1), [
      { interface: 'scsi1', size: 10, datastoreId: 'local-lvm', serial: 'scratch1', ...options },
    ]);
    assert.deepEqual([node.dataDisks, targetOf(node).dataSlots], [[], undefined]);
    assert.deepEqual(
      adviceFor(config).filter(({ message }) => message.includes('dataDisk')),
      [],
    );
  });

  it('replaces the VM when it is removed or takes the slot of a data disk, and not when it grows', () => {
    const node = planCluster(validate(stack({ scsi1: { size: 10 } }))).first;
    const replaces = ['disks[1]', 'disks[1].size', 'disks[1].serial', 'disks[2]'].map((path) =>
      replacingPaths(node).includes(path),
    );
    assert.deepEqual(replaces, [false, false, true, true]);
    assert.ok(ignoredPaths(node).includes('disks[1].speed'));
  });

  it('is refused next to a data disk, unless the node sets its size to 0', () => {
    const hardware = { dataDisk: 100 };
    assert.match(
      problems({ scsi2: { size: 10 } }, { hardware }),
      /^\S*vm\.disks\.scsi2\.size: c1 cannot have both [^\n]* Set this size to 0 for c1\.$/,
    );
    assert.equal(problems({ scsi2: { size: 10 } }, { hardware, vm: { disks: { scsi2: { size: 0 } } } }), '');
  });

  it('needs a size, a slot and a storage that exist, and room for its volume', () => {
    assert.equal(problems({ scsi1: { size: 10, datastoreId: 'nvme' } }), '');
    assert.match(problems({ scsi1: { size: 10, datastoreId: 'tank' } }), /storages of pve1.*found tank/);
    assert.match(problems({ scsi1: { datastoreId: 'nvme' } }), /a scratch disk needs a size/);
    assert.match(problems({ scsi31: { size: 10 } }), /up to scsi30/);
    assert.match(problems({ scsi1: { size: 8 } }), /largest data disk \(8 GiB\)\. Lower minSize/);
  });
});

describe('a PCI address in the stack file', () => {
  it('is refused with the reason', () => {
    const [problem] = inspect(stack({}, { pci: ['0000:00:02.1'] })).problems;
    assert.match(problem?.message ?? '', /lets no API token attach a device by its address/);
  });
});
