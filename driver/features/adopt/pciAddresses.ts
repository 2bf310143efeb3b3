import { optionParts } from '@prox-ops/operations/clients/proxmox/options';
import { readPath, type Reader } from '@prox-ops/operations/clients/proxmox/reads';
import { ignoreProxmoxError } from '@prox-ops/operations/preflight/rules/storage/dataDisks';
import type { Findings } from './findings';
import type { Pair } from './pairing';
import { numberedValues } from './properties';

/** Ids are like `0x8086`. A device without an IOMMU group has -1. */
interface PciDevice {
  id: string;
  vendor: string;
  device: string;
  subsystem_vendor?: string;
  subsystem_device?: string;
  iommugroup: number;
  mdev?: boolean | number;
}

/**
 * Proxmox lets only root, and no API token, attach a PCI device by its address, so the next VM needs a mapping. This adds
 * the name of the mapping to each such device of the pairs, or reports the command that creates one.
 */
export async function findPciMappings(api: Reader, pairs: Pair[], findings: Findings): Promise<void> {
  for (const { node, vm, options } of pairs)
    for (const { key, value: parts } of numberedValues(options, 'hostpci')) {
      if (parts['host'] === undefined) continue;
      const path = withDomains(parts['host']);
      const mapping = await mappingOf(api, vm.host, path);
      if (mapping !== undefined) {
        parts['mapping'] = mapping;
        continue;
      }
      const command = await commandFor(api, `${key}-of-${node.name.replaceAll('.', '-')}`, vm.host, path);
      const next = `create a mapping, which does not disturb the VM, and run adopt again: ${command}`;
      const message =
        `The next VM of ${node.name} could not get the device ${path}, because Proxmox lets an API token ` +
        'attach only a device that has a mapping. Create one, which does not disturb the VM, and run adopt ' +
        `again: ${command}`;
      findings.differs(
        `${node.name} ${key}`,
        `the PCI address ${path}`,
        'like every user of an API token, can attach only a device that has a mapping',
        next,
        message,
      );
    }
}

/** A VM gets any free device of a mapping, so the mapping must have no other one on this host. */
async function mappingOf(api: Reader, host: string, path: string): Promise<string | undefined> {
  const mappings = await readPath<{ id: string; map?: string[] }[]>(api, '/cluster/mapping/pci');
  return mappings.find(({ map = [] }) => {
    const here = map.map(optionParts).filter(({ node }) => node === host);
    return here.length === 1 && withDomains(here[0]?.['path'] ?? '') === path;
  })?.id;
}

/** Proxmox does not start a VM unless the ids and the IOMMU group of the mapping are those of the device. */
async function commandFor(api: Reader, name: string, host: string, path: string): Promise<string> {
  const [first = ''] = path.split(';');
  const all = await readPath<PciDevice[]>(api, `/nodes/${host}/hardware/pci?pci-class-blacklist=`).catch(
    ignoreProxmoxError,
  );
  // An address without a function means all functions of the device.
  const found = all?.find(({ id }) => id === first || id === `${first}.0`);
  if (!found) return 'Datacenter, Resource Mappings';
  const ids = (...parts: (string | undefined)[]): string => parts.join(':').replaceAll('0x', '');
  const map = [`node=${host},path=${path},id=${ids(found.vendor, found.device)}`];
  if (found.subsystem_vendor !== undefined)
    map.push(`subsystem-id=${ids(found.subsystem_vendor, found.subsystem_device)}`);
  if (found.iommugroup >= 0) map.push(`iommugroup=${found.iommugroup}`);
  return `pvesh create /cluster/mapping/pci --id ${name} --map '${map.join(',')}'${found.mdev ? ' --mdev 1' : ''}`;
}

function withDomains(addresses: string): string {
  return addresses.toLowerCase().replaceAll(/(?<=^|;)(?=\w\w:)/g, '0000:');
}
