import { rowsBelow, rowsOf } from '@prox-ops/operations/methods/settings/table';
import { isNewDocument, nameOf, newParts, readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import semver from 'semver';
import type { Mapping } from '../reading/values';
import { minorOf, TESTED_TALOS } from '../releases/versions';
import type { Failure, Machine } from './machine';

/** Without these whole documents, a node lacks its data, or cannot read the Secrets in etcd. No new field is essential. */
const ESSENTIAL = /^(KubeEtcdEncryptionConfig|VolumeConfig|LVM|RAIDArray)/;

/** What only Talos 1.14 knows, on a node with an older release. And fields that it does not know: talosctl cannot check them. */
export function* unreadableDocuments({ node, documents, placeOf }: Machine): Generator<Failure> {
  const { talos } = node.release;
  for (const document of documents) {
    const at = placeOf(`"${String(document['kind'])}"`);
    for (const field of unknownFields(document))
      yield {
        certain: 'never',
        at,
        expected: `a field of ${nameOf(document)}`,
        found: field,
        message: (nodes) =>
          `Talos may refuse the configuration of ${nodes}, because prox-ops knows of no field ${field} in ${nameOf(document)}.`,
        remedy: 'Check its spelling.',
      };
    if (readsNewForm(talos)) continue;
    for (const found of newParts(document))
      yield {
        certain: ESSENTIAL.test(found) ? 'always' : 'never',
        at,
        expected: `a setting that Talos ${talos} reads`,
        found,
        message: (nodes) =>
          ESSENTIAL.test(found)
            ? `${nodes} would lack the data that ${found} describes, because Talos ${talos} cannot read it.`
            : `${found} has no effect on ${nodes} before Talos v1.14, because ${talos} cannot read it.`,
        remedy: 'Use Talos v1.14 or newer, or remove it.',
      };
  }
}

export function untestedTalos({ node: { release } }: Machine): Failure[] {
  if (semver.lte(`${minorOf(release.talos)}.0`, `${TESTED_TALOS}.0`)) return [];
  const message = (nodes: string): string =>
    `Talos ${release.talos} may not work on ${nodes}, because prox-ops is tested only up to v${TESTED_TALOS}.`;
  const remedy = 'Look for an update of prox-ops, and keep a backup.';
  return [{ certain: 'never', at: ['releases'], expected: 'a tested Talos', found: release.talos, message, remedy }];
}

function unknownFields(document: Mapping): string[] {
  if (!isNewDocument(document)) return [];
  const isKnown = (name: string): boolean => rowsOf(name).length + rowsBelow(name).length > 0;
  const fields = Object.keys(document).filter((field) => !/^(apiVersion|kind|name)$/.test(field));
  return fields.filter((field) => !isKnown(`${String(document['kind'])}.${field}`));
}
