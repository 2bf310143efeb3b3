import assert from 'node:assert/strict';
import { join } from 'node:path';
import * as pulumi from '@pulumi/pulumi';
import { ignoredPaths, nodeVmArgs, replacingPaths } from '../../components/nodeVm';
import { planCluster } from '../../config/plan';
import { validate } from '../../config/validate';
import { vmAddress } from '../../driver/engine/vms/doomed';
import { rawStack, REPOSITORY } from '../support/stack-files';
import { vmArguments } from '../../config/shapes/vm';
import { vmHardware } from '../../config/machines/vmHardware';
import { plan, planCreation } from '../../lab/plugins/protocol/plan';
import { VM_SCHEMA } from '../../lab/plugins/proxmoxve/vm/schema';
import { twoHosts, VM_ARGUMENTS } from '../support/two-hosts';

describe('components/nodeVm', () => {
  for (const { title, file, dhcp, given, found } of [
    {
      title: 'an IPv4 address',
      ...{ file: 'home', dhcp: false, found: '192.168.1.11' },
      given: { ipv4: { address: '192.168.1.11/24', gateway: '192.168.1.1' } },
    },
    {
      title: 'an IPv6 address',
      ...{ file: 'ipv6', dhcp: false, found: 'fd00:1::11' },
      given: { ipv6: { address: 'fd00:1::11/64', gateway: 'fe80::1' } },
    },
    { title: 'DHCP', file: 'home', dhcp: true, found: undefined, given: { ipv4: { address: 'dhcp' } } },
  ])
    it(`gives a machine ${title} before it is configured`, () => {
      const config = validate(rawStack(join(REPOSITORY, `test/fixtures/valid/${file}.yaml`)));
      config.cluster.dhcp = dhcp;
      const args = nodeVmArgs(config, planCluster(config).first, pulumi.output('schematic'));
      const { initialization } = args as { initialization: { ipConfigs: object[] } };
      assert.deepEqual(initialization.ipConfigs, [given]);
      assert.equal(vmAddress({ initialization }), found);
    });

  it('replaces the VM for each provider argument that needs a restart', () => {
    assert.deepEqual(Object.keys(VM_ARGUMENTS), Object.keys(vmArguments.shape));
    const [before, after] = [{}, VM_ARGUMENTS].map((vm) => {
      const devices = { 'nodes.work-1.pci': ['igpu'], 'nodes.work-1.usb': ['zigbee'], 'roles.worker.dataDisk': 9 };
      const config = validate(twoHosts({ ...devices, 'nodes.work-1.vm': vm }));
      const node = planCluster(config).nodes[1]!;
      return { inputs: vmHardware(config, node), replacing: replacingPaths(node) };
    });
    const changed = [...plan(VM_SCHEMA, planCreation(VM_SCHEMA, before!.inputs), after!.inputs).changes.keys()];
    assert.ok(changed.includes('disks[0].cache') && changed.includes('watchdog.enabled'));
    assert.deepEqual(
      changed.filter((path) => !after!.replacing.some((start) => path.startsWith(start))),
      // Proxmox applies a speed limit to the running VM.
      ['disks[0].speed.read', 'disks[1].speed.iopsWrite'],
    );
  });

  it('ignores the speed only of a disk without a limit, so that a new limit reaches its VM', () => {
    const edits = { 'roles.worker.dataDisk': 9, 'nodes.work-1.vm.disks.scsi1.mbps_wr': 80 };
    const config = validate(twoHosts(edits));
    const node = planCluster(config).nodes[1]!;
    assert.deepEqual(
      ignoredPaths(node).filter((path) => path.startsWith('disks')),
      ['disks[0].speed', 'disks[1].size'],
    );
    assert.deepEqual(
      vmHardware(config, node).disks?.map(({ speed }) => speed),
      [undefined, { write: 80 }],
    );
  });

  it('does not touch an existing VM for its CD-ROM, its serial port or its cloud-init snippets', () => {
    const config = validate(rawStack(join(REPOSITORY, 'test/fixtures/valid/home.yaml')));
    const ignored = ignoredPaths(planCluster(config).first);
    for (const path of ['cdrom', 'serialDevices', 'initialization.userDataFileId']) assert.ok(ignored.includes(path));
    assert.ok(!ignored.some((path) => 'initialization.ipConfigs'.startsWith(path)), 'another address must show');
  });
});
