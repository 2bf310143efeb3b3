import { request as httpsRequest, Agent } from 'node:https';
import type { RequestOptions } from 'node:https';
import { readFileSync } from 'node:fs';
import { createSecureContext, rootCertificates } from 'node:tls';

/** The API answered with an error. */
export class HttpError extends Error {
  constructor(
    readonly code: number,
    readonly reason: string,
  ) {
    super(`received an HTTP ${code} response - Reason: ${reason}`);
    if (this.isGone) this.message = `the requested resource does not exist\n${this.message}`;
  }

  /** Whether the answer means that the object doesn't exist. */
  get isGone(): boolean {
    return this.code === 404 || (this.code === 500 && GONE.some((phrase) => this.reason.includes(phrase)));
  }
}

const GONE = ['does not exist', 'no such resource', 'no such ha', 'No such file or directory'];

export function isGone(error: unknown): boolean {
  return error instanceof HttpError && error.isGone;
}

/** Whether a retry may help: server errors, and two errors with other codes. */
export function isTransient(error: Error): boolean {
  if (error.cause instanceof HttpError) return isTransient(error.cause);
  if (error instanceof HttpError) return error.code >= 500;
  return error.message.includes('got no worker upid') || error.message.includes('got timeout');
}

export type Params = Record<string, string | number | boolean | string[] | undefined>;
type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

/** Attempts of a GET whose connection breaks. Other requests are never repeated. */
const GET_ATTEMPTS = 3;

/** Client for Proxmox VE's HTTP API that behaves like the real provider's. */
export class Api {
  /**
   * The server may close an idle connection at the moment of its next use. Then a GET is repeated. Writes must not be
   * repeated, so each has a new connection.
   */
  private agents: { read: Agent; write: Agent } | undefined;

  /**
   * @param endpoint https://host:port
   * @param token USER@REALM!ID=UUID
   */
  constructor(
    private readonly endpoint: string,
    private readonly token: string,
  ) {}

  get<T>(path: string, params?: Params): Promise<T> {
    return this.call<T>('GET', path, params);
  }

  post<T>(path: string, params?: Params): Promise<T> {
    return this.call<T>('POST', path, params);
  }

  put<T>(path: string, params?: Params): Promise<T> {
    return this.call<T>('PUT', path, params);
  }

  delete<T>(path: string, params?: Params): Promise<T> {
    return this.call<T>('DELETE', path, params);
  }

  /** Like `get`, but an empty answer is an error. */
  async read<T>(path: string, params?: Params): Promise<NonNullable<T>> {
    const data = await this.get<T>(path, params);
    if (data === null || data === undefined)
      throw new Error('the server did not include a data object in the response');
    return data;
  }

  /** Sends a write that starts a task. @returns the task's id. */
  async task(method: 'POST' | 'PUT' | 'DELETE', path: string, params?: Params): Promise<string> {
    const upid = await this.call<string | null>(method, path, params);
    if (upid === null) throw new Error('the server did not include a data object in the response');
    return upid;
  }

  private async call<T>(method: Method, path: string, params: Params = {}): Promise<T> {
    const encoded = encodeParams(params);
    const inQuery = (method === 'GET' || method === 'DELETE') && encoded !== '';
    const target = inQuery ? `${path}${path.includes('?') ? '&' : '?'}${encoded}` : path;
    const body = inQuery ? '' : encoded;
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await this.exchange<T>(method, target, body);
      } catch (error) {
        if (error instanceof HttpError || method !== 'GET' || attempt >= GET_ATTEMPTS) throw error;
      }
    }
  }

  protected exchange<T>(method: Method, path: string, body: string): Promise<T> {
    const url = `${this.endpoint.replace(/\/+$/, '')}/api2/json/${path}`;
    return new Promise<T>((resolve, reject) => {
      const fail = (error: Error): void => reject(connectionError(method, path, url, error));
      const request = httpsRequest(url, this.options(method, body), (response) => {
        let text = '';
        response
          .setEncoding('utf8')
          .on('error', fail)
          .on('data', (chunk: string) => (text += chunk));
        response.on('end', () => {
          const answer = (): T => answerOf<T>(response.statusCode ?? 0, response.statusMessage ?? '', text);
          Promise.resolve().then(answer).then(resolve, reject);
        });
      });
      request.on('error', fail).end(body);
    });
  }

  private options(method: Method, body: string): RequestOptions {
    this.agents ??= newAgents();
    const form = { 'Content-Type': 'application/x-www-form-urlencoded', 'Content-Length': Buffer.byteLength(body) };
    return {
      method,
      agent: method === 'GET' ? this.agents.read : this.agents.write,
      headers: {
        Accept: 'application/json',
        Authorization: `PVEAPIToken=${this.token}`,
        ...(body === '' ? {} : form),
      },
    };
  }
}

function newAgents(): { read: Agent; write: Agent } {
  // One context for all connections: it takes 30 ms to parse the certificates.
  const secureContext = createSecureContext({ minVersion: 'TLSv1.3', ca: trustedCertificates() });
  const agent = (keepAlive: boolean): Agent => new Agent({ secureContext, keepAlive });
  return { read: agent(true), write: agent(false) };
}

/** The data of a response. @throws HttpError if it is an error. */
export function answerOf<T>(code: number, phrase: string, text: string): T {
  if (code >= 200 && code < 300) return data<T>(text);
  throw new HttpError(code, errorReason(phrase, text));
}

/** SSL_CERT_FILE replaces the system's certificates, as in Go; NODE_EXTRA_CA_CERTS adds more. */
function trustedCertificates(): string[] | undefined {
  const { SSL_CERT_FILE: system, NODE_EXTRA_CA_CERTS: extra } = process.env;
  if (!system && !extra) return undefined;
  const base = system ? [readFileSync(system, 'utf8')] : rootCertificates;
  return [...base, ...(extra ? [readFileSync(extra, 'utf8')] : [])];
}

function encodeParams(params: Params): string {
  const pairs = new URLSearchParams();
  for (const name of Object.keys(params).sort()) {
    const value = params[name];
    if (value === undefined) continue;
    for (const single of Array.isArray(value) ? value : [value])
      pairs.append(name, typeof single === 'boolean' ? (single ? '1' : '0') : String(single));
  }
  return pairs.toString();
}

function data<T>(text: string): T {
  if (text === '') return null as T;
  return ((JSON.parse(text) as { data?: T }).data ?? null) as T;
}

/** Proxmox puts the error into the HTTP reason phrase, with details in the body. */
function errorReason(phrase: string, text: string): string {
  const details: string[] = [];
  try {
    const body = JSON.parse(text) as { errors?: Record<string, string>; message?: string };
    for (const [key, value] of Object.entries(body.errors ?? {})) details.push(`${key}: ${value.trimEnd()}`);
    for (const line of new Set((body.message ?? '').split('\n')))
      if (line !== '' && !line.startsWith(phrase)) details.push(line);
  } catch {
    // No JSON body: only the reason phrase has the error.
  }
  return details.length === 0 ? phrase : `${phrase} (${details.join(' - ')})`;
}

function connectionError(method: string, path: string, url: string, error: Error & { code?: string }): Error {
  const closed = error.code === 'ECONNRESET' || error.message === 'aborted';
  const verb = method.charAt(0) + method.slice(1).toLowerCase();
  const cause = `${verb} "${url}": ${closed ? 'EOF' : error.message}`;
  return new Error(`failed to perform HTTP ${method} request (path: ${path}) - Reason: ${cause}`);
}
