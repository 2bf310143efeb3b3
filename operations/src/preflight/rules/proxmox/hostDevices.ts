import type { ProxmoxSite } from '../../../clients/proxmox/inventory.js';
import type { MappingKind } from '../../../clients/proxmox/reads.js';
import { type Step, successorOf } from '../../../step/step.js';
import { optionFamily } from '../../../vmOptions/optionTable.js';
import type { VmOptions } from '../../../vmOptions/vmOptions.js';
import { findingsAbout, type Finding } from '../../../runtime/findings/finding.js';
import { refuseBlockers } from '../../../runtime/findings/refusal.js';
import { type WithAction, effectsOf, nextVmOf } from '../../../runtime/contract/nodeChange.js';
import type { NodeChange, WantedVm } from '../../request.js';
import { ended } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';

const { blocker, warning } = findingsAbout('proxmox');

export type VmDevices = Pick<NodeChange, 'name' | 'host'> &
  Pick<WantedVm, 'pci' | 'pool'> &
  Partial<Pick<WantedVm, 'usb' | 'directories' | 'mtus'>> &
  Partial<WithAction>;

/** Mappings, devices, pools and MTUs without which Proxmox does not create or start the new VM. */
export function missingDevices(site: ProxmoxSite, vm: VmDevices): Finding[] {
  return [
    ...missingMappings(site, 'pci', site.mappings, vm.pci, vm),
    ...missingMappings(site, 'usb', site.usbMappings, vm.usb ?? [], vm),
    ...missingMappings(site, 'dir', site.directoryMappings, vm.directories ?? [], vm),
    ...missingPool(site, vm),
    ...smallBridges(site, vm),
  ];
}

/**
 * Call before a VM is deleted or shut down. A running VM survives the loss of a device, but Proxmox starts none without it.
 * @param next the options with which it will start. @throws Refusal.
 */
export async function refuseAbsentDevices(
  step: Step,
  next: VmOptions = nextVmOf(step.ctx.change)?.devices?.next ?? {},
): Promise<void> {
  const mapped = (kind: string, part: string): string[] =>
    Object.entries(next).flatMap(([option, parts]) => (optionFamily(option) === kind ? (parts[part] ?? []) : []));
  const pci = mapped('hostpciN', 'mapping');
  const usb = mapped('usbN', 'mapping');
  const directories = mapped('virtiofsN', 'dirid');
  if (pci.length + usb.length + directories.length === 0) return;
  const { name, host } = successorOf(step);
  const findings = missingDevices(await step.session.proxmox.site(), { name, host, pci, usb, directories });
  refuseBlockers(findings, { next: 'retry' });
}

const KINDS: Record<MappingKind, string> = { pci: 'PCI', usb: 'USB', dir: 'directory' };

function missingMappings(
  { hosts }: ProxmoxSite,
  kind: MappingKind,
  mappings: ProxmoxSite['mappings'],
  wanted: string[],
  vm: VmDevices,
): Finding[] {
  const { name: node, host = '' } = vm;
  if (!mappings) return [];
  return wanted.flatMap((name) => {
    const about = { node, object: `${KINDS[kind]} mapping ${name}` };
    if (!mappings.get(name)?.includes(host))
      return blocker('mapping-missing', {
        ...about,
        message: `The VM of ${node} could not start, because ${mappings.has(name) ? `the ${about.object} has no device on ${host}` : `Proxmox has no ${about.object}`}.`,
        next: person(`Create the mapping for ${host} in Proxmox (Datacenter, Resource Mappings).`),
      });
    const found = hosts.find((one) => one.name === host)?.brokenMappings?.[`${kind}/${name}`];
    if (found === undefined) return [];
    // A reboot of Talos does not stop the VM.
    const { vm: fate, boot } = effectsOf({ action: vm.action ?? 'replace' });
    const keepsPower = fate === 'kept' && boot !== 'power cycle';
    return (keepsPower ? warning : blocker)('mapped-device-unusable', {
      ...about,
      message: `Once the VM of ${node} is off, Proxmox cannot start it again, because the device of the ${about.object} is not usable on ${host}: ${ended(found)}`,
      next: person(
        `Connect the device, correct the mapping (Datacenter, Resource Mappings), or remove ${name} from ${node} in the stack file.`,
      ),
    });
  });
}

function missingPool({ pools }: ProxmoxSite, { name: node, pool }: VmDevices): Finding[] {
  if (pool === undefined || !pools || pools.includes(pool)) return [];
  return [
    blocker('pool-missing', {
      node,
      object: `pool ${pool}`,
      message: `The VM of ${node} could not be created, because the pool ${pool} does not exist, or the API token may not see it.`,
      next: person(`Create it on a Proxmox host: pveum pool add ${pool}`),
    }),
  ];
}

function smallBridges({ hosts }: ProxmoxSite, { name: node, host, mtus = [] }: VmDevices): Finding[] {
  const known = hosts.find(({ name }) => name === host)?.mtus ?? {};
  return mtus
    .filter(({ bridge, mtu }) => mtu > (known[bridge] ?? Infinity))
    .map(({ bridge, mtu }) =>
      blocker('bridge-mtu-too-small', {
        node,
        object: `bridge ${bridge} on ${host}`,
        expected: `an MTU of at least ${mtu}, or the new VM cannot start`,
        found: String(known[bridge]),
        message: `The new VM of ${node} could not start, because it needs an MTU of ${mtu}, and the bridge ${bridge} on ${host} has ${known[bridge]}.`,
        next: person('Set the MTU of the bridge in Proxmox (System, Network), or a smaller one in the stack file.'),
      }),
    );
}
