import { isDeepStrictEqual } from 'node:util';
import { hasOwnNetwork, LINK_KIND } from '../../../config/machines/nics';
import type { NodePlan } from '../../../config/plan';
import { mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { settingChanges, type ValueChange } from '@prox-ops/operations/talosForm/valueChanges';
import { fitsWorker, isOfVip } from './forWorkers';
import type { LiveNode } from './liveCluster';
import { byOwner, type Owner, type SharingRules } from './sharing';

/** A MAC address, an address of a link or a key, for which there is no variable. 169.254.116.108 is Talos' DNS on each node. */
const OF_ONE_NODE =
  /([0-9a-f]{2}:){5}[0-9a-f]{2}|enx[0-9a-f]{12}|wireguard|"(address(es)?|cidr)":\[?("[^"]*",)*"(?!169\.254\.116\.108)[^$]/i;

export function isOfNetwork({ nic, document }: ValueChange): boolean {
  return nic !== undefined || LINK_KIND.test(String(document['kind']));
}

/** If prox-ops does not configure the node's NICs: the same changes with its whole network. */
export function withWholeNetwork(
  { cluster }: StackConfig,
  plan: NodePlan,
  node: LiveNode,
  changes: ValueChange[],
): ValueChange[] {
  if (!hasOwnNetwork(cluster, plan)) return changes;
  const network = settingChanges(node.documents, [{}]).filter(isOfNetwork);
  return [...changes.filter((change) => !isOfNetwork(change)), ...network];
}

/**
 * Like `byOwner`, but a new node gets all parts of its peers' network or none, because half a bond would disconnect it. With
 * none, DHCP or cloud-init gives it its address. Peers have the same role, and all or none of them have a VM.
 */
export function byOwnerWithNetwork(
  changes: Map<LiveNode, ValueChange[]>,
  rules: SharingRules<ValueChange>,
  isMetal: (node: LiveNode) => boolean,
): Map<Owner, ValueChange[]> {
  const nodes = [...changes.keys()];
  const networkOf = (node: LiveNode): ValueChange[] => changes.get(node)?.filter(isOfNetwork) ?? [];
  const peersOf = (node: LiveNode): LiveNode[] =>
    nodes.filter((one) => one.role === node.role && isMetal(one) === isMetal(node));
  // An address that two nodes have, like that of a service on their loopback, does not identify either of them.
  const isSharable = (change: ValueChange): boolean =>
    !namesOneNode(change) || nodes.flatMap(networkOf).filter((one) => isDeepStrictEqual(one, change)).length > 1;
  const isAlike = (node: LiveNode): boolean =>
    peersOf(node).every(
      (one) => networkOf(one).every(isSharable) && isDeepStrictEqual(networkOf(one), networkOf(node)),
    );
  const isForWorkers = nodes.flatMap(networkOf).every((one) => fitsWorker(one) || isOfVip(one));
  const alone = new Set(nodes.filter((node) => !isAlike(node)));
  for (;;) {
    const owners = byOwner(changes, {
      ...rules,
      isOwn: (change, node) => (isOfNetwork(change) ? alone.has(node) : rules.isOwn(change, node)),
      fitsWorker: (change) => rules.fitsWorker(change) && (isForWorkers || !isOfNetwork(change)),
    });
    const hasOwnPart = (node: LiveNode): boolean =>
      owners.get(`node ${node.name}`)?.some((one) => isNeverMerged(one) || (isOfNetwork(one) && !isOfVip(one))) ===
        true || owners.get(`variant ${rules.variantOf?.(node)}`)?.some(isNeverMerged) === true;
    const partly = nodes.filter((node) => !alone.has(node) && hasOwnPart(node));
    if (partly.length === 0) return withWholeEntries(owners);
    for (const node of partly.flatMap(peersOf)) alone.add(node);
  }
}

/** Talos merges the entries of two patches that select the same NIC, except if their selector has `physical`. */
function isNeverMerged({ nic }: ValueChange): boolean {
  return 'physical' in mapping(nic?.['deviceSelector']);
}

/** If all nodes share the address of such an entry, and the control planes add the VIP, each role gets the whole entry. */
function withWholeEntries(owners: Map<Owner, ValueChange[]>): Map<Owner, ValueChange[]> {
  const roles = ['controlplane', 'worker'] as const;
  const ofRoles = roles.flatMap((role) => owners.get(role) ?? []);
  const isSplit = (change: ValueChange): boolean =>
    isNeverMerged(change) && ofRoles.some(({ nic }) => isDeepStrictEqual(nic, change.nic));
  const ofCluster = owners.get('cluster') ?? [];
  if (!ofCluster.some(isSplit)) return owners;
  const whole = new Map(owners).set(
    'cluster',
    ofCluster.filter((change) => !isSplit(change)),
  );
  for (const role of roles) whole.set(role, [...ofCluster.filter(isSplit), ...(owners.get(role) ?? [])]);
  return new Map([...whole].filter(([, own]) => own.length > 0));
}

function namesOneNode({ name, document, nic, path, live }: ValueChange): boolean {
  return OF_ONE_NODE.test(JSON.stringify([name, document, nic, { [path.at(-1) ?? '']: live }]));
}
