import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { isDrained, isUnbuilt, keepsVm, replacesVm } from '@prox-ops/operations/preflight/action';
import { dataDiskFindings, unreadable } from '@prox-ops/operations/preflight/dataDisks';
import { haManagerFindings } from '@prox-ops/operations/preflight/haManager';
import { cephBeforeDelete } from '@prox-ops/operations/preflight/hostCeph';
import { proxmoxFindings } from '@prox-ops/operations/preflight/proxmox';
import type { NodeChange, PreflightRequest } from '@prox-ops/operations/preflight/request';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { onError } from '@prox-ops/operations/runtime/errors';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/finding';
import { ended } from '@prox-ops/operations/runtime/words';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { firewallNeeds } from './firewall';
import { guestAddresses } from './guestAddresses';
import { preflightRequest } from './preflightRequest';
import { lostAccess, membershipNeeds, missingPrivileges, neededPrivileges } from './privileges';
import { offlineTargets } from './replication';
import type { RollPlan } from './rollPlan';
import { proxmoxOf, readToken, type RolloutContext } from './rolloutContext';
import { usedAddresses } from './usedAddresses';
import { besideHalfMade, type HalfMade } from '../engine/halfMade';

interface Known extends Pick<RolloutContext, 'config' | 'token' | 'halfMade'> {
  site: ProxmoxSite | undefined;
  /** The nodes that are out of service. Undefined: Kubernetes does not answer. */
  inProgress: string[] | undefined;
  /** No control plane can have the VIP. Default: no node has a VM. */
  isVipFree?: boolean;
}

/**
 * What the actions need of Proxmox and the network. `up` and `rollback` ask these rules, too, so none of them may depend
 * on the health of the cluster.
 */
export async function actionFindings(stack: Stack, request: PreflightRequest, known: Known): Promise<Finding[]> {
  const { config, halfMade } = known;
  const ofVms = request.changes.filter(({ metal }) => !metal);
  // A half-made VM has its own finding. Another one, that its address is in use, would only confuse.
  const others = request.changes.filter(
    ({ vmId, nextVmId = vmId }) => !halfMade.some(({ vm }) => vm.vmId === nextVmId),
  );
  const { nodes } = planCluster(config);
  const added = others.filter((change) => isUnbuilt(change) && !change.metal);
  const { isVipFree = added.length === nodes.length } = known;
  const macs = nodes.flatMap(({ nics }) => nics.map(({ mac }) => mac));
  const own = [...nodes, ...request.changes].map(({ vmId }) => vmId).concat(halfMade.map(({ vm }) => vm.vmId));
  const foreign = known.site?.guests.filter(({ vmid }) => !own.includes(vmid));
  const guests = async (): Promise<Map<string, string>> =>
    foreign ? guestAddresses(await proxmoxOf(stack, config), foreign) : new Map();
  return [
    ...accessFindings(ofVms, known),
    ...(await keptDisks(stack, ofVms, known)),
    ...(await ofDeletedVms(stack, { ...request, changes: ofVms }, known)),
    ...(await usedAddresses(others, { vip: isVipFree ? config.cluster.vip : undefined, macs, guests })),
  ];
}

/** The findings with which a deleted VM never returns. */
const NO_NEXT_VM = ['vm-id-refused', 'cpu-type-unsupported'];

/**
 * The preflight of `up` and `rollback`: only what blocks the actions of the nodes they change. Both must work on a broken
 * cluster, so it does not read that.
 * @param inProgress nodes that are out of service and must return.
 */
