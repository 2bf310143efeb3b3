import type { Linstor } from '../../../operations/src/systems/linstor/client/client';
import type { LinstorSnapshot } from '../../../operations/src/systems/linstor/client/types';
import type { VirtualClock } from './virtualClock';

/** Snapshots of LINSTOR, and their copies. The lab's model has none, because its pools are thick. */
export class LinstorSnapshots {
  list: LinstorSnapshot[] = [];
  /** Milliseconds for the copy of a snapshot, and how its sender then ends. `Lost`: the receiver fails. */
  shipping = { time: 30_000, status: 'Success' };

  constructor(private readonly clock: VirtualClock) {}

  copy(...[remote, { name }, { from, to }]: Parameters<Linstor['copySnapshot']>): void {
    const snapshot = this.named(name);
    const report = (sent: string, received: string) =>
      (snapshot.props = {
        [`BackupShipping/Source/${remote}/SrcNode`]: from,
        [`BackupShipping/Source/${remote}/ShippingStatus`]: sent,
        'BackupShipping/Target/DstNode': to,
        'BackupShipping/Target/ShippingStatus': received,
      });
    report('Shipping', 'Shipping');
    snapshot.snapshots?.push({ node_name: to });
    const { time, status } = this.shipping;
    if (status === 'Lost') this.clock.after(time, () => (this.list = this.list.filter((one) => one !== snapshot)));
    else this.clock.after(time, () => report(status, status === 'Success' ? status : 'Shipping'));
  }

  deleteCopy(name: string, node: string): void {
    const snapshot = this.named(name);
    snapshot.snapshots = snapshot.snapshots!.filter(({ node_name }) => node_name !== node);
  }

  /** An evacuation copies them at once, and aborts because the new replica is not UpToDate. */
  damage(resource: string, target: string): void {
    for (const snapshot of this.list.filter(({ resource_name }) => resource_name === resource)) {
      snapshot.flags = ['DELETE', 'FAILED_DEPLOYMENT'];
      snapshot.snapshots?.push({ node_name: target });
    }
  }

  private named(name: string): LinstorSnapshot {
    return this.list.find((one) => one.name === name)!;
  }
}
