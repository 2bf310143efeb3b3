import { Agent, request, type ClientRequestArgs } from 'node:http';
import type { Duplex } from 'node:stream';
import type { LinstorAccess } from '../../runtime/contract.js';
import { exchange } from '../http.js';
import type { Kubernetes } from '../kubernetes.js';
import { type Pod } from '../kubernetesObjects.js';
import { isServing } from '../podLife.js';
import { encrypt, readClientCertificate } from './tls.js';
import type { Transport } from './client.js';
import { named } from '../../runtime/words.js';

const PLAIN_PORT = 3370;
const TLS_PORT = 3371;

/**
 * Sends requests to the controller's pod through the API server. The pod is looked up for every connection, because a
 * drain may have moved it.
 */
export function forwardTransport(kubernetes: Kubernetes, access: LinstorAccess): Transport {
  const agent = new PodAgent(kubernetes, access);
  return async (method, path, body, timeout) => {
    const headers =
      body === undefined ? {} : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) };
    return exchange(request, { agent, method, path, headers, host: 'linstor-controller' }, body, timeout);
  };
}

class PodAgent extends Agent {
  constructor(
    private readonly kubernetes: Kubernetes,
    private readonly access: LinstorAccess,
  ) {
    super({ keepAlive: false });
  }

  override createConnection(
    _options: ClientRequestArgs,
    done?: (error: Error | null, stream: Duplex) => void,
  ): undefined {
    this.open().then(
      (stream) => done?.(null, stream),
      // node:http ignores the stream if there is an error.
      (error: Error) => done?.(error, undefined as unknown as Duplex),
    );
  }

  private async open(): Promise<Duplex> {
    const { namespace, selector, clientSecret } = this.access;
    const pods = await this.kubernetes.list<Pod>(`/api/v1/namespaces/${namespace}/pods`, { labelSelector: selector });
    const ready = pods?.find(isServing);
    if (!ready) {
      const found = pods?.length ? ` (not Ready: ${named(pods.map((pod) => pod.metadata.name))})` : '';
      throw new Error(`the namespace ${namespace} has no Ready pod for ${selector}${found}`);
    }
    const openPort = (port: number): Promise<Duplex> => this.kubernetes.openPort(namespace, ready.metadata.name, port);
    if (clientSecret === undefined) return openPort(PLAIN_PORT);
    // First, because a failure would leave the port open.
    const certificate = await readClientCertificate(this.kubernetes, namespace, clientSecret);
    // The Piraeus operator creates the certificate for this name.
    return encrypt(await openPort(TLS_PORT), `linstor-controller.${namespace}.svc`, certificate);
  }
}
