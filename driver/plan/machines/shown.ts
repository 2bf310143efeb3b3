import { exactTexts } from '@prox-ops/operations/runtime/exactTexts';
import { Document, visit } from 'yaml';
import { plainValue } from '../../../config/reading/plainScalar';
import { isMapping } from '../../../config/reading/values';
import { isFreeText, isSecret } from '../../../config/values/secrets';

export { isSecret };

export const HIDDEN = '(hidden)';

/** Talos takes a number for its digits here. Elsewhere, an encrypted number would arrive as a text, and be refused. */
const NUMBER_IS_TEXT = /(\benv|variables|headers|extraTags)\.[^.]+$|(password|passphrase|token)$/i;

/** A copy with another value for each text. A path begins with the kind of its document, if that has one. */
export function mapTexts(value: unknown, path: string[], change: (text: string, path: string[]) => unknown): unknown {
  if (typeof value === 'string' || (typeof value === 'number' && NUMBER_IS_TEXT.test(path.join('.')))) {
    const changed = change(String(value), path);
    return changed === String(value) ? value : changed;
  }
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, path, change));
  if (!isMapping(value)) return value;
  const start = path.length === 0 && typeof value['kind'] === 'string' ? [value['kind']] : path;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key, mapTexts(inner, [...start, key], change)]),
  );
}

/** A plan may be posted in a public pull request, so it hides all free text and certificates, too. */
export function withoutSecrets(value: unknown, path: string[]): unknown {
  return mapTexts(value, path, (text, at) =>
    isSecret(at, text) || text.includes('\n') || (isFreeText(at) && !at.includes('pluginConfig')) || at.includes('crt')
      ? HIDDEN
      : text,
  );
}

/** YAML that Pulumi reads as the same value, also between brackets. */
export function yamlDocument(value: unknown): Document {
  const document = new Document(value, { compat: 'yaml-1.1', aliasDuplicateObjects: false, customTags: exactTexts });
  visit(document, {
    Scalar: (_, node) => {
      if (typeof node.value !== 'string' || node.value.includes('\n')) return;
      if (/^:|\?/.test(node.value) || plainValue(node.value) !== node.value) node.type = 'QUOTE_DOUBLE';
    },
  });
  return document;
}

/** The same as the text of a file. */
export function yamlText(value: unknown): string {
  return yamlDocument(value).toString({ lineWidth: 0 });
}

/** YAML that can be pasted into the stack file. */
export function oneLine(value: unknown): string {
  const document = yamlDocument(value);
  visit(document, { Scalar: (_, node) => void (String(node.value).includes('\n') && (node.type = 'QUOTE_DOUBLE')) });
  return document.toString({ collectionStyle: 'flow', lineWidth: 0, doubleQuotedAsJSON: true }).trim();
}
