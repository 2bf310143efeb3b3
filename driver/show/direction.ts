import semver from 'semver';
import type { RunNode } from '../run/events';
import { fromTo } from '../run/format';

export type NodeVersions = Pick<RunNode, 'name' | 'from' | 'to'>;

/** Talos installs an older release like a newer one, so events and JSON call both an upgrade. Text for people says which. */
export function isDowngrade(from: string | undefined, to: string | undefined): boolean {
  const [old, next] = [semver.valid(from), semver.valid(to)];
  return old !== null && next !== null && semver.lt(next, old);
}

export function shownOutcome({ outcome, from, to }: Partial<NodeVersions> & { outcome: string }): string {
  return outcome === 'upgraded' && isDowngrade(from, to) ? 'downgraded' : outcome;
}

/** The releases that change on a node. If none does, its Talos. */
export function changedReleases({ from, to, kubernetes }: Pick<RunNode, 'from' | 'to' | 'kubernetes'>): string {
  if (!kubernetes) return fromTo(from, to);
  const next = `Kubernetes ${fromTo(kubernetes.from, kubernetes.to)}`;
  return from === to ? next : `${fromTo(from, to)}, ${next}`;
}
