import { isIP } from 'node:net';
import { inOlderForm } from '@prox-ops/operations/talosForm/olderForm';
import { tracedLayers } from '../machines/machinePatches';
import { patchForRole } from '../machines/newDocuments';
import { linkAddressesIn } from '../machines/nics';
import { patchPaths } from '../reading/expand';
import { mergedDocuments } from '../reading/merged';
import { planCluster, type NodePlan } from '../plan';
import { valueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';

/** A node with its machine configuration after all patches. */
export interface PatchedMachine {
  config: StackConfig;
  node: NodePlan;
  documents: Mapping[];
  /** Those that the stack file and the patches give to its links, without the VIP. */
  addresses: string[];
  /** A value of the v1alpha1 document, like `machine.files`. */
  setting: (path: string) => unknown;
  /** The place in the stack file of the last patch that has this text, in this setting if one is given. */
  placeOf: (text: string, path?: string) => PropertyKey[];
}

/** The defaults of `talosctl gen config` that a rule reads. */
const GENERATED = { machine: { features: { hostDNS: { enabled: true, forwardKubeDNSToHost: true } } } };

export function patchedMachines(config: StackConfig): PatchedMachine[] {
  const paths = patchPaths(config);
  return planCluster(config).nodes.map((node) => {
    const layers = tracedLayers(config, node, '');
    const documents = patchForRole(
      node,
      inOlderForm(mergedDocuments([GENERATED, { machine: { type: node.role } }, ...layers.map(({ patch }) => patch)])),
    );
    const placeOf = (text: string, path?: string): PropertyKey[] => {
      const has = ({ patch }: { patch: object }): boolean =>
        JSON.stringify(valueAt(patch, path?.split('.') ?? []) ?? '').includes(text);
      const ofKey = path === 'machine.kubelet' ? ['talos', 'kubelet', 'extraArgs'] : ['talos', 'patches'];
      return paths.get(layers.findLast(has)?.written ?? {}) ?? ofKey;
    };
    const addresses = addressesOf(node, documents).filter((address) => address !== config.cluster.vip);
    return { config, node, documents, addresses, placeOf, setting: (path) => valueAt(documents[0], path.split('.')) };
  });
}

function addressesOf(node: NodePlan, documents: Mapping[]): string[] {
  const ofNics = node.nics.flatMap(({ address, ipv6 }) => [address ?? [], ipv6 ?? []].flat());
  const patched = linkAddressesIn(documents).map(({ address }) => address);
  return [node.address, ...ofNics.map((cidr) => cidr.replace(/\/.*/, '')), ...patched].filter((one) => isIP(one) !== 0);
}
