import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import {
  isNewDocument,
  nameOf,
  newFields,
  newParts,
  readsNewForm,
  withoutNewParts,
} from '@prox-ops/operations/talosForm/newParts';
import { inOlderForm } from '@prox-ops/operations/talosForm/olderForm';
import { mergedDocuments } from '../reading/merged';
import { patchText } from '../reading/patchText';
import { valueAt, withValueAt, type Mapping } from '../reading/values';
import { withoutConflicts } from './newSections';

/** The patches that the Talos provider and talosctl can render. `withNewParts` adds the others to their result. */
export function renderable(patches: object[]): string[] {
  return withoutNewParts(patches as Mapping[]).map(patchText);
}

/**
 * Completes a rendered configuration with the parts of the patches that only Talos 1.14 knows. An older release gets
 * those that have an older form, so a rollback works. Without such parts, the text stays as it is.
 */
export function withNewParts(rendered: string, patches: object[], talos: string): string {
  if ((patches as Mapping[]).flatMap(newParts).length === 0) return rendered;
  const wanted = mergedDocuments(patches);
  const completed = documentsOf(rendered).map((document) => {
    const own = wanted.find((one) => nameOf(one) === nameOf(document)) ?? {};
    return newFields(own).reduce((all, path) => withValueAt(all, path, valueAt(own, path)) as Mapping, document);
  });
  const documents = inOlderForm([...completed, ...wanted.filter(isNewDocument)]);
  return (readsNewForm(talos) ? withoutConflicts(documents) : withoutNewParts(documents)).map(patchText).join('---\n');
}
