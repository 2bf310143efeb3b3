import { type Diagnosed, firstCause } from '@prox-ops/operations/diagnosis/cause';
import { listNodes } from '@prox-ops/operations/diagnosis/readFacts';
import type { ReadableStack } from '../../engine/state/directRead';
import { type Comparison, type Depth, type WithValues, diagnoseCluster } from './compare';
import { isActive } from '../../engine/access/ports';
import { StackView } from '../../engine/view';

/** `diagnoseCluster` for a caller that needs the Kubernetes API, and waits for it. @throws Error if it does not answer. */
export async function compareNow(view: StackView, what: Depth): Promise<Comparison & WithValues> {
  const { leaseNamespace } = (await view.config()).rollout;
  return diagnoseCluster(view, what, await listNodes(await view.cluster(), leaseNamespace));
}

/**
 * The causes of the unfinished nodes whose machines show damage of their disks. Another `roll` would not finish them. The
 * diagnosis does not judge a node that the lease has, so this one is made without the lease.
 */
export async function repairsOfUnfinished(view: StackView, { facts, causes }: Comparison): Promise<Diagnosed[]> {
  const { lease, kubernetes, proxmox } = facts;
  const unfinished = (lease?.inProgress ?? [])
    .map(({ node }) => node)
    .filter((name) => !causes.some(({ node, cause }) => node === name && cause.isDown));
  if (unfinished.length === 0 || lease?.host !== undefined || isActive(view.stack, lease)) return [];
  const found = await diagnoseCluster(view, 'causes', { kubernetes, proxmox });
  // A run may have left it without its network.
  const damaged = found.facts.nodes.filter(
    ({ member, damage }) => unfinished.includes(member.name) && damage && damage.is !== 'dead',
  );
  return damaged.flatMap(({ member }) => firstCause(found.causes, member.name) ?? []);
}

/** Why the change of a node that is out of service cannot simply be run again. Empty if it can. */
export async function causesOfUnfinished(stack: ReadableStack): Promise<Diagnosed[]> {
  const { causes, facts } = await diagnoseCluster(new StackView(stack));
  const isOut = (name?: string): boolean => facts.nodes.some(({ member }) => member.name === name && member.isOut);
  return causes.filter(({ cause: { kind, node } }) =>
    kind === 'machine silent' ? isOut(node) : kind === 'release does not boot' || kind === 'release reverted',
  );
}
