import { AdoptedHistory } from '../adopted/adoptedHistory';
import { otherMethods } from '../adopted/sameMethods';
import { Random } from '../random';
import type { RollRequest } from '../request';
import { BadDayOwner } from './badDays/badDayOwner';
import { badDayOf } from './badDays/draw';
import {
  belongingsHistoryOf,
  historyOf,
  hostHistoryOf,
  proxmoxHistoryOf,
  shrunk,
  type Step,
  trapHistoryOf,
} from './draw';
import { Broken, type Owner } from './owner';
import { ProxmoxHistory } from './proxmoxHistory';

/** Steps of a history in the simulation. Short ones shrink faster, and each starts from a cluster that works. */
export const LENGTH = 8;

export type Cluster = NonNullable<RollRequest['storages']>;

const STORAGES = [
  { system: 'local-lvm', data: 'local-lvm' },
  { system: 'ceph', data: 'local-lvm' },
  { system: 'ceph', data: 'ceph' },
];

/** For long histories of edits, with room to remove a worker. */
export const LARGE: Cluster = { system: 'ceph', data: 'ceph', isLarge: true };
export const LARGE_AND_OLD: Cluster = { ...LARGE, ownsDisks: true };

/** Two workers on each of two hosts, whose disks are lost with that host. */
export const SHARING_HOSTS: Cluster = { system: 'local-lvm', data: 'local-lvm', isLarge: true };

/** The last digit of the seeds whose histories move workers among hosts. */
const WITH_SHARED_HOSTS = 8;
/** The last digits of the seeds whose histories set a trap for a deletion. */
const WITH_TRAP = [5, 7, 9];
/** That of the histories in which the owner keeps things on the VMs. */
const WITH_BELONGINGS = 6;
/** Those of the bad days. */
const WITH_OUTAGE = [1, 4];

/** Half of the clusters are adopted. */
const ORIGINS = [undefined, undefined, undefined, 'ISO', 'ISO', 'Terraform'] as const;
/** The origin has its own random numbers, so it changes no step. With this offset, the seeds that tests name are built clusters. */
const OF_ORIGIN = 1_002_677;

/** Every tenth history is a long one of edits and runs. The others move workers, put belongings at risk, set a trap, have an outage, or are about what an owner does in Proxmox. */
export function historyWith(seed: number): [Step[], Cluster] {
  const adopted = new Random(seed + OF_ORIGIN).pick([...ORIGINS]);
  const origin = adopted && { adopted };
  if (seed % 10 === 0)
    return [historyOf(seed, LENGTH), { ...(adopted || seed % 20 === 0 ? LARGE : LARGE_AND_OLD), ...origin }];
  if (seed % 10 === WITH_SHARED_HOSTS)
    return [hostHistoryOf(seed), { ...(seed % 30 === 28 ? STORAGES[1]! : SHARING_HOSTS), ...origin }];
  if (seed % 10 === WITH_BELONGINGS)
    return [
      belongingsHistoryOf(seed),
      { ...new Random(seed + 1).pick([...STORAGES, SHARING_HOSTS, LARGE]), ...origin },
    ];
  if (WITH_OUTAGE.includes(seed % 10)) return badDayOf(seed, origin);
  const draw = WITH_TRAP.includes(seed % 10) ? trapHistoryOf : proxmoxHistoryOf;
  return [draw(seed), { ...new Random(seed + 1).pick(STORAGES), ...origin }];
}

async function ownerOf({ adopted, ...cluster }: Cluster, story?: string[]): Promise<[Owner, ProxmoxHistory]> {
  const site = await (adopted
    ? AdoptedHistory.adopt({ ...cluster, adopted }, story)
    : ProxmoxHistory.start(cluster, story));
  return [new BadDayOwner(site, (line) => void story?.push(`> ${line}`)), site];
}

/** @returns what went wrong, if anything. @param story gets what happened, line by line. */
export async function liveThrough(history: Step[], cluster: Cluster, story?: string[]): Promise<string | undefined> {
  try {
    const [owner, site] = await ownerOf(cluster, story);
    for (const [index, step] of history.entries()) {
      await owner.take(step);
      // Later, the two clusters may differ for other reasons.
      if (index === 0 && step.does === 'edit' && cluster.adopted) await compareWithBuilt(site, step, cluster);
    }
    return undefined;
  } catch (error) {
    return error instanceof Error ? `${error.message}${error instanceof Broken ? '' : error.stack}` : String(error);
  }
}

/** Makes the same edit for a cluster that prox-ops has built. */
async function compareWithBuilt(adopted: ProxmoxHistory, edit: Step, cluster: Cluster): Promise<void> {
  const twin = { ...cluster };
  delete twin.adopted;
  const [owner, built] = await ownerOf(twin);
  await owner.take(edit);
  const difference = await otherMethods(adopted, built);
  if (difference !== undefined) throw new Broken(difference);
}

/** The story of the shortest history that still fails, or of the whole one. */
export async function storyOf(whole: Step[], cluster: Cluster): Promise<{ failed: boolean; text: string }> {
  const fails = async (steps: Step[]): Promise<boolean> => (await liveThrough(steps, cluster)) !== undefined;
  const history = (await fails(whole)) ? await shrunk(whole, fails) : whole;
  const story: string[] = [];
  const failure = await liveThrough(history, cluster, story);
  const end = failure === undefined ? [] : ['', failure, `As a named history: ${JSON.stringify([history, cluster])}`];
  return { failed: failure !== undefined, text: [...story, ...end].join('\n') };
}
