import { sum } from 'es-toolkit/math/sum';
import type { ResourceRow } from './guests.js';
import { readPath, type Reader } from './reads.js';
import { ProxmoxError } from './request.js';

/** The Ceph cluster that runs on the Proxmox hosts. */
export interface HostCeph {
  /** Names of the storages of the type RBD. */
  storages: string[];
  /** Why Proxmox did not report it. The other parts are empty then. */
  unread?: { reason: string; isDenied: boolean };
  checks: CephCheck[];
  /** Only if a host was asked about. */
  daemons: CephDaemon[];
  /** Why Ceph cannot do without OSDs of that host. */
  needed: string[];
  /** Pools that may have more copies on that host than they can spare. Proxmox asks Ceph about only one OSD at a time. */
  crowdedPools?: string[];
}

export interface CephCheck {
  /** `PG_DEGRADED` */
  code: string;
  message: string;
  details: string[];
  isError: boolean;
  isMuted: boolean;
}

export interface CephDaemon {
  kind: 'osd' | 'mon';
  id: string;
  host: string;
  isUp: boolean;
}

interface Status {
  health: {
    checks?: Record<
      string,
      { severity: string; summary: { message: string }; detail?: { message: string }[]; muted?: boolean | number }
    >;
  };
  monmap: { mons: { name: string }[] };
  quorum_names: string[];
}

/** A bucket or an OSD of the CRUSH map. */
interface Branch {
  id?: number | string;
  type?: string;
  host?: string;
  status?: string;
  children?: Branch[];
}

interface Pool {
  pool_name: string;
  size: number;
  min_size: number;
  crush_rule_name?: string;
}

const NO_CEPH = /binary not installed|not initialized/;

/**
 * @param host also asks whether Ceph can do without this host.
 * @returns undefined if the hosts run no Ceph. @throws ProxmoxError if Proxmox itself does not answer.
 */
export async function readCeph(api: Reader, host?: string): Promise<HostCeph | undefined> {
  const rows = await readPath<ResourceRow[]>(api, '/cluster/resources');
  const ofCeph = rows.filter(({ plugintype }) => plugintype === 'rbd' || plugintype === 'cephfs');
  const storages = [
    ...new Set(ofCeph.flatMap(({ plugintype, storage = '' }) => (plugintype === 'rbd' ? storage : []))),
  ];
  // Ceph need not be installed on the host that has the address of the API.
  const others = rows.filter(({ type, status }) => ofCeph.length > 0 && type === 'node' && status === 'online');
  for (const asked of ['localhost', ...others.map(({ node }) => node)]) {
    try {
      return { storages, ...(await readFrom(api, `/nodes/${asked}/ceph`, host)) };
    } catch (error) {
      if (!(error instanceof ProxmoxError)) throw error;
      // Without a storage on it, the error is about what a removed Ceph has left behind.
      if (NO_CEPH.test(error.message) || ofCeph.length === 0) continue;
      const unread = { reason: error.message, isDenied: error.status === 403 };
      return { storages, unread, checks: [], daemons: [], needed: [] };
    }
  }
  return undefined;
}

/** Ceph also lists mere notes among its codes, such as POOL_SCRUB_FLAGS. They have the severity HEALTH_OK. */
export function isCephProblem([, { severity }]: [code: string, { severity?: string }]): boolean {
  return severity !== 'HEALTH_OK';
}

async function readFrom(api: Reader, path: string, host?: string): Promise<Omit<HostCeph, 'storages'>> {
  const status = await readPath<Status>(api, `${path}/status`);
  const checks = Object.entries(status.health.checks ?? {})
    .filter(isCephProblem)
    .map(([code, { severity, summary, detail = [], muted }]) => ({
      code,
      message: summary.message,
      details: detail.map(({ message }) => message),
      isError: severity === 'HEALTH_ERR',
      isMuted: Boolean(muted),
    }));
  if (host === undefined) return { checks, daemons: [], needed: [] };
  const [{ root }, places] = await Promise.all([
    readPath<{ root: Branch }>(api, `${path}/osd`),
    readPath<{ name: string; host?: string }[]>(api, `${path}/mon`),
  ]);
  const monitors = status.monmap.mons.map(({ name }): CephDaemon => {
    const place = places.find((one) => one.name === name)?.host ?? name;
    return { kind: 'mon', id: name, host: place, isUp: status.quorum_names.includes(name) };
  });
  const osds = osdsIn(root);
  const needed: string[] = [];
  const own = osds.filter((osd) => osd.host === host && osd.isUp);
  for (const { id } of own) {
    const question = `${path}/cmd-safety?service=osd&id=${id}&action=stop`;
    const { safe, status: why = 'no reason given' } = await readPath<{ safe: boolean | number; status?: string }>(
      api,
      question,
    );
    if (!safe) needed.push(`osd.${id}: ${why}`);
  }
  const crowdedPools = own.length > 1 ? await readCrowdedPools(api, path, own.length) : [];
  return { checks, daemons: [...monitors, ...osds], needed, crowdedPools };
}

async function readCrowdedPools(api: Reader, path: string, osds: number): Promise<string[]> {
  const pools = await readPath<Pool[]>(api, `${path}/pool`);
  const map = await readPath<string>(api, `${path}/crush`);
  const rules = new Map([...map.matchAll(/^rule (\S+) \{([^}]*)\}/gm)].map(([, name, steps]) => [name, steps]));
  return pools.flatMap(({ pool_name: name, size, min_size: fewest, crush_rule_name: rule }) => {
    const copies = Math.min(osds, size, copiesPerHost(rules.get(rule) ?? ''));
    return copies > 1 && size - copies < fewest ? [name] : [];
  });
}

/** The most copies that a CRUSH rule puts on one host. Each `take` chooses without regard to the others. */
function copiesPerHost(rule: string): number {
  const counts = rule
    .split('step take')
    .slice(1)
    .map((steps) => {
      const [, count, type = 'osd'] = [...steps.matchAll(/step choose.* (-?\d+) type (\S+)/g)].at(-1) ?? [];
      if (type !== 'osd') return 1;
      return Number(count) > 0 ? Number(count) : Infinity;
    });
  return counts.length > 0 ? sum(counts) : Infinity;
}

function osdsIn({ id, type, host = '', status, children = [] }: Branch): CephDaemon[] {
  return type === 'osd' ? [{ kind: 'osd', id: String(id), host, isUp: status === 'up' }] : children.flatMap(osdsIn);
}
