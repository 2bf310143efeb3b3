import { proveMachine } from '@prox-ops/operations/clients/talosWrites';
import { kubernetesImages } from '@prox-ops/operations/methods/settings/differences';
import { pullImage } from '@prox-ops/operations/node/downloads';
import { reportedBoot } from '@prox-ops/operations/node/ownMachine';
import { ended } from '@prox-ops/operations/runtime/words';
import { clusterPorts } from '../../engine/access/ports';
import { configurationsOf } from '../../plan/machines/render';
import type { PlannedNode } from '../../plan/rollPlan';
import { CommandError, messageOf } from '../../run/exit';
import { tryReadLease } from '../common/lease';
import type { Session } from '../common/run';
import { StackView } from '../../engine/view';
import { namesInProgress } from '../common/namesInProgress';
import { partOf } from '@prox-ops/operations/runtime/contract/nodeChange';

/**
 * Talos stops the old kubelet or API server before it pulls the new one. So every node that gets another Kubernetes in
 * place pulls its images before the first one is changed. @throws CommandError if one cannot.
 */
export async function pullKubernetesImages({ stack, log, signal }: Session, nodes: PlannedNode[]): Promise<void> {
  const updated = nodes.filter((node) => partOf(node) === 'kubelet');
  if (updated.length === 0) return;
  const view = new StackView(stack);
  const [{ config, state }, cluster, lease] = await Promise.all([
    view.configAndState(),
    view.cluster(),
    tryReadLease(stack),
  ]);
  const { session } = cluster;
  const ctx = { clock: clusterPorts(stack).clock, signal };
  const render = configurationsOf(stack, config, state);
  const listed = await cluster.nodes();
  // A node in progress has pulled them, and must be finished even if it cannot pull now.
  const names = updated.map(({ name }) => name).filter((name) => !namesInProgress(lease).includes(name));
  for (const node of names.flatMap((name) => state.builtNodes().find((one) => one.name === name) ?? [])) {
    const { name } = node;
    const failure = (image: string, error: unknown): never => {
      throw new CommandError(
        `Kubernetes stays as it is, because ${name} cannot pull ${image}: ${ended(messageOf(error))}`,
      );
    };
    for (const { image, namespace } of kubernetesImages(await render(name))) {
      if (signal.aborted) return;
      log.progress(`pulling ${image}`, name);
      await proveMachine(session.talos, node, reportedBoot(listed.find(({ metadata }) => metadata.name === name)))
        .then(() => pullImage({ node, session, ctx }, image, namespace))
        .catch((error: unknown) => failure(image, error));
    }
  }
}
