import type { V1Taint } from '@kubernetes/client-node';
import type { Node } from '../clients/kubernetesObjects.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import type { Step } from '../step/step.js';
import { nodePath, readNode } from '../node/cordon.js';
import { refuseHarmfulTaint } from '../storage/guard.js';
import { plannedVm } from '../vm/plannedVm.js';
import { fenced } from '../lease/rolloutLease.js';
import { isDeclaredOff, isUnreachable, OUT_OF_SERVICE } from '../cluster/unreachableNodes.js';
import { isConflict, retryOnConflict } from '../node/taints.js';

const refusal = refusalsAbout('node');

/** Marks the taint as ours, with the run's id. A taint that prox-ops did not set stays. */
const DECLARED_BY = 'prox-ops.io/out-of-service-by';
/** Attempts to write a node that others change at the same time. */
const WRITE_TRIES = 5;

/**
 * Sets the out-of-service taint on a node whose kubelet does not report and whose VM is off. While the VM runs, no pod
 * is deleted by force: the drain waits as for any other node. @throws Refusal when the VM is not the planned
 * one, or when the taint would cost the node its LINSTOR satellite.
 * @param isRepeat then a VM that runs is not reported again.
 */
export async function declareIfOff(step: Step, isRepeat = false): Promise<void> {
  const node = await readNode(step);
  if (!node || !isUnreachable(node) || isDeclaredOff(node) || step.node.metal) return;
  if (!(await isOff(step))) {
    if (isRepeat) return;
    return step.report(
      'its kubelet does not report but its VM runs: waiting for its pods, which may still run. If the machine is dead, ' +
        'stop its VM in Proxmox',
    );
  }
  await refuseHarmfulTaint(step.session.kubernetes, step.node.name, OUT_OF_SERVICE);
  await changeTaints(step, (taints) => [...taints, OUT_OF_SERVICE], step.ctx.runId);
  step.report(
    'its kubelet does not report and its VM is off. The node got the taint out-of-service, so that Kubernetes removes its pods',
  );
}

export function declaredByUs({ metadata }: Node): boolean {
  return metadata.annotations?.[DECLARED_BY] !== undefined;
}

/** Removes the out-of-service taint if prox-ops set it. */
export async function removeOutOfServiceTaint(step: Step, node: Node): Promise<void> {
  if (!declaredByUs(node)) return;
  await changeTaints(step, (taints) => taints.filter(({ key }) => key !== OUT_OF_SERVICE.key), null);
  step.report('out-of-service taint removed');
}

/** A deleted VM counts as off. */
async function isOff(step: Step): Promise<boolean> {
  return !(await plannedVm(step)) || (await step.session.proxmox.isOff(step.node.vmId));
}

/** A patch replaces the whole list. The resourceVersion keeps taints that controllers set meanwhile. */
async function changeTaints(step: Step, change: (taints: V1Taint[]) => V1Taint[], run: string | null): Promise<void> {
  await retryOnConflict(async () => {
    const node = await readNode(step);
    if (!node) return;
    const { resourceVersion } = node.metadata;
    const metadata = { ...(resourceVersion !== undefined && { resourceVersion }), annotations: { [DECLARED_BY]: run } };
    const patch = { metadata, spec: { taints: change(node.spec?.taints ?? []) } };
    await fenced(step, () => step.session.kubernetes.patch(nodePath(step.node.name), patch));
  }, WRITE_TRIES).catch((error: unknown) => {
    if (!isConflict(error)) throw error;
    const message = `Its taints could not be changed, because another program changed the node during each of ${WRITE_TRIES} attempts.`;
    throw refusal('step-failed', { ...aboutNode(step.node.name), message, remedy: { next: 'retry' } });
  });
}
