/** Where the VM of a node is. */
export interface VmPlace {
  host: string;
  /** A new VM has another one, and a migrated VM keeps it. */
  generation: number;
  /** Whether its system disk, and all of its other disks, are on shared storage. */
  isShared: { system: boolean; data: boolean };
}

export interface PlacedCopy {
  node: string;
  disk: 'system' | 'data';
}

/** A cluster at one moment. A node without a place is a separate machine. */
export interface HostLayout {
  places: ReadonlyMap<string, VmPlace>;
  /** The nodes that vote in etcd. */
  voters: readonly string[];
  /** The complete copies, by the volume's name in its storage system. */
  volumes: ReadonlyMap<string, readonly PlacedCopy[]>;
  /** The nodes whose VM was lost outside of any run. Their storage system may still list their copies. */
  lost: ReadonlySet<string>;
}

/** The fields of a plan's warning that I21 needs. */
export interface PlanWarning {
  code?: string | undefined;
  object?: string;
}

/**
 * I21: the volumes that had copies on several hosts, and have all on one after a run. A warning is no excuse.
 * @param isNamed whether the operator has accepted that for a volume.
 */
export function leftOnOneHost(before: HostLayout, after: HostLayout, isNamed: (volume: string) => boolean): string[] {
  if (hasMigration(before, after)) return [];
  return [...after.volumes].flatMap(([volume, copies]) => {
    const existing = (before.volumes.get(volume) ?? []).filter(({ node }) => !before.lost.has(node));
    const earlier = hostsOfCopies(existing, before);
    const isOnAHost = copies.every(({ node, disk }) => after.places.get(node)?.isShared[disk] !== true);
    if (earlier < 2 || hostsOfCopies(copies, after) !== 1 || !isOnAHost || isNamed(volume)) return [];
    const nodes = [...new Set(copies.map(({ node }) => node))].join(', ');
    return `the copies of ${volume} were on ${earlier} hosts, and are now on 1 (${nodes}), but no one has named that loss`;
  });
}

/**
 * I21: what a run has left on fewer hosts, although its plan has not said so. A volume that has fewer copies than before
 * needs only as many hosts as it has copies. One that is left on one host is for `leftOnOneHost`.
 */
export function unannouncedLosses(before: HostLayout, after: HostLayout, warnings: readonly PlanWarning[]): string[] {
  if (hasMigration(before, after)) return [];
  const isNamed = (code: string, name: string): boolean =>
    warnings.some((one) => one.code === code && one.object?.split(/[ ,]+/).includes(name));
  const volumes = [...after.volumes].flatMap(([volume, copies]) => {
    const [earlier, now] = [hostsOfCopies(before.volumes.get(volume) ?? [], before), hostsOfCopies(copies, after)];
    const nodes = new Set(copies.map(({ node }) => node));
    if (now === 1 || now >= Math.min(earlier, nodes.size) || isNamed('volume-on-fewer-hosts', volume)) return [];
    return `the copies of ${volume} were on ${earlier} hosts, and are now on ${now} (${[...nodes].join(', ')})`;
  });
  const [earlier, now] = [hostsThatStopEtcd(before), hostsThatStopEtcd(after)];
  const isWorse = now > 0 && now < earlier && !isNamed('etcd-on-fewer-hosts', 'etcd');
  return [...volumes, ...(isWorse ? [`the loss of ${now} instead of ${earlier} hosts now stops etcd`] : [])].map(
    (what) => `${what}, but the plan did not say so`,
  );
}

/** No run migrates a VM, so someone else has changed the hosts meanwhile. */
function hasMigration(before: HostLayout, after: HostLayout): boolean {
  return [...after.places].some(([node, { host, generation }]) => {
    const earlier = before.places.get(node);
    return earlier?.generation === generation && earlier.host !== host;
  });
}

/** A copy on shared storage counts like one on a separate host. */
function hostsOfCopies(copies: readonly PlacedCopy[], { places }: HostLayout): number {
  const hosts = copies.map(({ node, disk }) => {
    const place = places.get(node);
    return !place || place.isShared[disk] ? `node ${node}` : place.host;
  });
  return new Set(hosts).size;
}

function hostsThatStopEtcd({ voters, places }: HostLayout): number {
  const votes = new Map<string, number>();
  for (const host of voters.map((node) => places.get(node)?.host ?? `node ${node}`))
    votes.set(host, (votes.get(host) ?? 0) + 1);
  const left = [...votes.values()].sort((a, b) => a - b);
  while (2 * left.reduce((sum, count) => sum + count, 0) > voters.length) left.pop();
  return votes.size - left.length;
}
