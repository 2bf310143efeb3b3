import { isDeepStrictEqual } from 'node:util';
import { isNewSetting } from './newParts.js';
import { isMapping, mapping, valueAt, withValueAt, type Mapping } from '../runtime/values.js';
import { INTERFACES, mappingsInList } from './mainDocument.js';

/** A value in which two machine configurations differ. It may be a secret. A list is one value. */
export interface ValueChange {
  /** `machine.sysctls.vm.nr_hugepages`, `UserVolumeConfig/data.provisioning.maxSize` */
  name: string;
  /** What identifies its document. Empty for the v1alpha1 document. */
  document: Mapping;
  /** What identifies its entry of `machine.network.interfaces`. The path then starts there. */
  nic?: Mapping;
  /** Empty for a whole document. */
  path: string[];
  live: unknown;
  next: unknown;
  applied: unknown;
}

type Place = Pick<ValueChange, 'name' | 'document' | 'nic' | 'path'>;
type Sides<T> = [live: T, next: T, applied: T];

/** Talos replaces these with the value of a patch. It merges other mappings, and appends other lists. */
const REPLACED =
  /\.(auditPolicy|podSubnets|serviceSubnets|ingress|ports)$|^Kube(AuditPolicy|Authentication)Config\.configuration$/;
/** Mappings of texts. An empty text counts, and a number means its text. */
const TEXTS =
  /^(node(Labels|Annotations|Taints)|labels|annotations|taints|params|extraArgs|env|variables|headers|sysctls|sysfs)$/;

/** @param applied the configuration of the last update. */
export function settingChanges(live: Mapping[], next: Mapping[], applied = next): ValueChange[] {
  return paired([live, next, applied], ['apiVersion', 'kind', 'name']).flatMap(([document, sides]) => {
    const place = {
      name: [document['kind'] ?? [], document['name'] ?? []].flat().map(String).join('/'),
      document,
      path: [],
    };
    return sides[0] && sides[1]
      ? changesAt(place, sides)
      : [{ ...place, live: sides[0], next: sides[1], applied: sides[2] }];
  });
}

/** The same for a machine that may have another configuration staged for its next boot. A new one overwrites both. */
export function changesWithStaged(
  [active, stored]: [Mapping[], Mapping[]],
  next: Mapping[],
  applied: Mapping[],
): ValueChange[] {
  const ofActive = settingChanges(active, next, applied);
  const isListed = ({ name }: ValueChange): boolean =>
    ofActive.some((one) => one.name === name && !isSameSetting(one.live, one.applied));
  const staged = settingChanges(stored, next, applied).filter(
    (one) => !isSameSetting(one.live, one.applied) && !isListed(one),
  );
  return [...ofActive.filter(({ name }) => !staged.some((one) => one.name === name)), ...staged];
}

/** The entries of three lists that have the same values of these keys. */
function paired(lists: Mapping[][], keys: string[]): [Mapping, Sides<unknown>][] {
  const idOf = (entry: Mapping): string => JSON.stringify(Object.fromEntries(keys.map((key) => [key, entry[key]])));
  return [...new Set(lists.slice(0, 2).flat().map(idOf))].map((id) => [
    JSON.parse(id) as Mapping,
    lists.map((list) => list.find((entry) => idOf(entry) === id)) as Sides<unknown>,
  ]);
}

/** Descends into mappings, down to the values that a patch sets as a whole. */
function changesAt(place: Place, sides: unknown[]): ValueChange[] {
  const { name, path, nic } = place;
  if (name === INTERFACES.join('.'))
    return paired(sides.map(mappingsInList), ['interface', 'deviceSelector']).flatMap(([id, entries]) => {
      const label = [id['interface'] ?? Object.values(mapping(id['deviceSelector']))].flat().map(String).join('-');
      return changesAt({ ...place, name: `${name}.${label}`, nic: id, path: [] }, entries);
    });
  const isNew = !nic && isNewField(place);
  const [live, next, applied] = sides.map((side) => (isNew ? (side ?? undefined) : meaningOf(side, path)));
  const selectsNic = (key: string): boolean => path.length === 0 && nic !== undefined && key in nic;
  const keys = Object.keys({ ...mapping(live), ...mapping(next) }).filter((key) => !selectsNic(key));
  const isEmptyNewField = isNew && keys.length === 0;
  const isOneValue = ![live, next].some(isMapping) || isEmptyNewField || REPLACED.test(name);
  if (isOneValue)
    return isSameSetting(live, next) || differsOnlyInOrder(place, live, next)
      ? []
      : [{ ...place, live, next, applied }];
  return keys.flatMap((key) =>
    changesAt(
      { ...place, name: name === '' ? key : `${name}.${key}`, path: [...path, key] },
      sides.map((side) => mapping(side)[key]),
    ),
  );
}

/** A field that a newer Talos has added to an older kind. Its empty value may mean something. */
function isNewField({ document: { kind }, path }: Place): boolean {
  const start = typeof kind === 'string' ? [kind] : [];
  return !isNewSetting(start) && isNewSetting([...start, ...path]);
}

