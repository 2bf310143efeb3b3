import type { Symptom } from '../cluster/check.js';
import type { EtcdView } from '../cluster/etcdView.js';
import type { HealthReport } from '../checks/runner.js';
import type { Node } from '../clients/kubernetesObjects.js';
import { type Cause, findingOf } from '../diagnosis/cause.js';
import { allCauses, causeAmong } from './symptoms.js';
import type { Runner } from './etcdSpare.js';
import type { Settings } from '../runtime/contract.js';
import type { StorageSystem } from '../storage/backend.js';
import { memberFindings, quorumFindings } from './etcd.js';
import { distinct, type Finding } from '../runtime/finding.js';
import { healthFindings } from './health.js';
import { acceptedNodes, apiServerFindings, nodeFindings } from './nodes.js';
import type { Change } from './request.js';

/** The cluster as it is now. A plan leaves out what it could not read, and reports that as a blocker. */
export interface Facts {
  nodes: Node[] | undefined;
  etcd: EtcdView | undefined;
  controlPlanes: string[];
  apiServers: Symptom[];
  storage: StorageSystem[];
  health: HealthReport | undefined;
  /** They give the findings about broken nodes their ways out. Without them, only these facts can. */
  causes?: Cause[];
}

interface Intent {
  /** In the order of the rollout. */
  changes: Change[];
  settings: Settings;
  runner: Runner;
  /** Whether the copies of the first node return with it. */
  keeps: (system: StorageSystem) => boolean;
  /** Other members of its batch that are out of service. */
  away?: string[];
  /** See `NextAbsence`. */
  begun?: boolean;
}

/**
 * What must be true of the cluster before a node leaves. A plan asks this about all its changes, and the first step of
 * each node about its own. Pure.
 */
export function preconditions(facts: Facts, intent: Intent): Finding[] {
  const { etcd, storage, health } = facts;
  const { changes, settings, begun = false } = intent;
  const away = [...(intent.away ?? []), ...goneInTime(changes, settings)];
  const nodes = (facts.nodes ?? []).filter(({ metadata }) => !away.includes(metadata.name));
  const accepted = acceptedNodes(nodes, changes, settings);
  const lists = { kubernetes: { value: nodes }, etcd: etcd && { value: etcd }, apiServers: facts.apiServers };
  const causes = allCauses(lists, facts.causes, settings.goneNodes);
  const causeOf = causeAmong(causes);
  const ofNodes = nodeFindings(nodes, changes, accepted, causeOf);
  const [first] = changes;
  // If no node changes, the cluster does not need to be healthy.
  if (!first) return ofNodes;
  const present = changes.filter(({ action }) => action !== 'add');
  const next = { node: first.name, excused: [...away, ...accepted], away, begun };
  // The members of a full etcd all report its alarm.
  const full = causes.find(({ kind }) => kind === 'etcd full');
  return distinct([
    ...ofNodes,
    ...apiServerFindings(
      facts.apiServers.filter(({ node = '' }) => !settings.goneNodes?.includes(node) || !away.includes(node)),
      changes,
      causeOf,
    ),
    ...(full ? [findingOf(full, 'blocker')] : []),
    ...(etcd && !full ? quorumFindings(etcd, changes, intent.runner, causeOf) : []),
    ...(etcd && !full
      ? memberFindings(etcd, facts.controlPlanes, changes, { away, nodes: facts.nodes ?? [], causeOf })
      : []),
    ...storage.flatMap((system) => present.flatMap((change) => system.doubts?.(change, settings) ?? [])),
    ...storage.flatMap((system) => system.faults?.({ ...next, kept: intent.keeps(system) }) ?? []),
    ...(health ? healthFindings(health, first.name) : []),
  ]);
}

/** The nodes without a VM that block nothing, because they return before a node with one leaves. */
function goneInTime(changes: Change[], { goneNodes = [] }: Settings): string[] {
  const other = changes.findIndex(({ name }) => !goneNodes.includes(name));
  return other < 0 && changes.length > 0 ? goneNodes : changes.slice(0, Math.max(other, 0)).map(({ name }) => name);
}
