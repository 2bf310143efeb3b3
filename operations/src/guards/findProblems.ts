import { proxmoxCause } from '../diagnosis/causes.js';
import { causesIn, gatedChanges } from '../preflight/causes.js';
import { clusterFactsOf } from '../preflight/clusterFacts.js';
import type { PreflightRequest } from '../preflight/request.js';
import { afterRescues, rescueFacts } from '../preflight/rescues.js';
import { movedReplicas, storageOfNode, type NodeStorage } from '../preflight/rules/storage/nodeStorage.js';
import { listsOf, type NoCluster, withGoneMachines, type ClusterSnapshot } from '../preflight/snapshot.js';
import { leavesService } from '../runtime/contract/nodeChange.js';
import type { Finding } from '../runtime/findings/finding.js';
import { decideLosses } from '../runtime/findings/loss.js';
import { realProcesses, type Processes } from '../runtime/processes/processes.js';
import { valueOf } from '../runtime/read.js';
import type { ReplicasToMove } from '../storage/backend.js';
import { combine, type RuleResult } from './combine.js';
import { requestFor, type RunFacts, type StateFacts } from './rule.js';
import { RULES } from './rules.js';

export interface Preflight {
  /** Blockers first. */
  findings: Finding[];
  /** What evacuations must move, by node; empty if not known. */
  replicas: Record<string, ReplicasToMove>;
  /** What each storage system keeps on each node that leaves. */
  storage: Record<string, NodeStorage[]>;
}

/**
 * The preflight of every command: all problems that its changes would have, from one snapshot of the cluster. Pure.
 * @param state what the driver adds: facts of the state, and the results of the rules that need it or send requests.
 */
export function findProblems(
  read: ClusterSnapshot | NoCluster,
  request: PreflightRequest,
  controlPlanes: string[],
  gone: Processes['gone'] = (holder) => realProcesses.gone(holder),
  { results: asked = [], ...state }: StateFacts & { results?: RuleResult[] } = {},
): Preflight {
  const { changes, settings } = request;
  const snapshot = 'unbuilt' in read ? undefined : withGoneMachines(read, settings);
  const site = valueOf(read.proxmox);
  const rescue = rescueFacts(snapshot, request, gone);
  const { command, isResumed, unfinished } = rescue;
  const causes = snapshot
    ? causesIn(listsOf(snapshot), snapshot.causes, request)
    : [(site && proxmoxCause({ value: site })) ?? []].flat();
  const cluster = snapshot && clusterFactsOf(snapshot, request, { controlPlanes, causes }, gone);
  const facts = { ...state, site, cluster, unfinished };
  const results = [...predictions(request, facts), ...asked].map(({ rule, findings }) => {
    // No rule chooses the severity of a loss: only the owner can accept it, by name.
    const decided = afterRescues(decideLosses(findings, settings), rule.passedBy ?? [], rescue);
    return { rule, findings: rule.advise?.(decided, facts) ?? decided };
  });
  const lacksApi = snapshot !== undefined && 'trouble' in snapshot.kubernetes;
  const intent = { command, changes: gatedChanges(request, read.proxmox, unfinished), settings, isResumed, lacksApi };
  const leaving = changes.filter(leavesService);
  return {
    findings: combine(results, causes, intent),
    replicas: snapshot ? movedReplicas(leaving, snapshot, settings) : {},
    storage: snapshot
      ? Object.fromEntries(leaving.map((change) => [change.name, storageOfNode(change, snapshot)]))
      : {},
  };
}

function predictions(request: PreflightRequest, facts: RunFacts): RuleResult[] {
  return Object.values(RULES).flatMap((rule) => {
    const [own, question] = [requestFor(rule, request), rule.beforeRun];
    const isDue = own && typeof question === 'object' && 'predict' in question;
    return isDue ? { rule, findings: question.predict(own, facts) } : [];
  });
}
