import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import type { GitOpsTool } from '@prox-ops/operations/addOns/firstGitOps';
import type { IdRules } from '@prox-ops/operations/clients/proxmox/ids';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import { freeRegion } from '../../../config/nodes/topology';
import { newestContract } from '../../../config/releases/contract';
import type { Release } from '../../../config/schema';
import { Blocked } from '../../run/exit';
import { addressRange } from './addresses';
import { CONTROL_PLANE_MEMORY, type Placement } from './placement';
import type { NodeNetwork } from './facts';
import { oneLine } from '../../plan/machines/shown';
import type { Storages } from './storages';

const TRIM = `
        # Each week, Talos returns the space of deleted files to a thin storage.
        - { apiVersion: v1alpha1, kind: FilesystemTrimConfig, interval: 168h }`;

/** Everything that a new stack file needs. */
export interface NewStack {
  name: string;
  endpoint: string;
  /** PEM. */
  certificate: string | undefined;
  network: NodeNetwork;
  nameservers: string[];
  /** The VIP, followed by the nodes. */
  firstAddress: string;
  usedIds: ReadonlySet<number>;
  idRules: IdRules | undefined;
  storages: Storages;
  placement: Placement;
  release: Release;
  cni: 'flannel' | 'cilium';
  imageFactory: string | undefined;
  gitops: { tool: GitOpsTool; repository: string; path: string } | undefined;
}

/** The new stack file, with comments. */
export function newStackText(stack: NewStack): string {
  const { name, endpoint, certificate, network, storages, placement, release, cni, imageFactory } = stack;
  const { hosts, disks, images } = storages;
  const ids = chooseIds(stack);
  const { disk } = placement;
  const [vip = '', ...addresses] = addressRange(stack.firstAddress, countOf(placement) + 1);
  return `# yaml-language-server: $schema=${packagePath('config/schemas/stack.schema.json')}
# Created by \`prox-ops init\`. The hosts are as Proxmox reported them. Edit it as you like, then run: npx prox-ops up
# ${packagePath('docs/config-changes.md')} says what each change does to running nodes.
config:
  prox-ops:cluster:
    name: ${oneLine(name)}
    # The address of the Kubernetes API, which moves between the control planes.
    vip: ${vip}
    subnet: ${network.subnet}
    gateway: ${network.gateway}
${network.vlan === undefined ? '' : `    vlan: ${network.vlan}\n`}    nameservers: [${stack.nameservers.join(', ')}]
    timeServers: [time.cloudflare.com]
    # The pod network. Change it before the first build: ${packagePath('docs/gitops.md#the-pod-network')}.
    cni: ${cni}
${cni === 'cilium' ? CILIUM : ''}${gitopsText(stack.gitops)}  prox-ops:proxmox:
    endpoint: ${endpoint}
${certificateText(certificate)}    # Template ids depend on the order of this list: add new hosts at the end.
    hosts:
${hosts.map(hostText).join('\n')}
    bridge: ${network.bridge}
    storage: ${disks}
    dataStorage: ${disks}
    # A backup job of Proxmox for a node's VM includes its data disks.
    backupDataDisks: true
    imageStorage: ${images}
    # Kubernetes gets this region, and each node's host as its zone, so that it can keep copies on different hosts.
    region: ${oneLine(
      freeRegion(
        name,
        hosts.map((host) => host.name),
      ),
    )}
    # First VM id of the templates of each release slot, with two ids per host.
    templateIds: { a: ${ids.templates[0]}, b: ${ids.templates[1]} }
    # Talos' guide for Proxmox advises this controller. With virtio-scsi-single, the first boot hangs on some hosts.
    vm: { scsiHardware: virtio-scsi-pci }
  prox-ops:talos:
    # The form of the machine configurations. Keep it when you upgrade Talos.
    contract: ${newestContract(release.talos)}
${imageFactory === undefined ? '' : `    imageFactory: ${imageFactory}\n`}    imageFormat: qcow2
    # System extensions: https://factory.talos.dev lists them.
    extensions:
      standard: [siderolabs/qemu-guest-agent]
      gpu: [siderolabs/qemu-guest-agent]
    patches:
      cluster:${readsNewForm(release.talos) ? TRIM : ' []'}
  # Nodes run the active slot. \`npx prox-ops release VERSION\` puts another release into the other one.
  prox-ops:releases:
    active: a
    a: { talos: ${release.talos}, kubernetes: ${release.kubernetes} }
  # Memory in MiB, disks in GiB.
  prox-ops:roles:
    controlplane: { cores: ${placement.controlPlaneCores}, memory: ${CONTROL_PLANE_MEMORY}, disk: ${disk} }
    worker: { cores: ${placement.workerCores}, memory: ${placement.workerMemory}, disk: ${disk} }
  # To add a node, add a line, and run \`npx prox-ops up\`.
  prox-ops:nodes:
${nodeLines(stack, ids.first, addresses).join('\n')}
`;
}

