import { Random } from '../random';
import type { RollRequest } from '../request';
import { historyOf, proxmoxHistoryOf, shrunk, type Step, trapHistoryOf } from './draw';
import { Broken, Owner } from './owner';
import { ProxmoxHistory } from './proxmoxHistory';
import { SimulatedHistory } from './simulatedSite';
import { TrappedOwner } from './traps/trappedOwner';

/** Steps of a history in the simulation. Short ones shrink faster, and each starts from a cluster that works. */
export const LENGTH = 8;

/** Whether data disks outlive their VMs. With storages, they do, and the cluster runs on the lab's Proxmox. */
export type Cluster = boolean | NonNullable<RollRequest['storages']>;

const STORAGES = [
  { system: 'local-lvm', data: 'local-lvm' },
  { system: 'ceph', data: 'local-lvm' },
  { system: 'ceph', data: 'ceph' },
];

/** The last digits of the seeds whose histories set a trap for a deletion. */
const WITH_TRAP = [5, 7, 9];

/** Every tenth history is a long one of edits and runs. The others set a trap, or are about what an owner does in Proxmox. */
export function historyWith(seed: number): [Step[], Cluster] {
  if (seed % 10 === 0) return [historyOf(seed, LENGTH), seed % 20 === 0];
  const draw = WITH_TRAP.includes(seed % 10) ? trapHistoryOf : proxmoxHistoryOf;
  return [draw(seed), new Random(seed + 1).pick(STORAGES)];
}

async function ownerOf(cluster: Cluster, story: string[] | undefined): Promise<Owner> {
  const tell = (line: string): void => void story?.push(`> ${line}`);
  if (typeof cluster === 'boolean') return new Owner(new SimulatedHistory(cluster, story), tell);
  return new TrappedOwner(await ProxmoxHistory.start(cluster, story), tell);
}

/** @returns what went wrong, if anything. @param story gets what happened, line by line. */
export async function liveThrough(history: Step[], cluster: Cluster, story?: string[]): Promise<string | undefined> {
  try {
    const owner = await ownerOf(cluster, story);
    for (const step of history) await owner.take(step);
    return undefined;
  } catch (error) {
    return error instanceof Error ? `${error.message}${error instanceof Broken ? '' : error.stack}` : String(error);
  }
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
