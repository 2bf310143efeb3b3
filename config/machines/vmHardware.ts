import type { VmAwaitingDisk } from '@prox-ops/operations/vm/diskCopy';
import type { VmNeeds } from '@prox-ops/operations/runtime/contract/contract';
import type { VmLegacyArgs } from '@muhlba91/pulumi-proxmoxve';
import { keyOf, serialOf, usualOptions } from '@prox-ops/operations/clients/diskSlots';
import type { Unwrap } from '@pulumi/pulumi';
import { SPEED_LIMITS } from '@prox-ops/operations/vmOptions/optionTable';
import { liveOptions, type VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { omit } from 'es-toolkit/object/omit';
import type { Mapping } from '../reading/values';
import { cloudInitOf } from './cloudInit';
import type { DataDiskPlan } from '../nodes/placement';
import type { NicPlan, NodePlan } from '../plan';
import type { StackConfig } from '../schema';
import { SCRATCH, scratchDisksOf } from '../nodes/scratchDisks';
import { hasGuestAgent } from '../nodes/variants';
import { systemDiskSlot } from '../nodes/vmArguments';

export type VmHardware = Partial<Unwrap<VmLegacyArgs>>;
type Disk = NonNullable<VmHardware['disks']>[number];
type Nic = NonNullable<VmHardware['networkDevices']>[number];

/**
 * Do not wait for the agent: it starts only after the machine is configured, which happens after the VM is created. Each
 * creation and refresh would last until the timeout.
 */
const AGENT = { enabled: true, trim: true, timeout: '5s', waitForIp: { disabled: true } };

/**
 * The devices of a node's VM, as arguments of the provider.
 * @param volumes of its data disks, in their order; see `dataDiskOf`.
 */
export function vmHardware(config: StackConfig, node: NodePlan, volumes: string[] = []): VmHardware {
  const { cores, sockets, memory } = node.hardware;
  const { agent, efiDisk, tpmState, usbs, watchdog, ...vm } = omit(node.vm, ['options']);
  const datastoreId = node.storage;
  // Without the extension in its schematic, each shutdown would wait for an agent that does not exist.
  const hasAgent = hasGuestAgent(config, node.variant);
  return {
    machine: 'q35',
    scsiHardware: 'virtio-scsi-single',
    ...vm,
    bios: node.bios,
    ...(node.bios === 'ovmf' && { efiDisk: { datastoreId, type: '4m', preEnrolledKeys: false, ...efiDisk } }),
    ...(tpmState && { tpmState: { datastoreId, ...tpmState } }),
    ...(watchdog && { watchdog: { enabled: true, ...watchdog } }),
    ...(hasAgent && { agent: { ...AGENT, ...agent } }),
    cpu: { ...vm.cpu, cores, sockets, type: node.cpuType },
    memory: { ...vm.memory, dedicated: memory },
    operatingSystem: { type: 'l26', ...vm.operatingSystem },
    serialDevices: [{ device: 'socket' }],
    vga: { type: 'serial0', ...vm.vga },
    smbios: { ...vm.smbios, uuid: node.uuid },
    networkDevices: node.nics.map((nic, index) => ({ ...vm.networkDevices?.[`net${index}`], ...networkDevice(nic) })),
    disks: [
      systemDiskOf(node),
      ...node.dataDisks.map((disk, index) => dataDiskOf(config, node, disk, volumes[index])),
      ...scratchDisks(node),
    ],
    hostpcis: node.pci.map((mapping, index) => {
      const device = `hostpci${index}`;
      return { device, mapping, pcie: true, rombar: true, ...vm.hostpcis?.[device] };
    }),
    ...(node.usb.length > 0 && { usbs: node.usb.map((mapping, index) => ({ mapping, ...usbs?.[`usb${index}`] })) }),
  };
}

function networkDevice({ bridge, mac, vlan, trunks, mtu }: NicPlan): Nic {
  return {
    bridge,
    macAddress: mac,
    ...(vlan !== undefined && { vlanId: vlan }),
    ...(trunks !== undefined && trunks.length > 0 && { trunks: trunks.join(';') }),
    ...(mtu !== undefined && { mtu }),
  };
}

export function systemDiskOf(node: NodePlan): Disk {
  const { vm, storage, hardware } = node;
  return {
    ...diskAt(systemDiskSlot(vm), node),
    ...withSpeed(vm.disks?.system),
    datastoreId: storage,
    size: hardware.disk,
  };
}

export function nextVmOf(node: NodePlan): VmAwaitingDisk {
  const { name, vmId, host, templateVmId, vm, hardware, storage } = node;
  return { name, vmId, host, templateVmId, disk: { interface: systemDiskSlot(vm), size: hardware.disk, storage } };
}

/** @param volumes of its data disks, in their order. Without them, the storages of these disks are not known. */
export function vmNeedsOf(config: StackConfig, node: NodePlan, volumes?: string[]): VmNeeds {
  const { templateVmId, nics, pool, dataDisks, hardware } = node;
  const { disks = [], efiDisk, tpmState } = vmHardware(config, volumes ? node : { ...node, dataDisks: [] }, volumes);
  const existing = dataDisks.flatMap((disk, index) => (volumes?.[index] ? [[keyOf(disk), volumes[index]]] : []));
  return {
    templateVmId,
    storages: [...new Set([...disks, efiDisk, tpmState].flatMap((disk) => disk?.datastoreId ?? []))],
    bridges: [...new Set(nics.map(({ bridge }) => bridge))],
    cores: hardware.cores * hardware.sockets,
    systemDisk: hardware.disk,
    mtus: nics.flatMap(({ bridge, mtu }) => (mtu === undefined ? [] : [{ bridge, mtu }])),
    ...(pool !== undefined && { pool }),
    volumes: Object.fromEntries(existing) as Record<string, string>,
  };
}

/** @param volume empty, as in a first preview: the VM gets a disk that it owns. */
export function dataDiskOf(
  { proxmox }: StackConfig,
  node: NodePlan,
  { slot, size, storage }: DataDiskPlan,
  volume = '',
): Disk {
  const options = optionsAt(slot, node);
  const disk = { ...options, backup: options.backup ?? proxmox.backupDataDisks, size };
  if (volume === '') return { ...disk, datastoreId: storage };
  const [datastoreId = '', pathInDatastore = ''] = volume.split(/:(.*)/);
  return { serial: serialOf(slot), ...disk, datastoreId, pathInDatastore };
}

export function scratchDisks(node: NodePlan): Disk[] {
  return scratchDisksOf(node).map(({ slot, size, storage }) => {
    return { ...optionsAt(slot, node), size, datastoreId: storage, serial: `${SCRATCH}${slot}` };
  });
}

function optionsAt(slot: number, node: NodePlan): Disk {
  return { ...diskAt(keyOf({ slot }), node), ...withSpeed(node.vm.disks?.[keyOf({ slot })]) };
}

/** The options of a disk, with its limits in the provider's block. */
function withSpeed(options: Mapping = {}): Partial<Disk> {
  const limits = Object.entries(SPEED_LIMITS).filter(([part]) => part in options);
  const speed = Object.fromEntries(limits.map(([part, argument]) => [argument, options[part]]));
  return { ...omit(options, Object.keys(SPEED_LIMITS)), ...(limits.length > 0 && { speed }) };
}

function diskAt(key: string, { vm }: NodePlan): Disk {
  const hasNoThread = key.startsWith('scsi') && vm.scsiHardware === 'virtio-scsi-pci';
  return { interface: key, ...usualOptions(key), ...(hasNoThread && { iothread: false }) };
}

/** Whether the rules of its VM in Proxmox have an effect. */
export function usesFirewall({ vm }: Pick<NodePlan, 'vm'>): boolean {
  return Object.values(vm.networkDevices ?? {}).some(({ firewall }) => firewall === true);
}

/** The arguments of a node's next VM that Proxmox shows as its options. */
export function nextVm(config: StackConfig, node: NodePlan): object {
  const { vmName: name = node.name, tags, onBoot, startup, dataDisks } = node;
  const hardware = vmHardware(
    config,
    node,
    dataDisks.map(({ storage }) => `${storage}:kept`),
  );
  return { ...hardware, name, tags, onBoot, startup, initialization: cloudInitOf(config, node) };
}

/** `vm.options` in the form of a comparison. The provider does not get them, so no state has them. */
export function furtherOptions({ vm, vmId }: NodePlan): VmOptions {
  return liveOptions(vm.options ?? {}, vmId);
}
