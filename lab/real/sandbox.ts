import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Closers } from '../daemon/closers.js';
import type { LabDirectory } from '../daemon/directory.js';
import { LabError } from '../daemon/errors.js';
import type { Inventory } from '../world/inventory.js';
import { command } from './command.js';
import { ownCgroup } from './host.js';
import { script } from './layout.js';
import { GATEWAY, PREFIX } from './site.js';

/** Options of `unshare` for the lab's process. Its network and its mounts then end with it. */
export const NAMESPACES = ['--net', '--mount', '--propagation', 'private'];
/** The lab mounts its own tmpfs here, for disks and images. The nodes' users could not enter the lab's directory. */
export const MEMORY = '/dev/shm';
export const BRIDGE = 'vmbr0';
/** The ids that the users of a node have on the host. They are above the ranges of accounts and container managers. */
export const IDS = { first: 1_900_000_000, count: 200_000 } as const;

/** The control API of the lab with this process id, from any network namespace. */
export function controlSocket(pid: number): string {
  return `/proc/${pid}/root${MEMORY}/control`;
}

/** Creates the machines' network and storage. @returns the control group for the machines. */
export async function openSandbox(directory: LabDirectory, { hosts }: Inventory, closers: Closers): Promise<string> {
  for (const kind of ['net', 'mnt'])
    if (readlinkSync(`/proc/self/ns/${kind}`) === readlinkSync(`/proc/${process.ppid}/ns/${kind}`))
      throw new LabError(
        `Real machines would disturb this computer, because the lab has no separate ${kind} namespace. ` +
          'Start it with: npx prox-ops lab up --machines real',
      );
  await command('mount', ['--no-mtab', '-t', 'tmpfs', '-o', 'mode=711,size=75%', 'prox-ops-lab', MEMORY]);
  await createBridge([GATEWAY, ...hosts.map((host) => host.address)]);
  return createCgroup(directory, closers);
}

/** Call only in a network namespace of the lab. @param addresses the lab's own. */
export async function createBridge(addresses: string[]): Promise<void> {
  await command('ip', ['link', 'set', 'lo', 'up']);
  // Without a fixed MAC address, a bridge takes that of a port, and changes it when this machine stops.
  await command('ip', ['link', 'add', BRIDGE, 'address', '02:00:00:00:77:01', 'up', 'type', 'bridge']);
  for (const address of addresses) await command('ip', ['address', 'add', `${address}/${PREFIX}`, 'dev', BRIDGE]);
}

/** A control group outlives its creator. So a separate process deletes it when this one ends, in whatever way. */
function createCgroup(directory: LabDirectory, closers: Closers): string {
  const cgroup = join(ownCgroup()!, `prox-ops-lab-${process.pid}`);
  directory.write(directory.cgroup, cgroup);
  const sweeper = spawn(script('sweep'), [cgroup], { detached: true, stdio: ['pipe', 'inherit', 'inherit'] });
  const swept = once(sweeper, 'exit');
  closers.add(async () => {
    sweeper.stdin.end();
    await swept;
    await sweepLeftovers(directory);
  });
  mkdirSync(cgroup);
  return cgroup;
}

/** Kills all processes of a control group, and deletes it. */
export async function sweep(cgroup: string): Promise<void> {
  await command(script('sweep'), [cgroup]);
}

/** Cleans up after a lab that was killed together with its sweeper. */
export async function sweepLeftovers(directory: LabDirectory): Promise<void> {
  if (!existsSync(directory.cgroup)) return;
  const cgroup = readFileSync(directory.cgroup, 'utf8');
  if (/\/prox-ops-lab-\d+$/.test(cgroup)) await sweep(cgroup);
  rmSync(directory.cgroup, { force: true });
}

export async function giveToNodes(folder: string): Promise<void> {
  await command('chown', ['-hR', `${IDS.first}:${IDS.first}`, folder]);
}
