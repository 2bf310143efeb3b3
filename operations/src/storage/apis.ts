import type { ClusterView } from '../cluster/view.js';
import { valueOf } from '../runtime/read.js';
import { counted } from '../runtime/words.js';
import { STORAGE_SYSTEMS } from '../systems/storage.js';
import type { GuardSettings, StorageSession } from './backend.js';
import type { StorageApiReport } from './definition.js';

/** Asks the API of each storage system that has one, except for those in `known`. Never throws. */
export async function readStorageApis(view: ClusterView, known: StorageApiReport[] = []): Promise<StorageApiReport[]> {
  const reports = STORAGE_SYSTEMS.map(async ({ name, api }) => reportOf(name, known) ?? (await api?.report(view)));
  return (await Promise.all(reports)).filter((report) => report !== undefined);
}

/** The same for the systems whose guard is on. */
export async function readGuardedApis(view: ClusterView, settings: GuardSettings): Promise<StorageApiReport[]> {
  const reports = STORAGE_SYSTEMS.flatMap(({ api }) => (api?.isGuarded(settings) ? [api.report(view)] : []));
  return (await Promise.all(reports)).filter((report) => report !== undefined);
}

export function reportOf(name: string, reports: StorageApiReport[] = []): StorageApiReport | undefined {
  return reports.find(({ system }) => system === name);
}

/** The APIs that have not answered. */
export function unansweredApis(reports: StorageApiReport[] = []): { system: string; trouble: string }[] {
  return reports.flatMap(({ system, state }) => ('trouble' in state ? { system, trouble: state.trouble } : []));
}

export function nodesIn(reports: StorageApiReport[] = [], list: 'offlineNodes' | 'unconnectedNodes'): string[] {
  return reports.flatMap(({ state }) => valueOf(state)?.[list] ?? []);
}

/** Like `LINSTOR has 2 replicas`; undefined if no API lists a replica on the node. @throws if one does not answer. */
export async function describeReplicasOn(session: StorageSession, node: string): Promise<string | undefined> {
  for (const { name, api } of STORAGE_SYSTEMS) {
    const count = (await api?.countReplicas(session, node)) ?? 0;
    if (count > 0) return `${name} has ${counted(count, 'replica')}`;
  }
  return undefined;
}
