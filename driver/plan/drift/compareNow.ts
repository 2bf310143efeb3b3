import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import type { Lists } from '@prox-ops/operations/diagnosis/facts';
import { listNodes } from '@prox-ops/operations/diagnosis/readFacts';
import { connectCluster } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { readState } from '../../engine/state/state';
import { stackConfig } from '../../stack/stackFile';
import { compareCluster, type Comparison, type Depth, type WithValues } from './compare';
import { onError } from '@prox-ops/operations/runtime/errors';
import { clusterPorts } from '../../engine/access/ports';
import { CommandError } from '../../run/exit';
import { ClusterView } from '@prox-ops/operations/cluster/view';

/** `compareCluster` for a caller that needs the Kubernetes API, and waits for it. @throws Error if it does not answer. */
export async function compareNow(stack: ReadableStack, what: Depth): Promise<Comparison & WithValues> {
  const config = await stackConfig(stack);
  return diagnoseCluster(
    stack,
    what,
    await listNodes(new ClusterView(await connectCluster(stack, config), []), config.rollout.leaseNamespace),
  );
}

/** Why an upgrade cannot simply be run again. Empty if it can. */
export async function causesOfUpgrade(stack: ReadableStack): Promise<Diagnosed[]> {
  const { causes } = await diagnoseCluster(stack);
  return causes.filter(({ cause: { kind } }) => kind === 'release does not boot' || kind === 'release reverted');
}

/** `compareCluster` within seconds, whatever is down. @throws CommandError without the stack file, the state or the credentials. */
export async function diagnoseCluster(
  stack: ReadableStack,
  what: Depth = 'causes',
  lists: Partial<Lists> = {},
): Promise<Comparison & WithValues> {
  const [config, state] = await Promise.all([
    // In a power cut, the key of sops may be out of reach.
    stackConfig(stack, { runsSops: what !== 'causes' }),
    readState(stack),
    // Without it, Proxmox and Kubernetes can still be asked.
    clusterPorts(stack)
      .provideTalosctl()
      .catch(onError([CommandError], () => undefined)),
  ]);
  return compareCluster(stack, { config, state, lists }, what);
}
