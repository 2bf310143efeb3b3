import { once } from 'node:events';
import type { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import type { Kubernetes } from '../../../clients/kubernetes.js';
import type { KubeObject } from '../../../clients/kubernetesObjects.js';

/** Client certificate for a controller with `apiTLS`, as PEM. It is never written to disk. */
export interface ClientCertificate {
  cert: string;
  key: string;
  ca: string;
}

/** Read again for each connection, because cert-manager renews it. @throws Error without any part of the secret. */
export async function readClientCertificate(
  kubernetes: Kubernetes,
  namespace: string,
  name: string,
): Promise<ClientCertificate> {
  type Secret = KubeObject & { data?: Record<string, string> };
  const secret = await kubernetes.get<Secret>(`/api/v1/namespaces/${namespace}/secrets/${name}`);
  const read = (key: string): string => Buffer.from(secret?.data?.[key] ?? '', 'base64').toString();
  const found = { cert: read('tls.crt'), key: read('tls.key'), ca: read('ca.crt') };
  if (Object.values(found).every((text) => text !== '')) return found;
  const missing = secret ? 'a secret without all of them' : 'no such secret';
  throw new Error(
    `linstor.clientSecret: expected secret ${namespace}/${name} with tls.crt, tls.key and ca.crt, found ${missing}`,
  );
}

/** Milliseconds. */
const HANDSHAKE_TIMEOUT = 30_000;

/** Starts TLS on an open stream. @throws Error if one side does not trust the other, or does not answer. */
export async function startTls(
  stream: Duplex,
  servername: string,
  certificate: ClientCertificate,
  timeout = HANDSHAKE_TIMEOUT,
): Promise<Duplex> {
  const socket = connect({ socket: stream, servername, ...certificate });
  const timer = setTimeout(() => socket.destroy(new Error(`no TLS handshake within ${timeout / 1000} s`)), timeout);
  await once(socket, 'secureConnect').finally(() => clearTimeout(timer));
  return socket;
}
