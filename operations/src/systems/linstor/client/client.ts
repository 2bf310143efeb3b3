import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { messageOf } from '../../../runtime/errors.js';
import { isMapping } from '../../../runtime/values.js';
import { contentHeaders, exchange, type HttpAnswer } from '../../../clients/http.js';
import type { ClientCertificate } from './tls.js';
import {
  LINSTOR_CODES,
  type LinstorDefinition,
  type LinstorEntry,
  type LinstorGroup,
  type LinstorNode,
  type LinstorPool,
  type LinstorProperties,
  type LinstorResource,
  type LinstorSnapshot,
} from './types.js';

/** No answer, or an invalid one. The caller must treat this as unsafe, never as "nothing to do". */
export class LinstorUnreachable extends Error {
  override readonly name = 'LinstorUnreachable';
}

/** The controller answered with an error. */
export class LinstorError extends Error {
  override readonly name = 'LinstorError';

  constructor(
    message: string,
    readonly status?: number,
  ) {
    super(message);
  }
}

/** Sends one request to the controller. @throws Error if there is no answer within `timeout` milliseconds. */
export type LinstorTransport = (
  method: string,
  path: string,
  body: string | undefined,
  timeout: number,
) => Promise<HttpAnswer>;

const READ_TIMEOUT = 10_000;
/** LINSTOR answers a write only after all satellites have applied it. Its own client has the same timeout. */
const WRITE_TIMEOUT = 300_000;

/** With `apiTLS`, the port without TLS redirects every request. */
const TLS_REQUIRED =
  'the LINSTOR controller requires TLS with a client certificate: set linstor.clientSecret to the name of its secret ' +
  '(apiTLS.clientSecretName of the LinstorCluster, by default linstor-client-tls); a linstor.url needs https and port 3371';

/** The parts of the LINSTOR controller's API that we use. */
export type Linstor = Pick<LinstorClient, keyof LinstorClient>;

export class LinstorClient {
  constructor(private readonly transport: LinstorTransport) {}

  async nodes(): Promise<LinstorNode[]> {
    return this.readArray<LinstorNode>('/v1/nodes');
  }

  /** Undefined only if the controller answers that the node does not exist. */
  async node(name: string): Promise<LinstorNode | undefined> {
    const path = `/v1/nodes/${encodeURIComponent(name)}`;
    const answer = await this.send('GET', path);
    if (answer.status === 200) return parse(path, answer.text) as LinstorNode;
    const entries = parseEntries(path, answer.text);
    if (answer.status === 404 && entries.some((entry) => entry.number === LINSTOR_CODES.unknownNode)) return undefined;
    throw new LinstorError(`GET ${path}: ${answer.status} ${answerText(entries)}`, answer.status);
  }

  async resources(): Promise<LinstorResource[]> {
    return this.readArray<LinstorResource>('/v1/view/resources');
  }

  async pools(): Promise<LinstorPool[]> {
    return this.readArray<LinstorPool>('/v1/view/storage-pools');
  }

  async groups(): Promise<LinstorGroup[]> {
    return this.readArray<LinstorGroup>('/v1/resource-groups');
  }

  async definitions(): Promise<LinstorDefinition[]> {
    return this.readArray<LinstorDefinition>('/v1/resource-definitions');
  }

  async snapshots(): Promise<LinstorSnapshot[]> {
    return this.readArray<LinstorSnapshot>('/v1/view/snapshots');
  }

  /** Version of its REST API, e.g. 1.27.0. */
  async restVersion(): Promise<string> {
    const path = '/v1/controller/version';
    const answer = await this.send('GET', path);
    const { rest_api_version: version } = parse(path, answer.text) as { rest_api_version?: string };
    if (version === undefined) throw new LinstorUnreachable(`LINSTOR answered GET ${path} without a version`);
    return version;
  }

  /** Returns all entries, including errors. After the error 'in use', the node has the flag anyway. */
  async evacuate(node: string): Promise<LinstorEntry[]> {
    return this.write('PUT', `/v1/nodes/${encodeURIComponent(node)}/evacuate`, {});
  }

  async restore(node: string): Promise<LinstorEntry[]> {
    return this.write('PUT', `/v1/nodes/${encodeURIComponent(node)}/restore`, {});
  }

  /** Changes properties of a node. */
  async setProperties(node: string, change: LinstorProperties): Promise<LinstorEntry[]> {
    return this.write('PUT', `/v1/nodes/${encodeURIComponent(node)}`, change);
  }

  /** Changes properties of a resource definition. */
  async setDefinitionProperties(resource: string, change: LinstorProperties): Promise<LinstorEntry[]> {
    return this.write('PUT', `/v1/resource-definitions/${encodeURIComponent(resource)}`, change);
  }

  /** Contains passwords: never print it. */
  async controllerProperties(): Promise<Record<string, string>> {
    const path = '/v1/controller/properties';
    const answer = await this.send('GET', path);
    const body = parse(path, answer.text);
    if (answer.status !== 200 || !isMapping(body))
      throw new LinstorUnreachable(`LINSTOR answered GET ${path} without properties (status ${answer.status})`);
    return body as Record<string, string>;
  }

  async setControllerProperties(change: LinstorProperties): Promise<LinstorEntry[]> {
    return this.write('POST', '/v1/controller/properties', change);
  }

  /** Removes a node whose satellite will never return. Data that only this node had is lost. */
  async lose(node: string): Promise<LinstorEntry[]> {
    return this.write('DELETE', `/v1/nodes/${encodeURIComponent(node)}/lost`);
  }