/** The order of a NIC's addresses and routes has no effect, and a patch cannot change it. That of subnets has one. */
function differsOnlyInOrder({ nic, path }: Place, live: unknown, next: unknown): boolean {
  const isUnordered = nic !== undefined && /^(addresses|routes)$/.test(path.join('.'));
  return isUnordered && onlyIn(live, next).length + onlyIn(next, live).length === 0;
}

function meaningOf(value: unknown, path: string[]): unknown {
  // Talos' defaults.
  if (value === false && path.join('.') === 'cluster.allowSchedulingOnControlPlanes') return undefined;
  if (value === 'flannel' && path.join('.') === 'cluster.network.cni.name') return undefined;
  // An empty list overrules DHCP.
  if (path.join('.') === 'searchDomains.domains') return value ?? undefined;
  if (TEXTS.test(path.at(-2) ?? ''))
    return typeof value === 'number' || typeof value === 'boolean' ? String(value) : value;
  return isEmpty(value) ? undefined : value;
}

function isEmpty(value: unknown): boolean {
  return value === undefined || value === null || value === '' || (Array.isArray(value) && value.length === 0);
}

/** Releases of Talos differ in the empty values that they write. */
export function isSameSetting(left: unknown, right: unknown): boolean {
  const filled = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(filled);
    if (!isMapping(value)) return value;
    return Object.fromEntries(
      Object.entries(value).flatMap(([key, inner]) => (isEmpty(inner) ? [] : [[key, filled(inner)]])),
    );
  };
  return isDeepStrictEqual(filled(left), filled(right));
}

/** The entries of a list that none of the others has. */
export function onlyIn(list: unknown, ...others: unknown[]): unknown[] {
  return [list ?? []].flat().filter((item) => !others.flat().some((other) => isSameSetting(item, other)));
}

/** How Talos is installed, the node's name and role, how its NICs are selected, and what has no effect. */
const SET_BY_PROX_OPS =
  /^(HostnameConfig\b|UnattendedInstallConfig\.(installer\.image|provisioning\.)|persist$|machine\.(type|network\.(hostname|interfaces\.[\w:]+\.selector)|install\.(image|disk|diskSelector\..*|wipe))$)/;
const IMAGE_OF_RELEASE = /^(ghcr\.io\/siderolabs\/kubelet|registry\.k8s\.io\/kube-[a-z-]+):v[\d.]+$/;

/** Whether the next value follows from the release and the node, so that no patch should keep the live one. */
export function isSetByProxOps({ name, live }: Pick<ValueChange, 'name' | 'live'>): boolean {
  if (SET_BY_PROX_OPS.test(name)) return true;
  // A newer contract has a HostnameConfig in its place. A node that lacks it would get it only with a reboot.
  if (name === 'machine.features.stableHostname') return live !== undefined;
  return name.endsWith('.image') && (live === undefined || (typeof live === 'string' && IMAGE_OF_RELEASE.test(live)));
}

/** Whether the live value is gone after the change, and whether an edit of the stack file asks for that. */
export function lossIn(change: ValueChange): Record<'vanishes' | 'isIntended', boolean> {
  const { live, next, applied } = change;
  const isList = Array.isArray(live);
  return {
    vanishes: !isSetByProxOps(change) && (isList ? onlyIn(live, next).length > 0 : live !== undefined),
    isIntended: isList ? onlyIn(live, next, applied).length === 0 : !isSameSetting(applied, next),
  };
}

/** One step of a patch. Without a value, it deletes. */
export interface PatchStep extends Place {
  value?: unknown;
}

/** What turns the next value into the live one. */
export function editsFor({ live, next, name, document, nic, path }: ValueChange): PatchStep[] {
  const place = { name, document, path, ...(nic && { nic }) };
  // Talos cannot delete within an entry of a list.
  if (live === undefined) return nic ? [] : [place];
  if (!Array.isArray(live) || !Array.isArray(next) || REPLACED.test(name)) return [{ ...place, value: live }];
  if (!nic && path.at(-1) !== 'certSANs' && !isSameSetting(live.slice(0, next.length), next))
    return [place, { ...place, value: live }];
  const value = onlyIn(live, next);
  return value.length === 0 ? [] : [{ ...place, value }];
}

/** Strategic merge patches: for each document, one that deletes and then one that sets. */
export function patchesFrom(edits: PatchStep[]): Mapping[] {
  const patches = new Map<string, Mapping>();
  const deletes = ({ value }: PatchStep): number => Number(value === undefined);
  for (const edit of edits.toSorted((left, right) => deletes(right) - deletes(left))) {
    const { document, nic, path, value = { $patch: 'delete' } } = edit;
    const id = JSON.stringify([deletes(edit), document]);
    const patch = patches.get(id);
    const changed = nic ? withNicValue(patch, nic, path, value) : withValueAt(patch, path, value);
    patches.set(id, { ...document, ...mapping(changed) });
  }
  return [...patches.values()];
}

function withNicValue(patch: unknown, nic: Mapping, path: string[], value: unknown): unknown {
  const entries = mappingsInList(valueAt(patch, INTERFACES));
  const entry = entries.find((one) => isDeepStrictEqual(one, { ...one, ...nic })) ?? nic;
  return withValueAt(patch, INTERFACES, [...entries.filter((one) => one !== entry), withValueAt(entry, path, value)]);
}
