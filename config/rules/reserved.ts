import { holderId } from '@prox-ops/operations/dataDisk/holder';
import { planCluster } from '../plan';
import type { StackConfig } from '../schema';
import { templateSlots } from '../nodes/conditions';

/** VM ids from `first` to `last`, or an address. */
export type Reservation = { owner: string } & ({ first: number; last: number } | { address: string });

/**
 * What no other machine may have, also while the cluster does not use it: the templates of the inactive slot exist only after
 * the next release. The gateway and the Proxmox API are not the cluster's, and may be VMs of its owner.
 */
export function reservations(config: StackConfig): Reservation[] {
  const { vip } = config.cluster;
  const id = (vmId: number, owner: string): Reservation => ({ first: vmId, last: vmId, owner });
  return [
    ...(vip === undefined ? [] : [{ address: vip, owner: "the cluster's VIP" }]),
    ...templateSlots(config.proxmox).map((slot) => ({ ...slot, owner: 'the templates (proxmox.templateIds)' })),
    ...planCluster(config).nodes.flatMap(({ name, address, nics, vmId, dataDisks, metal }) => [
      ...[address, ...nics.flatMap((nic) => [nic.address ?? [], nic.ipv6 ?? []].flat())].map((cidr) => ({
        address: cidr.split('/')[0] ?? '',
        owner: name,
      })),
      ...(metal ? [] : [id(vmId, name)]),
      ...dataDisks.map(({ slot }) => id(holderId(vmId, slot), `the holder of a data disk of ${name}`)),
    ]),
  ];
}
