import { rowsOf } from '@prox-ops/operations/methods/settings/table';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { isNewSetting } from '@prox-ops/operations/talosForm/newParts';
import { formOf } from '@prox-ops/operations/talosForm/olderForm';
import { parseAllDocuments } from 'yaml';
import { withoutPlaceholders } from './placeholders';
import { isLiteral, isSecretPair } from './secretNames';
import { secretShape } from '@prox-ops/operations/runtime/secretShapes';

/*
 * What a secret is. `config check` warns of what `findSecrets` can name. `config render`, a plan and `adopt` hide or encrypt
 * the same, and also what only may be a secret, because a wrong guess costs nothing there.
 */

export interface FoundSecret {
  /** The keys and positions that lead to the value. */
  at: (string | number)[];
  /** Never contains the value. */
  what: string;
}

const MAYBE_SECRET_KEY =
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
/** A word like `DoT`, a duration, a size or a share. */
const HARMLESS = /^(.{0,4}|(\d{1,5}(\.\d+)? ?(ms|[smh%]|[kKMGT]i?B|[KMGT]i))+)$/;
const MAYBE_ASSIGNED = /((token|secret|passw(or)?d|passphrase|key)\w*|(?<![a-z])(pass|pwd|psk))=/i;
/** A login without a password is a token, and a query may be a signature. */
const URL_WITH_ACCESS = /:\/\/([^/\s]+@|\S*\?\S+=)/;

/**
 * Whether a text in a machine configuration may contain a secret. No command shows such a text, and `adopt` encrypts it.
 * @param path without positions in lists. It begins with the kind, unless it is in the main document.
 */
export function isSecret(path: string[], text: string): boolean {
  const key = path.at(-1) ?? '';
  if ((MAYBE_SECRET_KEY.test(key) && key !== 'topologyKey') || KEY_OF_PAIR.test(path.join('.'))) return true;
  if (secretShape(text) !== undefined || MAYBE_ASSIGNED.test(text) || URL_WITH_ACCESS.test(text)) return true;
  if (isFreeText(path) && !PUBLIC_PLACE.test(path.join('.')) && !ADDRESS.test(text)) return true;
  return secretIn(key, text) !== undefined || (isUnknownSetting(path) && !ADDRESS.test(text) && !HARMLESS.test(text));
}

/** A setting of a newer Talos can be a secret under any name. */
function isUnknownSetting(path: string[]): boolean {
  const [first = '', field = ''] = path;
  if (!/^([A-Z]|machine$|cluster$)/.test(first) || !isNewSetting(path)) return false;
  const { fields = {}, knows = '' } = formOf({ kind: first }) ?? {};
  const described = ['apiVersion', 'kind', 'name', ...Object.keys(fields), ...knows.split(' ')];
  // Also within a field of an older kind, a new one may be a secret.
  return !isNewSetting(path.slice(0, 2)) || !(described.includes(field) || rowsOf(`${first}.${field}`).length > 0);
}

export function isFreeText(path: string[]): boolean {
  return path.some((key) => FREE_TEXT.test(key));
}

/** Encrypted by Pulumi, sops or Sealed Secrets, or the documentation of a CRD. */
const WITHOUT_SECRETS = ['secure', 'sops', 'encryptedData', 'openAPIV3Schema'];

/** The values that have a secret in plain text. A text is read as YAML, as a file of settings or as a command line. */
export function findSecrets(value: unknown, at: FoundSecret['at'] = [], name = ''): FoundSecret[] {
  if (typeof value === 'string' || typeof value === 'number') {
    const what = secretIn(name, String(value));
    return what === undefined ? [] : [{ at, what }];
  }
  if (Array.isArray(value))
    return value.flatMap((item, index) => findSecrets(item, [...at, index], flagIn(value[index - 1], item)));
  const object = fieldsOf(value);
  const inside = Object.entries(object).flatMap(([key, inner]) => {
    if (WITHOUT_SECRETS.includes(key)) return [];
    // A variable or a header of a pod.
    return findSecrets(inner, [...at, key], key === 'value' && typeof object.name === 'string' ? object.name : key);
  });
  return inside.length === 0 && object.kind === 'Secret' && hasSecretData(object)
    ? [{ at, what: 'the data of a Kubernetes Secret' }]
    : inside;
}

