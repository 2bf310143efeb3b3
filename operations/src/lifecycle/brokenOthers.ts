import { causesOf } from '../diagnosis/causes.js';
import { readListedFacts } from '../diagnosis/readFacts.js';
import { otherBrokenNodes } from '../node/brokenNodes.js';
import type { NextAction } from '../runtime/findings/remedy.js';
import type { Step } from '../step/step.js';
import { nodeSubject } from '../workloads/accepted.js';
import { ClusterView } from '../cluster/view.js';

/**
 * The way on after a failed health check. `rollout.acceptMissing` excuses a broken worker, but etcd needs every control plane.
 * So a broken one gets the advice of the diagnosis.
 * @param missing what else the checks miss, as that setting names it.
 */
export async function wayPastBrokenNodes(step: Step, missing: string[]): Promise<Pick<NextAction, 'fix' | 'accept'>> {
  const view = ClusterView.of(step);
  const broken = await otherBrokenNodes(step, view);
  const accepting: NextAction = {
    accept: ['continue without what is missing', [...broken.map(nodeSubject), ...missing]],
  };
  if (broken.length === 0) return accepting;
  const facts = await readListedFacts(view, step);
  const needed = facts.nodes.filter(({ member }) => member.role === 'controlplane' && broken.includes(member.name));
  if (needed.length === 0) return accepting;
  const cause = causesOf(facts).find(({ node }) => needed.some(({ member }) => member.name === node));
  return cause ? { fix: `bring ${cause.node} back first. ${cause.message} ${cause.next.text}` } : {};
}
