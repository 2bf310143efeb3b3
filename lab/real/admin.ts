import { parseAllDocuments, stringify } from 'yaml';
import { withoutNewerDocuments } from '../talos/newer-documents.js';
import { issue, loadAuthority } from '../world/certificates.js';

/** The lab's own access to the Kubernetes API. A secret. */
export interface Admin {
  /** The cluster's endpoint, at the VIP. */
  server: string;
  ca: string;
  cert: string;
  key: string;
}

interface Configuration {
  cluster?: { controlPlane: { endpoint: string }; ca?: { crt: string; key?: string } };
}

/** @returns undefined unless one of the machine configurations is that of a control plane. */
export async function adminOf(configurations: string[]): Promise<Admin | undefined> {
  const documents = configurations.flatMap((text) =>
    parseAllDocuments(withoutNewerDocuments(text)).map((one) => one.toJS() as Configuration),
  );
  const { cluster } = documents.find((document) => document.cluster?.ca?.key) ?? {};
  if (!cluster?.ca?.key) return undefined;
  const ca = atob(cluster.ca.crt);
  const subject = { commonName: 'lab', organization: 'system:masters', client: true };
  const { crt: cert, key } = await issue(await loadAuthority(ca, atob(cluster.ca.key)), subject);
  return { server: cluster.controlPlane.endpoint, ca, cert, key };
}

export function kubeconfigOf({ server, ca, cert, key }: Admin): string {
  return stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'lab',
    contexts: [{ name: 'lab', context: { cluster: 'lab', user: 'lab' } }],
    clusters: [{ name: 'lab', cluster: { server, 'certificate-authority-data': btoa(ca) } }],
    users: [{ name: 'lab', user: { 'client-certificate-data': btoa(cert), 'client-key-data': btoa(key) } }],
  });
}
