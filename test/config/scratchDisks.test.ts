import assert from 'node:assert/strict';
import * as pulumi from '@pulumi/pulumi';
import { ignoredPaths, nodeVmArgs, replacingPaths } from '../../components/nodeVm';
import { configWarnings } from '../../config/advice/advice';
import { planCluster, targetOf } from '../../config/plan';
import { inspectConfig, validate } from '../../config/validate';
import { smallStack } from '../support/small-stack';

const SWAP = {
  apiVersion: 'v1alpha1',
  kind: 'SwapVolumeConfig',
  name: 'swap',
  provisioning: { diskSelector: { match: '!system_disk' }, minSize: '8GiB' },
};

function stack(disks: object, node: object = {}): Record<string, unknown> {
  const size = { cores: 2, memory: 4096, disk: 40 };
  const roles = { controlplane: { ...size, vm: { disks } }, worker: size };
  return smallStack({ talos: { patches: { cluster: [SWAP] } }, roles, node });
}

describe('a scratch disk', () => {
  const problems = (disks: object, node?: object): string =>
    inspectConfig(stack(disks, node))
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
      configWarnings(config).filter(({ message }) => message.includes('dataDisk')),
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
    assert.match(problems({ scsi2: { size: 10 } }, { hardware }), /^\S*vm\.disks\.scsi2\.size: .* 0 for c1\.$/);
    assert.equal(problems({ scsi2: { size: 10 } }, { hardware, vm: { disks: { scsi2: { size: 0 } } } }), '');
  });

  it('names the list of data disks with which the node keeps that disk', () => {
    const disks = { scsi2: { size: 10 } };
    const first = { size: 100, storage: 'local' };
    const [, key, list = ''] = /with (\S+): (\[.*\]),/.exec(problems(disks, { hardware: { dataDisk: [first] } })) ?? [];
    assert.deepEqual([key, JSON.parse(list)], ['nodes.c1.hardware.dataDisk', [first, 10]]);
    const followed = { hardware: { dataDisk: JSON.parse(list) as unknown }, vm: { disks: { scsi2: { size: 0 } } } };
    assert.equal(problems(disks, followed), '');
  });

  it('needs a size, a slot and a storage that exist, and room for its volume', () => {
    assert.equal(problems({ scsi1: { size: 10, datastoreId: 'local' } }), '');
    assert.match(problems({ scsi1: { size: 10, datastoreId: 'tank' } }), /storages of pve.*found tank/);
    assert.match(problems({ scsi1: { datastoreId: 'local' } }), /scsi1\.datastoreId: .*Add size/);
    assert.match(problems({ scsi31: { size: 10 } }), /from scsi1 to scsi30/);
    assert.match(problems({ scsi1: { size: 8 } }), /\(8 GiB\).* minSize/);
  });
});

describe('a PCI address in the stack file', () => {
  it('is refused with the reason', () => {
    const [problem] = inspectConfig(stack({}, { pci: ['0000:00:02.1'] })).problems;
    assert.match(problem?.message ?? '', /API token.* mapping for 0000:00:02\.1/);
  });
});
