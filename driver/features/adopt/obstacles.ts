import { X509Certificate } from 'node:crypto';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { mainDocument } from '@prox-ops/operations/talosForm/mainDocument';
import semver from 'semver';
import { isGoodForQuorum } from '../../../config/nodes/conditions';
import { valueAt } from '../../../config/reading/values';
import { isSupportedKubernetes } from '../../../config/releases/versions';
import { dnsLabel } from '../../../config/shapes/scalars';
import type { LiveNode } from './liveCluster';
import { omniOnNodes, type OmniEvidence } from './omni';
import { mostCommon } from './properties';

type Node = Pick<LiveNode, 'name' | 'role' | 'ready' | 'talos' | 'kubernetes'> & OmniEvidence;

/** What the owner must change in the cluster before an adoption. `inspect` sees all of it, too. */
export function obstaclesOf(nodes: Node[]): string[] {
  const omni = omniOnNodes(nodes);
  // The other repairs would be in vain.
  if (omni !== undefined) return [omni];
  const controlPlanes = nodes.filter(({ role }) => role === 'controlplane').length;
  const byRelease = Map.groupBy(nodes, ({ talos }) => talos);
  const obstacles = [
    ...nodes.map(({ name, ready }) => !ready && `The node ${name} is not Ready. Repair it first.`),
    ...nodes.map(
      ({ name }) =>
        !dnsLabel.safeParse(name).success &&
        `A stack file cannot have a node named ${name}, because it allows only lower-case letters, digits and hyphens. Rename the node first.`,
    ),
    !isGoodForQuorum(controlPlanes) &&
      `The cluster has ${counted(controlPlanes, 'control plane')}, but etcd needs an odd number to keep a majority. Add or remove one with talosctl first.`,
    ...new Set(nodes.map(unsupportedRelease)),
    nodes.some(hasPostQuantumCa) &&
      "prox-ops could configure no new node, because Pulumi's provider for Talos cannot use the cluster's post-quantum CA. Replace that CA first: talosctl rotate-ca --with-pqc=false --kubernetes=false --dry-run=false",
    byRelease.size > 2 &&
      `The nodes run Talos ${named([...byRelease.keys()])}, but a stack has at most two releases. Upgrade the oldest nodes first.`,
    ...[...byRelease.values()].flatMap(otherKubelets),
  ];
  return obstacles.filter((one) => one !== false);
}

function hasPostQuantumCa({ documents = [] }: Node): boolean {
  const pem = Buffer.from(String(valueAt(mainDocument(documents), ['machine', 'ca', 'crt'])), 'base64');
  return orUndefined(() => new X509Certificate(pem).publicKey.asymmetricKeyType)?.startsWith('ml-dsa') === true;
}

function unsupportedRelease({ talos, kubernetes }: Node): string | false {
  const verdict = semver.valid(talos) && semver.valid(kubernetes) && isSupportedKubernetes(talos, kubernetes);
  if (!verdict || verdict.ok) return false;
  return `The nodes run ${verdict.found}, but prox-ops needs ${verdict.expected}. Upgrade an older cluster with talosctl first.`;
}

function otherKubelets(nodes: Node[]): string[] {
  const usual = mostCommon(nodes.map(({ kubernetes }) => kubernetes));
  return nodes
    .filter(({ kubernetes }) => kubernetes !== usual)
    .map(
      ({ name, kubernetes }) =>
        `${name} runs the kubelet ${kubernetes}, but the other nodes with its Talos release run ${usual}. Finish the upgrade of Kubernetes first.`,
    );
}
