import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream, mkdirSync, renameSync, rmSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { basename, dirname, join, relative } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { createGunzip } from 'node:zlib';
import { extract } from 'tar-stream';
import { messageWithCause } from './errors';
import type { Download } from './spec';

/** Timeout for the response, with name lookups and redirects, while other downloads may fill the line. */
const RESPONSE_TIMEOUT_MS = 30_000;
/** Timeout without new data during a download. */
const STALL_TIMEOUT_MS = 60_000;
/** The pause before each further attempt. */
const PAUSES_MS = [250, 2000, 10_000, 20_000];
const MOST_REDIRECTS = 20;

/** In MiB. The largest tool has less than 200. */
const LARGEST = { tool: 1024, checksums: 1 };

/** A failure that another attempt may not have. */
class Interrupted extends Error {}

type OnBytes = (received: number, total: number | undefined) => void;

/** Downloads official releases. Remembers unreachable hosts, so that only the first tool waits for them. */
export class Downloader {
  private readonly unreachable = new Map<string, string>();
  private readonly reached = new Set<string>();

  constructor(private readonly pausesMs: readonly number[] = PAUSES_MS) {}

  /**
   * Downloads a program, or a folder of programs, to `target` and verifies its checksum. Leaves no files behind on failure.
   * @throws Error when the site is unreachable, the status is not 200, or the checksum is missing or wrong.
   */
  async fetch(source: Download, target: string, onBytes?: OnBytes): Promise<void> {
    const archive = `${target}.download`;
    try {
      const checksums = await this.repeated(() => buffer(this.chunks(source.checksumUrl, LARGEST.checksums)));
      const expected = checksumFor(basename(source.url), checksums.toString());
      if (expected === undefined) throw new Error(`${source.checksumUrl} has no checksum for ${basename(source.url)}`);
      const found = await this.repeated(() => this.save(source.url, archive, onBytes));
      if (found !== expected) throw new Error(`${source.url} is damaged: its SHA-256 is ${found}, not ${expected}`);
      if (source.archiveMember === undefined) renameSync(archive, target);
      else {
        await unpack(archive, source.archiveMember, target);
        // Fails if another process has taken over the lock and emptied the folder, which may have cost unpacked files.
        rmSync(archive);
      }
    } catch (error) {
      rmSync(target, { force: true, recursive: true });
      throw error;
    } finally {
      rmSync(archive, { force: true });
    }
  }

  /** Starts an interrupted download again. */
  private async repeated<T>(download: () => Promise<T>): Promise<T> {
    for (const pause of this.pausesMs)
      try {
        return await download();
      } catch (error) {
        if (!(error instanceof Interrupted)) throw error;
        await sleep(pause);
      }
    return download();
  }

  /** @returns the file's SHA-256 in hexadecimal. */
  private async save(url: string, file: string, onBytes?: OnBytes): Promise<string> {
    const hash = createHash('sha256');
    await pipeline(this.chunks(url, LARGEST.tool, onBytes), createWriteStream(file));
    await pipeline(createReadStream(file), hash);
    return hash.digest('hex');
  }

  private async *chunks(url: string, largestMib: number, onBytes?: OnBytes): AsyncGenerator<Uint8Array> {
    const response = await this.answer(url);
    const total = Number(response.headers['content-length']) || undefined;
    let received = 0;
    const isTooLarge = (): boolean => Math.max(received, total ?? 0) > largestMib * 2 ** 20;
    response.setTimeout(STALL_TIMEOUT_MS, () =>
      response.destroy(new Error(`no data for ${STALL_TIMEOUT_MS / 1000} s`)),
    );
    try {
      for await (const chunk of response as AsyncIterable<Uint8Array>) {
        received += chunk.length;
        if (isTooLarge()) break;
        onBytes?.(received, total);
        yield chunk;
      }
    } catch (error) {
      throw new Interrupted(`the download of ${url} was interrupted (${messageWithCause(error)})`);
    }
    if (isTooLarge()) throw new Error(`${url} is larger than ${largestMib} MiB`);
  }

