import type { Session } from '../../../operations/src/clients/session';
import { ClusterView } from '../../../operations/src/cluster/view';
import type { ApiUse } from '../../../operations/src/storage/backend';
import { readStorage, type StorageSnapshot } from '../../../operations/src/storage/guard';

/** For a test that needs only some of the clients. */
export function viewWith(clients: Partial<Session>): ClusterView {
  return new ClusterView(clients as Session, []);
}

export function storageOf(
  clients: Pick<Session, 'kubernetes' | 'linstor'>,
  apiUse: ApiUse = { by: 'no one' },
): Promise<StorageSnapshot> {
  return readStorage({ view: viewWith(clients), apiUse });
}
