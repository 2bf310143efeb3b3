import { asWritten, documentsOf } from '@prox-ops/operations/talosForm/documents';
import { variablesOf } from '../../../config/machines/variables';
import { planCluster } from '../../../config/plan';
import { contractOf, hasDocumentForm, hasHostnameDocument } from '../../../config/releases/contract';
import { mapping, valueAt, withValueAt, type Mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { validate } from '../../../config/validate';
import { mainDocument, mappingsInList } from '@prox-ops/operations/talosForm/mainDocument';
import { render } from '../../plan/machines/render';
import type { Plaintexts } from '../../engine/access/stackSecrets';
import {
  isSetByProxOps,
  editsFor,
  isSameSetting,
  onlyIn,
  patchesFrom,
  settingChanges,
  type PatchStep,
  type ValueChange,
} from '@prox-ops/operations/talosForm/valueChanges';
import { isSecret, mapTexts } from '../../plan/machines/shown';
import { fitsWorker } from './forWorkers';
import { nestedValue as settingAt, asText as textOf, type LiveNode } from './liveCluster';
import { byOwnerWithNetwork, isOfNetwork, withWholeNetwork } from './networkPatches';
import { inSharedSpelling, type Spelling } from './nodeValues';
import { plannedPairs, type Pair } from './pairing';
import { isIn, patchesPath, staysWithDevice, type Owner } from './sharing';

/** The settings that `talos.presets: false` leaves out. */
const PRESET =
  /\.(disableSearchDomain|disableDefault|validSubnets|advertisedSubnets|apiServer\.certSANs|certExtraSANs)$/;
/** prox-ops sets these after the patches of the cluster and of a role. */
const LABEL_OR_TAINT =
  /^machine\.node(Labels|Taints)\.|^KubeNodeConfig\.(labels|taints)\.|\.(node-labels|register-with-taints|registerWithTaints)$/;
const SET_LATE =
  /^machine\.kernel\.modules$|^(machine\.kubelet\.extraConfig|KubeletConfig\.config)\.registerWithTaints$/;
/** Where a node's name, host or address means that node. Elsewhere it may be a server that all nodes use. */
const OF_ITS_NODE =
  /cert(Extra)?SANs$|^(machine\.(node(Labels|Annotations)|kubelet\.extra(Args|Config))|KubeNodeConfig\.(labels|annotations)|KubeletConfig)\./;
/** With such a document, prox-ops writes the servers of the stack file into it. */
const SERVER_DOCUMENTS = { ResolverConfig: 'nameservers', TimeSyncConfig: 'timeServers' } as const;

/** The machine configuration that a node would get. @param secrets text of the secrets.yaml. */
export function nextConfiguration(config: StackConfig, node: LiveNode, secrets: string): Promise<string> {
  const installer = planCluster(config).nodes.find(({ name }) => name === node.name)?.installer;
  return render(config, node.name, secrets, installer ?? node.schematic);
}

async function changesByNode(raw: Mapping, pairs: Pair[], secrets: string): Promise<Map<LiveNode, ValueChange[]>> {
  const config = validate(raw);
  const changes = new Map<LiveNode, ValueChange[]>();
  for (const { node } of pairs) {
    const next = await nextConfiguration(config, node, secrets);
    // The patches get the form in which they are rendered.
    const all = hasDocumentForm(contractOf(config, node))
      ? settingChanges(asWritten(node.configuration), asWritten(next))
      : settingChanges(node.documents, documentsOf(next));
    changes.set(
      node,
      all.filter((change) => !isSetByProxOps(change) || choosesInstallDisk(change)),
    );
  }
  return changes;
}

/** A VM of prox-ops never installs, but another tool may install Talos again on the machine that the node has now. */
function choosesInstallDisk({ name, live }: ValueChange): boolean {
  if (name.endsWith('.wipe')) return live === true;
  const isDevicePath = /^disk\.dev_path == \S+$/.test(String(live));
  return /^(machine\.install|UnattendedInstallConfig\.provisioning)\.diskSelector\./.test(name) && !isDevicePath;
}

/**
 * Makes the stack file render the live machine configurations: turns off what prox-ops would add, and patches the rest.
 * @param composed a valid stack file. @returns it with a placeholder in each `secure`, and the secrets by their placeholders.
 */
export async function withPatches(
  composed: Mapping,
  pairs: Pair[],
  secrets: string,
): Promise<{ raw: Mapping; plaintexts: Plaintexts }> {
  const seeded = withServerDocuments(composed, pairs);
  const raw = withoutAdditions(seeded, [...(await changesByNode(seeded, pairs, secrets)).values()].flat());
  const owners = shared(validate(raw), pairs, await changesByNode(raw, pairs, secrets));
  const plaintexts: Plaintexts = new Map();
  const encrypted = (text: string, path: string[]): unknown => {
    if (text === '' || path.at(-1) === '$patch' || !isSecret(path, text)) return text;
    const secure = `ENCRYPTED-${plaintexts.size + 1}-WHEN-WRITTEN`;
    plaintexts.set(secure, text);
    return { secure };
  };
  let patched = raw;
  for (const [owner, own] of owners) {
    const at = patchesPath(owner);
    const patches = patchesFrom(own.flatMap(exactEdits));
    const seeds = mappingsInList(valueAt(raw, at)).filter(({ kind }) => !patches.some((one) => one['kind'] === kind));
    patched = mapping(withValueAt(patched, at, mapTexts([...seeds, ...patches], [], encrypted)));
  }
  return { raw: patched, plaintexts };
}

const SPELLING: Spelling<ValueChange> = {
  write: ({ name, path, ...values }, withVariables) => ({
    // The name of a NIC's setting has its MAC address.
    name: values.nic ? withVariables(name) : name,
    path,
    ...withVariables({ ...values, applied: undefined }),
  }),
  describesNode: (change) => isOfNetwork(change) || OF_ITS_NODE.test(change.name),
};

/** The changes with variables, by the groups of nodes that share them. */
function shared(config: StackConfig, pairs: Pair[], found: Map<LiveNode, ValueChange[]>): Map<Owner, ValueChange[]> {
  const plans = new Map(plannedPairs(config, pairs).map(([{ node }, plan]) => [node, plan]));
  const nodes = [...found.keys()].flatMap((node) => {
    const plan = plans.get(node);
    if (!plan) return [];
    const settings = withWholeNetwork(config, plan, node, found.get(node) ?? []);
    return { node, settings, values: variablesOf(config.cluster, plan) };
  });
  const spelled = inSharedSpelling(nodes, SPELLING);
  const changes = new Map(
    nodes.map(({ node }, index) => [node, [...(spelled[index] ?? []), ...domainOf(config, node)]]),
  );
  const isOwn = (change: ValueChange): boolean => {
    const { name, path, live, next } = change;
    if (SET_LATE.test(name) && next !== undefined) return true;
    if (live === undefined || !LABEL_OR_TAINT.test(name)) return false;
    const owners = pairs.filter(({ node }) => isIn(changes.get(node), change));
    return staysWithDevice(path.at(-1) ?? '', live, owners);
  };
  const variantOf = (node: LiveNode): string => plans.get(node)?.variant ?? '';
  return byOwnerWithNetwork(changes, { isOwn, fitsWorker, variantOf }, (node) => plans.get(node)?.metal !== undefined);
}

/** What keeps the domain of a node's hostname. Without a patch, the hostname is the node's name. */
function domainOf(config: StackConfig, { name, talos, documents }: LiveNode): ValueChange[] {
  const own = documents.find(({ kind }) => kind === 'HostnameConfig')?.['hostname'];
  const hostname = textOf(own ?? settingAt(mainDocument(documents), 'machine', 'network', 'hostname'));
  if (!hostname?.startsWith(`${name}.`)) return [];
  const place = hasHostnameDocument(contractOf(config, { talos }))
    ? { document: { apiVersion: 'v1alpha1', kind: 'HostnameConfig' }, path: ['hostname'] }
    : { document: {}, path: ['machine', 'network', 'hostname'] };
  const live = `\${node.name}${hostname.slice(name.length)}`;
  return [{ ...place, name: 'hostname', live, next: undefined, applied: undefined }];
}

/** Adds an empty document where all nodes have the servers of the stack file in one. */
function withServerDocuments(raw: Mapping, pairs: Pair[]): Mapping {
  const { cluster, talos } = validate(raw);
  const isGenerated = (kind: string): boolean =>
    kind === 'ResolverConfig' && hasDocumentForm(talos.contract ?? 'v1.13');
  const seeds = Object.entries(SERVER_DOCUMENTS)
    .filter(([kind]) => !isGenerated(kind))
    .filter(([, key]) => cluster[key].length > 0)
    .filter(([kind]) => pairs.every(({ node }) => node.documents.some((one) => one['kind'] === kind)))
    .map(([kind]) => ({ apiVersion: 'v1alpha1', kind }));
  return seeds.length === 0 ? raw : mapping(withValueAt(raw, ['talos', 'patches', 'cluster'], seeds));
}

/** One key is easier to read than patches that delete each of our settings. */
function withoutAdditions(raw: Mapping, changes: ValueChange[]): Mapping {
  const additions = changes.filter(isAddition);
  const off = [
    ...(additions.some(({ name }) => PRESET.test(name)) ? [['talos', 'presets']] : []),
    ...(additions.some(({ nic }) => nic) ? [['cluster', 'configureNics']] : []),
  ];
  return off.reduce((all, key) => mapping(withValueAt(all, key, false)), raw);
}

/** Whether prox-ops writes something that the node lacks. A patch can append to a list of ours. */
function isAddition({ live, next, nic }: ValueChange): boolean {
  if (!Array.isArray(live) || !Array.isArray(next)) return next !== undefined;
  return nic ? onlyIn(next, live).length > 0 : !isSameSetting(live.slice(0, next.length), next);
}

/** The advice of `plan` only adds the missing entries to a list. Here, their order and their repetitions must match, too. */
function exactEdits(change: ValueChange): PatchStep[] {
  const { live, next, nic } = change;
  if (nic || !Array.isArray(live) || !Array.isArray(next) || !/\.cert(Extra)?SANs$/.test(change.name))
    return editsFor(change);
  const setTo = (value: unknown[] | undefined): PatchStep[] => editsFor({ ...change, live: value, next: undefined });
  return isAddition(change) ? [...setTo(undefined), ...setTo(live)] : setTo(live.slice(next.length));
}
