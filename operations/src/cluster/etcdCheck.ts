import { type Node, talosAddress } from '../clients/kubernetesObjects.js';
import { messageOf } from '../runtime/errors.js';
import { apiServerProblems, vipProblems } from './apiServers.js';
import { verdict, type Check, type CheckContext, type Symptom, symptom } from './check.js';
import { readEtcd, unhealthyMembers, voters } from './etcdView.js';
import { counted, ended } from '../runtime/words.js';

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
export type State = { problems: (string | Symptom)[]; good: string };

/** Of the etcd members and their API servers. */
export async function etcdState(ctx: CheckContext): Promise<State> {
  const { session } = ctx;
  const controlPlanes = await expectedControlPlanes(ctx);
  const view = await readEtcd(session.talos, controlPlanes).catch(messageOf);
  if (typeof view === 'string') return { problems: [view], good: '' };
  const problems = [
    ...unhealthyMembers(view),
    ...view.troubles.map((text) => symptom(text, `etcd does not answer at ${ended(text)}`)),
  ];
  const wanted = controlPlanes.length;
  if (view.members.length !== wanted)
    problems.push(
      symptom(
        `${view.members.length} members for ${wanted} control planes`,
        `etcd has ${counted(view.members.length, 'member')}, but the stack file has ${counted(wanted, 'control plane')}.`,
      ),
    );
  const good = counted(voters(view).length, 'voter');
  // An API server that fails with etcd is not at fault.
  if (problems.length > 0) return { problems, good };
  const served = await Promise.all([apiServerProblems(session.apiServers, view), vipProblems(session.apiServers)]);
  return { problems: served.flat(), good };
}

/** Control planes that were lost together return one by one. One that still waits has left etcd with the first. */
async function expectedControlPlanes({ session, access, settings, away = [] }: CheckContext): Promise<string[]> {
  const waiting = away.filter((name) => settings.goneNodes?.includes(name));
  const nodes = await Promise.all(waiting.map((name) => session.kubernetes.get<Node>(`/api/v1/nodes/${name}`)));
  const absent = nodes.map((node) => node && talosAddress(node));
  return access.controlPlanes.filter((address) => !absent.includes(address));
}
