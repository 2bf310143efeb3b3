import { isDeepStrictEqual } from 'node:util';
import { parseAllDocuments, type Document } from 'yaml';
import { isMapping, mapping, valueAt } from '../../runtime/values.js';
import { documentsOf } from '../../talosForm/documents.js';
import { nameOf } from '../../talosForm/newParts.js';
import type { Documents } from './conditions.js';
import { meansTheSame } from './meaning.js';
import { isStaged, rowsBelow, rowsOf, TABLE, type Effect, type SettingRow } from './table.js';

/** A setting that differs between two machine configurations. It has no secret. */
export interface SettingChange extends Pick<SettingRow, 'effect' | 'because' | 'staticPods'> {
  /** Like `machine.sysctls`, or `UserVolumeConfig data` for a field of that document. */
  name: string;
  /** Its path, if a running Talos refuses it. */
  staged?: string[];
  instead?: string;
}

/** The settings that differ and can hurt the node, each with what the table says about it. */
export function riskyChanges(before: string, after: string): SettingChange[] {
  if (before === after) return [];
  const [old, next] = [byName(before), byName(after)];
  const changes = [...new Set([...old.keys(), ...next.keys()])].flatMap((document) => {
    const kind = document.split(' ', 1).filter(Boolean);
    const fields = differingFields(kind, old.get(document), next.get(document));
    // A document without fields says something, too: DHCPv4Config turns DHCP on.
    if (fields.length === 0 && old.has(document) !== next.has(document)) fields.push({ path: kind });
    return fields.map(({ path, before: was, after: is }): SettingChange => {
      const values = { before: was, after: is, document, old, next };
      const isSpelledOut = path !== kind && isDeepStrictEqual(withoutZeros(was), withoutZeros(is));
      const rows = (path === kind ? rowsBelow : rowsOf)(path.join('.')).filter(
        ({ effect }) => !(isSpelledOut && PERMANENT.includes(effect)),
      );
      const staged = document === '' && isStaged(path);
      const row: SettingRow =
        rows.find(({ when }) => when?.holds(values) ?? true) ?? TABLE[staged ? 'bootTasks' : 'unknown'];
      const { effect, because, staticPods, instead } = row;
      const more = { ...(staged && { staged: path }), ...(instead && { instead: instead(values) }) };
      return { name: document || path.join('.'), effect, because, ...(staticPods && { staticPods }), ...more };
    });
  });
  const risky = changes.filter(({ effect }) => effect !== 'cannot hurt');
  return [...new Map(risky.map((change) => [`${change.name} ${change.effect}`, change])).values()];
}

/** What a cluster or a disk keeps from its first day. */
export const PERMANENT: Effect[] = ['new disk', 'new volume', 'new cluster'];

/** Earlier releases lost these values. Their arrival converts no volume, and must not cost a node its disk. */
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

/** Goes as deep as the table does. A key that has no row belongs to the nearest parent that has one. */
function differingFields(
  path: string[],
  before: unknown,
  after: unknown,
): { path: string[]; before?: unknown; after?: unknown }[] {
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
  const { cluster, ...main } = documents.get('') ?? {};
  const network = { ...NETWORK, ...mapping(valueAt(cluster, ['network'])) };
  documents.set('', { ...main, cluster: { ...mapping(cluster), network } });
  // These volumes exist without a document, and the main one has the older form of their encryption.
  for (const volume of ['state', 'ephemeral']) {
    const name = `VolumeConfig ${volume.toUpperCase()}`;
    const encryption = valueAt(main, ['machine', 'systemDiskEncryption', volume]);
    documents.set(name, { encryption, ...documents.get(name) });
  }
  return documents;
}

/** The part of a change that a running machine accepts: `after`, with the boot settings of `before`. */
export function withoutBootChanges(before: string, after: string): string {
  const refused = riskyChanges(before, after).flatMap(({ staged }) => (staged ? [staged] : []));
  if (refused.length === 0) return after;
  // The encryption may move to or from a document. A mix would have it twice, or not at all.
  if (refused.some(([, key]) => key === 'systemDiskEncryption')) return before;
  const documents = parseAllDocuments(after);
  const [old, next] = [mainOf(parseAllDocuments(before)), mainOf(documents)];
  for (const path of refused) {
    if (old?.hasIn(path)) next?.setIn(path, old.getIn(path, true));
    else next?.deleteIn(path);
  }
  return documents.map(String).join('');
}

function mainOf(documents: Document[]): Document | undefined {
  return documents.find((document) => !document.has('kind'));
}

/** The images of Kubernetes in a machine configuration, with the containerd namespace that Talos runs each in. */
export function kubernetesImages(configuration: string): { image: string; namespace: 'system' | 'cri' }[] {
  const { machine, cluster } = byName(configuration).get('') ?? {};
  const parts = valueAt(machine, ['type']) === 'worker' ? [] : ['apiServer', 'controllerManager', 'scheduler'];
  const images = [
    [valueAt(machine, ['kubelet', 'image']), 'system'] as const,
    ...parts.map((part) => [valueAt(cluster, [part, 'image']), 'cri'] as const),
  ];
  return images.flatMap(([image, namespace]) => (typeof image === 'string' ? [{ image, namespace }] : []));
}
