/* eslint-disable @typescript-eslint/no-explicit-any -- inputs as providers get them, which have no types */
import assert from 'node:assert/strict';
import * as pulumi from '@pulumi/pulumi';
import { awaitOutput } from '../../components/lifecycle/hooks';
import { nodeVmArgs } from '../../components/nodeVm';
import { planCluster } from '../../config/plan';
import { configuration, Recording } from './support/recording';

describe('the resource of a data disk', () => {
  it('never deletes the disk, and a VM with another disk is a new VM', async () => {
    const recording = await Recording.of(configuration());
    const { opts, inputs } = recording.get('k8s-work-1-data');
    assert.equal(opts.retainOnDelete, true);
    assert.equal(inputs.order.size, 200);
    assert.ok(recording.get('k8s-work-1-vm').opts.replaceOnChanges?.includes('disks[1].pathInDatastore'));
    const node = recording.plan.nodes.find(({ name }) => name === 'k8s-work-1');
    assert.ok(node);
    const volume = pulumi.output('local-lvm:vm-1008004-disk-0');
    const { disks } = nodeVmArgs(configuration(), node, pulumi.output('schematic'), [volume]);
    const [, data] = (await awaitOutput(pulumi.output(disks))) as any[];
    assert.deepEqual(
      [data.datastoreId, data.pathInDatastore, data.serial, data.backup],
      ['local-lvm', 'vm-1008004-disk-0', 'data', true],
    );
  });

  it("is left out of Proxmox's backups if the stack file says so", async () => {
    const config = configuration();
    config.proxmox.backupDataDisks = false;
    const node = planCluster(config).nodes.find(({ name }) => name === 'k8s-work-1')!;
    const { disks } = nodeVmArgs(config, node, pulumi.output('schematic'), [pulumi.output('lvm:vm-1008004-disk-0')]);
    assert.equal((await awaitOutput(pulumi.output(disks)))?.[1]?.backup, false);
  });
});
