import { isDeepStrictEqual } from 'node:util';
import { Document, parseAllDocuments, Scalar, visit } from 'yaml';
import { exactTexts } from '../runtime/exactTexts.js';
import { isMapping, valueAt, type Mapping } from '../runtime/values.js';
import { describePart, newParts, withoutNewParts } from './newParts.js';
import { inOlderForm } from './olderForm.js';

/** The documents of a machine configuration, in the older form where they have one. They have secrets. */
export function documentsOf(configuration: string): Mapping[] {
  return inOlderForm(asWritten(configuration));
}

/** The same, each in the form that the text has. */
export function asWritten(configuration: string): Mapping[] {
  return parseAllDocuments(configuration, { merge: true, logLevel: 'silent' })
    .map((document) => {
      // A machine keeps the text that it was given, and Talos reads 0644 as an octal number.
      visit(document, {
        Scalar: (_, node) => {
          if (typeof node.value === 'number' && /^0[0-7]+$/.test(node.source ?? ''))
            node.value = Number(`0o${node.source}`);
        },
      });
      return document.toJS() as unknown;
    })
    .filter(isMapping);
}

/** A configuration without the documents and fields that Talos 1.13 cannot read. The same text if it has none. */
export function forOlderTalos(configuration: string): string {
  // A volume with another file system would be another volume.
  return rewritten(configuration, (documents) => withoutNewParts(documents, ({ what }) => what !== 'value'));
}

/** What every talosctl can decode of a configuration, to read its secrets. No node may get it: it has stand-ins for new values. */
export function forTalosctl(configuration: string): string {
  return rewritten(configuration, (documents) => withoutNewParts(documents, () => true));
}

/** @param change gets the documents in the older form. @returns the same text if neither changes a document. */
export function rewritten(configuration: string, change: (documents: Mapping[]) => Mapping[]): string {
  const written = asWritten(configuration);
  const documents = change(inOlderForm(written));
  if (documents.length === written.length && documents.every((one, index) => one === written[index]))
    return configuration;
  return documents.map((document) => withQuotesOf(configuration, document)).join('---\n');
}

/** Without its quotes, Talos would read a text like `2026-03-04` or `1_000` as a date or a number. */
function withQuotesOf(original: string, values: Mapping): string {
  const document = new Document(values, { aliasDuplicateObjects: false, customTags: exactTexts });
  visit(document, {
    Scalar: (_, node) => {
      const { value } = node;
      if (typeof value !== 'string' || !/^[-+.\d][\w.:+ -]*$/.test(value)) return;
      if (original.includes(`"${value}"`) || original.includes(`'${value}'`)) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return document.toString();
}

/** Names what a Talos from 1.14 on may or may not know in a configuration, unless one that Talos has accepted has the same. */
export function addedNewParts(accepted: string, configuration: string): string[] {
  const [old = [], next = []] = [accepted, configuration].map((text) =>
    documentsOf(text).flatMap((document) =>
      newParts(document).map((part) => ({
        name: describePart(part, document),
        value: 'kind' in document ? document : valueAt(document, part.at),
      })),
    ),
  );
  const added = next.filter((part) => !old.some((one) => isDeepStrictEqual(one, part)));
  return [...new Set(added.map(({ name }) => name))];
}
