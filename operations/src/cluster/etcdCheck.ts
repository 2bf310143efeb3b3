import { type Node, talosAddress } from '../clients/kubernetesObjects.js';
import { messageOf } from '../runtime/errors.js';
import { apiServerProblems, vipProblems } from './apiServers.js';
import { verdict, type Check, type CheckContext, type CheckRound, symptom } from './check.js';
import type { Finding } from '../runtime/findings/finding.js';
import { type EtcdView, readEtcd, unhealthyMembers, voters } from './etcdView.js';
import { counted, ended, named } from '../runtime/words.js';

export const etcdCheck: Check = {
  id: 'etcd',
  describe: 'every control plane has a healthy etcd voter and a ready API server, and there are no other members',
  how: 'talosctl etcd members, talosctl etcd status and /readyz on every control plane',
  run: async (ctx) => {
    const { problems, good } = await etcdState(ctx);
    return verdict(problems, `${ctx.access.controlPlanes.length} healthy voters`, good);
  },
};

/** Problems, and a summary for the case that there are none. */
export type State = { problems: (string | Finding)[]; good: string };

/** Of the etcd members and their API servers. */
export async function etcdState(ctx: CheckRound): Promise<State> {
  const { session } = ctx;
  const waiting = await ctx.view.once(waitingControlPlanes, ctx);
  const all = await etcdOfRound(ctx).catch(messageOf);
  if (typeof all === 'string') return { problems: [all], good: '' };
  const names = [...waiting.values()];
  const view = { ...all, members: all.members.filter(({ hostname }) => !names.includes(hostname)) };
  const problems = [
    ...unhealthyMembers(view),
    ...view.troubles.map((text) => symptom(text, `etcd does not answer at ${ended(text)}`)),
  ];
  const wanted = ctx.access.controlPlanes.length - waiting.size;
  const besides = names.length > 0 ? `Apart from ${named(names)}, ` : '';
  if (view.members.length !== wanted)
    problems.push(
      symptom(
        `${view.members.length} members for ${wanted} control planes`,
        `${besides}etcd has ${counted(view.members.length, 'member')}, but the stack file has ${counted(wanted, 'control plane')}.`,
      ),
    );
  const good = counted(voters(view).length, 'voter');
  // An API server that fails with etcd is not at fault.
  if (problems.length > 0) return { problems, good };
  const served = await Promise.all([apiServerProblems(session.apiServers, view), vipProblems(session.apiServers)]);
  return { problems: served.flat(), good };
}

/** Asks only the control planes that should run, once for each round. */
export function etcdOfRound(ctx: CheckRound): Promise<EtcdView> {
  return ctx.view.once(readRunningEtcd, ctx);
}

async function readRunningEtcd(ctx: CheckRound): Promise<EtcdView> {
  const waiting = await ctx.view.once(waitingControlPlanes, ctx);
  const controlPlanes = ctx.access.controlPlanes.filter((address) => !waiting.has(address));
  return readEtcd(ctx.session.talos, controlPlanes);
}

/**
 * The names of the control planes that wait for a new VM, by address. Each gets it only after the node in progress, so that node
 * cannot wait for them. Their members stay in etcd until the first of them returns.
 */
async function waitingControlPlanes({
  session,
  access,
  settings,
  away = [],
}: CheckContext): Promise<Map<string, string>> {
  const waiting = new Map<string, string>();
  for (const name of away.filter((one) => settings.goneNodes?.includes(one))) {
    const node = await session.kubernetes.get<Node>(`/api/v1/nodes/${name}`);
    const address = node && talosAddress(node);
    if (address && access.controlPlanes.includes(address)) waiting.set(address, name);
  }
  return waiting;
}
