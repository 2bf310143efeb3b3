import { badParameters, PveError, refusal } from '../errors.js';
import { Params } from '../http/params.js';
import type { Route } from '../http/router.js';
import { migrateVm } from '../vm/migrate.js';

const HA_OPTIONS = {
  sid: 'string',
  type: 'string?',
  state: 'string?',
  group: 'string?',
  comment: 'string?',
  failback: 'flag?',
  max_restart: 'integer?',
  max_relocate: 'integer?',
} as const;

/** HA resources and their rules, replication jobs, backup jobs. */
export const membershipRoutes: Route[] = [
  {
    method: 'GET',
    path: '/cluster/ha/resources',
    params: { type: 'string?' },
    run: ({ site }) => site.memberships.ha.map(withDigest),
  },
  {
    method: 'POST',
    path: '/cluster/ha/resources',
    params: HA_OPTIONS,
    run: ({ site, params }) => {
      const sid = params.text('sid');
      if (!site.vms.find(Number(sid.slice(3)))) throw refusal(`cannot add service '${sid}', VM does not exist`);
      if (site.memberships.ha.some((other) => other.sid === sid)) throw refusal(`resource ID '${sid}' already defined`);
      site.memberships.ha.push({ ...options(params, Object.keys(HA_OPTIONS)), sid, type: 'vm' });
    },
  },
  {
    method: 'GET',
    path: '/cluster/ha/resources/{sid}',
    params: {},
    run: ({ site, vars }) => {
      const resource = site.memberships.ha.find(({ sid }) => sid === vars.sid);
      if (!resource) throw refusal(`no such resource '${vars.sid}'`);
      return withDigest(resource);
    },
  },
  {
    method: 'POST',
    path: '/cluster/ha/resources/{sid}/migrate',
    params: { node: 'string' },
    run: ({ site, vars, params, user }) => {
      const vm = site.vms.find(Number(vars.sid!.slice(3)));
      if (!vm || !site.memberships.ha.some(({ sid }) => sid === vars.sid))
        throw refusal(`resource '${vars.sid}' is not HA managed`);
      const target = params.text('node');
      migrateVm(site, vm, { target, online: true, withLocalDisks: true }, user);
      return { sid: vars.sid, 'requested-node': target };
    },
  },
  {
    method: 'DELETE',
    path: '/cluster/ha/resources/{sid}',
    params: { purge: 'flag?' },
    run: ({ site, vars, params }) => {
      // Proxmox VE 8 has no rules, and so no option to purge them.
      if (site.world.inventory.release === '8.4') Params.checked(params.raw, {});
      site.memberships.removeHa(vars.sid!, params.optional('purge') === undefined || params.flag('purge'));
    },
  },
  {
    method: 'GET',
    path: '/cluster/ha/status/current',
    params: {},
    run: ({ site, local }) => [
      { id: 'quorum', type: 'quorum', node: local, status: 'OK', quorate: 1 },
      ...site.memberships.managed().map((sid) => {
        const resource = site.memberships.ha.find((one) => one.sid === sid);
        const wanted = resource?.state ?? 'started';
        const reached = site.memberships.stopping.has(sid) ? 'request_stop' : wanted;
        const state = resource ? { request_state: wanted, crm_state: reached } : { state: 'deleting' };
        return { id: `service:${sid}`, type: 'service', sid, ...state };
      }),
    ],
  },
  {
    method: 'GET',
    path: '/cluster/ha/groups/{group}',
    params: {},
    run: ({ site, vars }) => {
      const found = site.memberships.groups.find(({ group }) => group === vars.group);
      if (!found) throw refusal(`no such ha group '${vars.group}'`);
      return { ...found, type: 'group' };
    },
  },
  {
    method: 'GET',
    path: '/cluster/ha/rules',
    params: {},
    run: ({ site }) => {
      if (site.world.inventory.release === '8.4')
        throw new PveError(501, "Method 'GET /cluster/ha/rules' not implemented");
      return site.memberships.rules;
    },
  },
  {
    method: 'PUT',
    path: '/cluster/ha/rules/{rule}',
    params: { type: 'string', resources: 'string' },
    run: ({ site: { memberships }, vars, params }) => {
      const rule = memberships.rules.find((one) => one.rule === vars.rule);
      if (!rule) throw refusal(`update HA rules failed: HA rule '${vars.rule}' does not exist`);
      const resources = params.text('resources');
      const unmanaged = resources.split(',').filter((sid) => !memberships.ha.some((one) => one.sid === sid));
      if (unmanaged.length > 0)
        throw refusal(`update HA rules failed: cannot use unmanaged resource(s) ${unmanaged.join(', ')}.`);
      rule.resources = resources;
    },
  },
  {
    method: 'DELETE',
    path: '/cluster/ha/rules/{rule}',
    params: {},
    run: ({ site: { memberships }, vars }) => {
      memberships.rules = memberships.rules.filter(({ rule }) => rule !== vars.rule);
    },
  },
  {
    method: 'GET',
    path: '/cluster/replication',
    params: {},
    run: ({ site: { memberships, vms, hosts } }) => {
      const jobs = structuredClone(memberships.replication);
      // The scheduler runs every minute. Here it runs after each look, so that a client sees every state once.
      memberships.replicate(
        (vmid) => vms.find(vmid)?.generation,
        (host) => hosts.offline(host),
      );
      return jobs;
    },
  },
  {
    method: 'PUT',
    path: '/cluster/replication/{id}',
    params: { delete: 'string?' },
    run: ({ site, user, vars, params }) => {
      site.access.demand(user, `/vms/${vars.id!.split('-')[0]} VM.Replicate`);
      const job = site.memberships.replication.find(({ id }) => id === vars.id);
      if (!job) throw refusal(`no such job '${vars.id}'`);
      delete job[params.text('delete')];
    },
  },
  {
    method: 'POST',
    path: '/cluster/replication',
    params: {
      id: 'string',
      type: 'string',
      target: 'string',
      schedule: 'string?',
      rate: 'string?',
      comment: 'string?',
      disable: 'flag?',
      source: 'string?',
    },
    run: ({ site, user, params }) => {
      const id = params.text('id');
      const guest = Number(id.split('-')[0]);
      site.access.demand(user, `/vms/${guest} VM.Replicate`);
      if (!site.vms.find(guest)) throw refusal(`Guest '${guest}' does not exist.`);
      if (site.memberships.replication.some((job) => job.id === id))
        throw refusal(`replication job '${id}' already exists`);
      site.memberships.replication.push({ ...options(params, Object.keys(params.raw)), id, guest });
    },
  },
  {
    method: 'DELETE',
    path: '/cluster/replication/{id}',
    params: { keep: 'flag?', force: 'flag?' },
    run: ({ site, user, vars, params }) => {
      site.access.demand(user, `/vms/${vars.id!.split('-')[0]} VM.Replicate`);
      const job = site.memberships.replication.find(({ id }) => id === vars.id);
      // Without force a background task removes it later. Until then the job still exists.
      if (!params.flag('force')) Object.assign(job ?? {}, { remove_job: params.flag('keep') ? 'local' : 'full' });
      else site.memberships.replication = site.memberships.replication.filter((other) => other !== job);
    },
  },
  { method: 'GET', path: '/cluster/backup', params: {}, run: ({ site }) => site.memberships.backup },
  {
    method: 'POST',
    path: '/cluster/backup',
    run: ({ site, params }) => {
      if (params.text('vmid') === '') throw badParameters({ vmid: 'property is missing and it is not optional' });
      const id = params.optional('id') ?? `backup-${site.memberships.backup.length}`;
      site.memberships.backup.push({ ...options(params, Object.keys(params.raw)), id, vmid: params.text('vmid') });
    },
  },
  {
    method: 'PUT',
    path: '/cluster/backup/{id}',
    run: ({ site, vars, params }) => {
      const job = site.memberships.backup.find(({ id }) => id === vars.id);
      if (!job) throw refusal('no such vzdump job');
      Object.assign(job, options(params, Object.keys(params.raw)));
    },
  },
];

function withDigest(resource: object): object {
  return { ...resource, digest: '0'.repeat(40) };
}

function options(params: Params, keys: readonly string[]): Record<string, string | number> {
  const typed = (key: string) =>
    /^(max_restart|max_relocate|failback)$/.test(key) ? Number(params.text(key)) : params.text(key);
  return Object.fromEntries(keys.flatMap((key) => (params.raw[key] === undefined ? [] : [[key, typed(key)]])));
}
