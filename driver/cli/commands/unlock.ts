import { clusterState } from '@prox-ops/operations/node/status';
import type { Stack } from '@pulumi/pulumi/automation';
import { clusterAccess } from '../../engine/access';
import { confirmed } from '../ask';
import { CommandError, ExitCode, messageOf } from '../../run/exit';
import { describeLock, ownerOf, ownership, type Ownership } from '../../engine/locks/owner';
import { lockStore, type StackLock } from '../../engine/locks/store';
import { openToChange } from '../../engine/project';
import { stackConfig } from '../../stack/stackFile';
import { projectFrom, type CommonOptions } from './options';
import { leaseText } from './status';

export interface UnlockCommandOptions extends CommonOptions {
  owner?: string;
  yes?: boolean;
}

interface Verdict {
  lock: StackLock;
  owner: Ownership;
  cleared: boolean;
  /** Why the lock was removed or kept. */
  why: string;
}

/**
 * `prox-ops unlock`: shows who holds the stack's lock and the rollout lease, and removes the lock of a run that has
 * ended. It checks runs on this machine; for a run on another machine, the user must confirm that it has ended.
 */
export async function unlockCommand(options: UnlockCommandOptions): Promise<ExitCode> {
  if (options.yes === true && options.owner === undefined)
    throw new CommandError('--yes needs --owner USER@HOST: the owner of the lock to remove.');
  const stack = await openToChange(projectFrom(options));
  const store = await lockStore(stack);
  const rollout = await rolloutText(stack);
  const verdicts: Verdict[] = [];
  for (const lock of await store.list()) {
    const verdict = await checkLock(lock, options);
    if (verdict.cleared) await store.remove(lock);
    verdicts.push(verdict);
  }
  process.stdout.write(options.json === true ? json(verdicts, rollout) : text(verdicts, rollout));
  return verdicts.every(({ cleared }) => cleared) ? ExitCode.ok : ExitCode.held;
}

async function checkLock(lock: StackLock, options: UnlockCommandOptions): Promise<Verdict> {
  const owner = ownership(lock);
  if (owner === 'gone') return { lock, owner, cleared: true, why: 'its run has ended: removed' };
  if (owner === 'at work') return { lock, owner, cleared: false, why: 'its run is still active: kept' };
  if (owner === 'orphaned')
    return { lock, owner, cleared: false, why: 'prox-ops was killed, but Pulumi is still finishing its steps: kept' };
  return checkRemoteLock(lock, options);
}

async function checkRemoteLock(lock: StackLock, options: UnlockCommandOptions): Promise<Verdict> {
  const wanted = ownerOf(lock);
  const refused = (why: string): Verdict => ({ lock, owner: 'elsewhere', cleared: false, why });
  if (options.owner !== undefined && options.owner !== wanted)
    return refused(`taken on another machine; expected --owner ${wanted}, found ${options.owner}: kept`);
  const unasked = options.yes !== true && (options.json === true || !process.stdin.isTTY);
  if (unasked)
    return refused(`taken on another machine. If that run has ended: npx prox-ops unlock --yes --owner ${wanted}`);
  const question = `Locked by ${describeLock(lock)}. This machine cannot check whether that run has ended. Has it?`;
  if (!(await confirmed(question, wanted, options.yes === true))) return refused('not confirmed: kept');
  return { lock, owner: 'elsewhere', cleared: true, why: 'confirmed that its run has ended: removed' };
}

/** Only shown: the next run takes over the lease of a run that has ended. */
async function rolloutText(stack: Stack): Promise<string> {
  try {
    const config = await stackConfig(stack);
    return leaseText(await clusterState(await clusterAccess(stack, config), config.rollout));
  } catch (error) {
    const [first = ''] = messageOf(error).split('\n');
    return `Rollout: unknown, the cluster does not answer (${first}).`;
  }
}

function text(verdicts: Verdict[], rollout: string): string {
  const locks = verdicts.map(({ lock, why }) => `Stack lock: ${describeLock(lock)}; ${why}.`);
  const lines = [...(locks.length > 0 ? locks : ['Stack lock: none.']), rollout];
  if (verdicts.some(({ cleared }) => cleared)) lines.push('Next: npx prox-ops roll');
  return `${lines.join('\n')}\n`;
}

function json(verdicts: Verdict[], rollout: string): string {
  const locks = verdicts.map(({ lock, owner, cleared, why }) => ({
    user: lock.user,
    host: lock.host,
    pid: lock.pid,
    since: lock.since.toISOString(),
    owner,
    cleared,
    why,
  }));
  return `${JSON.stringify({ locks, rollout }, null, 2)}\n`;
}
