import { Page, type Route } from '../http/router.js';
import type { Task } from '../tasks.js';

export const taskRoutes: Route[] = [
  {
    method: 'GET',
    path: '/nodes/{node}/tasks',
    params: { vmid: 'integer?', typefilter: 'string?', limit: 'integer?', source: 'string?' },
    run: ({ site, vars, params }) =>
      site.tasks
        .list(vars.node)
        .filter(({ exitstatus }) =>
          ['all', exitstatus === undefined ? 'active' : 'archive'].includes(params.optional('source') ?? 'archive'),
        )
        .filter(({ id }) => [undefined, id].includes(params.optional('vmid')))
        .filter(({ type }) => [undefined, type].includes(params.optional('typefilter')))
        .slice(0, params.number('limit') ?? 50)
        .map(({ upid, node, type, id, starttime, endtime, exitstatus }) => ({
          upid,
          node,
          type,
          id,
          starttime,
          endtime,
          status: exitstatus,
        })),
  },
  {
    // The real provider stops a download that has failed or timed out.
    method: 'DELETE',
    path: '/nodes/{node}/tasks/{upid}',
    params: {},
    run: ({ site, vars }) => {
      site.tasks.stop(site.tasks.get(vars.node!, vars.upid!).upid);
      return null;
    },
  },
  {
    method: 'GET',
    path: '/nodes/{node}/tasks/{upid}/status',
    params: {},
    run: ({ site, vars }) => {
      const task = site.tasks.get(vars.node!, vars.upid!);
      const { upid, node, pid, pstart, starttime, type, id, exitstatus } = task;
      const ended = exitstatus === undefined ? { status: 'running' } : { status: 'stopped', exitstatus };
      return { upid, node, pid, pstart, starttime, type, id, ...owner(task), ...ended };
    },
  },
  {
    method: 'GET',
    path: '/nodes/{node}/tasks/{upid}/log',
    params: { start: 'integer?', limit: 'integer?' },
    run: ({ site, vars, params }) => {
      const { lines } = site.tasks.get(vars.node!, vars.upid!);
      const rows = lines.length === 0 ? ['no content'] : lines;
      const start = params.number('start') ?? 0;
      // A limit of 0 means every line.
      const limit = params.number('limit') ?? 50;
      const end = limit === 0 ? rows.length : start + limit;
      return new Page(rows.map((t, index) => ({ n: index + 1, t })).slice(start, end), rows.length);
    },
  },
];

function owner({ user }: Task): Record<string, string> {
  const [name, tokenid] = user.split('!');
  return { user: name!, ...(tokenid === undefined ? {} : { tokenid }) };
}
