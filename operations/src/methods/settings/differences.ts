import { isDeepStrictEqual } from 'node:util';
import { mapValues } from 'es-toolkit/object/mapValues';
import { parseAllDocuments, type Document } from 'yaml';
import { exactTexts } from '../../runtime/exactTexts.js';
import { isMapping, mapping, valueAt } from '../../runtime/values.js';
import { documentsOf } from '../../talosForm/documents.js';
import { nameOf } from '../../talosForm/newParts.js';
import type { ChangedValues, Documents } from './conditions.js';
import { meansTheSame } from './meaning.js';
import { isStaged, rowsBelow, rowsOf, TABLE, type Effect, type SettingRow } from './table.js';

/** A setting that differs between two machine configurations. It has no secret. */
export interface SettingChange extends Pick<SettingRow, 'effect' | 'because' | 'staticPods'> {
  /** Like `machine.sysctls`, or `UserVolumeConfig data` for a field of that document. */
  name: string;
  /** Its path, if Talos accepts it only for the next boot. */
  staged?: string[];
  /** If prox-ops refuses the change: what to do instead. */
  instead?: string;
  /** Only the white space in texts of several lines differs. */
  onlySpacing?: true;
}

/** A field that differs, with its path in the table: `machine.sysctls`, or a document's kind and then its keys. */
interface DifferingField {
  path: string[];
  before?: unknown;
  after?: unknown;
  /** The document has no fields, and only one side has it. It says something, too: DHCPv4Config turns DHCP on. */
  isEmptyDocument?: true;
}

/** The name of the v1alpha1 document, which has no kind. Others are named like `UserVolumeConfig data`. */
const MAIN = '';

/** The settings that differ and can hurt the node, each with what the table says about it. One entry for each name and effect. */
export function riskyChanges(before: string, after: string): SettingChange[] {
  if (before === after) return [];
  const [old, next] = [byName(before), byName(after)];
  const changes = [...new Set([...old.keys(), ...next.keys()])].flatMap((document) => {
    const root = document === MAIN ? [] : document.split(' ', 1);
    const fields = differingFields(root, old.get(document), next.get(document));
    if (fields.length === 0 && old.has(document) !== next.has(document))
      fields.push({ path: root, isEmptyDocument: true });
    return fields.map((field) => lookUp(field, { before: field.before, after: field.after, document, old, next }));
  });
  const risky = changes.filter(({ effect }) => effect !== 'cannot hurt');
  return [...new Map(risky.map((change) => [`${change.name} ${change.effect}`, change])).values()];
}

/** The first row of the table that holds for the field decides. */
function lookUp({ path, isEmptyDocument }: DifferingField, values: ChangedValues): SettingChange {
  const { before, after, document } = values;
  // Earlier releases of prox-ops left empty values like 0 and [] out of a configuration. So an unchanged patch can now differ
  // from what its node has, and that must not cost the node its disk.
  const differsOnlyInEmptyValues = !isEmptyDocument && isDeepStrictEqual(withoutZeros(before), withoutZeros(after));
  const rows = (isEmptyDocument ? rowsBelow : rowsOf)(path.join('.')).filter(
    ({ effect }) => !(differsOnlyInEmptyValues && PERMANENT.includes(effect)),
  );
  const staged = document === MAIN && isStaged(path);
  const row: SettingRow =
    rows.find(({ when }) => when?.holds(values) ?? true) ?? TABLE[staged ? 'bootTasks' : 'unknown'];
  const { effect, because, staticPods, instead } = row;
  const onlySpacing = !isEmptyDocument && isDeepStrictEqual(withoutSpacing(before), withoutSpacing(after));
  const more = {
    ...(staged && { staged: path }),
    ...(instead && { instead: instead(values) }),
    ...(onlySpacing && { onlySpacing }),
  };
  return { name: document || path.join('.'), effect, because, ...(staticPods && { staticPods }), ...more };
}

/** Earlier releases of prox-ops have also turned a line with one space into a backslash. */
function withoutSpacing(value: unknown): unknown {
  if (typeof value === 'string') return value.includes('\n') ? value.replaceAll(/^\\$|\s/gm, '') : value;
  if (Array.isArray(value)) return value.map(withoutSpacing);
  return isMapping(value) ? mapValues(value, withoutSpacing) : value;
}

/** What a cluster or a disk keeps from its first day. */
export const PERMANENT: Effect[] = ['new disk', 'new volume', 'new cluster'];

/** Without 0, '' and [], and without the mappings that have nothing else. */
function withoutZeros(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(withoutZeros);
  if (!isMapping(value)) return value === 0 || value === '' ? undefined : value;
  const entries = Object.entries(value).map(([key, inner]) => [key, withoutZeros(inner)]);
  const left = entries.filter(([, inner]) => inner !== undefined);
  // `nodeID: {}` says something.
  return left.length === 0 && entries.length > 0 ? undefined : Object.fromEntries(left);
}

