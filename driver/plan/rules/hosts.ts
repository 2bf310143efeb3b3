import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { DATA_DISK_KEY } from '@prox-ops/operations/clients/diskSlots';
import { readHaGroup, readHaRules } from '@prox-ops/operations/clients/proxmox/haRules';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { attachedDisks } from '@prox-ops/operations/clients/proxmox/vmStorages';
import { getsNewVm, leavesService } from '@prox-ops/operations/runtime/contract/nodeChange';
import {
  failoverFindings,
  failsOver,
  movedControlPlaneFindings,
} from '@prox-ops/operations/preflight/rules/proxmox/failover';
import { fewerHostsFindings } from '@prox-ops/operations/preflight/rules/storage/fewerHosts';
import { hostLossFindings } from '@prox-ops/operations/preflight/rules/storage/hostLoss';
import { type NodeChange, wantedDisksOf } from '@prox-ops/operations/preflight/request';
import type { ClusterSnapshot } from '@prox-ops/operations/preflight/snapshot';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { valueOf } from '@prox-ops/operations/runtime/read';
import type { NodeHost, NodeHosts } from '@prox-ops/operations/storage/hosts';
import type { Stack } from '@pulumi/pulumi/automation';
import { proxmoxOf } from '../../engine/access/clients';
import type { RolloutContext } from '../rolloutContext';
import type { RuleInput } from './ruleInput';
import { planKeepsDisk } from '@prox-ops/operations/preflight/rules/storage/plannedFate';

/* What the loss of a host would cost, by where the VMs really run. */

type HostInput = Pick<RolloutContext, 'config' | 'state' | 'snapshot' | 'machines'> & { stack: Stack };

interface NodeVm {
  node: string;
  vmId: number;
  host: string;
  /** Undefined if the VM is gone, or does not answer. Its disks then count as local. */
  config: Record<string, unknown> | undefined;
}

interface Layout {
  snapshot: ClusterSnapshot;
  site: ProxmoxSite;
  vms: NodeVm[];
  hosts: NodeHosts;
}

/** For a plan: what the run would make worse, and what HA would break. */
export async function hostFindingsOfRun(input: RuleInput): Promise<Finding[]> {
  const layout = await readLayout(input);
  if (!layout) return [];
  const { changes } = input.request;
  const after = new Map(layout.hosts);
  for (const change of changes) {
    if (change.action === 'remove') after.delete(change.name);
    else if (getsNewVm(change) && !change.metal) after.set(change.name, nextHost(change, layout));
  }
  const isChanged = changes.some((change) => leavesService(change) || change.action === 'add');
  return [
    ...(isChanged ? fewerHostsFindings(changes, layout.snapshot, { before: layout.hosts, after }) : []),
    ...(await haFindings(input, { ...layout, hosts: after })),
  ];
}

/** For `host drain`, which has its own findings about etcd, and about a volume with one copy. */
export async function hostFindingsOfDrain(input: RuleInput): Promise<Finding[]> {
  const layout = await readLayout(input);
  const lost = layout ? hostLossFindings(input.request.host ?? '', layout.snapshot, layout.hosts) : [];
  return lost.filter(({ code }) => code === 'copies-share-host');
}

/** For `verify`: what would be lost with each host, and what HA would break. */
export async function verifyHosts(input: HostInput): Promise<Finding[]> {
  const layout = await readLayout(input);
  if (!layout) return [];
  const used = [...new Set(layout.vms.map(({ host }) => host))].sort();
  return [
    ...used.flatMap((host) => hostLossFindings(host, layout.snapshot, layout.hosts)),
    ...(await haFindings(input, layout)),
  ];
}

/** Undefined for a cluster with one host, and if Proxmox does not answer. */
async function readLayout({ stack, config, state, snapshot, machines }: HostInput): Promise<Layout | undefined> {
  const site = valueOf(snapshot.proxmox);
  if (!site || 'unbuilt' in snapshot) return undefined;
  const built = state.builtNodes().filter(({ metal }) => !metal);
  const placed = built.map(({ name, vmId, host }) => {
    const guest = site.guests.find(({ vmid }) => vmid === vmId);
    return { node: name, vmId, host: guest?.host ?? host, exists: guest !== undefined };
  });
  const names = new Set([...config.proxmox.hosts.map(({ name }) => name), ...placed.map(({ host }) => host)]);
  if (names.size < 2) return undefined;
  const proxmox = await proxmoxOf(stack, config);
  const vms = await fewAtOnce(placed, async ({ exists, ...vm }): Promise<NodeVm> => {
    const sides = machines?.sides.get(vm.node);
    if (sides || !exists) return { ...vm, config: sides?.live.config };
    return { ...vm, config: (await proxmox.vm(vm.vmId).catch(onError([ProxmoxError], () => undefined)))?.config };
  });
  return { snapshot, site, vms, hosts: new Map(vms.map((vm) => [vm.node, presentHost(vm, site)])) };
}

function presentHost({ host, config = {} }: NodeVm, { storages }: ProxmoxSite): NodeHost {
  const disks = attachedDisks(config, host, storages).filter(({ key }) => !/^(efidisk|tpmstate)/.test(key));
  // The system disk of an adopted VM may be in any slot.
  const boot = String(config['boot']).split(/[=;,]/);
  const system =
    disks.find(({ key }) => boot.includes(key)) ?? disks.find(({ key }) => !DATA_DISK_KEY.test(key)) ?? disks[0];
  const data = disks.filter((disk) => disk !== system).map(({ storage }) => storage?.shared === true);
  return withDisks(host, system?.storage?.shared === true, data);
}

function nextHost(change: NodeChange, { site, hosts }: Layout): NodeHost {
  const { name, host } = change;
  const now = hosts.get(name);
  const next = host ?? now?.host ?? '';
  const [system = false, ...data] = wantedDisksOf(change).map(({ storage }) =>
    site.storages.some((one) => one.name === storage && one.host === next && one.shared),
  );
  // A disk that is kept stays on its storage, whatever the stack file says.
  return withDisks(next, system, planKeepsDisk(change) && now ? [now.sharedDisks?.includes('data') === true] : data);
}

function withDisks(host: string, isSystemShared: boolean, areDataShared: boolean[]): NodeHost {
  const isDataShared = areDataShared.length > 0 && areDataShared.every(Boolean);
  return {
    host,
    sharedDisks: [...(isSystemShared ? ['system' as const] : []), ...(isDataShared ? ['data' as const] : [])],
  };
}

async function haFindings({ stack, config }: HostInput, { site, vms, hosts }: Layout): Promise<Finding[]> {
  const homes = Object.entries(config.nodes).filter(([, { role }]) => role === 'controlplane');
  const proxmox = await proxmoxOf(stack, config);
  // A token that may not read them has its own finding.
  const all = await proxmox.memberships
    .readAll(vms.map(({ vmId }) => vmId))
    .catch(onError([ProxmoxError], () => undefined));
  const found = await fewAtOnce(vms, async ({ config: options, ...vm }) => {
    const memberships = all?.get(vm.vmId) ?? {};
    if (!options || !failsOver(memberships)) return [];
    const group = memberships.ha?.['group'];
    const read =
      typeof group === 'string'
        ? readHaGroup(proxmox.writer, vm.vmId, group).then((rule) => [rule])
        : readHaRules(proxmox.writer, vm.vmId);
    const rules = await read.catch(onError([ProxmoxError], () => []));
    return failoverFindings({ ...vm, config: options, memberships, rules }, site);
  });
  return [...found.flat(), ...movedControlPlaneFindings(new Map(homes.map(([name, { host }]) => [name, host])), hosts)];
}
