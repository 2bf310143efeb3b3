import type { Kubernetes } from '../../../clients/kubernetes.js';
import type { LinstorAccess } from '../../../runtime/contract/contract.js';
import { httpTransport, type LinstorTransport } from './client.js';
import { forwardTransport } from './forward.js';
import { readClientCertificate } from './tls.js';

export { type Linstor, LinstorClient, LinstorError } from './client.js';
export type { LinstorNode, LinstorResource } from './types.js';

/** Connects to the controller's URL if it is set, otherwise through the API server. */
export function linstorTransport(kubernetes: Kubernetes, access: LinstorAccess): LinstorTransport {
  const { url, namespace, clientSecret } = access;
  if (url === undefined) return forwardTransport(kubernetes, access);
  if (clientSecret === undefined) return httpTransport(url);
  return httpTransport(url, () => readClientCertificate(kubernetes, namespace, clientSecret));
}
