import type { Node } from '../clients/kubernetesObjects.js';
import { readEtcd } from '../cluster/etcdView.js';
import { causesOf } from '../diagnosis/causes.js';
import { listedMembers } from '../diagnosis/facts.js';
import { readFacts } from '../diagnosis/readFacts.js';
import { otherBrokenNodes } from '../node/brokenNodes.js';
import type { NextAction } from '../runtime/findings/remedy.js';
import { tryRead } from '../runtime/read.js';
import type { Step } from '../step/step.js';
import { nodeSubject } from '../workloads/accepted.js';

/**
 * The way on after a failed health check. `rollout.acceptMissing` excuses a broken worker, but etcd needs every control plane.
 * So a broken one gets the advice of the diagnosis.
 * @param missing what else the checks miss, as that setting names it.
 */
export async function wayPastBrokenNodes(step: Step, missing: string[]): Promise<Pick<NextAction, 'fix' | 'accept'>> {
  const { session, settings, inputs } = step;
  const broken = await otherBrokenNodes(step);
  const accepting: NextAction = {
    accept: ['continue without what is missing', [...broken.map(nodeSubject), ...missing]],
  };
  if (broken.length === 0) return accepting;
  const [kubernetes, etcd, proxmox] = await Promise.all([
    tryRead(async () => (await session.kubernetes.list<Node>('/api/v1/nodes')) ?? []),
    tryRead(() => readEtcd(session.talos, inputs.access.controlPlanes)),
    tryRead(() => session.proxmox.site()),
  ]);
  const lists = { kubernetes, etcd, proxmox };
  const members = listedMembers(lists, settings.goneNodes);
  const needed = members.filter(({ name, role }) => role === 'controlplane' && broken.includes(name));
  if (needed.length === 0) return accepting;
  const facts = await tryRead(() =>
    readFacts(session, { members, settings, leaseNamespace: settings.leaseNamespace }, lists),
  );
  const causes = 'value' in facts ? causesOf(facts.value) : [];
  const cause = causes.find(({ node }) => needed.some(({ name }) => name === node));
  return cause ? { fix: `bring ${cause.node} back first. ${cause.message} ${cause.next.text}` } : {};
}
