import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { sizeIn } from '@prox-ops/operations/clients/proxmox/options';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { onError } from '@prox-ops/operations/runtime/errors';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/finding';
import { LOST_STATE } from '@prox-ops/operations/runtime/runbooks';
import { provedInUse, type HalfMadeSuspect } from '@prox-ops/operations/vm/halfMadeProof';
import { isBegun, isUnconfigured } from '@prox-ops/operations/vm/halfMadeVm';
import type { ProxmoxAccess } from '@prox-ops/operations/vm/vmGuard';
import type { Stack } from '@pulumi/pulumi/automation';
import { ended } from '@prox-ops/operations/runtime/words';
import { connectCluster, proxmoxToken, savedEtcd } from './access';
import { isUsersResource, nodeOf } from '../run/urn';
import { Blocked, messageOf } from '../run/exit';
import { CONFIGURATION_TYPE, VM_TYPE, type StackState, type StateResource } from './state';
import { stackConfig } from '../stack/stackFile';
import { clusterPorts } from './ports';

/** A half-made VM: a run was killed between its clone and the end of its configuration. */
export interface HalfMade {
  urn: string;
  vm: HalfMadeSuspect;
  /** Evidence that the VM is in use. Then the state is wrong, and the VM must not be removed. */
  inUse?: string;
}

type Vm = Pick<StateResource, 'urn' | 'inputs'> & { parent?: string };

/**
 * Finds half-made VMs. Changes nothing.
 * @param destroys the whole cluster will be destroyed. It may be down, so VMs in use are not looked for.
 */
export async function halfMadeVms(stack: Stack, state: StackState, { destroys = false } = {}): Promise<HalfMade[]> {
  const found: HalfMade[] = [];
  for (const resource of [...begun(state), ...(await unconfigured(stack, state))]) {
    const vm = await suspect(stack, resource);
    // Usually the clone had not begun. When the id belongs to another machine, creating the VM fails with that message.
    if (!(await isBegun(vm, clusterPorts(stack).clock, proxmoxOf(stack, vm)))) continue;
    const inUse = destroys ? undefined : await whyInUse(stack, state, vm);
    found.push({ urn: resource.urn, vm, ...(inUse !== undefined && { inUse }) });
  }
  return found;
}

/** @throws CommandError for the first VM that is in use. */
export function refuseInUse(halfMade: HalfMade[]): void {
  const [finding] = halfMadeFindings(halfMade.filter(({ inUse }) => inUse !== undefined));
  if (!finding) return;
  throw new Blocked(`${finding.message} Nothing was changed. Next: ${finding.remedy}`);
}

/** Half-made VMs as findings of a plan. */
export function halfMadeFindings(halfMade: HalfMade[]): Finding[] {
  const { blocker, warning } = findingsAbout('proxmox');
  return halfMade.map(({ vm, inUse }) =>
    (inUse === undefined ? warning : blocker)('half-made-vm', {
      ...(vm.node && { node: vm.node.name }),
      object: `VM ${vm.vmId} (${vm.name})`,
      message:
        inUse === undefined
          ? `An earlier run has left VM ${vm.vmId} (${vm.name}) half made.`
          : `The state has VM ${vm.vmId} (${vm.name}) as half made, but it is not removed, because it may be in use: ${ended(inUse)}`,
      remedy:
        inUse === undefined
          ? 'a rollout removes it after you confirm'
          : `the state may be older than the cluster: restore its newest version, see ${LOST_STATE}`,
    }),
  );
}

/**
 * VMs that the engine had begun to create, or was about to recreate. Their clone may exist or not. The engine also
 * notes a pending create when it never reached Proxmox, while the old VM still runs with the same id.
 */
function begun(state: StackState): Vm[] {
  const pending = state.pendingOperations().flatMap(({ type, resource }) => {
    const { urn, inputs = {}, parent } = resource;
    const isNew = type === 'creating' && resource.type === VM_TYPE && !state.exists(urn);
    return isNew ? [{ urn, inputs, ...(parent !== undefined && { parent }) }] : [];
  });
  const deleted = state.resources().filter(({ type, pendingReplacement }) => type === VM_TYPE && pendingReplacement);
  return [...pending, ...deleted.filter(({ urn }) => !pending.some((one) => one.urn === urn))];
}

/**
 * Clones that were never configured. The state has them as a VM with an error, which the engine would update in place.
 * Their node could then be neither replaced nor restored, because the machine is not the planned one. The same holds for
 * templates that were never finished.
 */