  private async answer(url: string): Promise<http.IncomingMessage> {
    const { host } = new URL(url);
    const known = this.unreachable.get(host);
    if (known !== undefined) throw new Error(known);
    const response = await get(url).catch((error: NodeJS.ErrnoException) => {
      // The error for a host with several addresses has only a code.
      const message = `${host} is unreachable (${error.message || error.code})`;
      if (this.reached.has(host) || error.code === 'ECONNRESET') throw new Interrupted(message);
      this.unreachable.set(host, message);
      throw new Error(message);
    });
    this.reached.add(host);
    const { statusCode: status = 0 } = response;
    if (status !== 200) {
      response.destroy();
      const message = `${url} answered with HTTP status ${status}`;
      throw status >= 500 || status === 429 ? new Interrupted(message) : new Error(message);
    }
    return response;
  }
}

/** Finds the SHA-256 of `name` in a checksum file: a 'SHA256  NAME' line, or the file's only word. */
export function checksumFor(name: string, text: string): string | undefined {
  const isSum = (word: string | undefined): word is string => /^[0-9a-f]{64}$/i.test(word ?? '');
  const lines = text
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/\s+/));
  const [only] = lines;
  if (lines.length === 1 && only?.length === 1) return isSum(only[0]) ? only[0].toLowerCase() : undefined;
  // sha256sum writes an asterisk before the name in binary mode.
  const line = lines.find(
    ([sum, file]) => isSum(sum) && file !== undefined && basename(file.replace(/^\*/, '')) === name,
  );
  return line?.[0]?.toLowerCase();
}

async function unpack(archive: string, member: string, target: string): Promise<void> {
  let found = false;
  const entries = extract();
  const reading = pipeline(createReadStream(archive), createGunzip(), entries);
  // Awaited below. Until then, an invalid archive must not cause an unhandled rejection.
  reading.catch(() => undefined);
  for await (const entry of entries) {
    const { name, type } = entry.header;
    const path = relative(member, name);
    if (type === 'file' && !path.startsWith('..')) {
      found = true;
      const file = join(target, path);
      mkdirSync(dirname(file), { recursive: true });
      await pipeline(entry, createWriteStream(file, { mode: 0o755 }));
    } else entry.resume();
  }
  await reading;
  if (!found) throw new Error(`${basename(archive)} does not contain ${member}`);
}

/** A GET request that honours HTTPS_PROXY and NO_PROXY. Not `fetch`, which gives up a connection after ten seconds. */
function get(url: string): Promise<http.IncomingMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<http.IncomingMessage>();
  const limit = new AbortController();
  const timer = setTimeout(() => {
    // A request that still waits for a proxy's tunnel reports no error.
    reject(new Error(`no answer within ${RESPONSE_TIMEOUT_MS / 1000} s`));
    limit.abort();
  }, RESPONSE_TIMEOUT_MS);
  followRedirects(new URL(url), limit.signal).then(resolve, reject);
  return promise.finally(() => clearTimeout(timer));
}

async function followRedirects(url: URL, signal: AbortSignal): Promise<http.IncomingMessage> {
  for (let count = 0; count <= MOST_REDIRECTS; count++) {
    const agent = url.protocol === 'https:' && new https.Agent({ proxyEnv: process.env, timeout: RESPONSE_TIMEOUT_MS });
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      (agent ? https : http)
        .get(url, { agent, signal, headers: { 'user-agent': 'prox-ops' } }, resolve)
        .on('error', reject);
    });
    const { statusCode: status = 0, headers } = response;
    if (status < 300 || status >= 400 || headers.location === undefined) return response;
    response.destroy();
    url = new URL(headers.location, url);
  }
  throw new Error(`more than ${MOST_REDIRECTS} redirects`);
}
