import type * as proxmox from '@muhlba91/pulumi-proxmoxve';
import * as pulumi from '@pulumi/pulumi';
import { describeMachine, type NicPlan, type NodePlan } from '../config/plan';
import { familyOf } from '../config/ip';
import type { StackConfig } from '../config/schema';
import { bootConfiguration } from '../config/bootConfiguration';

/**
 * Properties that Proxmox changes only while the VM is off. The node is replaced instead, one at a time. An update in place
 * would stop all affected nodes at once, without draining them.
 */
const NEEDS_POWER_OFF = [
  'agent',
  'bios',
  'cpu',
  'efiDisk',
  'hostpcis',
  'initialization',
  'machine',
  'memory',
  'operatingSystem',
  'scsiHardware',
  'serialDevices',
  'smbios',
  'vga',
];

/**
 * Deletes only the VM or template. By default, the provider also deletes all unreferenced disk images with the VM's id, on
 * all storages. On a storage that is shared with another Proxmox cluster, these can be disks of that cluster. It also removes
 * the id from backup jobs, although the next VM gets the same id.
 */
export const DELETES_ONLY_ITSELF = { deleteUnreferencedDisksOnDestroy: false, purgeOnDestroy: false };

/** The machine configuration selects the first NIC by its MAC. A change on a running machine would disconnect it. */
const CUTS_OFF = ['networkDevices[0].bridge', 'networkDevices[0].macAddress', 'networkDevices[0].vlanId'];

/**
 * Inputs of a node's VM.
 * @param dataDisk its volume. Empty, or in a first preview: the VM gets a data disk that is deleted with it.
 */
export function nodeVmArgs(
  config: StackConfig,
  node: NodePlan,
  schematic: pulumi.Output<string>,
  dataDisk?: pulumi.Output<string>,
): proxmox.VmLegacyArgs {
  const { storage, cpuType } = config.proxmox;
  const { cores, sockets, memory } = node.hardware;
  return {
    vmId: node.vmId,
    name: node.found?.vmName ?? node.name,
    nodeName: node.host,
    // A VM that was migrated by hand is migrated back. Without this it would be replaced.
    migrate: true,
    description: nodeDescription(config, node, schematic),
    tags: node.tags,
    // Only one attempt: a second one treats "already exists" as success, and would take over the VM of someone else.
    clone: { vmId: node.templateVmId, full: true, datastoreId: storage, retries: 1 },
    machine: 'q35',
    bios: node.bios,
    ...(node.bios === 'ovmf' && { efiDisk: { datastoreId: storage, type: '4m', preEnrolledKeys: false } }),
    scsiHardware: 'virtio-scsi-single',
    cpu: { cores, sockets, type: cpuType },
    memory: { dedicated: memory },
    operatingSystem: { type: 'l26' },
    serialDevices: [{ device: 'socket' }],
    vga: { type: 'serial0' },
    // Proxmox appends this drive to the template's boot order. Do not set a boot order here: which of the two wins would be
    // random, and a difference would replace the VM.
    cdrom: { fileId: 'none', interface: 'ide3' },
    smbios: { uuid: node.uuid },
    ...(hasAgent(config, node) && { agent: AGENT }),
    onBoot: node.onBoot,
    started: true,
    startup: node.startup,
    // Proxmox stops a protected VM before it refuses to delete it.
    protection: false,
    // The node has already left the cluster, and a shutdown would wait for an agent that no longer answers.
    stopOnDestroy: true,
    ...DELETES_ONLY_ITSELF,
    // Changes that need a reboot replace the node. All others can wait for the next replacement.
    rebootAfterUpdate: false,
    networkDevices: node.nics.map(networkDevice),
    disks: disks(config, node, dataDisk),
    hostpcis: node.pci.map((mapping, index) => ({ device: `hostpci${index}`, mapping, pcie: true, rombar: true })),
    // Gives the machine its address in maintenance mode too, so that it is reachable before it is configured.
    initialization: {
      datastoreId: storage,
      ipConfigs: [firstAddress(config, node)],
    },
  };
}

