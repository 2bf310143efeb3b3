import type { Session } from '../../../operations/src/clients/session';
import { ClusterView } from '../../../operations/src/cluster/view';
import type { StorageSource } from '../../../operations/src/storage/backend';
import { readStorage, type StorageSnapshot } from '../../../operations/src/storage/guard';

/** For a test that needs only some of the clients. */
export function viewWith(clients: Partial<Session>): ClusterView {
  return new ClusterView(clients as Session, []);
}

export function storageOf({
  kubernetes,
  linstor,
}: Pick<Session, 'kubernetes'> & Pick<StorageSource, 'linstor'>): Promise<StorageSnapshot> {
  return readStorage({ view: viewWith({ kubernetes }), linstor });
}
