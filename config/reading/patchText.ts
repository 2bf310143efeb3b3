import { exactTexts } from '@prox-ops/operations/runtime/exactTexts';
import { hasKnownType } from '@prox-ops/operations/talosForm/newParts';
import { Document, isPair, Scalar, visit, type ScalarTag } from 'yaml';
import { plainValue } from './plainScalar';
import { patchDocuments } from './templateText';
import type { Unreadable } from './textFile';
import { mapping } from './values';
import { hasImpliedType, readOldBooleans } from './yaml';
import { valuesOf, yamlDocuments } from './yamlDocuments';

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

/**
 * A patch for Talos. Unlike YAML 1.2, Talos reads `2026-03-04` as a date and `1_000` as a number, unless it knows that the setting
 * is text. Such a setting gets no quotes, because stored configurations and digests have none.
 */
export function patchText(patch: object): string {
  const document = new Document(patch, { customTags: (tags) => [AS_TYPED, ...exactTexts(tags)] });
  const { kind } = mapping(patch);
  visit(document, {
    Scalar: (_, node, parents) => {
      if (typeof node.value !== 'string' || plainValue(node.value) === node.value) return;
      const path = parents.filter(isPair).map(({ key }) => String(key));
      if (!hasKnownType(typeof kind === 'string' ? [kind, ...path] : path)) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return document.toString();
}

/** JSON that is the same for a patch in the stack file and in its own file. */
export function patchJson(patch: unknown): string {
  return JSON.stringify(patch, (_, value: unknown) => {
    const typed = typedText(value);
    return typed === undefined ? value : plainValue(typed);
  });
}

/**
 * The documents in the text of a patch, or of a manifest or of Helm values, without empty ones.
 * @param doubt gets what does not mean what it shows. Default: that is refused. @throws Unreadable
 */
export function documentsIn(text: string, reader: 'Talos' | 'Kubernetes' = 'Talos', doubt = refuse): unknown[] {
  const { documents, doubts } = reader === 'Talos' ? patchDocuments(text) : yamlDocuments(text);
  for (const one of doubts) doubt(one);
  return documents
    .map((document) => {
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
      return valuesOf(document);
    })
    .filter((content) => content !== null);
}

/** The values that Helm or kubectl reads. @throws Unreadable */
export function kubernetesValues(text: string): unknown[] {
  return JSON.parse(patchJson(documentsIn(text, 'Kubernetes'))) as unknown[];
}

function refuse(doubt: Unreadable): void {
  throw doubt;
}
