import { hasEnded } from '@prox-ops/operations/clients/podLife';
import { namespacedName } from '@prox-ops/operations/clients/kubernetesObjects';
import { mountsNfs } from '@prox-ops/operations/preflight/rules/pods/volumeServers';
import type { KubernetesState } from '@prox-ops/operations/preflight/snapshot';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { isTalosAtLeast } from '@prox-ops/operations/runtime/talosRelease';
import { named } from '@prox-ops/operations/runtime/words';
import { CONTROL_PLANE } from '@prox-ops/operations/talosForm/places';
import { type PatchedMachine, patchedMachines } from '../../../config/failures/machine';
import { listOf, valueAt } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import type { PlannedNode } from '../rollPlan';

/** The first minor release of Talos whose kernel has the NFS client as a module. */
const AS_MODULE = 16;

/** Blocks the upgrade that takes the NFS client from a node, while pods of the cluster need one. A drain moves them anywhere. */
export function nfsClientFindings(
  config: StackConfig,
  nodes: Pick<PlannedNode, 'name' | 'from' | 'to'>[],
  cluster: Pick<KubernetesState, 'nodes' | 'pods' | 'claims' | 'volumes'>,
): Finding[] {
  const upgraded = nodes.filter(
    ({ from, to }) => from !== undefined && !isTalosAtLeast(from, AS_MODULE) && isTalosAtLeast(to, AS_MODULE),
  );
  if (upgraded.length === 0) return [];
  const clients = cluster.pods.filter((pod) => !hasEnded(pod) && mountsNfs(pod, cluster));
  const withClient = new Set(patchedMachines(config).flatMap((one) => (loadsNfs(one) ? one.node.name : [])));
  const mayRunClient = (node: string): boolean =>
    config.nodes[node]?.role === 'worker' ||
    clients.some(({ spec }) => spec?.nodeName === node) ||
    !cluster.nodes
      .find(({ metadata }) => metadata?.name === node)
      ?.spec?.taints?.some(({ key }) => key === CONTROL_PLANE);
  return upgraded
    .filter(({ name }) => clients.length > 0 && !withClient.has(name) && mayRunClient(name))
    .map(({ name: node, to }) =>
      findingsAbout('version').blocker('kernel-module-missing', {
        node,
        object: 'module nfs',
        message: `${named(clients.map(namespacedName))} could not mount NFS volumes on ${node}, because Talos ${to} loads its NFS client only if the machine configuration asks for it.`,
        next: person('Add this patch to talos.patches.cluster: { machine: { kernel: { modules: [{ name: nfs }] } } }'),
      }),
    );
}

/** Talos also loads it for its own NFS volumes, and for a kubelet whose image has the programs for NFS. */
function loadsNfs({ documents, setting }: PatchedMachine): boolean {
  return (
    listOf(setting('machine.kernel.modules')).some((module) => /^nfs(v\d)?$/.test(String(valueAt(module, ['name'])))) ||
    documents.some(({ kind, filesystemType }) => kind === 'ExternalVolumeConfig' && filesystemType === 'nfs') ||
    /-fat(@|$)/.test(String(setting('machine.kubelet.image')))
  );
}