export async function actionBlockers(
  stack: Stack,
  plan: Pick<RollPlan, 'nodes' | 'prepare'>,
  config: StackConfig,
  inProgress: string[],
  halfMade: HalfMade[] = [],
): Promise<Finding[]> {
  const request = preflightRequest(plan, config);
  const asksProxmox = plan.nodes.some((node) => isDrained(node) && !node.metal);
  const reading = asksProxmox ? (await proxmoxOf(stack, config)).site() : undefined;
  // A host that does not answer must not keep a node from being added on another one.
  const site = await (plan.nodes.some(replacesVm) ? reading : reading?.catch(unreadable));
  const token = site && (await readToken(stack, config));
  const findings = [
    ...(site ? proxmoxFindings(site, request, inProgress) : []),
    ...(await actionFindings(stack, request, { config, token, site, inProgress, halfMade })),
  ];
  return besideHalfMade(findings, halfMade).filter(
    ({ severity, node, code = '' }) =>
      severity === 'blocker' && node !== undefined && (!inProgress.includes(node) || NO_NEXT_VM.includes(code)),
  );
}

/** The preflight of a first build: all rules that need no cluster, with their warnings. */
export async function firstBuildFindings(
  stack: Stack,
  plan: Pick<RollPlan, 'nodes' | 'prepare'>,
  config: StackConfig,
  isVipFree: boolean,
  halfMade: HalfMade[] = [],
): Promise<Finding[]> {
  const request = preflightRequest(plan, config);
  const known = { config, token: undefined, site: undefined, inProgress: undefined, halfMade, isVipFree };
  const ofHosts = await (await proxmoxOf(stack, config)).site().then(
    (site) => proxmoxFindings(site, request, []),
    // The host that does not answer may have none of the nodes.
    onError([ProxmoxError], ({ message }) => [
      findingsAbout('proxmox').warning('hosts-not-checked', {
        object: 'the Proxmox hosts',
        message: `The free space and memory of the hosts were not checked: ${ended(message)}`,
      }),
    ]),
  );
  return [...besideHalfMade(ofHosts, halfMade), ...(await actionFindings(stack, request, known))];
}

function accessFindings(changes: NodeChange[], { config, token, site }: Known): Finding[] {
  if (!token) return [];
  const replaced = changes.filter((node) => node.action !== 'add' && !keepsVm(node));
  const needed = replaced.flatMap(({ vmId }) =>
    membershipNeeds(vmId, token.memberships.get(vmId) ?? {}, token.version),
  );
  return [
    ...missingPrivileges(token, [...neededPrivileges(config), ...needed]),
    ...replaced.filter(({ action }) => action !== 'remove').flatMap((node) => lostAccess(token, node)),
    ...replaced.flatMap(({ name, vmId }) =>
      site ? offlineTargets(name, vmId, token.memberships.get(vmId) ?? {}, site.hosts) : [],
    ),
  ];
}

async function keptDisks(stack: Stack, changes: NodeChange[], { config, token }: Known): Promise<Finding[]> {
  if (!token) return [];
  const { writer } = await proxmoxOf(stack, config);
  return dataDiskFindings(writer, config.cluster.name, changes, config.proxmox.backupDataDisks);
}

/** A node that is already out of service must return, so only its steps ask about it. */
async function ofDeletedVms(stack: Stack, { changes, settings }: PreflightRequest, known: Known): Promise<Finding[]> {
  const { config, token, inProgress } = known;
  if (!token || !inProgress) return [];
  const deleted = changes
    .filter((change) => (replacesVm(change) || change.action === 'remove') && !inProgress.includes(change.name))
    .map(({ name, vmId, hardware }) => ({ name, vmId, storages: hardware.disks.map(({ storage }) => storage) }));
  const stopped = [...deleted, ...changes.filter(({ action }) => action === 'restart')];
  if (stopped.length === 0) return [];
  const proxmox = await proxmoxOf(stack, config);
  const replaced = planCluster(config).nodes.filter((node) => deleted.some(({ name }) => name === node.name));
  return [
    ...(await haManagerFindings(proxmox, stopped)),
    ...((await cephBeforeDelete(proxmox, deleted, settings).catch(unreadable)) ?? []),
    ...missingPrivileges(token, await firewallNeeds(proxmox.writer, replaced)),
  ];
}
