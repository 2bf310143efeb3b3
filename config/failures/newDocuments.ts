import { rowsBelow, rowsOf } from '@prox-ops/operations/methods/settings/table';
import { describePart, nameOf, newParts, readsNewForm, type NewPart } from '@prox-ops/operations/talosForm/newParts';
import { formOf } from '@prox-ops/operations/talosForm/olderForm';
import { isDescribed, meantName, routeOf } from '../machines/aroundRenderer';
import type { Mapping } from '../reading/values';
import { isTestedTalos, TESTED_TALOS } from '../releases/versions';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/** Without these whole documents, a node lacks its data, or cannot read the Secrets in etcd. No new field is essential. */
const ESSENTIAL = /^(KubeEtcdEncryptionConfig|VolumeConfig|LVM|RAIDArray)/;

/** What talosctl cannot check, because it does not know it. */
export function* unreadableDocuments({ node, documents, placeOf }: PatchedMachine): Generator<Problem> {
  const { talos } = node.release;
  for (const document of documents)
    for (const part of newParts(document)) {
      const at = placeOf(JSON.stringify(document['kind'] ?? (part.word || part.at.at(-1))));
      const route = routeOf(part, talos);
      if (part.what === 'document' && isDescribed(part)) yield* unknownFields(document, at);
      if (route === 'left out') yield leftOut(describePart(part, document), talos, at);
      if (route === 'to the node' && readsNewForm(talos)) yield* unchecked(part, document, at);
    }
}

function leftOut(found: string, talos: string, at: PropertyKey[]): Problem {
  return new Problem(
    at,
    `a setting that Talos ${talos} reads`,
    found,
    (nodes) =>
      ESSENTIAL.test(found)
        ? `${nodes} would lack the data that ${found} describes, because Talos ${talos} cannot read it.`
        : `${found} has no effect on ${nodes} before Talos v1.14, because ${talos} cannot read it.`,
    { certain: ESSENTIAL.test(found) ? 'always' : 'never', remedy: 'Use Talos v1.14 or newer, or remove it.' },
  );
}

function* unchecked(part: NewPart, document: Mapping, at: PropertyKey[]): Generator<Problem> {
  const [found, meant] = [describePart(part, document), meantName(part)];
  if (meant === undefined && (isDescribed(part) || part.word === '')) return;
  yield new Problem(
    at,
    meant ?? 'a setting that prox-ops knows',
    found,
    (nodes) => `Talos may refuse the configuration of ${nodes}, because prox-ops does not know ${found}.`,
    {
      certain: meant === undefined ? 'possibly in a new cluster' : 'never',
      remedy:
        meant === undefined
          ? 'It reaches the nodes as it is. Check its spelling: only a running node can validate it.'
          : `Did you mean ${meant}?`,
    },
  );
}

/** Of a kind of Talos 1.14. Those with an older form are no longer in the document. */
function unknownFields(document: Mapping, at: PropertyKey[]): Problem[] {
  const isKnown = (name: string): boolean => rowsOf(name).length + rowsBelow(name).length > 0;
  const fields = Object.keys(document).filter((field) => !/^(apiVersion|kind|name)$/.test(field));
  const known = formOf(document)?.knows?.split(' ') ?? [];
  return fields
    .filter((field) => !known.includes(field) && !isKnown(`${String(document['kind'])}.${field}`))
    .map(
      (field) =>
        new Problem(
          at,
          `a field of ${nameOf(document)}`,
          field,
          (nodes) =>
            `Talos may refuse the configuration of ${nodes}, because prox-ops knows of no field ${field} in ${nameOf(document)}.`,
          { remedy: 'Check its spelling.' },
        ),
    );
}

export function untestedTalos({ node: { release } }: PatchedMachine): Problem[] {
  if (isTestedTalos(release.talos)) return [];
  const message = (nodes: string): string =>
    `Talos ${release.talos} may not work on ${nodes}, because prox-ops is tested only up to v${TESTED_TALOS}.`;
  const remedy = 'Look for an update of prox-ops, and keep a backup.';
  return [new Problem(['releases'], 'a tested Talos', release.talos, message, { remedy })];
}