const CILIUM = `  # The first build installs this Cilium. After that it belongs to Flux or Argo CD: ${packagePath('docs/gitops.md#the-pod-network')}.
  prox-ops:cilium:
    chart: oci://quay.io/cilium/charts/cilium
    version: 1.20.1
    values: cilium.yaml
`;

function gitopsText(gitops: NewStack['gitops']): string {
  if (!gitops) return '';
  return `  # The first build installs the applications in this folder. After that this belongs to you: ${packagePath('docs/gitops.md')}.
  prox-ops:gitops:
    tool: ${gitops.tool}
    repository: ${oneLine(gitops.repository)}
    branch: main
    path: ${oneLine(gitops.path)}
`;
}

function countOf({ controlPlanes, workers }: Placement): number {
  return controlPlanes.length + workers.length;
}

function certificateText(pem: string | undefined): string {
  if (pem === undefined) return '';
  const lines = pem.trim().split('\n');
  return `    # You have confirmed its fingerprint. It is not a secret.\n    certificate: |\n${lines.map((line) => `      ${line}\n`).join('')}`;
}

function hostText({ name, memory, cores, bridges, storages, pci }: Storages['hosts'][number]): string {
  const devices = pci.length === 0 ? '' : `, pci: [${pci.join(', ')}]`;
  const names = storages.map((one) => one.name).join(', ');
  return `      - { name: ${oneLine(name)}, memory: ${memory}, cores: ${cores}, bridges: [${bridges.join(', ')}], storages: [${names}]${devices} }`;
}

function nodeLines({ name, placement }: NewStack, firstId: number, addresses: string[]): string[] {
  const named = (hosts: string[], role: string, short: string) =>
    hosts.map((host, index) => ({ name: `${name}-${short}-${index + 1}`, role, host }));
  return [...named(placement.controlPlanes, 'controlplane', 'ctrl'), ...named(placement.workers, 'worker', 'work')].map(
    ({ name: node, role, host }, index) =>
      `    ${node}: { role: ${role}, vmId: ${firstId + index}, host: ${oneLine(host)}, address: ${addresses[index]} }`,
  );
}

/** VM ids for nodes that are added later. */
const SPARE_IDS = 40;

/** Free VM ids: a range for the nodes, then one for each template slot. */
function chooseIds({ usedIds, idRules, storages, placement }: NewStack): {
  first: number;
  templates: [number, number];
} {
  const slot = Math.ceil((storages.hosts.length * 2) / 10) * 10;
  const nodes = Math.ceil(countOf(placement) / 10) * 10 + SPARE_IDS;
  const width = nodes + 2 * slot;
  const { lower = 100, upper = 1_000_000 } = idRules ?? {};
  // People number their own guests from 100.
  const start = upper >= 2000 ? Math.max(1000, lower) : lower;
  for (let first = start; first + width <= upper; first += 100)
    if (![...usedIds].some((id) => id >= first && id < first + width))
      return { first: first + 1, templates: [first + nodes, first + nodes + slot] };
  throw new Blocked(
    `The cluster needs ${width} free VM ids in a row, and there are none from ${start} to ${upper - 1}. Widen the range in Proxmox: ` +
      'Datacenter > Options > Next Free VMID Range.',
  );
}
