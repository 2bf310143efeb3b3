import assert from 'node:assert/strict';
import { planCluster } from '../../../../config/plan';
import { emptyDataDisks, refuseEmptyDisks } from '../../../../driver/features/rebuild/emptyDisks';
import { holderTags } from '../../../../operations/src/dataDisk/holder';
import { configuration } from '../../../components/support/recording';
import { stackWithClients } from '../../../support/stackWithClients';

describe('the data disks that a rebuild would create empty', () => {
  const config = configuration((raw) => void (raw.nodes['k8s-work-1'].hardware = { dataDisk: [20, 30] }));
  const { name, host } = planCluster(config).nodes.find((node) => node.name === 'k8s-work-1')!;

  /** @param slots the data disks of the node that exist in Proxmox. */
  function find(slots: number[], onHost = host) {
    const rows = slots.map((slot) => {
      const tags = holderTags({ cluster: config.cluster.name, node: name, slot }).join(';');
      return { vmid: 1_000_000 + slot, node: onHost, type: 'qemu', tags };
    });
    const call = async (_: string, path: string) =>
      path.endsWith('type=vm') ? rows : path.includes('/config') ? { unused0: 'local-lvm:vm-1000001-disk-0' } : [];
    return emptyDataDisks(stackWithClients([], { proxmox: { writer: { call } } }), config, [name]);
  }

  it('are those that Proxmox lacks, also one of two', async () => {
    assert.deepEqual(await find([1, 2]), []);
    assert.deepEqual(await find([1]), [{ node: name, key: 'scsi2', size: 30, host }]);
  });

  it('include those that are on the local storage of another host', async () => {
    assert.equal((await find([1, 2], 'elsewhere')).length, 2);
  });

  it('stop an unattended rebuild until their node is named', async () => {
    const disks = await find([]);
    for (const accepted of [[], ['k8s-work-2']])
      assert.throws(
        () => refuseEmptyDisks(disks, accepted, ['--snapshot', 'etcd.db']),
        /scsi1, 20 GiB[^]*scsi2, 30 GiB[^]*rebuild --snapshot etcd\.db --yes --lose-disk k8s-work-1$/,
      );
    assert.doesNotThrow(() => refuseEmptyDisks(disks, [name], []));
  });
});
