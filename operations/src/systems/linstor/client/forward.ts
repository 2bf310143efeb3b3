import { Agent, request } from 'node:http';
import type { Duplex } from 'node:stream';
import type { LinstorAccess } from '../../../runtime/contract/contract.js';
import { contentHeaders, exchange } from '../../../clients/http.js';
import type { Kubernetes } from '../../../clients/kubernetes.js';
import { type Pod } from '../../../clients/kubernetesObjects.js';
import { isServing } from '../../../clients/podLife.js';
import { startTls, readClientCertificate } from './tls.js';
import type { LinstorTransport } from './client.js';
import { named } from '../../../runtime/words.js';

const PLAIN_PORT = 3370;
const TLS_PORT = 3371;

/**
 * Sends requests to the controller's pod through the API server. The pod is looked up for every connection, because a
 * drain may have moved it.
 */
export function forwardTransport(kubernetes: Kubernetes, access: LinstorAccess): LinstorTransport {
  const agent = new Agent({ keepAlive: false });
  agent.createConnection = (_options, done): undefined => {
    connectToPod(kubernetes, access).then(
      (stream) => done?.(null, stream),
      // node:http ignores the stream if there is an error.
      (error: Error) => done?.(error, undefined as unknown as Duplex),
    );
  };
  return (method, path, body, timeout) =>
    exchange(
      request,
      { agent, method, path, headers: contentHeaders(body), host: 'linstor-controller' },
      body,
      timeout,
    );
}

async function connectToPod(kubernetes: Kubernetes, access: LinstorAccess): Promise<Duplex> {
  const { namespace, selector, clientSecret } = access;
  const pods = await kubernetes.list<Pod>(`/api/v1/namespaces/${namespace}/pods`, { labelSelector: selector });
  const ready = pods?.find(isServing);
  if (!ready) {
    const found = pods?.length ? ` (not Ready: ${named(pods.map((pod) => pod.metadata.name))})` : '';
    throw new Error(`the namespace ${namespace} has no Ready pod for ${selector}${found}`);
  }
  const openPort = (port: number): Promise<Duplex> => kubernetes.openPort(namespace, ready.metadata.name, port);
  if (clientSecret === undefined) return openPort(PLAIN_PORT);
  // First, because a failure would leave the port open.
  const certificate = await readClientCertificate(kubernetes, namespace, clientSecret);
  // The Piraeus operator creates the certificate for this name.
  return startTls(await openPort(TLS_PORT), `linstor-controller.${namespace}.svc`, certificate);
}
