import { Document, visit } from 'yaml';
import { plainValue } from '../../../config/reading/plainScalar';
import { isMapping } from '../../../config/reading/values';
import { secretShape } from '../../../config/values/secretShapes';

export const HIDDEN = '(hidden)';

const SECRET_KEY =
  /(token|secret|passw(or)?d|passphrase|authorization|credentials?|cookie|psk|[a-z_-]key|key-?data|(^|[._/-])(auth|pass|pwd))$/i;
const KEY_OF_PAIR = /(ca|serviceAccount|clientIdentity)\.key$/i;
/**
 * Files, manifests, variables, headers, tags of logs and command lines, in the older form and in documents. A secret can
 * have any name there.
 */
const FREE_TEXT = /^(contents?|manifest|env|environment|variables|\w*[hH]eaders|extraTags|args|command|entrypoint)$/;
/** What is encrypted is also removed from all messages, so the names and addresses among the free text stay readable. */
const PUBLIC_PLACE = /\b((env|httpHeaders)\.name$|no_proxy$|env\.valueFrom\.|pluginConfig\.args\.)/i;
const ADDRESS = /^([\w-]+=)?(\w+:\/\/[\w.-]+(:\d+)?\/?|(\d+(\.\d+){3}([:/]\d+)?,?)+)$/;
/** Talos takes a number for its digits here. Elsewhere, an encrypted number would arrive as a text, and be refused. */
const NUMBER_IS_TEXT = /(\benv|variables|headers|extraTags)\.[^.]+$|(password|passphrase|token)$/i;
const ASSIGNED_SECRET = /((token|secret|passw(or)?d|passphrase|key)\w*|(?<![a-z])(pass|pwd|psk))=/i;
/** A login without a password is a token, and a query may be a signature. */
const URL_WITH_ACCESS = /:\/\/([^/\s]+@|\S*\?\S+=)/;

/**
 * Whether a text in a machine configuration may contain a secret. No command shows such a text, and `adopt` encrypts it.
 * @param path without positions in lists.
 */
export function isSecret(path: string[], text: string): boolean {
  const key = path.at(-1) ?? '';
  if ((SECRET_KEY.test(key) && key !== 'topologyKey') || KEY_OF_PAIR.test(path.join('.'))) return true;
  if (secretShape(text) !== undefined || ASSIGNED_SECRET.test(text) || URL_WITH_ACCESS.test(text)) return true;
  return isFreeText(path) && !PUBLIC_PLACE.test(path.join('.')) && !ADDRESS.test(text);
}

function isFreeText(path: string[]): boolean {
  return path.some((key) => FREE_TEXT.test(key));
}

/** A copy with another value for each text. */
export function mapTexts(value: unknown, path: string[], change: (text: string, path: string[]) => unknown): unknown {
  if (typeof value === 'string' || (typeof value === 'number' && NUMBER_IS_TEXT.test(path.join('.')))) {
    const changed = change(String(value), path);
    return changed === String(value) ? value : changed;
  }
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, path, change));
  if (!isMapping(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key, mapTexts(inner, [...path, key], change)]),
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
