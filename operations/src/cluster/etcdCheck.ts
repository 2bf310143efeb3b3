import { messageOf } from '../runtime/errors.js';
import { apiServerProblems, vipProblems } from './apiServers.js';
import { verdict, type Check, type CheckContext, type Symptom } from './check.js';
import { readEtcd, unhealthyMembers, voters } from './etcdView.js';

export const etcdCheck: Check = {
  id: 'etcd',
  describe: 'every control plane has a healthy etcd voter and a ready API server, and there are no other members',
  how: 'talosctl etcd members, talosctl etcd status and /readyz on every control plane',
  run: async (ctx) => {
    const { problems, good } = await etcdState(ctx);
    return verdict(problems, `${ctx.access.controlPlanes.length} healthy voters`, good);
  },
};

/** The problems of the etcd members and their API servers, and a summary if there are none. */
export async function etcdState({
  session,
  access,
}: CheckContext): Promise<{ problems: (string | Symptom)[]; good: string }> {
  const view = await readEtcd(session.talos, access.controlPlanes).catch(messageOf);
  if (typeof view === 'string') return { problems: [view], good: '' };
  const problems = [...unhealthyMembers(view), ...view.troubles];
  const wanted = access.controlPlanes.length;
  if (view.members.length !== wanted) problems.push(`${view.members.length} members for ${wanted} control planes`);
  const good = `${voters(view).length} voters`;
  // An API server that fails with etcd is not at fault.
  if (problems.length > 0) return { problems, good };
  const served = await Promise.all([apiServerProblems(session.apiServers, view), vipProblems(session.apiServers)]);
  return { problems: served.flat(), good };
}
