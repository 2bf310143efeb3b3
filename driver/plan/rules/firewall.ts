import { readFirewall } from '@prox-ops/operations/clients/proxmox/firewall';
import type { Reader } from '@prox-ops/operations/clients/proxmox/reads';
import { ignoreProxmoxError } from '@prox-ops/operations/preflight/rules/storage/dataDisks';
import type { NodePlan } from '../../../config/plan';
import { usesFirewall } from '../../../config/machines/vmHardware';
import { privilegesOn, type NeededPrivilege } from '../privileges';

/** Proxmox creates a rule with an IP set of SDN only for a token that may read SDN. */
export async function firewallNeeds(api: Reader, replaced: NodePlan[]): Promise<NeededPrivilege[]> {
  const firewalls = await Promise.all(
    replaced.filter(usesFirewall).map((vm) => readFirewall(api, vm).catch(ignoreProxmoxError)),
  );
  const addresses = firewalls
    .flatMap((firewall) => firewall?.rules ?? [])
    .flatMap(({ source, dest }) => [source, dest]);
  return addresses.some((address) => String(address).startsWith('+sdn/')) ? privilegesOn('/sdn', 'SDN.Audit') : [];
}
