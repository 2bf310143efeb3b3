import { isMapping, mapping, type Mapping } from '../runtime/values.js';
import schema from './olderSchema.json';

/*
 * olderSchema.json lists the types in the library of Talos 1.13, the last release with only the older form. All else is new: a
 * node must lose it to return to that release, and only a newer node may get it. The file never changes.
 */

/** Something in a document that Talos 1.13 does not know. */
export interface NewPart {
  what: 'document' | 'field' | 'value';
  /** Its keys and positions. Empty for a document. */
  at: (string | number)[];
  /** Like `machine.files.op` or `UserVolumeConfig.trim`. `*` is any key of a map. */
  setting: string;
  /** The unknown kind, name or value. Empty for a list of values of a flag, which may have secrets. */
  word: string;
  /** The words that Talos 1.13 knows in its place. */
  known: string[];
}

const TYPES = new Map<string, string>(Object.entries(schema.types));

/** The library decodes any text here, and only its validation knows the values. */
const VALIDATED = {
  'VolumeConfig.name': 'STATE EPHEMERAL IMAGECACHE',
  'cluster.network.cni.name': 'none flannel custom',
  'machine.features.nodeAddressSortAlgorithm': 'v1 v2',
  'machine.features.kubernetesTalosAPIAccess.allowedRoles':
    'os:reader os:admin os:operator os:etcd:backup os:image:verifier os:meta:writer os:impersonator',
  'machine.logging.destinations.format': 'json_lines',
};
const VALUES = new Map(Object.entries({ ...schema.values, ...VALIDATED }).map(([at, all]) => [at, all.split(' ')]));

const HEADER = ['apiVersion', 'kind'];

/** @param talos like `v1.14.0-rc.1`. */
export function readsNewForm(talos: string): boolean {
  const [major = 0, minor = 0] = talos.replace(/^v/, '').split('.').map(Number);
  return major > 1 || minor >= 14;
}

/** Like `UserVolumeConfig data`. Empty for the main document. */
export function nameOf({ kind, name }: Mapping): string {
  return [kind, name].filter(Boolean).join(' ');
}

function below(setting: string, key: string): string {
  return TYPES.get(setting)?.endsWith('map') ? `${setting}.*` : [setting, key].filter(Boolean).join('.');
}

function fieldsOf(setting: string): string[] {
  const start = setting === '' ? '' : `${setting}.`;
  const inside = [...TYPES.keys()].filter((one) => one.startsWith(start)).map((one) => one.slice(start.length));
  return inside.filter((one) => /^[a-z][^.]*$/.test(one));
}

const KINDS = [...TYPES.keys()].filter((one) => /^[A-Z][^.]*$/.test(one));

/** @param path begins with the kind, unless it is in the main document. It has no positions in lists. */
export function isNewSetting(path: string[]): boolean {
  let setting = '';
  for (const key of path) {
    if (!/(fields|map)$/.test(TYPES.get(setting) ?? '')) return false;
    setting = below(setting, key);
    if (!TYPES.has(setting)) return true;
  }
  return false;
}

/** Whether Talos 1.13 knows the type of this value. Within a static pod, for example, the YAML decides. @param path as above. */
export function hasKnownType(path: string[]): boolean {
  return TYPES.has(path.reduce(below, ''));
}

/** The library documents a list of values for a flag, but fails to decode it. */
export function isFlagList({ what, setting }: NewPart): boolean {
  return what === 'value' && setting.endsWith('.extraArgs.*');
}

function partsBelow(setting: string, value: unknown, at: NewPart['at']): NewPart[] {
  if (Array.isArray(value))
    return setting.endsWith('.extraArgs.*')
      ? [{ what: 'value', at, setting, word: '', known: [] }]
      : value.flatMap((entry, index) => partsBelow(setting, entry, [...at, index]));
  const known = VALUES.get(setting);
  // The library reads its enumerations in any case.
  if (
    known &&
    typeof value === 'string' &&
    value !== '' &&
    ![value, value.toLowerCase()].some((one) => known.includes(one))
  )
    return [{ what: 'value', at, setting, word: value, known }];
  // `secure` is a value that is still encrypted.
  if (
    !isMapping(value) ||
    ('secure' in value && typeof value['secure'] === 'string') ||
    !/(fields|map)$/.test(TYPES.get(setting) ?? '')
  )
    return [];
  return Object.entries(value).flatMap(([key, inner]): NewPart[] => {
    if (key.startsWith('$') || (at.length === 0 && HEADER.includes(key))) return [];
    const field = below(setting, key);
    // In the main document, a key must not be taken for a kind.
    if (TYPES.has(field) && !KINDS.includes(field) && (field.endsWith('*') || !key.includes('.')))
      return partsBelow(field, inner, [...at, key]);
    return [{ what: 'field', at: [...at, key], setting: field, word: key, known: fieldsOf(setting) }];
  });
}

export function newParts(document: Mapping): NewPart[] {
  const { kind = '', apiVersion = 'v1alpha1' } = document;
  if (typeof kind !== 'string') return [];
  const whole = (word: string, known: string[]): NewPart[] => [
    { what: 'document', at: [], setting: kind, word, known },
  ];
  if (kind !== '' && !KINDS.includes(kind)) return whole(kind, KINDS);
  if (kind !== '' && apiVersion !== 'v1alpha1') return whole(String(apiVersion), []);
  const parts = partsBelow(kind, document, []);
  const name = parts.find(({ what, setting }) => what === 'value' && setting === `${kind}.name`);
  return name ? whole(name.word, name.known) : parts;
}

export function isNewDocument(document: Mapping): boolean {
  return newParts(document)[0]?.what === 'document';
}

/** Like `FilesystemTrimConfig`, `trim of UserVolumeConfig data` or `filesystem.type: btrfs of UserVolumeConfig data`. */
export function describePart({ what, at, word }: NewPart, document: Mapping): string {
  const path = at.filter((key) => typeof key === 'string').join('.');
  const part = what === 'value' && word !== '' ? `${path}: ${word}` : path;
  return [part, nameOf(document)].filter(Boolean).join(' of ');
}

/**
 * The documents without the new parts that are chosen. A new value becomes one that Talos 1.13 knows, because its field
 * may be required. Documents without such a part stay the same objects.
 */
export function withoutNewParts(
  documents: Mapping[],
  isChosen: (part: NewPart, document: Mapping) => boolean,
): Mapping[] {
  return documents.flatMap((document) => {
    const parts = newParts(document).filter((part) => isChosen(part, document));
    if (parts.some(({ what }) => what === 'document')) return [];
    const without = (all: unknown, { what, at, known }: NewPart): unknown =>
      replaced(all, at, what === 'value' ? (known.find((one) => one !== 'none') ?? 'several') : undefined);
    return [mapping(parts.reduce(without, document))];
  });
}

function replaced(whole: unknown, [key, ...rest]: NewPart['at'], value: unknown): unknown {
  if (key === undefined) return value;
  if (Array.isArray(whole)) return (whole as unknown[]).with(Number(key), replaced(whole[Number(key)], rest, value));
  const entries = Object.entries(mapping(whole)).map(([one, inner]) => [
    one,
    one === key ? replaced(inner, rest, value) : inner,
  ]);
  return Object.fromEntries(entries.filter(([, inner]) => inner !== undefined));
}
