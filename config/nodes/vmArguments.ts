import type { NodeConfig, StackConfig } from '../schema';
import type { VmArguments } from '../shapes/vm';
import { isMapping, type Mapping } from '../reading/values';

/** The provider arguments of a node: those of all VMs, then of its role, then its own. A later list replaces an earlier one. */
export function vmArgumentsOf(
  { proxmox, roles }: Pick<StackConfig, 'proxmox' | 'roles'>,
  node: Pick<NodeConfig, 'role' | 'vm' | 'metal'>,
): VmArguments {
  if (node.metal) return {};
  return [proxmox.vm, roles[node.role].vm, node.vm].reduce<Mapping>((all, more) => merged(all, more ?? {}), {});
}

/** With sorted keys, so that a digest does not depend on their order in the stack file. */
function merged(earlier: Mapping, later: Mapping): Mapping {
  const entries = Object.keys({ ...earlier, ...later })
    .sort()
    .map((key): [string, unknown] => {
      const [old, now = old] = [earlier[key], later[key]];
      return [key, isMapping(now) ? merged(isMapping(old) ? old : {}, now) : now];
    });
  return Object.fromEntries(entries);
}

export function systemDiskSlot(vm: VmArguments): string {
  return vm.disks?.system?.interface ?? 'scsi0';
}

/**
 * The value of `machine.install.disk`. Linux may give this name to a data disk, which does no harm: a machine that boots
 * from the image is never installed, and an upgrade finds the real system disk.
 */
export function installDisk(vm: VmArguments): string {
  return systemDiskSlot(vm) === 'virtio0' ? '/dev/vda' : '/dev/sda';
}

type Machines = Pick<StackConfig, 'proxmox' | 'roles' | 'nodes'>;
type Template = Pick<NodeConfig, 'host' | 'variant'>;

/** The arguments of the nodes that are cloned from a template. */
function ofClones(config: Machines, { host, variant }: Template): VmArguments[] {
  const nodes = Object.values(config.nodes).filter((one) => one.host === host && one.variant === variant);
  return nodes.map((node) => vmArgumentsOf(config, node));
}

/** A clone keeps the bus of its template's disk, so the template has that of its nodes. */
export function templateDiskSlot(config: Machines, template: Template): string {
  return systemDiskSlot(ofClones(config, template)[0] ?? {});
}

/**
 * The provider does not send its own default, virtio-scsi-pci, to a clone. So the template has it if one of its nodes asks
 * for it. The other controller is always sent.
 */
export function templateScsiHardware(config: Machines, template: Template): string {
  const needsDefault = ofClones(config, template).some(({ scsiHardware }) => scsiHardware === 'virtio-scsi-pci');
  return needsDefault ? 'virtio-scsi-pci' : 'virtio-scsi-single';
}
