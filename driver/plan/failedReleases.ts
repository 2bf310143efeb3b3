import { z } from 'zod';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { withNext } from '@prox-ops/operations/runtime/words';
import type { StackConfig } from '../../config/schema';
import type { Project } from '../engine/project/project';
import { StackNote } from '../engine/state/stackNote';
import type { PlannedNode } from './rollPlan';

/** A release from which a node was rolled back. */
const failedRelease = z.object({
  node: z.string(),
  talos: z.string(),
  kubernetes: z.string(),
  /** UTC. */
  at: z.string(),
  run: z.string(),
  /** The node had been rolled back from it before. */
  isRepeated: z.boolean().exactOptional(),
});
export type FailedRelease = z.infer<typeof failedRelease>;

export function failedReleasesNote(project: Pick<Project, 'directory' | 'stackName'>): StackNote<FailedRelease[]> {
  return new StackNote(project, 'failed-releases', z.array(failedRelease));
}

/** For a warning, so empty if the note cannot be read. */
export async function readFailedReleases(directory: string, stackName: string): Promise<FailedRelease[]> {
  try {
    return (await failedReleasesNote({ directory, stackName }).read()) ?? [];
  } catch {
    return [];
  }
}

export function rolledBackText({ node, talos, kubernetes, at, run }: FailedRelease): string {
  return `${node} was rolled back from Talos ${talos} with Kubernetes ${kubernetes} on ${at.slice(0, 10)} (run ${run}).`;
}

type Slots = Pick<StackConfig, 'nodes' | 'releases'>;

/** The versions that the stack file asks for. Undefined for a node that it does not have. */
export function releaseInStackFile(
  { nodes, releases }: Slots,
  name: string,
): Pick<FailedRelease, 'talos' | 'kubernetes'> | undefined {
  const node = nodes[name];
  const release = node && releases[node.release ?? releases.active];
  return release && { talos: release.talos, kubernetes: release.kubernetes };
}

export function isWanted(failed: FailedRelease, config: Slots, name: string): boolean {
  const wanted = releaseInStackFile(config, name);
  return wanted?.talos === failed.talos && wanted.kubernetes === failed.kubernetes;
}

/**
 * The stack file keeps only the node that was rolled back on its release. A timer would try the bad one on each other node.
 * One that runs `release` and `roll --yes` looks like a person, so every run is refused after the second rollback of a node.
 * @returns why these nodes must not be changed; undefined if they may.
 */
export function refuseFailedReleases(
  failed: FailedRelease[],
  nodes: PlannedNode[],
  config: Slots,
  isUnattended: boolean,
): string | undefined {
  const met = failed.filter(
    (release) => (isUnattended || release.isRepeated) && nodes.some(({ name }) => isWanted(release, config, name)),
  );
  if (met.length === 0) return undefined;
  const clear = met.map(({ node }) => proxOps(`rollback ${node} --clear`)).join(' && ');
  const refusal = isUnattended
    ? 'An unattended run does not try that release again.'
    : 'That release has failed twice on the same node, so no run tries it again.';
  return [...met.map(rolledBackText), withNext(refusal, `set another release, or to try it again: ${clear}`, ' ')].join(
    '\n',
  );
}
