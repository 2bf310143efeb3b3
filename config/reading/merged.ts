import { isDeletion, isMapping, listOf, mapping, type Mapping } from './values';

/** A later patch replaces these, instead of adding to them. A path begins with the kind of its document. */
const REPLACED = [
  /^\.cluster\.(network\.(pod|service)Subnets|apiServer\.auditPolicy)$/,
  /^Kube(AuditPolicy|Authentication|CredentialProvider)Config\.configuration$/,
  /^(KubeStaticPodConfig\.pod|CRIBaseRuntimeSpecConfig\.overrides|KubeNetworkConfig\.(pod|service)Subnets)$/,
  /^BGPInstanceConfig\.(advertise|importRoutes|neighbors)$/,
  /^NetworkRuleConfig\.(ingress|portSelector\.ports)$/,
  /\.extraArgs\./,
];

/**
 * The documents that Talos makes of these patches, without its defaults. It needs neither talosctl nor secrets.
 * Lists whose entries Talos merges by a key, like `machine.network.interfaces`, are only appended.
 */
export function mergedDocuments(patches: object[]): Mapping[] {
  const documents = new Map<string, Mapping>();
  for (const patch of patches.map(mapping)) {
    const id = JSON.stringify([patch['kind'], patch['name']]);
    if (isDeletion(patch)) documents.delete(id);
    else documents.set(id, mapping(merged(documents.get(id), patch, kindOf(patch))));
  }
  return [...documents.values()];
}

function kindOf({ kind }: Mapping): string {
  return typeof kind === 'string' ? kind : '';
}

function onlyDeletes(value: unknown): boolean {
  const inner = Object.values(mapping(value));
  return isDeletion(value) || (inner.length > 0 && inner.every(onlyDeletes));
}

function merged(earlier: unknown, later: unknown, path: string): unknown {
  if (isDeletion(later)) return undefined;
  if (REPLACED.some((one) => one.test(path)) && !onlyDeletes(later)) return later ?? earlier;
  if (Array.isArray(later)) return mergedList(listOf(earlier), later);
  if (!isMapping(later)) return later ?? earlier;
  const old = mapping(earlier);
  const entries = Object.keys({ ...old, ...later }).map((key) => [key, merged(old[key], later[key], `${path}.${key}`)]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** A deletion removes the first entry that matches its first key. */
function mergedList(earlier: unknown[], later: unknown[]): unknown[] {
  const kept = [...earlier];
  for (const deletion of later.filter(isDeletion)) {
    const [key = '', value] = Object.entries(mapping(deletion)).find(([name]) => name !== '$patch') ?? [];
    const index = kept.findIndex((entry) => mapping(entry)[key] === value);
    if (index >= 0) kept.splice(index, 1);
  }
  return [...kept, ...later.filter((entry) => !isDeletion(entry))];
}