function firstAddress({ cluster: { dhcp, gateway } }: StackConfig, { nics, address }: NodePlan) {
  if (dhcp) return { ipv4: { address: 'dhcp' } };
  const fixed = { address: nics[0]?.address ?? address, gateway };
  return familyOf(address) === 4 ? { ipv4: fixed } : { ipv6: fixed };
}

/** When it changes, the VM is replaced. */
export function nodeDescription(
  config: StackConfig,
  node: NodePlan,
  schematic: pulumi.Output<string>,
): pulumi.Output<string> {
  return schematic.apply((id) => describeMachine(node.release, id, bootConfiguration(config, node)));
}

/**
 * Properties whose change replaces the VM. The description has the releases, the schematic and the digest of the boot
 * configuration. Removing a data disk replaces the VM, because the replicas on it must be evacuated first. A larger disk is
 * resized in place.
 */
export function replacingPaths({ hardware, found, upgraded }: NodePlan): string[] {
  const image = upgraded === true ? [] : ['description'];
  // An adopted VM has other properties. Only a new release replaces it, and what would disconnect it.
  if (found) return [...image, ...CUTS_OFF];
  const dataDisk =
    hardware.dataDisk === undefined ? ['disks[1]'] : ['disks[1].datastoreId', 'disks[1].pathInDatastore'];
  return [...image, ...NEEDS_POWER_OFF, ...CUTS_OFF, 'disks[0].datastoreId', ...dataDisk];
}

/** Properties for which the provider always reports a difference (pulumi-proxmoxve #664), and those of adopted VMs. */
export function ignoredPaths({ hardware, found, kept }: NodePlan): string[] {
  // DataDiskSize grows the data disk.
  const ofDataDisk = hardware.dataDisk === undefined ? [] : ['disks[1].speed', 'disks[1].size'];
  const speeds = ['disks[0].speed', ...ofDataDisk];
  const seen = [...speeds, ...(found?.keep ?? [])];
  // The provider does not support the star, so the other paths are still needed to avoid an update without changes.
  return kept ? ['*', ...seen] : seen;
}

/**
 * Do not wait for the agent: it starts only after the machine is configured, which happens after the VM is created. Each
 * creation and refresh would last until the timeout.
 */
const AGENT = { enabled: true, trim: true, timeout: '5s', waitForIp: { disabled: true } };

/** Without the extension in its schematic, each shutdown would wait for an agent that does not exist. */
function hasAgent(config: StackConfig, { variant }: NodePlan): boolean {
  return config.talos.extensions[variant].includes('siderolabs/qemu-guest-agent');
}

function networkDevice({ bridge, mac, vlan, trunks }: NicPlan): proxmox.types.input.VmLegacyNetworkDevice {
  return {
    bridge,
    macAddress: mac,
    ...(vlan !== undefined && { vlanId: vlan }),
    ...(trunks !== undefined && trunks.length > 0 && { trunks: trunks.join(';') }),
  };
}

function disks(
  { proxmox: { storage, dataStorage, backupDataDisks = false } }: StackConfig,
  { hardware }: NodePlan,
  dataDisk: pulumi.Output<string> = pulumi.output(''),
) {
  const common = { iothread: true, discard: 'on', ssd: true };
  const system = { interface: 'scsi0', datastoreId: storage, size: hardware.disk, ...common };
  if (hardware.dataDisk === undefined) return [system];
  const data = { interface: 'scsi1', size: hardware.dataDisk, ...common };
  const place = dataDisk.apply((volume) => {
    if (volume === '') return { ...data, datastoreId: dataStorage };
    const [datastoreId = '', pathInDatastore = ''] = volume.split(/:(.*)/);
    return { ...data, datastoreId, pathInDatastore, serial: 'data', backup: backupDataDisks };
  });
  return [system, place];
}
