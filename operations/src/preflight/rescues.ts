import { holds } from '../clients/kubernetesObjects.js';
import type { Finding } from '../runtime/findings/finding.js';
import type { Processes } from '../runtime/processes/processes.js';
import { valueOf } from '../runtime/read.js';
import { person, withText } from '../runtime/findings/ways.js';
import { waitsForCluster } from '../runtime/contract/nodeChange.js';
import { isHeld } from './rules/cluster/lease.js';
import type { NodeChange, PreflightCommand, PreflightRequest } from './request.js';
import type { RuleResult } from './rule.js';
import type { ClusterSnapshot } from './snapshot.js';

/** What decides whether a run is a `Rescue`. */
export interface RescueFacts {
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
  { rule, findings }: RuleResult,
  { command, isResumed, unfinished }: RescueFacts,
): Finding[] {
  const isPassedByCommand = rule.passedBy.some((rescue) => rescue === command);
  const isPassedByRun = isResumed && rule.passedBy.includes('unfinished run');
  return findings.map((finding) => {
    if (isPassedByCommand) return asWarning(finding, `The preflight lets ${command} pass, because it may be the cure.`);
    const isPassedByNode = rule.passedBy.includes('unfinished node') && unfinished.includes(finding.node ?? '');
    return isPassedByRun || isPassedByNode ? asWarning(finding) : finding;
  });
}

const CHECKED_AGAIN =
  'The node in progress may be the cause, so this does not block yet. It is checked again before the next node.';

export function asWarning(finding: Finding, why = CHECKED_AGAIN): Finding {
  if (finding.severity === 'warning') return finding;
  return { ...finding, severity: 'warning', next: finding.next ? withText(finding.next, why) : person(why) };
}
