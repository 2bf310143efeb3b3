import { readNodes } from '@prox-ops/operations/node/status';
import type { Stack } from '@pulumi/pulumi/automation';
import { connectKubernetes } from '../../engine/access';
import { readState } from '../../engine/state';
import { stackConfig } from '../../stack/stackFile';
import { compareCluster, type Comparison } from './compare';

/** `compareCluster` for a caller that has read nothing yet. @throws Error if the Kubernetes API does not answer. */
export async function compareNow(stack: Stack, what: 'all' | 'by hand'): Promise<Comparison> {
  const [config, state] = await Promise.all([stackConfig(stack), readState(stack)]);
  const cluster = await readNodes(await connectKubernetes(stack, config), config.rollout);
  return compareCluster(stack, { config, state, cluster }, what);
}
