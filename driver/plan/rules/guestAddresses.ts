import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import type { SiteGuest } from '@prox-ops/operations/clients/proxmox/inventory';
import { optionParts } from '@prox-ops/operations/clients/proxmox/options';
import { readConfig, type Reader } from '@prox-ops/operations/clients/proxmox/reads';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { onError } from '@prox-ops/operations/runtime/errors';

/**
 * The fixed addresses that Proxmox gives to these guests, through cloud-init or the NIC of a container, each with its guest.
 * A guest that is off answers no probe, and takes its address when it starts. One that cannot be read is left out.
 */
export async function guestAddresses(api: Reader, guests: SiteGuest[]): Promise<Map<string, string>> {
  const found = await fewAtOnce(
    guests.filter(({ template }) => !template),
    async ({ vmid: vmId, host, name, container }) => {
      const place = container ? { node: host, type: 'lxc', vmid: vmId } : { host, vmId };
      const config = await readConfig(api, place).catch(onError([ProxmoxError], () => ({})));
      const options = Object.entries(config).filter(([key]) => (container ? /^net\d+$/ : /^ipconfig\d+$/).test(key));
      const cidrs = options.flatMap(([, value]) => ['ip', 'ip6'].flatMap((key) => optionParts(value)[key] ?? []));
      const guest = `${container ? 'container' : 'VM'} ${vmId} (${name})`;
      return cidrs.map((cidr) => [cidr.replace(/\/.*/, '').toLowerCase(), guest] as const);
    },
  );
  return new Map(found.flat());
}
