import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import {
  describePart,
  isNewDocument,
  nameOf,
  newParts,
  readsNewForm,
  withoutNewParts,
  type NewPart,
} from '@prox-ops/operations/talosForm/newParts';
import { inOlderForm } from '@prox-ops/operations/talosForm/olderForm';
import { isForControlPlanes } from '@prox-ops/operations/talosForm/places';
import semver from 'semver';
import { patchesOf } from '../nodes/bootConfiguration';
import type { NodePlan } from '../plan';
import { mergedDocuments } from '../reading/merged';
import { patchText } from '../reading/patchText';
import { listOf, mapping, valueAt, withValueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import { withNewValues, withZeros } from './lostValues';
import { routeOf } from './newPartRoutes';
import { withoutConflicts } from './newSections';
import { withStandIns } from './standIns';

/*
 * Under a contract up to v1.13, the main document has the sections that newer documents replace, so patches are rendered in the
 * older form. What Talos 1.13 does not know is added afterwards. Running nodes have exactly these bytes: do not change them.
 */

const isAround =
  (talos: string) =>
  (part: NewPart): boolean =>
    routeOf(part, talos) !== 'refused';

/** The patches for talosctl. `withNewParts` adds the rest to its result. */
export function olderPatchTexts(patches: object[], talos: string): string[] {
  return withoutNewParts(withStandIns(patches).patches, isAround(talos))
    .filter((patch) => Object.keys(patch).length > 0)
    .map(withAllDomains)
    .map(patchText);
}

/** Talos 1.13 appends search domains, and omits an empty list. Later releases replace them, and keep it. */
function withAllDomains(patch: Mapping, index: number, all: Mapping[]): Mapping {
  const path = ['searchDomains', 'domains'];
  if (patch['kind'] !== 'ResolverConfig' || !Array.isArray(valueAt(patch, path))) return patch;
  const merged = mergedDocuments(all.slice(0, index + 1)).find(({ kind }) => kind === patch['kind']);
  const domains = listOf(valueAt(merged, path));
  return mapping(withValueAt(patch, path, domains.length === 0 ? undefined : domains));
}

/** Names what talosctl may know, and this release does not. */
export function unreadableParts(patches: object[], talos: string): string[] {
  return mergedDocuments(patches).flatMap((document) =>
    newParts(document)
      .filter((part) => !isAround(talos)(part))
      .map((part) => describePart(part, document)),
  );
}

/**
 * Completes a rendered configuration with the new parts, and with the values that talosctl has omitted. An older
 * release gets only what has an older form, so a rollback works. If nothing is missing, the text stays as it is.
 */
export function withNewParts(rendered: string, patches: object[], config: StackConfig, node: NodePlan): string {
  const { talos } = node.release;
  const [own, wanted, given] = [patches as Mapping[], mergedDocuments(patches), documentsOf(rendered)];
  const completed = given.map((document) => {
    const merged = wanted.find((one) => nameOf(one) === nameOf(document) && !isNewDocument(one)) ?? {};
    const whole = withNewValues(document, merged);
    // The empty lists that prox-ops writes into the main document mean nothing.
    const written = 'kind' in document ? own : patchesOf(config, node);
    return takesZeros(document, talos) ? withZeros(whole, merged, written) : whole;
  });
  if (own.flatMap(newParts).length === 0 && completed.every((one, index) => one === given[index])) return rendered;
  const documents = patchForRole(node, inOlderForm([...completed, ...wanted.filter(isNewDocument)]));
  const readable = withoutNewParts(documents, (part) => routeOf(part, talos) === 'left out');
  return (readsNewForm(talos) ? withoutConflicts(readable) : readable).map(patchText).join('---\n');
}

/** So one patch of the whole cluster can serve both roles, as in the older form. */
export function patchForRole({ role }: NodePlan, documents: Mapping[]): Mapping[] {
  return role === 'worker' ? documents.filter((document) => !isForControlPlanes(document)) : documents;
}

/**
 * A Talos before 1.13 may not know the field. Talos 1.13 reads no meaning into a zero that the renderer omits, but might take one
 * in the main document for a change that needs a reboot. It gets those of other documents, so that they hold from the first boot after its upgrade.
 */
function takesZeros({ kind }: Mapping, talos: string): boolean {
  return readsNewForm(talos) || (kind !== undefined && semver.minor(talos) >= 13);
}
