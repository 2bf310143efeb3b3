import { documentsOf, rewritten } from '@prox-ops/operations/talosForm/documents';
import {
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
import type { Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import { isDescribed, routeOf } from './aroundRenderer';
import { withNewValues, withZeros } from './lostValues';
import { withoutConflicts } from './newSections';
import { withoutStandIns, withStandIns } from './standIns';

const isAround =
  (talos: string) =>
  (part: NewPart): boolean =>
    routeOf(part, talos) !== 'refused';

/** The patches that the Talos provider and talosctl can render. `withNewParts` adds the rest to their result. */
export function renderablePatches(patches: object[], talos: string): string[] {
  return withoutNewParts(withStandIns(patches).patches, isAround(talos))
    .filter((patch) => Object.keys(patch).length > 0)
    .map(patchText);
}

/**
 * Completes a rendered configuration with what the renderer does not know, and with the values that it has omitted. An older
 * release gets only what has an older form, so a rollback works. If nothing is missing, the text stays as it is.
 */
export function withNewParts(output: string, patches: object[], config: StackConfig, node: NodePlan): string {
  const rendered = withoutStandIns(output, patches);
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

/** The part of a node's machine configuration that the pinned talosctl can validate. */
export function validatablePart(configuration: string, talos: string): string {
  // A field that we have never seen may take the place of one that the renderer requires.
  const isForNode = (document: Mapping): boolean =>
    'kind' in document && newParts(document).some((part) => isAround(talos)(part) && !isDescribed(part));
  return rewritten(configuration, (documents) =>
    withoutNewParts(
      documents.filter((one) => !isForNode(one)),
      isAround(talos),
    ),
  );
}
