import { diskHolderName } from '@prox-ops/operations/clients/diskSlots';
import { planCluster, stableUuid, templateName } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { nodeOfResource, splitUrn } from '../../run/urn';
import { DATA_DISK_TYPE, IMAGE_TYPE, VM_TYPE, type StackState } from '../../engine/state/state';
import { placeOf } from '../../../config/nodes/placement';
import { BUILT_IN_VARIANTS, templateId, variantsWithIds } from '../../../config/nodes/variants';
import { ownerIn } from '../../engine/state/owner';

/** What belongs to the stack, according to its file and its state. */
export interface OwnedByStack {
  cluster: string;
  /** See `ownerHash`. */
  owner?: string | undefined;
  /** Names of the nodes in the stack file, with the ids of their VMs. */
  nodes: Map<string, number>;
  /** Ids of VMs and templates in the stack file. */
  planned: Set<number>;
  /** Ids of VMs in the state. The engine deletes these with their disks. */
  inState: Set<number>;
  /** Nodes in the state. They may no longer be in the stack file. */
  nodesInState: Set<string>;
  /** Data disks in the state. One on shared storage outlives a host that is lost with its holder. */
  volumesInState: Set<string>;
  /** Downloaded images in the state, as `host storage:content/name`. */
  filesInState: Set<string>;
  /** Talos releases in the stack file. */
  releases: Set<string>;
  /** All ids that templates of this stack may have, with a function that returns the template's name for a release. */
  templates: Map<number, (talos: string) => string>;
  /** Of all hosts. */
  imageStorages: Set<string>;
  /** Data disks in the stack file or in the state, by the names of their holders. */
  dataDisks: Set<string>;
  /** Shared storages that no other Proxmox cluster uses, according to the operator. */
  exclusive: ReadonlySet<string>;
  /** The SMBIOS UUID that the stack gives to the machine of a node. */
  uuidOf: (node: string) => string;
}

export function ownOf(state: StackState, config: StackConfig, exclusive: readonly string[]): OwnedByStack {
  const { nodes, templates } = planCluster(config);
  const resources = state.resources();
  // What the user's own program has made is no leftover either.
  const ofType = (wanted: string) =>
    state.wholeStack().flatMap(({ type, inputs = {} }) => (type === wanted ? [inputs] : []));
  const names = resources.map(({ urn, parent }) => nodeOfResource(urn, parent));
  const nodesInState = new Set(names.filter((name) => name !== undefined));
  return {
    cluster: config.cluster.name,
    owner: ownerIn(state),
    nodes: new Map(nodes.map(({ name, vmId }) => [name, vmId])),
    planned: new Set([...nodes, ...templates].map(({ vmId }) => vmId)),
    inState: new Set(ofType(VM_TYPE).map(({ vmId }) => Number(vmId))),
    nodesInState,
    volumesInState: new Set([...nodesInState].flatMap((name) => Object.values(state.dataVolumes(name)))),
    filesInState: new Set(ofType(IMAGE_TYPE).map(fileKey)),
    releases: new Set(Object.values(config.releases).flatMap((slot) => (typeof slot === 'object' ? [slot.talos] : []))),
    templates: templateIds(config),
    imageStorages: new Set(config.proxmox.hosts.map(({ name: host }) => placeOf(config, { host }, 'imageStorage'))),
    dataDisks: new Set([
      ...nodes.flatMap(({ name: node, dataDisks }) => dataDisks.map(({ slot }) => diskHolderName({ node, slot }))),
      ...resources.filter(({ type }) => type === DATA_DISK_TYPE).map(({ urn }) => splitUrn(urn).name),
    ]),
    exclusive: new Set(exclusive),
    uuidOf: (node) => stableUuid(`${config.cluster.name}/${node}`),
  };
}

function fileKey({ nodeName, datastoreId, contentType, fileName }: Record<string, unknown>): string {
  return `${String(nodeName)} ${String(datastoreId)}:${String(contentType)}/${String(fileName)}`;
}

/** All combinations of slot, host and variant, because earlier configurations may have used them. */
function templateIds({ proxmox }: StackConfig): OwnedByStack['templates'] {
  const variants = [...BUILT_IN_VARIANTS, ...variantsWithIds(proxmox)];
  const entries = proxmox.hosts.flatMap(({ name: host }) =>
    (['a', 'b'] as const).flatMap((slot) =>
      variants.map((variant): [number, (talos: string) => string] => [
        templateId(proxmox, slot, host, variant),
        (talos) => templateName(talos, variant, host),
      ]),
    ),
  );
  return new Map(entries);
}
