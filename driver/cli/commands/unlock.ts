import { readLeaseRecord } from '@prox-ops/operations/lease/leaseRecord';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { Stack } from '@pulumi/pulumi/automation';
import { toolErrorLine } from '@prox-ops/operations/runtime/processes/toolError';
import { sayResult } from '../../../tools/print';
import { connectKubernetes } from '../../engine/access/access';
import { confirmed } from '../ask';
import { CommandError, ExitCode, messageOf } from '../../run/exit';
import { describeLock, lockOwnerName, lockOwnerState, type LockOwnerState } from '../../engine/locks/owner';
import { locksOf } from '../../engine/pulumi/engine';
import type { StackLock } from '../../engine/locks/store';
import { openStack } from '../../engine/project/project';
import { stackConfig } from '../../stack/stackFile';
import { readSituation, situationText } from '../situation/read';
import { projectFrom, type CommonOptions } from './options';
import { leaseText } from './status';
import { StackView } from '../../engine/view';

export interface UnlockCommandOptions extends CommonOptions {
  owner?: string;
  yes?: boolean;
}

interface Decision {
  cleared: boolean;
  /** Why the lock was removed or kept. */
  why: string;
}

type Verdict = Decision & { lock: StackLock; owner: LockOwnerState };

/** For the locks of runs on this machine. */
const DECISIONS: Record<Exclude<LockOwnerState, 'elsewhere'>, Decision> = {
  gone: { cleared: true, why: 'The lock was removed, because its run has ended.' },
  'at work': { cleared: false, why: 'The lock stays, because its run is still active.' },
  orphaned: { cleared: false, why: 'The lock stays: prox-ops was killed, but Pulumi is still finishing its steps.' },
};

/**
 * `prox-ops unlock`: shows who holds the stack's lock and the rollout lease, and removes the lock of a run that has
 * ended. It checks runs on this machine; for a run on another machine, the user must confirm that it has ended.
 */
export async function unlockCommand(options: UnlockCommandOptions): Promise<ExitCode> {
  if (options.yes === true && options.owner === undefined)
    throw new CommandError('--yes needs --owner USER@HOST, which names the owner of the lock to remove.');
  const stack = await openStack(projectFrom(options));
  const store = await locksOf(stack);
  const rollout = await rolloutText(stack);
  const verdicts: Verdict[] = [];
  for (const lock of await store.list()) {
    const owner = lockOwnerState(lock);
    const decision = owner === 'elsewhere' ? await checkRemoteLock(lock, options) : DECISIONS[owner];
    if (decision.cleared) await store.remove(lock);
    verdicts.push({ lock, owner, ...decision });
  }
  sayResult(options, json(verdicts, rollout), text(verdicts, rollout));
  return verdicts.every(({ cleared }) => cleared) ? ExitCode.ok : ExitCode.held;
}

async function checkRemoteLock(lock: StackLock, options: UnlockCommandOptions): Promise<Decision> {
  const wanted = lockOwnerName(lock);
  const refused = (why: string): Decision => ({ cleared: false, why });
  if (options.owner !== undefined && options.owner !== wanted)
    return refused(`The lock stays, because its owner is ${wanted}, not ${options.owner}.`);
  const unasked = options.yes !== true && (options.json === true || !process.stdin.isTTY);
  if (unasked)
    return refused(
      `The lock stays, because it was taken on another machine. If that run has ended: ${proxOps(`unlock --yes --owner ${wanted}`)}`,
    );
  const question = `The state is locked by ${describeLock(lock)}. This machine cannot check whether that run has ended. Has it?`;
  if (!(await confirmed(question, wanted, options.yes))) return refused('The lock stays, because you did not confirm.');
  return { cleared: true, why: 'The lock was removed, because you confirmed that its run has ended.' };
}

/** Only shown: the next run takes over the lease of a run that has ended. */
async function rolloutText(stack: Stack): Promise<string> {
  try {
    const situation = await readSituation(new StackView(stack));
    if (situation) return situationText(situation);
    const config = await stackConfig(stack);
    const kubernetes = await connectKubernetes(stack, config);
    return leaseText({ lease: await readLeaseRecord(kubernetes, config.rollout.leaseNamespace) });
  } catch (error) {
    return `It is not known whether a rollout is in progress: ${toolErrorLine(messageOf(error))}`;
  }
}

function text(verdicts: Verdict[], rollout: string): string {
  const locks = verdicts.map(({ lock, why }) => `The state was locked by ${describeLock(lock)}. ${why}`);
  const lines = [...(locks.length > 0 ? locks : ['The state is not locked.']), rollout];
  if (verdicts.some(({ cleared }) => cleared)) lines.push('You can now run the interrupted command again.');
  return `${lines.join('\n')}\n`;
}

function json(verdicts: Verdict[], rollout: string): object {
  const locks = verdicts.map(({ lock: { user, host, pid, since }, ...verdict }) => {
    return { user, host, pid, since: since.toISOString(), ...verdict };
  });
  return { locks, rollout };
}
