import assert from 'node:assert/strict';
import { planCluster } from '../../../../config/plan';
import type { StateEntry } from '../../../../driver/engine/state/deployment';
import { DATA_DISK_TYPE, StackState } from '../../../../driver/engine/state/state';
import { refuseOldDataDisks } from '../../../../driver/features/rebuild/emptyEtcd';
import { holderTags } from '../../../../operations/src/dataDisk/holder';
import { configuration } from '../../../components/support/recording';
import { stackWithClients } from '../../../support/stackWithClients';
import { entry, OURS } from '../../../support/usersResources';

describe('a cluster that would start with an empty etcd', () => {
  const config = configuration((raw) => void (raw.nodes['k8s-work-1'].hardware = { dataDisk: [20, 30] }));
  const { name, host } = planCluster(config).nodes.find((node) => node.name === 'k8s-work-1')!;
  const disk = entry(entry(OURS.cluster, 'prox-ops:node:TalosNode', name), DATA_DISK_TYPE, `${name}-data`);

  /** @param slots the data disks of the node that exist in Proxmox. */
  function check(
    command: 'up' | 'rebuild',
    slots: number[],
    deployment: { resources?: StateEntry[]; pending_operations?: never[] } = {},
  ) {
    const rows = slots.map((slot) => {
      const tags = holderTags({ cluster: config.cluster.name, node: name, slot }).join(';');
      return { vmid: 1_000_000 + slot, node: host, type: 'qemu', tags };
    });
    const call = async (_: string, path: string) =>
      path.endsWith('type=vm') ? rows : path.includes('/config') ? { unused0: 'local-lvm:vm-1000001-disk-0' } : [];
    const stack = stackWithClients([], { proxmox: { writer: { call } } });
    return refuseOldDataDisks(stack, config, new StackState({ version: 3, deployment }), command);
  }

  it('gets no data disk that exists already, also if only one of two is left', async () => {
    await assert.rejects(check('up', [1, 2]), /disks of k8s-work-1 are from an earlier cluster[^]*up --empty$/);
    await assert.rejects(check('rebuild', [2]), /rebuild --snapshot FILE[^]*rebuild --empty$/);
  });

  it('is built without a question if no data disk exists', async () => {
    for (const command of ['up', 'rebuild'] as const) await assert.doesNotReject(check(command, []));
  });

  it('keeps the disks that its interrupted first build has made', async () => {
    await assert.doesNotReject(check('up', [1], { resources: [disk] }));
    await assert.doesNotReject(
      check('up', [1], { pending_operations: [{ type: 'creating', resource: disk } as never] }),
    );
  });

  it('does not get the disks that an interrupted rebuild on another machine has attached', async () => {
    await assert.rejects(check('rebuild', [1], { resources: [disk] }), /earlier cluster/);
  });
});
