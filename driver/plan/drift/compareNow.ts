import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { listNodes } from '@prox-ops/operations/diagnosis/readFacts';
import type { ReadableStack } from '../../engine/state/directRead';
import { type Comparison, type Depth, type WithValues, diagnoseCluster } from './compare';
import { StackView } from '../../engine/view';

/** `diagnoseCluster` for a caller that needs the Kubernetes API, and waits for it. @throws Error if it does not answer. */
export async function compareNow(view: StackView, what: Depth): Promise<Comparison & WithValues> {
  const { leaseNamespace } = (await view.config()).rollout;
  return diagnoseCluster(view, what, await listNodes(await view.cluster(), leaseNamespace));
}

/** Why the change of a node that is out of service cannot simply be run again. Empty if it can. */
export async function causesOfUnfinished(stack: ReadableStack): Promise<Diagnosed[]> {
  const { causes, facts } = await diagnoseCluster(new StackView(stack));
  const isOut = (name?: string): boolean => facts.nodes.some(({ member }) => member.name === name && member.isOut);
  return causes.filter(({ cause: { kind, node } }) =>
    kind === 'machine silent' ? isOut(node) : kind === 'release does not boot' || kind === 'release reverted',
  );
}
