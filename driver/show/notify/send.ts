import { unescape } from 'node:querystring';
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchThroughProxy } from '@prox-ops/operations/clients/proxy';

export interface SendOptions {
  /** Milliseconds for one attempt. */
  timeout: number;
  /** Maximum pause in milliseconds before the retry. If the server asks for more, there is no retry. */
  longestPause: number;
  signal: AbortSignal;
  /** Injected by tests. */
  fetch?: typeof fetch;
  pause?: (ms: number, signal: AbortSignal) => Promise<void>;
}

/** Pause before the retry if the server does not specify one. */
const PAUSE = 1_000;

/** Posts JSON, with one retry after 429 and 5xx. Errors never contain the URL, which is a secret. */
export async function send(url: string, body: unknown, options: SendOptions): Promise<void> {
  const first = await post(url, body, options);
  if (first.ok) return;
  if (first.status !== 429 && first.status < 500)
    throw new Error(`The server refused the notification with HTTP ${first.status}.`);
  const pause = retryAfter(first.headers.get('retry-after'));
  if (pause > options.longestPause)
    throw new Error(`HTTP ${first.status}, retry after ${Math.ceil(pause / 1000)} s: too long to wait`);
  const { signal } = options;
  await (options.pause?.(pause, signal) ?? sleep(pause, undefined, { signal }));
  const second = await post(url, body, options);
  if (!second.ok)
    throw new Error(`The server refused the notification with HTTP ${first.status}, and again with ${second.status}.`);
}

/** Milliseconds; the header holds seconds (Discord's with a fraction) or a date. */
export function retryAfter(header: string | null, now = Date.now()): number {
  if (header === null || header.trim() === '') return PAUSE;
  const seconds = Number(header);
  const ms = Number.isNaN(seconds) ? Date.parse(header) - now : seconds * 1000;
  return Number.isNaN(ms) ? PAUSE : Math.max(0, ms);
}

async function post(url: string, body: unknown, options: SendOptions): Promise<Response> {
  const signal = AbortSignal.any([options.signal, AbortSignal.timeout(options.timeout)]);
  try {
    const { address, login } = withoutLogin(url);
    const response = await (options.fetch ?? fetchThroughProxy)(address, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'user-agent': 'prox-ops', ...login },
      body: JSON.stringify(body),
      // A redirect would turn the POST into a GET and could leak the URL.
      redirect: 'manual',
      signal,
    });
    await response.body?.cancel();
    return response;
  } catch (error) {
    throw new Error(reasonOf(error, options));
  }
}

/** fetch refuses a URL with a user or a password, so they become a header. */
function withoutLogin(text: string): { address: string; login?: { authorization: string } } {
  const url = new URL(text);
  if (url.username === '' && url.password === '') return { address: text };
  const login = Buffer.from(`${unescape(url.username)}:${unescape(url.password)}`).toString('base64');
  url.username = url.password = '';
  return { address: url.href, login: { authorization: `Basic ${login}` } };
}

/** Never the message of fetch, which may contain the URL. */
function reasonOf(error: unknown, { timeout, signal }: SendOptions): string {
  if (signal.aborted) return 'not sent before the end of the run';
  if (error instanceof Error && error.name === 'TimeoutError') return `no answer within ${timeout / 1000} s`;
  const cause = error instanceof Error ? (error.cause as { code?: unknown } | undefined) : undefined;
  return typeof cause?.code === 'string' ? `not reached (${cause.code})` : 'not reached';
}
