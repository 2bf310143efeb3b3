import { Readable } from 'node:stream';
import { answerText } from '../clients/answerSize.js';
import { fetchThroughProxy } from '../clients/proxy.js';
import { realClock } from '../runtime/time/clock.js';
import type { Clock } from '../runtime/contract/contract.js';
import { until, type PollResult } from '../runtime/time/waiting.js';

/** Milliseconds. The image factory allows a build this long. */
const LONGEST_BUILD = 20 * 60_000;
/** A build continues when its request ends, and the next request waits for the same build. */
const REQUEST_TIMEOUT = 25_000;
const PAUSE = 5000;
/** A proxy in front of the factory has given up waiting. */
const GATEWAY_TIMEOUTS = [504, 524];

export interface BuildWait {
  clock?: Clock;
  report?: (message: string) => void;
}

/**
 * The image factory answers only after it has built an image. Proxmox would not wait that long.
 * @returns why the server refuses the image. Undefined if it does not, or cannot be asked: Proxmox may still reach it.
 */
export function awaitImage(url: string, { clock = realClock, report }: BuildWait): Promise<string | undefined> {
  const release = /\/image\/\w+\/(v[^/]+)\//.exec(url)?.[1];
  const began = clock.elapsed();
  const look = async (): Promise<PollResult<string | undefined>> => {
    const { isLate, refusal } = await ask(url);
    // The user's own image needs no build.
    if (!isLate || release === undefined) return { done: refusal };
    const seconds = Math.round((clock.elapsed() - began) / 1000);
    return {
      waiting: `Waiting for the image factory to build Talos ${release} (${seconds} s of at most ${LONGEST_BUILD / 60_000} minutes).`,
    };
  };
  return until({
    clock,
    timeout: LONGEST_BUILD,
    every: PAUSE,
    look,
    onWaiting: (text) => report?.(text),
    onTimeout: () => undefined,
  });
}

async function ask(url: string): Promise<{ isLate: boolean; refusal?: string }> {
  try {
    const response = await fetchThroughProxy(url, { signal: AbortSignal.timeout(REQUEST_TIMEOUT) });
    if (response.status === 400 || response.status === 404)
      return { isLate: false, refusal: (await answerText(Readable.from(response.body ?? []))).trim().slice(0, 300) };
    await response.body?.cancel();
    return { isLate: GATEWAY_TIMEOUTS.includes(response.status) };
  } catch (error) {
    // Without a connection, the request fails earlier, and with another error.
    return { isLate: (error as Error).name === 'TimeoutError' };
  }
}
