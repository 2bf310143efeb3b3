import { type ProxmoxSite, strangerAt } from '@prox-ops/operations/clients/proxmox/inventory';
import { isUnbuilt, waitsForCluster, nextVmIdOf } from '@prox-ops/operations/runtime/contract/nodeChange';
import { type NodeChange, wantedVmOf, wantedDisksOf } from '@prox-ops/operations/preflight/request';
import { ignoreProxmoxError } from '@prox-ops/operations/preflight/rules/storage/dataDisks';
import { cephBeforeDelete } from '@prox-ops/operations/preflight/rules/storage/hostCeph';
import { hasTemplate, templateDiskFindings } from '@prox-ops/operations/preflight/rules/proxmox/template';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { ended } from '@prox-ops/operations/runtime/words';
import { usesFirewall } from '../../../config/machines/vmHardware';
import { planCluster } from '../../../config/plan';
import { guestAddresses } from './guestAddresses';
import {
  firewallNeeds,
  membershipFindings,
  missingPrivileges,
} from '@prox-ops/operations/preflight/rules/proxmox/privileges';
import type { RuleInput } from './ruleInput';
import { usedAddresses } from '@prox-ops/operations/preflight/rules/cluster/usedAddresses';
import { proxmoxOf } from '../../engine/access/clients';

/* What creating and deleting VMs needs of Proxmox and the network. */

const { warning } = findingsAbout('proxmox');

/** Before a first build, the host that does not answer may have none of the nodes. */
export function uncheckedHosts({ snapshot }: RuleInput): Finding[] {
  if (!('unbuilt' in snapshot) || !snapshot.proxmox || 'value' in snapshot.proxmox) return [];
  const message = `The free space and memory of the hosts were not checked: ${ended(snapshot.proxmox.trouble)}`;
  return [warning('hosts-not-checked', { object: 'the Proxmox hosts', message })];
}

export function addressFindings({ stack, request, plan, config, site, interruptedVms }: RuleInput): Promise<Finding[]> {
  // An interrupted creation has its own finding. Another one, that its address is in use, would only confuse.
  const changes = request.changes
    .filter(waitsForCluster)
    .filter((change) => !interruptedVms.some(({ vm }) => vm.vmId === nextVmIdOf(change)));
  const { nodes } = planCluster(config);
  const added = changes.filter((change) => isUnbuilt(change) && !change.metal);
  const { isVipFree = added.length === nodes.length } = plan;
  const macs = nodes.flatMap(({ nics }) => nics.map(({ mac }) => mac));
  const own = [...nodes, ...request.changes].map(({ vmId }) => vmId).concat(interruptedVms.map(({ vm }) => vm.vmId));
  const foreign = site?.guests.filter(({ vmid }) => !own.includes(vmid));
  const guests = async (): Promise<Map<string, string>> =>
    foreign ? guestAddresses(await proxmoxOf(stack, config), foreign) : new Map();
  return usedAddresses(changes, { vip: isVipFree ? config.cluster.vip : undefined, macs, guests });
}

/** For a rule that asks Proxmox about the present VMs. The answer would be about a stranger that has taken the id. */
export function withoutTakenIds(changes: NodeChange[], site: ProxmoxSite | undefined): NodeChange[] {
  return changes.filter(({ vmId }) => !strangerAt(site, vmId));
}

export async function backupJobFindings({ stack, request, config }: RuleInput): Promise<Finding[]> {
  const found = request.changes.map(async (change) => {
    const { name: node, vmId } = change;
    const nextVmId = nextVmIdOf(change);
    if (nextVmId === vmId) return [];
    const { memberships } = await proxmoxOf(stack, config);
    return ((await memberships.backupJobs(vmId).catch(ignoreProxmoxError)) ?? []).map((job) =>
      warning('vm-id-changes', {
        node,
        object: `backup job ${job}`,
        message: `VM ${nextVmId} will be added to the backup job ${job}, because it replaces VM ${vmId} of ${node}.`,
        next: person(`Its earlier backups stay under the id ${vmId}, and the job no longer prunes them.`),
      }),
    );
  });
  return (await Promise.all(found)).flat();
}

/** A template that is missing, or that the run creates, has its own rules. */
export async function templateDisks({ stack, config, site, request }: RuleInput): Promise<Finding[]> {
  if (!site) return [];
  const { writer } = await proxmoxOf(stack, config);
  const found = request.changes.map(async (change) => {
    const [name, template] = [change.name, wantedVmOf(change)?.template];
    const isKept =
      template && hasTemplate(site, template) && !request.prepare.some(({ vmId }) => vmId === template.vmId);
    return isKept ? ((await templateDiskFindings(writer, name, template).catch(ignoreProxmoxError)) ?? []) : [];
  });
  return (await Promise.all(found)).flat();
}

export function vmAccessFindings({ request, token, site }: RuleInput): Finding[] {
  return token ? membershipFindings(token, withoutTakenIds(request.changes, site), site) : [];
}

/** A node that is already out of service must return, so only its steps ask about it. */
function deletedInService({ request, token, live, site }: RuleInput): NodeChange[] {
  if (!token || !live) return [];
  return withoutTakenIds(request.changes, site).filter(
    ({ name }) => !live.lease?.inProgress.some(({ node }) => node === name),
  );
}

export async function cephFindings(input: RuleInput): Promise<Finding[]> {
  const deleted = deletedInService(input).map((change) => ({
    ...change,
    storages: wantedDisksOf(change).map(({ storage }) => storage),
  }));
  if (deleted.length === 0) return [];
  const proxmox = await proxmoxOf(input.stack, input.config);
  return (await cephBeforeDelete(proxmox, deleted, input.request.settings).catch(ignoreProxmoxError)) ?? [];
}

export async function firewallFindings(input: RuleInput): Promise<Finding[]> {
  const { stack, config, token } = input;
  const deleted = deletedInService(input).map(({ name }) => name);
  const replaced = planCluster(config).nodes.filter((node) => deleted.includes(node.name) && usesFirewall(node));
  if (!token || replaced.length === 0) return [];
  return missingPrivileges(token, await firewallNeeds((await proxmoxOf(stack, config)).writer, replaced));
}
