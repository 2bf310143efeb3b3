import { parseAllDocuments, stringify, visit, type ScalarTag } from 'yaml';
import { plainValue } from './plainScalar';
import { Unreadable } from './textFile';
import { mapping } from './values';
import { contentOf, hasImpliedType, readOldBooleans, yamlErrorText } from './yaml';

/*
 * Talos reads `0644` or `1.10` as a number or as text, whichever the setting needs. So such a value in the text of a patch
 * is kept as `{ $plain: '0644' }`, and reaches Talos as it was typed.
 */

function typedText(value: unknown): string | undefined {
  const { $plain } = mapping(value);
  return typeof $plain === 'string' ? $plain : undefined;
}

const AS_TYPED: ScalarTag = {
  tag: '!plain',
  default: true,
  identify: (value) => typedText(value) !== undefined,
  resolve: (text) => text,
  stringify: ({ value }) => typedText(value) ?? '',
};

/** A patch for Talos. */
export function patchText(patch: object): string {
  return stringify(patch, { customTags: (tags) => [AS_TYPED, ...tags] });
}

/** JSON that is the same for a patch in the stack file and in its own file. */
export function patchJson(patch: unknown): string {
  return JSON.stringify(patch, (_, value: unknown) => {
    const typed = typedText(value);
    return typed === undefined ? value : plainValue(typed);
  });
}

/** The documents in the text of a patch, without empty ones. @throws Unreadable */
export function documentsIn(text: string, reader: 'Talos' | 'Kubernetes' = 'Talos'): unknown[] {
  return parseAllDocuments(text.replaceAll(/\r\n?/g, '\n'), { schema: 'core', merge: true })
    .map((document) => {
      const [error] = document.errors;
      // The rest of the message repeats text of the patch.
      if (error) throw new Unreadable('YAML', yamlErrorText(error).replace(/, column [^]*/, ''));
      visit(document, {
        Scalar: (place, node) => {
          if (!hasImpliedType(node)) return;
          const typed = node.source ?? '';
          const value = plainValue(typed);
          if (place === 'key' || typeof value === 'string') node.value = typed;
          else node.value = typeof value === 'number' && String(value) !== typed ? { $plain: typed } : value;
        },
      });
      if (reader === 'Kubernetes') readOldBooleans(document);
      try {
        return contentOf(document);
      } catch {
        throw new Unreadable(
          'aliases and merge keys that can be resolved',
          'others',
          'An alias (*) or a merge key (<<) in this YAML cannot be resolved. ' +
            'Check that its anchor (&) comes first, in the same document.',
        );
      }
    })
    .filter((content) => content !== null);
}
