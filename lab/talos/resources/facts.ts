import { staticPodsOf } from '../../kubernetes/static-pods.js';
import { talosManifests } from '../../kubernetes/workloads/system.js';
import type { Boot } from '../context.js';
import { extensionVersion } from '../factory/releases.js';
import { nicNames } from '../kernel-args.js';
import { kernelParamStatuses } from '../kernel-params.js';
import type { MachineStatus } from '../status.js';
import type { Facts } from './content.js';

/** Collects the current data for a machine's resources. */
export function resourceFacts(boot: Boot, status: MachineStatus): Facts {
  const { configuration, guest, system, fleet, services } = boot;
  const { hardware } = guest;
  const isMissing = fleet.world.faults.has('data-disk-missing', guest.node);
  const names = fleet.images.extensionsOf(system.schematic);
  const { defined } = boot.node.staticPods;
  const vip = fleet.vip.holder === guest.node ? (configuration?.virtualAddresses ?? []) : [];
  return {
    status,
    hostname: guest.node,
    ...(configuration ? { nodename: guest.node, role: configuration.role, configuration: configuration.text } : {}),
    ...(boot.persisted && { persisted: boot.persisted.text }),
    kernelParams: kernelParamStatuses(configuration),
    configured: configuration?.addresses ?? {},
    vip: vip.map((address) => `${address}/${address.includes(':') ? 128 : 32}`),
    ...networkInUse(boot),
    staticPods: defined ? staticPodsOf(defined.revision) : {},
    staticPodStatuses: boot.node.staticPods.statuses,
    manifests: configuration?.role === 'controlplane' ? talosManifests(configuration.clusterPki) : {},
    talosVersion: system.version,
    schematic: system.schematic,
    schematicText: system.fromImager ? undefined : fleet.images.textOf(system.schematic),
    platform: system.platform ?? 'nocloud',
    secureBoot: system.secureBoot === true && hardware.uefi === true,
    nicNames: nicNames(boot),
    extensions: names.map((name) => ({ name, version: extensionVersion(name, system.version) ?? system.version })),
    hardware: isMissing ? { ...hardware, disks: hardware.disks.slice(0, 1) } : hardware,
    opened: boot.volumes.statuses,
    services: services.list(),
    etcd: configuration?.role === 'controlplane' ? (boot.etcd ?? boot.firstStart).membership : undefined,
    members: configuration ? fleet.discovery.members(configuration.clusterId) : [],
  };
}

/** The lab's DHCP server names no gateway and no name server, and cloud-init is left to the VM's options. */
function networkInUse({ configuration, disk, guest }: Boot): Pick<Facts, 'fixed' | 'gateways' | 'nameservers'> {
  const { dashboard } = disk;
  const { address = '', gateway } = guest.hardware.ipConfigs[0] ?? {};
  const isConfigured = configuration?.linkAddresses.includes(guest.address) === true;
  const layer = isConfigured ? 'configuration' : (dashboard ?? gateway) ? 'platform' : undefined;
  return {
    fixed: layer ? { [address]: { address, layer } } : {},
    gateways: [...(configuration?.gateways ?? []), dashboard?.gateway ?? gateway ?? []].flat(),
    nameservers: configuration?.nameservers.length ? configuration.nameservers : [dashboard?.nameserver ?? []].flat(),
  };
}
