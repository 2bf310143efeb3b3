import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/finding';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { Stack } from '@pulumi/pulumi/automation';
import semver from 'semver';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { planCluster, readDescription, type NodePlan } from '../../../config/plan';
import { Blocked } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import { proxmoxToken } from '../access';
import { plain } from '../deployment';
import { clusterPorts } from '../ports';
import { readState, type StackState, VM_TYPE } from '../state';
import { authorityFindings } from '../otherAuthorities';

/*
 * Every VM shows in its description which releases the last update gave it. Pulumi compares the stack
 * file only with the state, so it would undo what another copy of the state has done, and not show that in a plan.
 *
 * Only the VM counts, not what runs in it: a change in place reaches the machine before the state. And a VM that has what
 * the stack file wants is never a problem, because a run may have been killed before it wrote the state.
 */

const { blocker } = findingsAbout('proxmox');

interface KnownVm {
  vmId?: number;
  name?: string;
  description?: string;
}

const catchUp = (): string => `use the folder that changed it. If this one takes its place: ${proxOps('catch-up')}`;

/** How the VMs differ from both the state and the stack file. @param ifUnread the findings for a VM that does not answer. */
export async function staleFindings(
  state: Pick<StackState, 'ofNode'>,
  nodes: NodePlan[],
  proxmox: Pick<ProxmoxClient, 'vm'>,
  ifUnread: (node: string, why: string) => Finding[] = () => [],
): Promise<Finding[]> {
  const found = nodes.map(async (node): Promise<Finding[]> => {
    const entry = state.ofNode(node.name).find(({ type }) => type === VM_TYPE);
    if (!entry || entry.pendingReplacement || entry.initErrors?.length) return [];
    const known = plain(entry.inputs) as KnownVm;
    const vm = await proxmox.vm(Number(known.vmId)).catch(onError([ProxmoxError], ({ message }) => message));
    if (typeof vm === 'string') return ifUnread(node.name, vm);
    if (!vm?.config || vm.name !== known.name) return [];
    return releases(node, known, vm.config['description']);
  });
  return (await Promise.all(found)).flat();
}

/** Call before the first change of a run. @throws Blocked if the run could downgrade a node, or give it old authorities. */
export async function refuseStaleState(stack: Stack): Promise<void> {
  const [state, config, token] = await Promise.all([readState(stack), stackConfig(stack), proxmoxToken(stack)]);
  const proxmox = clusterPorts(stack).proxmox(config.proxmox.endpoint, token);
  const [findings, [other]] = await Promise.all([
    staleFindings(state, planCluster(config).nodes, proxmox),
    authorityFindings(stack, state),
  ]);
  if (other) throw new Blocked(`${other.message} Nothing was changed.\nNext: ${other.remedy}`);
  const blockers = findings.filter(({ severity }) => severity === 'blocker');
  if (blockers.length === 0) return;
  const lines = blockers.map(({ message }) => `  ${message}\n`).join('');
  throw new Blocked(
    `The state of this folder is older than the cluster. Nothing was changed.\n${lines}Next: ${catchUp()}`,
  );
}

function releases({ name, release }: NodePlan, known: KnownVm, description: unknown): Finding[] {
  const [live, inState] = [readDescription(description), readDescription(known.description)];
  return (['talos', 'kubernetes'] as const).flatMap((part) => {
    const [has, had] = [live[part], inState[part]];
    if (!has || !had || has === had || has === release[part]) return [];
    const object = part === 'talos' ? 'Talos' : 'Kubernetes';
    // An older one comes from a backup or a snapshot. The comparison with the machine shows what it runs now.
    if (semver.valid(has) === null || semver.valid(had) === null || !semver.gt(has, had)) return [];
    const found = `${object} ${has}`;
    const message = `The state may be older than the cluster: ${name} has ${found}, but the state has ${had}.`;
    const details = { node: name, object, expected: had, found, message, remedy: catchUp() };
    return blocker('stale-state', details);
  });
}
