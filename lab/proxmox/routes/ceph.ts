import { refusal } from '../errors.js';
import type { Schema } from '../http/params.js';
import type { Call, Route } from '../http/router.js';
import type { Site } from '../site.js';

/** The pool stops with fewer copies. */
const MIN_COPIES = 2;

interface Daemons {
  osds: { id: number; host: string; isUp: boolean }[];
  monitors: { name: string; isUp: boolean }[];
}

function daemonsOf({ world, hosts, ceph }: Site): Daemons {
  const names = world.inventory.ceph ?? [];
  return {
    osds: names
      .flatMap((host) => Array<string>(ceph.osdsPerHost).fill(host))
      .map((host, id) => ({ id, host, isUp: !hosts.offline(host) && !ceph.failedOsds.has(id) })),
    monitors: names.slice(0, 3).map((name) => ({ name, isUp: !hosts.offline(name) })),
  };
}

function route(path: string, answer: (daemons: Daemons, call: Call) => unknown, params: Schema = {}): Route {
  const run = (call: Call): unknown => {
    const { site, user, vars } = call;
    site.access.demand(user, path === 'cmd-safety' ? '/ Sys.Audit' : '/ Sys.Audit|Datastore.Audit');
    if (!site.world.inventory.ceph?.includes(vars.node!)) throw refusal('binary not installed: /usr/bin/ceph-mon');
    const daemons = daemonsOf(site);
    if (daemons.monitors.filter(({ isUp }) => isUp).length * 2 <= daemons.monitors.length) throw refusal('got timeout');
    return answer(daemons, call);
  };
  return { method: 'GET', path: `/nodes/{node}/ceph/${path}`, params, run };
}

function status({ osds, monitors }: Daemons, { site }: Call): unknown {
  const warn = (message: string): object => ({
    severity: 'HEALTH_WARN',
    summary: { message },
    detail: [],
    muted: false,
  });
  const down = osds.filter(({ isUp }) => !isUp).length;
  const quorum = monitors.filter(({ isUp }) => isUp).map(({ name }) => name);
  const checks: Record<string, object> = {
    ...(down > 0 && { OSD_DOWN: warn(`${down} osds down`), PG_DEGRADED: warn('Degraded data redundancy') }),
    ...(down >= MIN_COPIES && { PG_AVAILABILITY: warn('Reduced data availability') }),
    ...(quorum.length < monitors.length && { MON_DOWN: warn(`1/3 mons down, quorum ${quorum.join(',')}`) }),
  };
  for (const [code, { message, ...more }] of site.ceph.checks) checks[code] = { ...warn(message), ...more };
  const isError = [...site.ceph.checks.values()].some(({ severity }) => severity === 'HEALTH_ERR');
  const overall = isError ? 'HEALTH_ERR' : Object.keys(checks).length > 0 ? 'HEALTH_WARN' : 'HEALTH_OK';
  const mons = monitors.map(({ name }, rank) => ({ name, rank }));
  return { health: { status: overall, checks, mutes: [] }, monmap: { mons }, quorum_names: quorum };
}

function tree({ osds }: Daemons): unknown {
  const children = [...new Set(osds.map(({ host }) => host))].map((host, index) => ({
    id: -2 - index,
    name: host,
    type: 'host',
    children: osds
      .filter((osd) => osd.host === host)
      .map(({ id, isUp }) => ({
        id,
        name: `osd.${id}`,
        type: 'osd',
        host,
        status: isUp ? 'up' : 'down',
        in: 1,
        leaf: 1,
      })),
  }));
  return { root: { leaf: 0, children: [{ id: -1, name: 'default', type: 'root', children }] } };
}

function safety({ osds }: Daemons, { params }: Call): unknown {
  const others = osds.filter(({ id }) => id !== params.number('id'));
  if (others.length >= MIN_COPIES && others.every(({ isUp }) => isUp)) return { safe: true };
  return { safe: false, status: 'unsafe to stop osd(s) at this time (33 PGs are or would become offline)' };
}

function pools(_: Daemons, { site }: Call): unknown {
  const { size } = site.ceph.pool;
  return [{ pool: 1, pool_name: 'vms', size, min_size: MIN_COPIES, crush_rule: 0, crush_rule_name: 'replicated_rule' }];
}

/** Of the text that `crushtool -d` prints, only the rules. */
function crushMap(_: Daemons, { site }: Call): string {
  const steps = site.ceph.pool.steps.map((step) => `\tstep ${step}\n`).join('');
  return `# rules\nrule replicated_rule {\n\tid 0\n\ttype replicated\n${steps}}\n\n# end crush map\n`;
}

/** The Ceph of `Inventory.ceph`. It only reports: the disks on it keep working. */
export const cephRoutes: Route[] = [
  route('status', status),
  route('osd', tree),
  route('pool', pools),
  route('crush', crushMap),
  route('mon', ({ monitors }) => monitors.map(({ name, isUp }) => ({ name, host: name, quorum: Number(isUp) }))),
  route('cmd-safety', safety, { service: 'string', id: 'string', action: 'string' }),
];
