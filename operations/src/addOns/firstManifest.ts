import { request, type RequestOptions } from 'node:https';
import { urlToHttpOptions } from 'node:url';
import { exchange, type HttpAnswer } from '../clients/http.js';
import { readKubeconfig } from '../clients/kubeconfig.js';
import type { Clock } from '../runtime/contract/contract.js';
import { messageOf, orUndefined } from '../runtime/errors.js';
import { until, type PollResult } from '../runtime/time/waiting.js';

export interface ManifestObject {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace?: string };
}

/** Reads a path, or applies an object to it. */
export type AdminRequest = (path: string, object?: object) => Promise<HttpAnswer>;

interface Kind {
  /** The plural, which paths use. */
  name: string;
  kind: string;
  namespaced: boolean;
}

/** Not that of the add-ons: two manifests of one manager would remove each other's fields. */
const FIELD_MANAGER = 'prox-ops-bootstrap';
const REQUEST_TIMEOUT = 30_000;
const LOOK_EVERY = 5_000;

/**
 * Applies objects in their order, and creates the namespaces that they need. It can be repeated. An object waits for its
 * kind and for webhooks, which an earlier entry may just have installed.
 * @param timeout seconds for each object. @throws Error with the message of the API, which can quote the object.
 */
export async function applyManifest(
  send: AdminRequest,
  objects: ManifestObject[],
  { clock, timeout }: { clock: Clock; timeout: number },
): Promise<void> {
  for (const object of objects) {
    const refuse = (why: string): never => {
      throw new Error(`Kubernetes did not accept the ${object.kind} ${object.metadata.name}: ${why}`);
    };
    const look = async (): Promise<PollResult<undefined>> => {
      const { status, text } = await apply(send, object).catch((error: unknown) => ({
        status: 503,
        text: messageOf(error),
      }));
      if (status < 300) return { done: undefined };
      const why = orUndefined(() => (JSON.parse(text) as { message?: string }).message) ?? text;
      return status === 404 || status === 429 || status >= 500 ? { waiting: why } : refuse(why);
    };
    const onTimeout = ({ waiting }: { waiting: string }): never => refuse(waiting);
    await until({ clock, timeout: timeout * 1000, every: LOOK_EVERY, look, onTimeout });
  }
}

async function apply(send: AdminRequest, object: ManifestObject): Promise<HttpAnswer> {
  const { apiVersion, kind, metadata } = object;
  const group = `${apiVersion.includes('/') ? '/apis' : '/api'}/${apiVersion}`;
  const served = await send(group);
  if (served.status !== 200 && served.status !== 404) return served;
  const kinds = served.status === 200 ? (JSON.parse(served.text) as { resources: Kind[] }).resources : [];
  const found = kinds.find((one) => one.kind === kind && !one.name.includes('/'));
  if (!found) return { status: 404, text: `the cluster does not know this kind in ${apiVersion}` };
  const { name, namespace = 'default' } = metadata;
  const home = `/namespaces/${encodeURIComponent(namespace)}`;
  if (found.namespaced && (await send(`/api/v1${home}`)).status === 404)
    await send(`/api/v1${home}`, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  return send(`${group}${found.namespaced ? home : ''}/${found.name}/${encodeURIComponent(name)}`, object);
}

/**
 * Our own client allows only the requests of the driver's roles, and the official one drops fields that it has renamed.
 * @param kubeconfig of the administrator. @param timeout in milliseconds, for each request.
 */
export async function adminRequests(kubeconfig: string, timeout = REQUEST_TIMEOUT): Promise<AdminRequest> {
  const config = readKubeconfig(kubeconfig);
  const access: RequestOptions = {};
  await config.applyToHTTPSOptions(access);
  const credentials = access.headers as Record<string, string> | undefined;
  return (path, object) => {
    const url = new URL(`${config.getCurrentCluster()?.server ?? ''}${path}`);
    if (object) url.searchParams.set('fieldManager', FIELD_MANAGER);
    // The API server refuses a GET that has this type.
    const headers = { ...credentials, ...(object && { 'content-type': 'application/apply-patch+yaml' }) };
    const options = { ...access, ...urlToHttpOptions(url), method: object ? 'PATCH' : 'GET', headers };
    return exchange(request, options, object && JSON.stringify(object), timeout, true);
  };
}
