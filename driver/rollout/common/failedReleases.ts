import { z } from 'zod';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import type { StackConfig } from '../../../config/schema';
import type { PlannedNode } from '../../plan/rollPlan';

/** A release from which a node was rolled back. */
export const failedRelease = z.object({
  node: z.string(),
  talos: z.string(),
  kubernetes: z.string(),
  /** UTC. */
  at: z.string(),
  run: z.string(),
});
export type FailedRelease = z.infer<typeof failedRelease>;

type Slots = Pick<StackConfig, 'nodes' | 'releases'>;

/** The versions that the stack file asks for. Undefined for a node that it does not have. */
export function releaseOf(
  { nodes, releases }: Slots,
  name: string,
): Pick<FailedRelease, 'talos' | 'kubernetes'> | undefined {
  const node = nodes[name];
  const release = node && releases[node.release ?? releases.active];
  return release && { talos: release.talos, kubernetes: release.kubernetes };
}

export function isWanted(failed: FailedRelease, config: Slots, name: string): boolean {
  const wanted = releaseOf(config, name);
  return wanted?.talos === failed.talos && wanted.kubernetes === failed.kubernetes;
}

/**
 * The stack file keeps only the node that was rolled back on its release. A timer would try the bad one on each other node.
 * @returns why these nodes must not be changed; undefined if they may.
 */
export function refuseFailedReleases(failed: FailedRelease[], nodes: PlannedNode[], config: Slots): string | undefined {
  const met = failed.filter((release) => nodes.some(({ name }) => isWanted(release, config, name)));
  if (met.length === 0) return undefined;
  const lines = met.map(
    ({ node, talos, kubernetes, at, run }) =>
      `${node} was rolled back from Talos ${talos} with Kubernetes ${kubernetes} on ${at.slice(0, 10)} (run ${run}).`,
  );
  const clear = met.map(({ node }) => proxOps(`rollback ${node} --clear`)).join(' && ');
  return [
    ...lines,
    `An unattended run does not try that release again. Next: set another release, or to try it again: ${clear}`,
  ].join('\n');
}
