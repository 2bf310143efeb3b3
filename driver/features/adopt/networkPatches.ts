import { isDeepStrictEqual } from 'node:util';
import { hasOwnNetwork, LINK_KIND, networkVariables } from '../../../config/machines/nics';
import type { NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { settingChanges, type ValueChange } from '../../plan/machines/settings';
import type { LiveNode } from './liveCluster';

/** A MAC address, an address of a link or a key, for which there is no variable. */
const OF_ONE_NODE = /([0-9a-f]{2}:){5}[0-9a-f]{2}|enx[0-9a-f]{12}|wireguard|"(address(es)?|cidr)":\[?("[^"]*",)*"[^$]/i;

export function isOfNetwork({ nic, document }: ValueChange): boolean {
  return nic !== undefined || LINK_KIND.test(String(document['kind']));
}

/** If prox-ops does not configure the node's NICs: the same changes with its whole network, and with variables in that. */
export function withSharableNetwork(
  { cluster }: StackConfig,
  plan: NodePlan,
  node: LiveNode,
  changes: ValueChange[],
): ValueChange[] {
  if (!hasOwnNetwork(cluster, plan)) return changes;
  const withVariable = (text: string, [name, value]: [string, string]): string =>
    text.replace(new RegExp(`(?<![\\w:.])${value.replaceAll('.', '\\.')}(?![\\w:.])`, 'g'), () => name);
  const network = JSON.stringify(settingChanges(node.documents, [{}]).filter(isOfNetwork));
  const sharable = JSON.parse([...networkVariables(cluster, plan)].reduce(withVariable, network)) as ValueChange[];
  return [...changes.filter((change) => !isOfNetwork(change)), ...sharable];
}

/**
 * Whether a new node of the same role should get the network of this one. It gets all parts or none, because half a bond would
 * disconnect it. With none, DHCP or cloud-init gives it its address.
 */
export function sharesNetwork(node: LiveNode, all: Map<LiveNode, ValueChange[]>): boolean {
  const networks = [...all].filter(([{ role }]) => role === node.role).map(([, own]) => own.filter(isOfNetwork));
  const isSharable = ({ name, document, nic, path, live }: ValueChange): boolean =>
    !OF_ONE_NODE.test(JSON.stringify([name, document, nic, { [path.at(-1) ?? '']: live }]));
  return networks.every((own) => own.every(isSharable) && isDeepStrictEqual(own, networks[0]));
}
