import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import type { Node } from '@prox-ops/operations/clients/kubernetesObjects';
import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { ownerByTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { nodeOfHolder } from '@prox-ops/operations/dataDisk/holder';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { causesOf } from '@prox-ops/operations/diagnosis/causes';
import { describeOutdatedState } from '@prox-ops/operations/diagnosis/clusterRows';
import type { NewerRelease, UnknownVm } from '@prox-ops/operations/diagnosis/facts';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { onError } from '@prox-ops/operations/runtime/errors';
import { withNext } from '@prox-ops/operations/runtime/words';
import type { Stack } from '@pulumi/pulumi/automation';
import semver from 'semver';
import { hasProxmox } from '../../../config/nodes/metal';
import { planCluster, readDescription, type NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { Blocked } from '../../run/exit';
import { plain } from '../state/deployment';
import { ownerIn } from '../state/owner';
import { type StackState, VM_TYPE } from '../state/state';
import { otherCaFindings } from '../access/otherCas';
import { looksLikeOurs } from '@prox-ops/operations/deletion/identity';
import { proxmoxOf } from '../access/clients';
import type { StackView } from '../view';

/*
 * Every VM shows in its description which releases the last update gave it. Pulumi compares the stack
 * file only with the state, so it would undo what another copy of the state has done, and not show that in a plan.
 *
 * Only the VM counts, not what runs in it: a change in place reaches the machine before the state. And a VM that has what
 * the stack file wants is never a problem, because a run may have been killed before it wrote the state.
 */

interface KnownVm {
  vmId?: number;
  name?: string;
  description?: string;
}

/** How the VMs differ from both the state and the stack file. A VM that does not answer is left out. */
export async function staleFindings(
  state: Pick<StackState, 'ofNode'>,
  nodes: NodePlan[],
  proxmox: Pick<ProxmoxClient, 'vm'>,
): Promise<Finding[]> {
  const found = nodes.map(async (node): Promise<Finding[]> => {
    const known = knownVm(state, node.name);
    if (!known) return [];
    const vm = await proxmox.vm(Number(known.vmId)).catch(onError([ProxmoxError], () => undefined));
    return newerReleases(state, node, vm && { ...vm.config, name: vm.name }).map(newerReleaseFinding);
  });
  return (await Promise.all(found)).flat();
}

/** Call before the first change of a run. @throws Blocked if the run could downgrade a node, leave one out, or give it old CAs. */
export async function refuseStaleState(view: StackView<Stack>): Promise<void> {
  const { stack } = view;
  const { config, state } = await view.configAndState();
  const proxmox = await proxmoxOf(stack, config);
  const [findings, [other], rows] = await Promise.all([
    staleFindings(state, planCluster(config).nodes, proxmox),
    otherCaFindings(stack, state),
    hasProxmox(config) && state.isBuilt() ? proxmox.list().catch(onError([ProxmoxError], () => [])) : [],
  ]);
  if (other) throw new Blocked(withNext(other.message, other.next?.text), [other]);
  const first = findings.find(({ severity }) => severity === 'blocker');
  if (first) throw new Blocked(withNext(first.message, first.next?.text), [first]);
  // The preflight asks Kubernetes about the VMs of the stack file.
  const unknown = unknownVms(state, config, rows, []);
  if (unknown.length === 0) return;
  const { message, next: way } = describeOutdatedState([], unknown);
  throw new Blocked(withNext(message, way.text));
}

/** @param live the options of the guest with the node's VM id. */
export function newerReleases(
  state: Pick<StackState, 'ofNode'>,
  { name: node, release }: NodePlan,
  live: Record<string, unknown> | undefined,
): NewerRelease[] {
  const known = knownVm(state, node);
  if (!known || !live || !looksLikeOurs({ kind: 'node', vmId: Number(known.vmId), name: String(known.name) }, live))
    return [];
  const [described, inState] = [readDescription(live['description']), readDescription(known.description)];
  return (['talos', 'kubernetes'] as const).flatMap((part) => {
    const [found, recorded] = [described[part], inState[part]];
    if (!found || !recorded || found === release[part]) return [];
    // An older one comes from a backup or a snapshot. The comparison with the machine shows what it runs now.
    if (semver.valid(found) === null || semver.valid(recorded) === null || !semver.gt(found, recorded)) return [];
    return { node, of: part === 'talos' ? 'Talos' : 'Kubernetes', found, recorded };
  });
}

/**
 * The running VMs with our ownership tag that the state lacks. A rollout would leave them out, and count the members of etcd wrongly.
 * A VM of the stack file counts only once its node has registered: until then, a run of this folder may be creating it.
 */
export function unknownVms(state: StackState, config: StackConfig, rows: ProxmoxRow[], nodes: Node[]): UnknownVm[] {
  const owner = ownerIn(state);
  const entries = [...state.resources(), ...state.pendingOperations().map(({ resource }) => resource)];
  const joining = planCluster(config).nodes.filter(({ name }) => !nodes.some(({ metadata }) => metadata.name === name));
  const known = [
    ...entries.flatMap(({ type, inputs }) => (type === VM_TYPE ? Number(inputs?.['vmId']) : [])),
    ...[...state.builtNodes(), ...joining].map(({ vmId }) => vmId),
  ];
  return (
    rows
      .filter(({ vmid, status }) => status === 'running' && !known.includes(vmid))
      .filter(({ vmid, tags }) => ownerByTag(tagsIn(tags), owner, vmid) === 'ours')
      // The state has a data disk, but not the VM that holds it.
      .filter(({ tags }) => nodeOfHolder(tagsIn(tags), config.cluster.name) === undefined)
      .map(({ vmid: vmId, name = `VM ${vmId}`, node: host }) => ({ name, vmId, host }))
  );
}

function knownVm(state: Pick<StackState, 'ofNode'>, node: string): KnownVm | undefined {
  const entry = state.ofNode(node).find(({ type }) => type === VM_TYPE);
  return !entry || entry.pendingReplacement || entry.initErrors?.length ? undefined : (plain(entry.inputs) as KnownVm);
}

export function newerReleaseFinding(release: NewerRelease): Finding {
  const { node, of, found, recorded } = release;
  const [outdated] = causesOf({ kubernetes: { value: [] }, nodes: [], newerReleases: [release] });
  const about = { node, object: of, expected: recorded, found: `${of} ${found}` };
  return { ...outdated!, ...about, severity: 'blocker' };
}