  /** Adds replicas by the rules of the resource's group, until it has this many. @param nodes the only ones that may get one. */
  async autoplace(resource: string, replicas: number, nodes?: readonly string[]): Promise<LinstorEntry[]> {
    const path = `/v1/resource-definitions/${encodeURIComponent(resource)}/autoplace`;
    return this.write('POST', path, {
      select_filter: { place_count: replicas, ...(nodes && { node_name_list: nodes }) },
    });
  }

  /** Deletes the entry of a storage pool. LINSTOR refuses this while the pool has a replica or snapshot. */
  async deletePool(node: string, pool: string): Promise<LinstorEntry[]> {
    return this.write('DELETE', `/v1/nodes/${encodeURIComponent(node)}/storage-pools/${encodeURIComponent(pool)}`);
  }

  /** Lets the controller send snapshots to its own cluster, as it does in an evacuation. Safe to repeat. */
  async addOwnRemote(name: string, clusterId: string): Promise<void> {
    const known = await this.readArray<{ remote_name: string }>('/v1/remotes/linstor');
    if (known.some(({ remote_name: other }) => other === name)) return;
    await this.write('POST', '/v1/remotes/linstor', { remote_name: name, url: 'localhost', cluster_id: clusterId });
  }

  /** Returns when the copy has begun. If its receiver fails, LINSTOR deletes the snapshot on all nodes. */
  async copySnapshot(
    remote: string,
    { resource_name: resource, name }: LinstorSnapshot,
    { from, to, pool }: Record<'from' | 'to' | 'pool', string>,
  ): Promise<LinstorEntry[]> {
    const source = { src_rsc_name: resource, src_snap_name: name, src_node_name: from };
    const target = { dst_rsc_name: resource, dst_node_name: to, dst_stor_pool: pool, download_only: true };
    return this.write('POST', `/v1/remotes/${encodeURIComponent(remote)}/backups/ship`, { ...source, ...target });
  }

  /** Deletes a snapshot on one node. */
  async deleteSnapshotCopy({ resource_name: resource, name }: LinstorSnapshot, node: string): Promise<LinstorEntry[]> {
    const path = `/v1/resource-definitions/${encodeURIComponent(resource)}/snapshots/${encodeURIComponent(name)}`;
    return this.write('DELETE', `${path}?nodes=${encodeURIComponent(node)}`);
  }

  private async readArray<T>(path: string): Promise<T[]> {
    const { status, text } = await this.send('GET', path);
    const body = parse(path, text);
    if (status !== 200)
      throw new LinstorError(`GET ${path}: ${status} ${answerText(parseEntries(path, text))}`, status);
    if (!Array.isArray(body)) throw new LinstorUnreachable(`LINSTOR answered GET ${path} without a list`);
    return body as T[];
  }

  private async write(method: string, path: string, body?: object): Promise<LinstorEntry[]> {
    const answer = await this.send(method, path, body && JSON.stringify(body));
    return parseEntries(path, answer.text);
  }

  private async send(method: string, path: string, body?: string): Promise<HttpAnswer> {
    let answer: HttpAnswer;
    try {
      answer = await this.transport(method, path, body, method === 'GET' ? READ_TIMEOUT : WRITE_TIMEOUT);
    } catch (error) {
      throw new LinstorUnreachable(`the LINSTOR controller did not answer ${method} ${path}: ${messageOf(error)}`);
    }
    if (answer.status === 302) throw new LinstorUnreachable(TLS_REQUIRED);
    return answer;
  }
}

/** Requests to a controller at a URL. @param certificate client certificate, if the controller requires one. */
export function httpTransport(base: string, certificate?: () => Promise<ClientCertificate>): LinstorTransport {
  const { protocol, hostname, port } = new URL(base);
  const request = protocol === 'https:' ? httpsRequest : httpRequest;
  return async (method, path, body, timeout) => {
    const headers = contentHeaders(body);
    const options = { method, path, headers, hostname: hostname.replace(/^\[|\]$/g, ''), ...(port !== '' && { port }) };
    return exchange(request, { ...options, ...(await certificate?.()) }, body, timeout);
  };
}

/** All messages of an answer in one text. */
export function answerText(entries: LinstorEntry[]): string {
  return entries.map((entry) => entry.message).join('; ') || 'no explanation';
}

/**
 * Parses the answer to a write. The 64-bit codes are parsed as text and then as BigInt, because a JavaScript number
 * would lose bits in which they differ. @throws LinstorUnreachable if the answer is invalid.
 */
export function parseEntries(path: string, text: string): LinstorEntry[] {
  // Quotes inside JSON strings are escaped, so this matches only keys.
  const body = parse(path, text.replace(/"ret_code"\s*:\s*(-?\d+)/g, '"ret_code":"$1"'));
  if (!Array.isArray(body)) throw new LinstorUnreachable(`LINSTOR answered ${path} without a list of return codes`);
  return (body as { ret_code?: string; message?: string }[]).map(({ ret_code: digits = '', message }) => {
    if (!/^-?\d+$/.test(digits))
      throw new LinstorUnreachable(`LINSTOR answered ${path} with an entry without a return code`);
    const code = BigInt(digits);
    const bits = BigInt.asUintN(64, code);
    const severity = (['success', 'info', 'warning', 'error'] as const)[Number(bits >> 62n)] ?? 'error';
    return { code, severity, number: Number(bits & 0xffffn), message: message ?? '' };
  });
}

function parse(path: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new LinstorUnreachable(
      `LINSTOR answered ${path} with text that is not JSON: ${JSON.stringify(text.slice(0, 80))}`,
    );
  }
}
