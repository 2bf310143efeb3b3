import { type Cause, firstCause, following } from '../diagnosis/cause.js';
import { causesOf } from '../diagnosis/causes.js';
import { listedFacts, listedMembers, type Lists } from '../diagnosis/facts.js';
import type { Finding } from '../runtime/finding.js';
import { valueOf } from '../runtime/read.js';
import { command } from '../runtime/ways.js';
import type { Snapshot } from './snapshot.js';

/* A rule that finds a broken node knows only a symptom. Its way out is that of the node's first cause. */

/** @param said the causes of which the message has already said everything. */
export type CauseOf = (
  node: string,
  message: string,
  said?: Cause['kind'][],
) => Pick<Finding, 'brokenNode' | 'cause'> & Required<Pick<Finding, 'message' | 'next'>>;

export function causeAmong(causes: readonly Cause[]): CauseOf {
  return (node, message, said = []) => {
    const cause = firstCause(causes, node);
    if (!cause) return { message, next: command('see why', 'health'), ...(node && { brokenNode: node }) };
    const told = said.includes(cause.kind) ? message : `${message} ${cause.message}`;
    return { brokenNode: node, message: told, ...following(cause) };
  };
}

/**
 * The diagnosis of a caller with the state, and for each other node what the lists show. A step has no state, and a node may
 * have been added by hand. @param gone the nodes whose VM no longer exists.
 */
export function allCauses(lists: Lists, known: readonly Cause[] = [], gone: readonly string[] = []): Cause[] {
  const listed = causesOf(listedFacts(lists, listedMembers(lists, gone)));
  return [...known, ...listed.filter(({ node }) => !known.some((one) => one.node === node))];
}

export function listsOf({ kubernetes, etcd, proxmox, apiServers }: Snapshot): Lists {
  const state = valueOf(kubernetes);
  const nodes = 'value' in kubernetes ? { value: kubernetes.value.nodes } : kubernetes;
  return { kubernetes: nodes, lease: state?.lease, etcd, proxmox, apiServers };
}

export function causesIn(snapshot: Snapshot, gone?: readonly string[]): Cause[] {
  return allCauses(listsOf(snapshot), snapshot.causes, gone);
}
