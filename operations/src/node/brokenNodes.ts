import { isBroken } from '../cluster/nodes.js';
import type { Step } from '../step/step.js';
import { isAcceptedMissing, nodeSubject } from '../workloads/accepted.js';
import { otherMembersOut } from '../lease/rolloutLease.js';
import { ClusterView } from '../cluster/view.js';

/** Names of the broken nodes, except that of the step. */
export async function otherBrokenNodes({ node }: Step, view: ClusterView): Promise<string[]> {
  return (await view.nodes())
    .filter(isBroken)
    .map(({ metadata }) => metadata.name)
    .filter((name) => name !== node.name);
}

/** Those of them that `rollout.acceptMissing` names. Checks of etcd and of copies must not use this. */
async function acceptedBrokenNodes(step: Step): Promise<string[]> {
  if (step.settings.acceptMissing === undefined) return [];
  return (await otherBrokenNodes(step, ClusterView.of(step))).filter((name) =>
    isAcceptedMissing(nodeSubject(name), step.settings),
  );
}

/** The other nodes that are expected to be offline, with their copies: members of its batch, and nodes without a VM. */
export async function absentNodes(step: Step): Promise<string[]> {
  const gone = (step.settings.goneNodes ?? []).filter((name) => name !== step.node.name);
  return [...(await otherMembersOut(step)), ...gone];
}

/** The nodes that a change does not wait for once it has begun. */
export async function excusedNodes(step: Step): Promise<string[]> {
  return [...(await absentNodes(step)), ...(await acceptedBrokenNodes(step))];
}
