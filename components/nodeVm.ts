import * as proxmox from '@muhlba91/pulumi-proxmoxve';
import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import { AWAITS_DISK } from '@prox-ops/operations/vm/diskCopy';
import type * as pulumi from '@pulumi/pulumi';
import { hasSecureBoot } from '../config/nodes/images';
import { scratchDisksOf } from '../config/nodes/scratchDisks';
import { describeMachine, type NodePlan, targetOf } from '../config/plan';
import { VM_PROPERTIES } from '../config/planner/vmProperties';
import type { StackConfig } from '../config/schema';
import { cloudInitOf } from '../config/machines/cloudInit';
import { bootConfiguration } from '../config/nodes/bootConfiguration';
import { dataDiskOf, scratchDisks, systemDiskOf, vmHardware } from '../config/machines/vmHardware';
import { OPTION_KINDS, propertyWith, SPEED_LIMITS } from '@prox-ops/operations/vmOptions/optionTable';
import { withOwnershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import type { DoomedVm } from '@prox-ops/operations/deletion/doomed';
import { runContext, type RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import { CONFIGURATION_INPUTS } from './configurationInputs';

/**
 * Deletes only the VM or template. By default, the provider also deletes all unreferenced disk images with the VM's id, on
 * all storages. On a storage that is shared with another Proxmox cluster, these can be disks of that cluster. It also removes
 * the id from backup jobs, although the next VM gets the same id.
 */
export const DELETES_ONLY_ITSELF = { deleteUnreferencedDisksOnDestroy: false, purgeOnDestroy: false };

const HARDWARE = [...Object.keys(OPTION_KINDS), 'tags', 'ipconfig0'].map(propertyWith);

/** A linked clone is always on its template's storage. Proxmox refuses the request if it names a storage. */
const LINKED = { full: false };

/** These matter only when a VM is created, so an existing one may differ in them. A new VM gets them as they are set here. */
const AT_CREATION = [
  // A linked clone must not be replaced for being linked. A new storage still replaces it: `disks[0].datastoreId`.
  'clone.full',
  'clone.datastoreId',
  'cdrom',
  'serialDevices',
  // Other tools configure a machine through cloud-init.
  ...`fileFormat interface metaDataFileId networkDataFileId type upgrade userAccount userDataFileId vendorDataFileId`
    .split(' ')
    .map((key) => `initialization.${key}`),
];

/**
 * Create clones the node's template and starts the clone. Delete removes the VM with its system disk, after the resources of
 * lifecycle/steps.ts have taken the node out of the cluster. A kept data disk stays.
 */
export class NodeVm extends proxmox.VmLegacy {
  constructor(node: NodePlan, args: proxmox.VmLegacyArgs, options: pulumi.CustomResourceOptions) {
    super(`${node.name}-vm`, args, {
      ...options,
      // The next VM has the same id and address.
      deleteBeforeReplace: true,
      replaceOnChanges: replacingPaths(node),
      ignoreChanges: [...ignoredPaths(node), ...ignoredTags(node.vmId)],
    });
  }
}

/**
 * Inputs of a node's VM.
 * @param volumes of its data disks, in their order. Empty, or in a first preview: the VM gets a data disk that is deleted with it.
 */
export function nodeVmArgs(
  config: StackConfig,
  node: NodePlan,
  schematic: pulumi.Output<string>,
  volumes: pulumi.Output<string>[] = [],
): proxmox.VmLegacyArgs {
  const { storage } = node;
  // Each disk is its own output, so that a preview knows the others.
  const dataDisks = node.dataDisks.map(
    (disk, index) =>
      volumes[index]?.apply((volume) => dataDiskOf(config, node, disk, volume)) ?? dataDiskOf(config, node, disk),
  );
  const args: proxmox.VmLegacyArgs = {
    // First, so that no argument of the stack file can override what follows.
    ...vmHardware(config, node),
    disks: [systemDiskOf(node), ...dataDisks, ...scratchDisks(node)],
    ...(node.pool !== undefined && { poolId: node.pool }),
    vmId: node.vmId,
    name: node.vmName ?? node.name,
    nodeName: node.host,
    // A VM that was migrated manually is migrated back. Without this it would be replaced.
    migrate: true,
    description: nodeDescription(config, node, schematic),
    tags: node.awaitsDisk ? [...node.tags, AWAITS_DISK].sort() : node.tags,
    // Only one attempt: a second one treats "already exists" as success, and would take over the VM of someone else.
    clone: { vmId: node.templateVmId, retries: 1, ...(node.linked ? LINKED : { full: true, datastoreId: storage }) },
    // Proxmox appends this drive to the template's boot order. Do not set a boot order here: which of the two wins would be
    // random, and a difference would replace the VM.
    cdrom: { fileId: 'none', interface: 'ide3' },
    onBoot: node.onBoot,
    started: !node.awaitsDisk,
    startup: node.startup,
    // Proxmox stops a protected VM before it refuses to delete it.
    protection: false,
    // The node has already left the cluster, and a shutdown would wait for an agent that no longer answers.
    stopOnDestroy: true,
    ...DELETES_ONLY_ITSELF,
    // The provider would restart the VM without a drain.
    rebootAfterUpdate: false,
    // Gives the machine its address in maintenance mode too, so that it is reachable before it is configured.
    initialization: {
      datastoreId: storage,
      ...cloudInitOf(config, node),
    },
  };
  const kept = Object.entries(node.inPlace?.vm ?? {}).map(([key, value]) => [key, value ?? undefined]);
  return { ...args, ...(Object.fromEntries(kept) as object) };
}

/** The tags of a VM or template with its ownership tag, sorted as Proxmox has them. */
export function tagsWithOwnership(
  tags: string[],
  owner: pulumi.Output<string | undefined>,
  vmId: number,
): pulumi.Output<string[]> {
  return owner.apply((hash) => withOwnershipTag(tags, hash, vmId).sort());
}

/** A run leaves the tags of a VM alone until it has given proof for its ownership tag. A new VM gets them. */
export function ignoredTags(vmId: number, { found }: RunContext = runContext()): string[] {
  return found?.unmarked?.includes(vmId) ? ['tags'] : [];
}

/** What the deletion check needs to know about a node's VM. */
export function guardedNode(plan: NodePlan): Omit<DoomedVm, 'vmId'> {
  const { name, vmName = name, role, address, uuid } = targetOf(plan);
  const disks = [systemDiskOf(plan), ...scratchDisks(plan)].map((disk) => disk.interface);
  return { kind: 'node', name: vmName, disks, uuid, node: { name, role, address } };
}

/** The inputs of a node's VM that a person can change in Proxmox. `pulumi refresh` overwrites those in the VM's own entry. */
export function recordedHardware({ tags }: NodePlan, args: proxmox.VmLegacyArgs): pulumi.Inputs {
  const all = Object.entries({ agent: { enabled: false }, watchdog: { enabled: false }, ...args, tags });
  return Object.fromEntries(all.filter(([key]) => HARDWARE.includes(key)));
}

/** When it changes, the VM is replaced. */
export function nodeDescription(
  config: StackConfig,
  node: NodePlan,
  schematic: pulumi.Output<string>,
): pulumi.Output<string> {
  return schematic.apply((id) =>
    describeMachine(node.release, id, bootConfiguration(config, node), hasSecureBoot(config, node.variant)),
  );
}

/**
 * Properties whose change replaces the VM. The description has the releases, the schematic and the digest of the boot
 * configuration. Removing a data disk replaces the VM, because the replicas on it must be evacuated first. A larger disk is
 * resized in place.
 */
export function replacingPaths(node: NodePlan): string[] {
  const { dataDisks, nics, upgraded, inPlace } = node;
  // A node has only one of the two kinds.
  const scratch = scratchDisks(node);
  // The run has chosen to keep the VM, and stops it if that is needed.
  if (inPlace) return [];
  const image = upgraded === true ? [] : ['description'];
  const slotsOf = (path: string): unknown[] => (path.startsWith('disks') ? ['system', ...dataDisks, ...scratch] : nics);
  const paths = [...VM_PROPERTIES.replace, ...VM_PROPERTIES.restart];
  return [
    ...image,
    ...new Set(paths.flatMap((path) => slotsOf(path).map((_, index) => path.replace('*', String(index))))),
    ...ofFurtherDisks(dataDisks, ['pathInDatastore']),
    // Only the serial number shows that the slot had a data disk.
    ...ofFurtherDisks(scratch, ['serial']),
    `disks[${dataDisks.length + scratch.length + 1}]`,
  ];
}

function ofFurtherDisks(disks: unknown[], keys: string[]): string[] {
  return disks.flatMap((_, index) => keys.map((key) => `disks[${index + 1}].${key}`));
}

/**
 * The storages of the small drives that are created next to the system disk. They stay behind if that is moved in Proxmox,
 * which is no reason for a new VM. A new VM gets them as the stack file says.
 */
function besideSystemDisk({ bios, vm }: NodePlan): string[] {
  const drives = ['initialization', bios === 'ovmf' ? 'efiDisk' : [], vm.tpmState ? 'tpmState' : []];
  return drives.flat().map((drive) => `${drive}.datastoreId`);
}

/** Properties for which the provider always reports a difference (pulumi-proxmoxve #664), and those that a VM may keep. */
export function ignoredPaths(node: NodePlan): string[] {
  const { dataDisks, kept, inPlace, keeps = [] } = node;
  const slots = ['system', ...[...dataDisks, ...scratchDisksOf(node)].map(keyOf)];
  // The provider reads a speed only from a disk that has a limit.
  const isLimited = (slot: string): boolean =>
    Object.keys(node.vm.disks?.[slot] ?? {}).some((key) => key in SPEED_LIMITS);
  const speeds = slots.flatMap((slot, index) => [
    ...(isLimited(slot) ? [] : [`disks[${index}].speed`]),
    // DataDiskSize grows a data disk.
    ...(index > 0 && index <= dataDisks.length ? [`disks[${index}].size`] : []),
  ]);
  const template = inPlace?.release ? ['clone.vmId'] : [];
  // A data disk that an adopted VM owns may have been moved. The provider would move it back, which needs a stop.
  const storages = inPlace ? ofFurtherDisks(dataDisks, ['datastoreId']) : [];
  // If the engine keeps the VM after all, it must neither stop nor tag it.
  const ofNewVm = node.awaitsDisk ? ['started', 'tags'] : [];
  const ofVm = keeps.filter((input) => !CONFIGURATION_INPUTS.includes(input));
  const seen = [...speeds, ...storages, ...AT_CREATION, ...template, ...besideSystemDisk(node), ...ofNewVm, ...ofVm];
  // The provider does not support the star, so the other paths are still needed to avoid an update without changes.
  return kept ? ['*', ...seen] : seen;
}
