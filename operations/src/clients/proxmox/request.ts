import { existsSync, readFileSync } from 'node:fs';
import { request as plainRequest } from 'node:http';
import { Agent, globalAgent, request as tlsRequest } from 'node:https';
import { createSecureContext, type DetailedPeerCertificate, rootCertificates, type TLSSocket } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import { orUndefined } from '../../runtime/errors.js';
import { exchange, type HttpAnswer } from '../http.js';
import { runContext } from '../../runtime/contract/runContext.js';
import type { CertificateTrouble } from '../../runtime/read.js';
import { certificateTrouble } from '../certificates.js';
import { connectionFailure } from '../localNetwork.js';
import { retry } from '../../runtime/time/retry.js';

const READ_TRIES = 3;
const NO_ROUTE = 595;

let agent = globalAgent;

/**
 * Lets this process trust a certificate of the Proxmox API, in addition to those that it trusts anyway. Everything else
 * is verified as usual. Node reads NODE_EXTRA_CA_CERTS only when it starts, which is too early for one of the stack file.
 * @param pem the CA that signed it, or the certificate itself.
 */
export function trustProxmoxCertificate(pem: string): void {
  const { NODE_EXTRA_CA_CERTS: file } = process.env;
  const others = file && existsSync(file) ? [readFileSync(file, 'utf8')] : [];
  const ca = [...rootCertificates, ...others, pem];
  const secureContext = createSecureContext({ ca, allowPartialTrustChain: true });
  agent = new Agent({ keepAlive: true, secureContext });
}

/** Where the requests for this endpoint go. */
export function endpointInUse(endpoint: string): string {
  return runContext().instead?.proxmoxStandIn ?? endpoint;
}

interface Probe {
  answers: boolean;
  /** The fingerprint of the certificate by which the server is trusted. Undefined if it is not trusted. */
  ca?: string;
  /** The name for which its certificate is valid, if it was refused only because of the name. */
  name?: string | undefined;
}

/**
 * Asks for the login page, without the token. A server may still accept connections when it hangs.
 * @param timeout in ms. @param servername the name that its certificate must have, instead of that in the URL.
 */
export function probeEndpoint(endpoint: string, timeout: number, servername?: string): Promise<Probe> {
  return new Promise((resolve) => {
    // Its own agent: a resumed session has no certificates.
    const own = new Agent({ ...agent.options, keepAlive: false, maxCachedSessions: 0 });
    const request = tlsRequest(new URL('/', endpoint), {
      agent: own,
      timeout,
      ...(servername && { servername }),
    }).end();
    const end = (result: Probe): void => {
      resolve(result);
      request.destroy();
    };
    request.on('timeout', () => end({ answers: false }));
    // Only errors of the certificate come from no system call.
    request.on('error', (error: NodeJS.ErrnoException) => {
      const answers = error.syscall === undefined && !/^(ECONN|ETIMEDOUT|E(HOST|NET)UNREACH)/.test(error.code ?? '');
      const { name } = certificateTrouble(error) ?? {};
      end({ answers, ...(name !== undefined && { name }) });
    });
    request.on('response', ({ socket }) =>
      end({ answers: true, ca: rootOf((socket as TLSSocket).getPeerCertificate(true)) }),
    );
  });
}

function rootOf(certificate: DetailedPeerCertificate): string {
  const issuer = certificate.issuerCertificate as DetailedPeerCertificate | undefined;
  return issuer === undefined || issuer === certificate ? certificate.fingerprint256 : rootOf(issuer);
}

interface Access {
  endpoint: string;
  token: string;
}

interface Body<T> {
  data: T;
  message?: unknown;
  /** The reason for each wrong parameter. */
  errors?: Record<string, unknown>;
}

/**
 * Sends a request to the Proxmox API. @param path below /api2/json.
 * @returns the data of the answer. @throws ProxmoxError if there is no answer, or with the reason for a refusal.
 */
export async function requestProxmox<T>(access: Access, method: string, path: string, timeout: number): Promise<T> {
  if (access.endpoint === '')
    throw new ProxmoxError('Proxmox cannot be asked, because the stack file has no `proxmox`.');
  const { status, reason = '', text } = await answerTo(access, method, path, timeout);
  const body = orUndefined(() => JSON.parse(text) as Body<T> | null) ?? undefined;
  const request = `Proxmox ${method} ${path}`;
  if (status !== 200) throw new ProxmoxError(`${request}: ${status} ${explanation(reason, body)}`, status);
  if (!body) throw new ProxmoxError(`${request}: the answer is not JSON. Is this the address of Proxmox?`);
  return body.data;
}

/** The status line has only the first line of the message, and a proxy may have replaced it. */
function explanation(reason: string, { message, errors }: Partial<Body<unknown>> = {}): string {
  const parameters = Object.entries(errors ?? {}).map(([name, why]) => `${name}: ${String(why)}`);
  return [typeof message === 'string' ? message : reason, ...parameters].join(' ').replaceAll(/\s+/g, ' ').trim();
}

/**
 * A read is repeated if its connection was closed, as Proxmox does with idle ones. After a timeout it is not: Proxmox still
 * works on it, and three hanging requests occupy all workers of a host.
 */
async function answerTo(access: Access, method: string, path: string, timeout: number): Promise<HttpAnswer> {
  return retry(() => send(access, method, path, timeout), {
    attempts: method === 'GET' ? READ_TRIES : 1,
    ifError: (error) => /^(ECONNRESET|ECONNREFUSED|EPIPE)$/.test((error as NodeJS.ErrnoException).code ?? ''),
  }).catch((error: unknown) => {
    const message = `Proxmox did not answer ${method} ${path}: ${connectionFailure(error)}`;
    throw new ProxmoxError(message, undefined, certificateTrouble(error));
  });
}

function send({ endpoint, token }: Access, method: string, path: string, timeout: number): Promise<HttpAnswer> {
  const url = new URL(`${endpointInUse(endpoint).replace(/\/$/, '')}/api2/json${path}`);
  const headers = { authorization: `PVEAPIToken=${token}` };
  const { proxmoxStandInName: servername } = runContext().instead ?? {};
  const options = { ...urlToHttpOptions(url), method, headers, ...(servername !== undefined && { servername }) };
  if (url.protocol === 'http:') return exchange(plainRequest, options, undefined, timeout);
  return exchange(tlsRequest, { ...options, agent }, undefined, timeout);
}

/** Whether Proxmox says that it cannot reach the host that a request is for. */
export function isHostDown(error: unknown): boolean {
  return error instanceof ProxmoxError && error.status === NO_ROUTE;
}

export class ProxmoxError extends Error {
  override readonly name = 'ProxmoxError';

  constructor(
    message: string,
    /** HTTP status; undefined if there was no valid answer. */
    readonly status?: number,
    readonly certificate?: CertificateTrouble,
  ) {
    super(message);
  }
}
