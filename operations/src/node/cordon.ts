import { CORDONED_BY, cordonedByUs } from '../cluster/nodes.js';
import type { Node } from '../clients/kubernetesObjects.js';
import type { Step } from '../step/step.js';
import { fenced } from '../lease/rolloutLease.js';

export function nodePath(name: string): `/api/v1/nodes/${string}` {
  return `/api/v1/nodes/${name}`;
}

export async function readNode(step: Step): Promise<Node | undefined> {
  return step.session.kubernetes.get<Node>(nodePath(step.node.name));
}

export async function cordon(step: Step, node: Node): Promise<void> {
  if (node.spec?.unschedulable === true && !cordonedByUs(node))
    return step.report('someone else has cordoned the node already');
  await mark(step, true, step.ctx.runId);
  step.report('cordoned', 'routine');
}

/** A machine that has not registered has nothing to cordon. */
export async function cordonIfRegistered(step: Step): Promise<void> {
  const node = await readNode(step);
  if (node) await cordon(step, node);
}

/** Uncordons the node if prox-ops cordoned it. @returns the result, for the operator. */
export async function uncordon(step: Step): Promise<string> {
  const node = await readNode(step);
  if (!node) return 'the Kubernetes node does not exist';
  if (!cordonedByUs(node))
    return node.spec?.unschedulable === true
      ? 'the node stays cordoned, because prox-ops did not cordon it'
      : 'the node is not cordoned';
  await mark(step, null, null);
  return 'the node was uncordoned';
}

async function mark(step: Step, unschedulable: boolean | null, run: string | null): Promise<void> {
  const patch = { metadata: { annotations: { [CORDONED_BY]: run } }, spec: { unschedulable } };
  await fenced(step, () => step.session.kubernetes.patch(nodePath(step.node.name), patch));
}
