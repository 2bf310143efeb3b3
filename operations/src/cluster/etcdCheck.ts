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
export async function etcdState({ session, access }: CheckContext): Promise<State> {
  const view = await readEtcd(session.talos, access.controlPlanes).catch(messageOf);
  if (typeof view === 'string') return { problems: [view], good: '' };
  const problems = [
    ...unhealthyMembers(view),
    ...view.troubles.map((text) => symptom(text, `etcd does not answer at ${ended(text)}`)),
  ];
  const wanted = access.controlPlanes.length;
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
