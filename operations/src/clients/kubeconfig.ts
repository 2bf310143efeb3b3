import { readFileSync } from 'node:fs';
import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent, type AgentOptions, type RequestOptions } from 'node:https';
import { parse } from 'yaml';

/** What we need of the official client's KubeConfig. */
export interface Kubeconfig {
  getCurrentCluster(): { server: string } | null;
  /** Adds the credentials to a request. */
  applyToHTTPSOptions(options: RequestOptions): Promise<void>;
}

type Fields = Record<string, unknown>;
type Named<Kind extends string> = ({ name: string } & Partial<Record<Kind, Fields>>)[];

interface Document {
  'current-context'?: string;
  contexts?: Named<'context'>;
  clusters?: Named<'cluster'>;
  users?: Named<'user'>;
}

/** Fields that are read here. Those with a path may have `-data` instead. */
const KNOWN = /^(server|insecure-skip-tls-verify|token|(certificate-authority|client-certificate|client-key)(-data)?)$/;

/**
 * Reads a kubeconfig. The official client supports all kinds, but takes longer to load than most commands take to run. So
 * it is loaded only for the kinds that neither Talos nor a pod has, for example a program that creates tokens.
 * @param text YAML. @throws Error if it has no current cluster.
 */
export function readKubeconfig(text: string): Kubeconfig {
  const { cluster, user: entry } = currentEntries(text);
  if (!cluster) throw new Error('kubeconfig: expected a current context with a cluster, found none');
  const { 'auth-provider': provider, ...user } = entry ?? {};
  const { name, config } = (provider ?? {}) as { name?: string; config?: { tokenFile?: string } };
  const tokenFile = name === 'tokenFile' ? config?.tokenFile : undefined;
  const isKnown = Object.keys({ ...cluster, ...user }).every((key) => KNOWN.test(key));
  // The official client refuses to send credentials without TLS.
  const isSafe = cluster['insecure-skip-tls-verify'] === true || String(cluster['server']).startsWith('https:');
  if (!isKnown || !isSafe || (provider !== undefined && tokenFile === undefined)) return officialKubeconfig(text);
  return plainKubeconfig(cluster, user, tokenFile);
}

/** The current context of a kubeconfig, with its cluster and user. */
export function currentEntries(text: string): Record<'context' | 'cluster' | 'user', Fields | undefined> {
  const document = (parse(text) ?? {}) as Document;
  const context = document.contexts?.find(({ name }) => name === document['current-context'])?.context;
  const cluster = document.clusters?.find(({ name }) => name === context?.['cluster'])?.cluster;
  const user = document.users?.find(({ name }) => name === context?.['user'])?.user;
  return { context, cluster, user };
}

function officialKubeconfig(text: string): Kubeconfig {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded late, see above
  const { KubeConfig } = require('@kubernetes/client-node') as typeof import('@kubernetes/client-node');
  const config = new KubeConfig();
  config.loadFromString(text);
  return config;
}

function plainKubeconfig(cluster: Fields, user: Fields, tokenFile: string | undefined): Kubeconfig {
  const server = String(cluster['server']).replace(/\/$/, '');
  const skipTLSVerify = cluster['insecure-skip-tls-verify'] === true;
  return {
    getCurrentCluster: () => ({ server }),
    applyToHTTPSOptions: (options) => {
      const tls: AgentOptions = {
        keepAlive: true,
        ca: bytes(cluster, 'certificate-authority'),
        cert: bytes(user, 'client-certificate'),
        key: bytes(user, 'client-key'),
        ...(skipTLSVerify && { rejectUnauthorized: false }),
      };
      // The kubelet renews the file.
      const token = tokenFile === undefined ? (user['token'] as string | undefined) : readFileSync(tokenFile, 'utf8');
      if (token !== undefined) options.headers = { ...options.headers, Authorization: `Bearer ${token}` };
      options.agent = server.startsWith('http:') ? new HttpAgent({ keepAlive: true }) : new HttpsAgent(tls);
      return Promise.resolve();
    },
  };
}

/** The text of a field that has either a path or the text itself. */
function bytes(fields: Fields, name: string): Buffer | undefined {
  const [path, data] = [fields[name], fields[`${name}-data`]];
  if (typeof path === 'string') return readFileSync(path);
  return typeof data === 'string' ? Buffer.from(data, 'base64') : undefined;
}