async function unconfigured(stack: Stack, state: StackState): Promise<Vm[]> {
  const found: Vm[] = [];
  for (const resource of state.failedVms()) {
    const { uuid } = (resource.inputs.smbios ?? {}) as { uuid?: unknown };
    const vm = await suspect(stack, resource);
    const proxmox = proxmoxOf(stack, vm);
    const disks = isConfigured(state, vm) ? [] : disksOf(resource.inputs).map((disk) => disk.interface);
    const isHalfMade =
      resource.inputs.template === true
        ? !isUsersResource(resource.urn) && (await isUnfinishedTemplate(vm.vmId, resource.inputs, proxmox))
        : typeof uuid === 'string' && (await isUnconfigured({ ...vm, uuid, disks }, proxmox));
    if (isHalfMade) found.push(resource);
  }
  return found;
}

/** A disk that a machine lacks after it has got its configuration was detached by hand. */
function isConfigured(state: StackState, { node }: HalfMadeSuspect): boolean {
  return state
    .ofNode(node?.name ?? '')
    .some(({ type, pendingReplacement }) => type === CONFIGURATION_TYPE && !pendingReplacement);
}

function disksOf(inputs: Vm['inputs']): { interface: string; size: number }[] {
  return (inputs.disks ?? []) as { interface: string; size: number }[];
}

/** A complete template stays, even if its last update has failed: it may have linked clones. */
async function isUnfinishedTemplate(vmId: number, inputs: Vm['inputs'], proxmox: ProxmoxClient): Promise<boolean> {
  // A template on a host that is offline must not block nodes on other hosts.
  const live = await proxmox.vm(vmId).catch(onError([ProxmoxError], () => undefined));
  const config = live?.config;
  if (!config) return false;
  const disks = disksOf(inputs);
  return Number(config['template']) !== 1 || disks.some((disk) => (sizeIn(config[disk.interface]) ?? 0) < disk.size);
}

async function whyInUse(stack: Stack, state: StackState, vm: HalfMadeSuspect): Promise<string | undefined> {
  try {
    const config = await stackConfig(stack);
    // Nothing can use the VM before a build has finished. After a destroy the state still has old credentials.
    // While the only control plane is replaced, there is no cluster to ask.
    const isBuilt = state.isBuilt() && state.hasCredentials() && savedEtcd(stack, config) === undefined;
    const session = isBuilt && (await connectCluster(stack, config));
    const { leaseNamespace } = config.rollout;
    const { clock, talos } = clusterPorts(stack);
    const machines = { proxmox: proxmoxOf(stack, vm), talos: talos('') };
    const why = await provedInUse(vm, session ? { session, leaseNamespace } : undefined, clock, machines);
    // In a wrong network, a new machine cannot show that it is one.
    const wayOut = 'If the cluster has never run, stop this VM in Proxmox, and run the same command again';
    return why === undefined || state.isBuilt() ? why : `${why}. ${wayOut}`;
  } catch (error) {
    return `cannot check whether the VM is in use: ${messageOf(error)}`;
  }
}

async function suspect(stack: Stack, { urn, parent, inputs }: Vm): Promise<HalfMadeSuspect> {
  const vm = await vmAccess(stack, inputs);
  const name = nodeOf(urn, parent);
  if (name === undefined) return vm;
  const { smbios } = inputs as { smbios?: { uuid?: string } };
  const address = vmAddress(inputs) ?? (await stackConfig(stack)).nodes[name]?.address ?? '';
  return { ...vm, node: { name, address, uuid: smbios?.uuid ?? '' } };
}

/** The address that a VM was created with; undefined with DHCP. */
export function vmAddress(inputs: Record<string, unknown>): string | undefined {
  type Family = { address?: string };
  const { ipConfigs = [] } = (inputs.initialization ?? {}) as { ipConfigs?: { ipv4?: Family; ipv6?: Family }[] };
  const { ipv4, ipv6 } = ipConfigs[0] ?? {};
  const [address] = (ipv4 ?? ipv6)?.address?.split('/') ?? [];
  return address === 'dhcp' ? undefined : address;
}

export function proxmoxOf(stack: Stack, { endpoint, token }: ProxmoxAccess): ProxmoxClient {
  return clusterPorts(stack).proxmox(endpoint, token);
}

/** What is needed to ask Proxmox about a VM in the state. */
export async function vmAccess(stack: Stack, inputs: Record<string, unknown>) {
  const { endpoint } = (await stackConfig(stack)).proxmox;
  return { endpoint, token: await proxmoxToken(stack), vmId: Number(inputs.vmId), name: String(inputs.name) };
}