/** The flag whose value an argument is. */
function flagIn(before: unknown, argument: unknown): string {
  return typeof before === 'string' && /^--[\w.-]+$/.test(before) && !String(argument).startsWith('-') ? before : '';
}

function secretIn(name: string, text: string): string | undefined {
  if (isSecretPair(name, text)) return valueOf(name);
  const documents = documentsIn(text);
  if (documents) return findSecrets(documents)[0]?.what;
  return secretShape(withoutPlaceholders(text, ' ')) ?? secretSetting(text);
}

function valueOf(name: string): string {
  return `a secret named ${name}`;
}

/** Undefined unless the text is YAML or JSON with mappings. */
function documentsIn(text: string): unknown[] | undefined {
  if (!/^\s*\{|\n/.test(text.trimEnd())) return undefined;
  const documents = parseAllDocuments(text, { logLevel: 'silent', uniqueKeys: false, merge: true });
  if (documents.some(({ errors }) => errors.length > 0)) return undefined;
  // JSON has no alias that contains itself.
  const values = orUndefined(() => JSON.parse(JSON.stringify(documents)) as unknown[]);
  return values?.every((one) => typeof one === 'object') ? values : undefined;
}

/** NAME=VALUE in a variable, a flag, a query or TOML, and a NAME: VALUE that ends its line or its quotes. */
const SETTINGS = [
  /(?<![\w.-])(?=([\w.-]+)["']?[ \t]*=[ \t]*(?:"([^"\n]*)"|'([^'\n]*)'|([^\s"'&;=][^\s"'&;]*)))/g,
  /(?<![\w./-])([\w.-]+)["']?:[ \t]+(?:"([^"\n]*)"|'([^'\n]*)'|([^\s"']+)(?=["']|[ \t]*$))/gm,
  // FRR, keepalived and netrc.
  /^[ \t]*(?:neighbor \S+ )?(password|auth_pass)[ \t]+([^\s=:]\S*)[ \t]*$/gm,
];
/** The login of Network UPS Tools, and a token in place of a user's name. */
const LOGIN = /^[ \t]*MONITOR \S+ \d+ \S+ (?!""|\$)\S+ \w+|\bhttps?:\/\/[\w.~%-]{20,}@/m;

function secretSetting(text: string): string | undefined {
  const settings = withoutPlaceholders(text.replaceAll(/^[ \t]*#.*$/gm, ''), '""');
  for (const pattern of SETTINGS)
    for (const [, name = '', ...values] of settings.matchAll(pattern))
      if (isSecretPair(name, values.join(''))) return valueOf(name);
  return LOGIN.test(settings) ? 'a login' : undefined;
}

/** A Secret often has these next to its secret, and a repository of Argo CD may have nothing else. */
const PUBLIC_ENTRY = /(user|name|namespace|url|type|project|server|host|port|region|known_hosts|\.pub|\.crt|[_-]id)$/i;

function hasSecretData({ data, stringData }: Record<string, unknown>): boolean {
  const decoded = Object.entries(fieldsOf(data)).map(([key, text]): [string, unknown] => [
    key,
    typeof text === 'string' && isLiteral(text) ? Buffer.from(text, 'base64').toString() : '',
  ]);
  return [...decoded, ...Object.entries(fieldsOf(stringData))].some(
    ([key, text]) =>
      typeof text === 'string' && (PUBLIC_ENTRY.test(key) ? secretIn(key, text) !== undefined : isLiteral(text)),
  );
}

function fieldsOf(value: unknown): Record<string, unknown> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}
