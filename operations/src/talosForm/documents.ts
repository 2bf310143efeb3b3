import { parseAllDocuments, stringify, visit } from 'yaml';
import { isMapping, type Mapping } from '../runtime/values.js';
import { newParts, withoutNewParts } from './newParts.js';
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

/** What Talos 1.13 can read of a configuration. The same text if it can read all of it. */
export function forOlderTalos(configuration: string): string {
  const written = asWritten(configuration);
  const documents = inOlderForm(written);
  if (documents === written && written.flatMap(newParts).length === 0) return configuration;
  return withoutNewParts(documents)
    .map((document) => stringify(document, { aliasDuplicateObjects: false }))
    .join('---\n');
}
