import type { NodeKind, SystemLayer } from '../runtime/findings/causeKinds.js';
import type { Finding, FindingWith } from '../runtime/findings/finding.js';
import type { NodeFacts } from './facts.js';

/** A finding of the diagnosis. It is a warning until the gates decide that it blocks a command. It has no secret. */
export type Diagnosed = FindingWith<'code' | 'message' | 'next' | 'cause'>;

/** The fields of its finding that a row of the table fills in. */
export type RowDetails = Pick<Diagnosed, 'code' | 'object' | 'subject' | 'difference' | 'message' | 'next'> &
  Pick<Diagnosed['cause'], 'because'>;

export interface CauseRow<Case> {
  layer: SystemLayer;
  isDown?: true;
  tell: (about: Case) => RowDetails;
}

/** A cause of a node, before it has its words. */
export interface NodeCause {
  kind: NodeKind;
  node: NodeFacts;
  obstacle?: NonNullable<NodeFacts['obstacles']>[number];
}

const TOPICS: Record<SystemLayer, Finding['topic']> = {
  proxmox: 'proxmox',
  host: 'proxmox',
  vm: 'proxmox',
  disks: 'proxmox',
  power: 'proxmox',
  talos: 'node',
  etcd: 'etcd',
  kubernetes: 'node',
  storage: 'storage',
};

export function diagnosed(cause: Diagnosed['cause'], { because, ...details }: RowDetails): Diagnosed {
  return {
    ...details,
    severity: 'warning',
    topic: details.code === 'unreachable' ? 'reachability' : TOPICS[cause.layer],
    ...(cause.node !== undefined && { node: cause.node }),
    cause: { ...cause, ...(because !== undefined && { because }) },
  };
}

/** The cause that is put right first on this node. */
export function firstCause(causes: readonly Diagnosed[], node: string): Diagnosed | undefined {
  const own = causes.filter(({ cause }) => cause.node === node);
  // Its host only shows old data, which keeps no node from being started or repaired.
  return own.find(({ cause }) => cause.kind !== 'host statistics') ?? own[0];
}
