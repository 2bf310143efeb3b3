import type { CauseKind } from '../runtime/findings/causeKinds.js';
import type { Finding } from '../runtime/findings/finding.js';
import { aboutNode, concerns } from '../runtime/findings/subject.js';
import { nodesIn } from '../storage/apis.js';
import type { ClusterFacts } from './clusterFacts.js';
import { clusterConditions } from './preconditions.js';
import { isRunning } from './rescues.js';
import { copiesStay } from './rules/storage/nodeStorage.js';

/** `clusterConditions` for all changes of a run. @param unfinished the nodes that are out of service. */
export function plannedConditions({ snapshot, facts, rollout }: ClusterFacts, unfinished: string[]): Finding[] {
  const { changes, settings, host } = rollout;
  const intent = { settings, runner: { isDirect: false, temporaryHost: snapshot.temporaryHost } };
  const [first] = changes;
  const names = changes.map(({ name }) => name);
  // The nodes of a host stay away while the next ones leave.
  if (host !== undefined)
    return changes.flatMap((change, index) =>
      clusterConditions(facts, { ...intent, changes: [change], away: names.slice(0, index), keeps: () => true }),
    );
  const found = clusterConditions(facts, {
    ...intent,
    changes,
    keeps: (system) => first !== undefined && copiesStay(system, first, snapshot),
  });
  // The finding about the lease says that these nodes are out of service. The pods that fail because of that are not ignored later.
  const isImplied = (one: Finding, node: string): boolean =>
    concerns(one, aboutNode(node)) || (one.topic === 'health' && one.severity === 'warning');
  // This run brings their satellites back. They may have no machine that the owner could start.
  const down = changes.filter((change) => unfinished.includes(change.name) && !isRunning(change, snapshot));
  return found
    .filter((one) => !unfinished.some((node) => isImplied(one, node)))
    .filter(
      (one) => !one.offlineSatellites?.every((satellite) => down.some(({ name }) => name === satellite.toLowerCase())),
    );
}

const CAN_RUN_AGAIN: CauseKind[] = ['vm stopped', 'vm paused', 'vm hibernates'];

/** The gates give no advice about a stopped VM that the run replaces. But LINSTOR moves its replicas only while it runs. */
export function withWayToSatellite(findings: Finding[], { snapshot, facts: { causes } }: ClusterFacts): Finding[] {
  const offline = nodesIn(snapshot.storageApis, 'offlineNodes');
  const stopped = causes.find(({ cause, node = '' }) => CAN_RUN_AGAIN.includes(cause.kind) && offline.includes(node));
  if (!stopped) return findings;
  const { message, next: way } = stopped;
  const next = { ...way, text: `${message} ${way.text}` };
  return findings.map((one) =>
    one.code === 'linstor-faulty' && one.cause?.kind === 'satellite offline' ? { ...one, next } : one,
  );
}