export function takesEffect(...effects: Effect[]): (change: SettingChange) => boolean {
  return ({ effect }) => effects.includes(effect);
}

/**
 * Goes as deep as the table does: a changed sysctl is reported as `machine.sysctls`. A key that has no row belongs to the
 * nearest parent that has one.
 */
function differingFields(path: string[], before: unknown, after: unknown): DifferingField[] {
  const name = path.join('.');
  if (meansTheSame(path.at(-1) ?? '', before, after)) return [];
  if (name !== '' && rowsBelow(name).length === 0) return [{ path, before, after }];
  return Object.keys({ ...mapping(before), ...mapping(after) })
    .flatMap((key) => differingFields([...path, key], mapping(before)[key], mapping(after)[key]))
    .map((field) =>
      rowsOf(field.path.join('.')).length === 0 && rowsOf(name).length > 0 ? { path, before, after } : field,
    );
}

/** Talos' defaults, so that it is no change to write one down. */
const NETWORK = {
  dnsDomain: 'cluster.local',
  podSubnets: ['10.244.0.0/16'],
  serviceSubnets: ['10.96.0.0/12'],
  cni: { name: 'flannel' },
};

function byName(configuration: string): Documents {
  const documents: Documents = new Map();
  for (const { kind, name, ...fields } of documentsOf(configuration))
    documents.set(nameOf({ kind, name }), { ...fields, apiVersion: undefined });
  const { cluster, ...main } = documents.get(MAIN) ?? {};
  const network = { ...NETWORK, ...mapping(valueAt(cluster, ['network'])) };
  documents.set(MAIN, { ...main, cluster: { ...mapping(cluster), network } });
  // These volumes exist without a document, and the main one has the older form of their encryption.
  for (const volume of ['state', 'ephemeral']) {
    const name = `VolumeConfig ${volume.toUpperCase()}`;
    const encryption = valueAt(main, ['machine', 'systemDiskEncryption', volume]);
    documents.set(name, { encryption, ...documents.get(name) });
  }
  return documents;
}

/** The documents that take the place of `cluster.etcd`. */
const OF_ETCD = /^Etcd(CA|Member)Config\b/;

/**
 * The part of a change that a running machine can try: `after`, with the staged settings and those of etcd as they are in
 * `before`. Talos 1.15 would restart etcd for the trial, and again at its end: perhaps with an older etcd than its data then needs.
 */
export function withoutBootChanges(before: string, after: string): string {
  const changes = riskyChanges(before, after);
  const keepsEtcd = changes.some(({ name }) => name.startsWith('cluster.etcd.') || OF_ETCD.test(name));
  const keptPaths = [
    ...changes.flatMap(({ staged }) => (staged ? [staged] : [])),
    ...(keepsEtcd ? [['cluster', 'etcd']] : []),
  ];
  if (keptPaths.length === 0) return after;
  // The encryption may move to or from a document. A mix would have it twice, or not at all.
  if (keptPaths.some(([, key]) => key === 'systemDiskEncryption')) return before;
  const [earlier = [], later = []] = [before, after].map((text) => parseAllDocuments(text, { customTags: exactTexts }));
  const [old, next] = [mainOf(earlier), mainOf(later)];
  for (const path of keptPaths) {
    if (old?.hasIn(path)) next?.setIn(path, old.getIn(path, true));
    else if (next?.hasIn(path)) next.deleteIn(path);
  }
  const isKept = (document: Document): boolean => keepsEtcd && OF_ETCD.test(String(document.get('kind')));
  const documents = [...later.filter((document) => !isKept(document)), ...earlier.filter(isKept)];
  return documents.map((document, index) => document.toString(index > 0 ? { directives: true } : {})).join('');
}

function mainOf(documents: Document[]): Document | undefined {
  return documents.find((document) => !document.has('kind'));
}

/** The images of Kubernetes in a machine configuration, with the containerd namespace that Talos runs each in. */
export function kubernetesImages(configuration: string): { image: string; namespace: 'system' | 'cri' }[] {
  const { machine, cluster } = byName(configuration).get(MAIN) ?? {};
  const parts = valueAt(machine, ['type']) === 'worker' ? [] : ['apiServer', 'controllerManager', 'scheduler'];
  const images = [
    [valueAt(machine, ['kubelet', 'image']), 'system'] as const,
    ...parts.map((part) => [valueAt(cluster, [part, 'image']), 'cri'] as const),
  ];
  return images.flatMap(([image, namespace]) => (typeof image === 'string' ? [{ image, namespace }] : []));
}
