import { readArpTable } from '@prox-ops/operations/clients/neighbours';
import { latestSnapshot } from '@prox-ops/operations/etcd/snapshot';
import { readFailedReleases } from './failedReleases';
import { portsOr } from '../stack/ports';
import { readHistory, readRecentEvents } from './history';
import { planDigest, programDigest } from './planDigest';
import { readTokenAccess } from './privileges';
import { factoryList } from './rules/unknownReleases';

export const planPorts = portsOr({
  readHistory,
  readRecentEvents,
  readFailedReleases,
  latestSnapshot,
  planDigest,
  programDigest,
  readTokenAccess,
  factoryList,
  readArpTable,
});
export type PlanPorts = ReturnType<typeof planPorts>;
