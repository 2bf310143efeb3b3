import { holds } from '../clients/kubernetesObjects.js';
import type { Finding } from '../runtime/findings/finding.js';
import type { Processes } from '../runtime/processes/processes.js';
import { valueOf } from '../runtime/read.js';
import { person, withText } from '../runtime/findings/ways.js';
import { waitsForCluster } from '../runtime/contract/nodeChange.js';
import { isHeld } from './rules/cluster/lease.js';
import type { NodeChange, PreflightCommand, PreflightRequest } from './request.js';
import type { ClusterSnapshot } from './snapshot.js';

/**
 * A run that must be able to start on a broken cluster, because it may be what repairs it.
 * - `up`, `rollback`: these commands. For example, a bad patch has stopped the API server, and `up` applies the corrected one.
 * - `unfinished run`: an earlier run has left a node out of service. For example, a health check fails because that node is
 *   cordoned, and only a run can return it to service.
 * - `unfinished node`: the same run, but only for the findings about that node. The findings about other nodes still block.
 * - `ended drain`: that node no longer runs. A budget cannot block its drain, and its steps guard its data, so it gets no warning either.
 */
export type Rescue = 'up' | 'rollback' | 'unfinished run' | 'unfinished node' | 'ended drain';

/** What decides whether a run is a `Rescue`. */
interface RescueFacts {
  command: PreflightCommand;
  /** It continues the work of another run. */
  isResumed: boolean;
  /** The nodes that are out of service. */
  unfinished: string[];
  /** Those of them that this run changes, and that no longer run. */
  pastDrain: string[];
}

export function rescueFacts(
  snapshot: ClusterSnapshot | undefined,
  request: PreflightRequest,
  gone: Processes['gone'],
): RescueFacts {
  const { command = 'roll', changes, settings, halfReplaced = [] } = request;
  const state = valueOf(snapshot?.kubernetes);
  const unfinished = [...(state?.lease?.inProgress ?? []).map(({ node }) => node), ...halfReplaced];
  const isResumed =
    unfinished.length > 0 ||
    isHeld(state?.lease, snapshot?.at ?? 0, gone) ||
    changes.some(({ name, action }) => action === 'finish' && !settings.goneNodes?.includes(name)) ||
    // Only the lease could show that it is not.
    (command === 'rollback' && !state);
  const pastDrain = changes
    .filter((change) => waitsForCluster(change) && unfinished.includes(change.name))
    .filter((change) => snapshot !== undefined && !isRunning(change, snapshot))
    .map(({ name }) => name);
  return { command, isResumed, unfinished, pastDrain };
}

/** Kubernetes shows a node as Ready for a while after its VM has stopped, so Proxmox must agree. */
export function isRunning({ name, vmId, metal }: NodeChange, { proxmox, kubernetes }: ClusterSnapshot): boolean {
  const hasPower = metal ?? valueOf(proxmox)?.guests.some(({ vmid, running }) => vmid === vmId && running) ?? true;
  const nodes = valueOf(kubernetes)?.nodes ?? [];
  return hasPower && nodes.some((node) => node.metadata.name === name && holds(node, 'Ready'));
}

/** The findings of a rule, with warnings in place of the blockers that its row lets this run pass. */
export function afterRescues(
  findings: Finding[],
  passedBy: Rescue[],
  { command, isResumed, unfinished, pastDrain }: RescueFacts,
): Finding[] {
  const isPassedByCommand = passedBy.some((rescue) => rescue === command);
  const isPassedByRun = isResumed && passedBy.includes('unfinished run');
  return findings.flatMap((finding) => {
    const { node = '', severity } = finding;
    if (severity === 'blocker' && passedBy.includes('ended drain') && pastDrain.includes(node)) return [];
    if (isPassedByCommand) return asWarning(finding, `The preflight lets ${command} pass, because it may be the cure.`);
    const isPassedByNode = passedBy.includes('unfinished node') && unfinished.includes(node);
    return isPassedByRun || isPassedByNode ? asWarning(finding) : finding;
  });
}

const CHECKED_AGAIN =
  'The node in progress may be the cause, so this does not block yet. It is checked again before the next node.';

export function asWarning(finding: Finding, why = CHECKED_AGAIN): Finding {
  if (finding.severity === 'warning') return finding;
  return { ...finding, severity: 'warning', next: finding.next ? withText(finding.next, why) : person(why) };
}
