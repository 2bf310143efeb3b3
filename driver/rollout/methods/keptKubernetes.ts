import { kubernetesImages } from '@prox-ops/operations/methods/settings/differences';
import { unlessDown } from '@prox-ops/operations/node/unlessDown';
import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { NodeInRun } from '@prox-ops/operations/runtime/contract/runContext';
import type { Stack } from '@pulumi/pulumi/automation';
import { clusterPorts } from '../../engine/access/ports';
import type { StackState } from '../../engine/state/state';
import { askedMachine, blockIfUnreachable } from '../../plan/askedMachine';
import type { KeptKubernetes } from '../../plan/machines/render';
import type { KnownNode } from '../node/runningNode';

/**
 * The Kubernetes versions that a change of Talos or of settings must leave as they are. The node's release does not show them:
 * after an interrupted update, or `talosctl upgrade-k8s`, some of its components already run a newer version.
 * @throws Blocked if the machine does not answer, and is not known to be down.
 */
export async function keptKubernetes(stack: Stack, state: StackState, node: KnownNode): Promise<KeptKubernetes> {
  const { config, planned, inputs, joined, applied = '' } = node;
  if (joined?.kubernetes === planned.release.kubernetes) return {};
  const talos = clusterPorts(stack).talos(inputs.access.talosconfig);
  const live = await unlessDown(askedMachine(stack, config, state, planned.name), 'which Kubernetes it runs', () =>
    talos.machineConfiguration(inputs.node.address),
  ).catch(blockIfUnreachable);
  const images = kubernetesImages(live ?? applied);
  const [kubelet, controlPlane] = ['system', 'cri'].map(
    (wanted) => images.find(({ namespace }) => namespace === wanted)?.image.match(/:(v[^:@]+)(@|$)/)?.[1],
  );
  return { ...(kubelet && { kubelet }), ...(controlPlane && { controlPlane }) };
}

/** How an update treats a node whose next change follows later. */
export function withKeptKubernetes(release: ReleaseTarget, { kubelet, controlPlane }: KeptKubernetes): NodeInRun {
  const kept = { release, ...(controlPlane && { controlPlane }) };
  return { change: { action: 'apply', kept }, ...(kubelet && { kubelet }) };
}
