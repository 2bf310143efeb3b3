import { Document, visit } from 'yaml';
import { plainValue } from '../../../config/reading/plainScalar';
import { isMapping } from '../../../config/reading/values';
import { secretShape } from '../../../config/values/secretShapes';

export const HIDDEN = '(hidden)';

const SECRET_KEY = /(token|secret|password|passphrase|authorization|credentials?|[a-z_-]key|^auth)$/i;
const KEY_OF_PAIR = /(ca|serviceAccount|clientIdentity)\.key$/i;
/** Files, manifests, variables and arguments of pods, in which a secret has no known place. */
const FREE_TEXT = /^(contents?|env|environment|args|command|extraManifestHeaders)$/;

/** Whether a text in a machine configuration is, or probably contains, a secret. @param path without positions in lists. */
export function isSecret(path: string[], text: string): boolean {
  if (SECRET_KEY.test(path.at(-1) ?? '') || KEY_OF_PAIR.test(path.join('.')) || secretShape(text) !== undefined)
    return true;
  if (/(token|secret|passw(or)?d|key)\w*=/i.test(text) || /\benv\.value$|Headers\./.test(path.join('.'))) return true;
  return path.some((key) => FREE_TEXT.test(key)) && /secret|pass|token|key|auth|^MONITOR /im.test(text);
}

/** A copy with another value for each text. */
export function mapTexts(value: unknown, path: string[], change: (text: string, path: string[]) => unknown): unknown {
  if (typeof value === 'string') return change(value, path);
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, path, change));
  if (!isMapping(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key, mapTexts(inner, [...path, key], change)]),
  );
}

/** A plan may be posted in a public pull request, so it hides all free text, too. */
export function withoutSecrets(value: unknown, path: string[]): unknown {
  return mapTexts(value, path, (text, at) =>
    isSecret(at, text) || text.includes('\n') || at.some((key) => FREE_TEXT.test(key) || key === 'crt') ? HIDDEN : text,
  );
}

/** YAML that Pulumi reads as the same value, also between brackets. */
export function yamlDocument(value: unknown): Document {
  const document = new Document(value, { compat: 'yaml-1.1', aliasDuplicateObjects: false });
  visit(document, {
    Scalar: (_, node) => {
      if (typeof node.value !== 'string' || node.value.includes('\n')) return;
      if (/^:|\?/.test(node.value) || plainValue(node.value) !== node.value) node.type = 'QUOTE_DOUBLE';
    },
  });
  return document;
}

/** YAML that can be pasted into the stack file. */
export function oneLine(value: unknown): string {
  return yamlDocument(value).toString({ collectionStyle: 'flow', lineWidth: 0 }).trim();
}
