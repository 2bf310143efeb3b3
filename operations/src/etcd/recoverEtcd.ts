import { type EtcdState, readEtcdState } from '../clients/etcdState.js';
import { TalosError, type EtcdRecoverer } from '../clients/talos.js';
import { UnexpectedOutput } from '../clients/talosOutput.js';
import { forgetProof, writeTo } from '../clients/talosWrites.js';
import type { Clock } from '../runtime/contract/contract.js';
import { messageOf } from '../runtime/errors.js';
import { until, type PollResult } from '../runtime/time/waiting.js';
import { counted, ended } from '../runtime/words.js';
import { howToRebuildAgain } from '../runtime/findings/destructive.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';

const refusal = refusalsAbout('etcd');

export interface Recovery {
  talos: EtcdRecoverer;
  /** The first control plane: a new machine that waits for etcd to be bootstrapped. */
  name: string;
  address: string;
  /** That of its machine. */
  uuid: string;
  metal?: true;
  /** Path of a verified snapshot. */
  snapshot: string;
  /** Seconds for the machine to accept the snapshot, and again for etcd to run. */
  timeout: number;
  clock: Clock;
  signal: AbortSignal;
  report: (message: string) => void;
}

/** Milliseconds between two checks: Talos has no events for etcd. */
const LOOK_EVERY = 2_000;
/** Answers of a machine that is still booting, has no synchronized clock, or cannot take a snapshot yet. */
const TOO_EARLY = /FailedPrecondition|not available yet|not ready for recovery|not in sync yet|not authorized/;
const HAS_DATA = /AlreadyExists|data directory is not empty/;

/**
 * Bootstraps etcd from a snapshot, as `talosctl bootstrap --recover-from` does, and waits until its only member
 * answers. Safe to repeat: Talos refuses when etcd already has data.
 * @throws Refusal.
 */
export async function recoverEtcd(recovery: Recovery): Promise<void> {
  const { name, address, snapshot, talos, report } = recovery;
  forgetProof(talos, recovery);
  let hasFailedBefore = false;
  const begin = async (): Promise<PollResult<string>> => {
    // Check first that the machine answers: the upload of a large snapshot takes long.
    await talos.machineStatus(address);
    hasFailedBefore = (await stateOf(recovery)).phase === 'failed';
    await writeTo({ talos, node: recovery }, 'recoverEtcd', snapshot);
    return { done: 'accepted the snapshot' };
  };
  report(`${name} ${await waitFor(recovery, `${name} did not accept the snapshot`, () => begin().catch(notYet))}`);
  const failure = `etcd did not start from the snapshot on ${name}`;
  const state = await waitFor(recovery, failure, () => running(recovery, hasFailedBefore));
  report(`${name}: ${state}`);
}

function waitFor(recovery: Recovery, failure: string, look: () => Promise<PollResult<string>>): Promise<string> {
  const { clock, signal, timeout, report } = recovery;
  return until({
    clock,
    signal,
    timeout: timeout * 1000,
    every: LOOK_EVERY,
    look,
    onWaiting: (text) => report(`waiting: ${text}`),
    onTimeout: ({ waiting, seconds }) => {
      throw refusal('step-timed-out', { object: 'etcd', message: `${failure} within ${seconds} s: ${ended(waiting)}` });
    },
  });
}

function notYet(error: unknown): PollResult<string> {
  const text = messageOf(error);
  if (HAS_DATA.test(text)) return { done: 'already has etcd data: an earlier run restored the snapshot' };
  if (error instanceof UnexpectedOutput) return { waiting: text };
  if (!(error instanceof TalosError)) throw error;
  if (error.trouble === 'unreachable' || error.trouble === 'foreign' || TOO_EARLY.test(text)) return { waiting: text };
  throw refusal('etcd-snapshot-failed', {
    object: 'etcd snapshot',
    message: `The machine refused the snapshot: ${ended(text)}`,
  });
}

async function running(recovery: Recovery, hasFailedBefore: boolean): Promise<PollResult<string>> {
  const { talos, address, name } = recovery;
  try {
    const members = await talos.etcdMembers(address);
    const own = members.find(({ hostname, learner }) => hostname === name && !learner);
    if (own) return { done: `etcd runs from the snapshot, member ${own.id}` };
    return { waiting: `etcd has ${counted(members.length, 'member')}, but none of ${name}` };
  } catch (error) {
    if (!(error instanceof TalosError || error instanceof UnexpectedOutput)) throw error;
    return recovering(recovery, hasFailedBefore);
  }
}

/**
 * Only the state of etcd shows that the snapshot cannot be used.
 * @param hasFailedBefore Talos 1.15 reports the failure of an earlier snapshot until it has restored this one.
 */
async function recovering(recovery: Recovery, hasFailedBefore: boolean): Promise<PollResult<string>> {
  const { name, clock, signal } = recovery;
  let state = await stateOf(recovery);
  // Before Talos 1.15, every bootstrap takes the service through `Failed` for a moment.
  if (state.phase === 'failed') state = await clock.delay(LOOK_EVERY, signal).then(() => stateOf(recovery));
  if (state.phase !== 'failed' || hasFailedBefore) return { waiting: `etcd is ${state.reported}` };
  throw refusal('etcd-snapshot-failed', {
    object: 'etcd snapshot',
    message: `etcd cannot start from the snapshot on ${name} (${state.reported}).`,
    remedy: howToRebuildAgain({ node: name, is: 'bad snapshot' }),
  });
}

function stateOf({ talos, address }: Recovery): Promise<EtcdState> {
  const unknown = (error: unknown): EtcdState => ({
    phase: 'preparing',
    hasData: undefined,
    reported: `in an unknown state: ${messageOf(error)}`,
  });
  return readEtcdState(talos, address).catch(unknown);
}
