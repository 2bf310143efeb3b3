import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { stringify } from 'yaml';
import { readSavedText, Unreadable } from '../../../config/reading/textFile';
import { firstValues } from '../../../config/reading/yamlDocuments';
import { named } from '@prox-ops/operations/runtime/words';
import { mainDocument } from '@prox-ops/operations/talosForm/mainDocument';
import { decryptedFile } from '../../stack/encryptedFiles';
import type { Findings } from './findings';
import { nestedValue, type LiveNode } from './liveCluster';

/** Paths of the same values in secrets.yaml and in the machine configuration of a control plane. */
const SAME = [
  ['cluster.id', 'cluster.id'],
  ['cluster.secret', 'cluster.secret'],
  ['trustdinfo.token', 'machine.token'],
  ['certs.os.crt', 'machine.ca.crt'],
  ['certs.k8s.crt', 'cluster.ca.crt'],
  ['certs.etcd.crt', 'cluster.etcd.ca.crt'],
] as const;

/**
 * The cluster's secrets.yaml: from a file, which must match the cluster, or from the configuration of a control plane.
 * The text is a secret.
 */
export async function readSecrets(
  file: string | undefined,
  nodes: LiveNode[],
  talos: TalosCli,
  findings: Findings,
): Promise<string> {
  const controlPlane = nodes.find(({ role }) => role === 'controlplane');
  if (!controlPlane) return '';
  if (file === undefined) return talos.secretsOf(controlPlane.configuration);
  try {
    const text = decryptedFile(readSavedText(file, 'a secrets.yaml'), file);
    const secrets = firstValues(text);
    checkSecrets(secrets, controlPlane, findings);
    return stringify(secrets, { lineWidth: 0 });
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error;
    findings.problem(`The file of --secrets cannot be read: ${error.message}`);
    return '';
  }
}

function checkSecrets(secrets: unknown, controlPlane: LiveNode, findings: Findings): void {
  const main = mainDocument(controlPlane.documents);
  const differing = SAME.filter(
    ([mine, theirs]) => nestedValue(secrets, ...mine.split('.')) !== nestedValue(main, ...theirs.split('.')),
  );
  const wrong = differing.map(([mine]) => mine);
  if (wrong.length > 0)
    findings.problem(
      `The file of --secrets does not belong to this cluster, because ${controlPlane.name} has other ` +
        `values for ${named(wrong, Infinity)}.`,
    );
}
