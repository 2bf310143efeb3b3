import type { HaRule } from '../../../clients/proxmox/haRules.js';
import type { ProxmoxSite } from '../../../clients/proxmox/inventory.js';
import type { Memberships } from '../../../clients/proxmox/memberships.js';
import { optionParts } from '../../../clients/proxmox/options.js';
import { attachedDisks } from '../../../clients/proxmox/vmStorages.js';
import { findingsAbout, type Finding } from '../../../runtime/findings/finding.js';
import { person } from '../../../runtime/findings/ways.js';
import { named } from '../../../runtime/words.js';
import type { NodeHosts } from '../../../storage/hosts.js';

/* What a failover by Proxmox's HA manager would do, or has done. It moves a VM's configuration without checking anything. */

const { warning } = findingsAbout('proxmox');

/** The VM of a node, as Proxmox has it. */
export interface HaVm {
  node: string;
  vmId: number;
  host: string;
  config: Record<string, unknown>;
  memberships: Memberships;
  rules: HaRule[];
}

/** Whether HA starts the VM on another host when its own dies. */
export function failsOver({ ha }: Memberships): boolean {
  return ha !== undefined && ha['state'] !== 'ignored' && ha['state'] !== 'disabled';
}

export function failoverFindings(vm: HaVm, site: ProxmoxSite): Finding[] {
  const { node, vmId, host } = vm;
  const missing = [...localDisks(vm, site), ...localDevices(vm, site)];
  if (missing.length === 0 || !failsOver(vm.memberships) || vm.rules.some((rule) => keepsOn(host, rule, site)))
    return [];
  return [
    warning('ha-failover-fails', {
      node,
      object: `HA resource vm:${vmId}`,
      message: `If ${host} died, Proxmox HA would move ${node} to a host where it cannot run, because only ${host} has ${named(missing)}.`,
      next: person(
        `Use a shared storage, and devices that other hosts have, too. Or take the VM out of HA, on a Proxmox host: ha-manager remove vm:${vmId}`,
      ),
    }),
  ];
}

function keepsOn(host: string, { nodes, affinity, strict, disable, errors }: HaRule, site: ProxmoxSite): boolean {
  if (nodes === undefined || Number(strict) !== 1 || Number(disable) || errors) return false;
  const listed = nodes.split(',').map((one) => one.split(':')[0]);
  const unlisted = site.hosts.map(({ name }) => name).filter((name) => !listed.includes(name));
  return (affinity === 'negative' ? unlisted : listed).every((one) => one === host);
}

/** Replication copies only the ZFS disks that the VM owns, and so no data disk that outlives it. */
function localDisks({ vmId, host, config, memberships }: HaVm, { storages }: ProxmoxSite): string[] {
  const hasJob = memberships.replication?.some(({ disable }) => !Number(disable)) === true;
  return attachedDisks(config, host, storages)
    .filter(({ volume, storage, skipsReplication }) => {
      const isReplicated = hasJob && storage?.kind === 'zfspool' && !skipsReplication && volume.includes(`vm-${vmId}-`);
      return storage?.shared !== true && !isReplicated;
    })
    .map(({ key, storage }) => `its disk ${key}${storage ? ` on ${storage.name}` : ''}`);
}

function localDevices({ host, config }: HaVm, site: ProxmoxSite): string[] {
  const mappings = { hostpci: site.mappings, usb: site.usbMappings, virtiofs: site.directoryMappings };
  return Object.entries(mappings).flatMap(([kind, known]) =>
    Object.keys(config)
      .filter((key) => new RegExp(`^${kind}\\d+$`).test(key))
      .flatMap((key) => {
        const parts = optionParts(config[key]);
        const mapping = kind === 'virtiofs' ? (parts['dirid'] ?? parts['']) : parts['mapping'];
        if (mapping === undefined) return (parts['host'] ?? parts['']) === 'spice' ? [] : `its device ${key}`;
        return known?.get(mapping)?.every((one) => one === host) ? `its device ${mapping}` : [];
      }),
  );
}

/**
 * Warns if a migration has put control planes on one host. The policy misses that, because it sees only the stack file.
 * @param homes the host that the stack file names for each control plane.
 */
export function movedControlPlaneFindings(homes: ReadonlyMap<string, string>, hosts: NodeHosts): Finding[] {
  return [...homes].flatMap(([node, home]) => {
    const host = hosts.get(node)?.host ?? home;
    const here = [...homes.keys()].filter((other) => hosts.get(other)?.host === host).sort();
    if (host === home || here.length < 2) return [];
    const majority = 2 * here.length >= homes.size ? ', and etcd would lose its majority' : '';
    return warning('control-planes-share-host', {
      topic: 'etcd',
      node,
      object: `host ${host}`,
      message: `If ${host} died, ${named(here)} would fail together${majority}, because the VM of ${node} was moved there from ${home}.`,
      next: person(
        `Migrate it back to ${home}. If HA has moved it, add an HA rule that keeps the control planes apart.`,
      ),
    });
  });
}
