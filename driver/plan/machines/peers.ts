import { minBy } from 'es-toolkit/array/minBy';
import { ZONE } from '@prox-ops/operations/clients/topology';
import { vmDifferences } from '@prox-ops/operations/vmOptions/vmDifferences';
import { tracedLayers } from '../../../config/machines/machinePatches';
import { variantExtensions } from '../../../config/nodes/variants';
import { planCluster, type NodePlan } from '../../../config/plan';
import { mergedDocuments } from '../../../config/reading/merged';
import type { Mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import type { MachineDifference } from '../rollPlan';
import { differenceOf } from './configuration';
import { isSetByProxOps, onlyIn, settingChanges } from '@prox-ops/operations/talosForm/valueChanges';
import { oneLine } from './shown';
import { nextOptions } from './vm';

/**
 * How each new node differs from the existing node that is most like it. No rule can know which settings of a node are meant for
 * the next one, so the owner sees them before the VM is made.
 * @param config with its plaintexts. @param encrypted the values that the stack file has as secrets.
 */
export function differencesFromPeers(
  config: StackConfig,
  added: string[],
  joined: string[],
  encrypted: string[],
): MachineDifference[] {
  const { nodes } = planCluster(config);
  const existing = nodes.filter(({ name }) => joined.includes(name) && !added.includes(name));
  return nodes
    .filter(({ name }) => added.includes(name))
    .flatMap((node) => {
      const alike = existing.filter(({ metal }) => !metal === !node.metal);
      const ofRole = alike.filter(({ role }) => role === node.role);
      const compared = (ofRole.length > 0 ? ofRole : alike).map((peer) => compare(config, node, peer, encrypted));
      return minBy(compared, ({ length }) => length) ?? [];
    });
}

function compare(config: StackConfig, node: NodePlan, peer: NodePlan, encrypted: string[]): MachineDifference[] {
  const twin = withIdentityOf(node, peer);
  const documents = (one: NodePlan): Mapping[] =>
    mergedDocuments(tracedLayers(config, one, '').map(({ patch }) => patch));
  const settings = settingChanges(documents(twin), documents(node))
    .filter((change) => !isSetByProxOps(change) && (node.role === peer.role || !change.name.startsWith('cluster.')))
    .map((change) => differenceOf(node.name, change, encrypted));
  const options = node.metal ? [] : vmDifferences(nextOptions(config, twin), nextOptions(config, node));
  const unmanaged = (config.nodes[peer.name]?.unmanaged ?? []).map((setting) => ({
    setting,
    live: 'unmanaged',
    next: undefined,
  }));
  const [theirs, own] = [variantExtensions(config, peer.variant), variantExtensions(config, node.variant)];
  const hasSameExtensions = onlyIn(theirs, own).length + onlyIn(own, theirs).length === 0;
  const image = hasSameExtensions ? [] : [{ setting: 'extensions', live: oneLine(theirs), next: oneLine(own) }];
  const parts = { vm: [...options, ...unmanaged], image, configuration: settings };
  return (['vm', 'image', 'configuration'] as const).flatMap((of) =>
    parts[of].map(({ setting, live, next }) => ({ node: node.name, peer: peer.name, of, setting, live, next })),
  );
}

/** The peer in the place of the new node, so that what identifies a node or follows from its host is no difference. */
function withIdentityOf(node: NodePlan, peer: NodePlan): NodePlan {
  const { name, vmName = name, host, address, uuid, storage } = node;
  const further = peer.nics
    .slice(1)
    .map((nic) => node.nics.slice(1).find(({ network }) => network === nic.network) ?? nic);
  const nics = [...node.nics.slice(0, 1), ...further];
  const labels = { ...peer.labels, ...(peer.labels[ZONE] === peer.host && { [ZONE]: host }) };
  return { ...peer, name, vmName, host, address, uuid, storage, nics, labels };
}
