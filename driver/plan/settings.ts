import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract';
import { takesEffect, type SettingChange } from '@prox-ops/operations/methods/settings/differences';
import { changesOn, refusals } from '@prox-ops/operations/methods/settings/permanent';
import { METHODS } from '@prox-ops/operations/methods/settings/table';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import { clusterPorts } from '../engine/ports';
import type { Stack } from '@pulumi/pulumi/automation';
import { isTouched, type Change } from '../engine/changes';
import { CONFIGURATION_TYPE, DATA_DISK_SIZE_TYPE, NODE_READY_TYPE, VM_TYPE } from '../engine/state';
import { groupedBy } from '../run/format';
import { appliedConfiguration } from './machines/compare';
import { configurationsOf } from './machines/render';
import { plannedNode, type PlannedNode, type PlannedSettings, type RollPlan } from './plan';
import type { RolloutContext } from './rolloutContext';
import { propertyOf, systemDiskGrowth, vmChangeOf } from './vmChange';
import { foundNode } from '../../config/adopted';
import { replacementOrder } from '../../config/plan';

/**
 * Finds the settings that change on each node that may keep its VM, and the gentlest method for them. A node with such
 * changes, and no other, moves from `inPlace` to `nodes`. Changes that cannot hurt stay in `inPlace`.
 * @param mayKeepVm whether the strategy allows that for a node that the engine would replace.
 */
export async function withSettings(
  stack: Stack,
  plan: RollPlan,
  { config, state }: Pick<RolloutContext, 'config' | 'state'>,
  mayKeepVm: (node: PlannedNode) => boolean,
): Promise<RollPlan> {
  if (!state.isBootstrapped()) return plan;
  const render = configurationsOf(stack, config, state);
  const nodes = [...plan.nodes];
  const moved = new Set<string>();
  const refused: Finding[] = [];
  const talos = clusterPorts(stack).talos(String(state.outputs()['talosconfig']));
  const joined = state.joinedNodes();
  const controlPlanes = joined.flatMap(({ role, address }) => (role === 'controlplane' ? address : []));
  /** With the release that the node runs: a new release is another change, with its own health gate. */
  const changedSettings = async (name: string, resources: Change[]): Promise<SettingChange[]> => {
    const node = config.nodes[name];
    if (!node || !resources.some((one) => one.type === CONFIGURATION_TYPE && isTouched(one))) return [];
    const own = appliedConfiguration(state, name);
    // A new node must fit the cluster.
    const stored = own ?? appliedConfiguration(state, joined.find(({ role }) => role === node.role)?.name ?? '');
    if (stored === undefined) return [];
    const release = resources.find(({ type }) => type === NODE_READY_TYPE)?.before?.release as
      ReleaseTarget | undefined;
    const { address } = joined.find((one) => one.name === name) ?? node;
    const changes = await changesOn({ talos, address, controlPlanes }, stored, await render(name, release));
    return own === undefined ? changes.filter(takesEffect('new cluster')) : changes;
  };
  // One at a time, because each starts talosctl.
  for (const [name, resources] of groupedBy(plan.changes ?? [], ({ node = '' }) => node)) {
    const planned = nodes.find((node) => node.name === name);
    if (name === '') continue;
    const isRenewed = planned !== undefined && !mayKeepVm(planned);
    // No replacement ever ends the adoption of a node without a VM. Its first new release or boot patch does.
    const adopted = config.nodes[name]?.metal ? foundNode(config, name) : config.adopted.nodes[name];
    const stored = appliedConfiguration(state, name);
    const configuration =
      adopted?.keepConfiguration === true && !isRenewed ? [] : await changedSettings(name, resources);
    const blockers = refusals(name, configuration, config.nodes[name]?.metal ? 'never' : 'now');
    refused.push(...blockers);
    if (blockers.length > 0) continue;
    const vm = resources.find(({ type }) => type === VM_TYPE);
    const ofDisk = configuration.filter(takesEffect('new disk')).map(reasonOf);
    const isConfigured = resources.some(({ type, ops }) => type === CONFIGURATION_TYPE && ops.includes('update'));
    if (vm && ofDisk.length > 0 && (!isRenewed || (planned?.action === 'finish' && isConfigured))) {
      const node = plannedNode(
        name,
        resources.map((one) => (one === vm ? { ...vm, ops: ['replace'] } : one)),
      );
      nodes.splice(planned ? nodes.indexOf(planned) : nodes.length, 1, {
        ...node,
        forced: vm.urn,
        needsReplacement: ofDisk,
        why: ofDisk,
      });
      moved.add(name);
      continue;
    }
    if (isRenewed) continue;
    // In the middle of a Kubernetes update, its next part brings the settings with it.
    if (
      planned?.kubernetes &&
      configuration.some((one) => one.name === 'cluster.apiServer.image') &&
      hasNewApiServer(stored, planned)
    )
      continue;
    const settings = settingsOf(resources, configuration);
    if (!settings) continue;
    if (planned) nodes[nodes.indexOf(planned)] = { ...planned, settings };
    else {
      nodes.push({ ...plannedNode(name, resources), action: settings.method, needsReplacement: [], settings });
      moved.add(name);
    }
  }
  const inPlace = plan.inPlace.filter(({ node = '' }) => !moved.has(node));
  return { ...plan, nodes: nodes.sort(replacementOrder), inPlace, refused };
}

function reasonOf({ name, effect, because }: SettingChange): string {
  return `${name} changed${effect === 'at once' ? '' : `, and ${because}`}`;
}

function hasNewApiServer(stored: string | undefined, { kubernetes }: PlannedNode): boolean {
  return stored?.includes(`kube-apiserver:${kubernetes?.to}`) === true;
}

function settingsOf(resources: Change[], configuration: SettingChange[]): PlannedSettings | undefined {
  const change = resources.find(({ type }) => type === VM_TYPE);
  const { restart, live } = vmChangeOf(change);
  const grows = systemDiskGrowth(change) > 0 || resources.some(isGrownDataDisk);
  const vm = [...new Set([...restart, ...live].map(propertyOf))];
  const needs = configuration.map(({ effect }) => METHODS[effect]);
  const why = [
    ...vm.map((property) => `${property} changed`),
    ...(grows ? ['a larger disk, whose space Talos uses only after a boot'] : []),
    ...configuration.map(reasonOf),
  ];
  const method =
    restart.length > 0
      ? 'restart'
      : grows || needs.includes('reboot')
        ? 'reboot'
        : needs.includes('drain')
          ? 'drain'
          : 'apply';
  return why.length === 0 ? undefined : { method, configuration, vm, grows, why };
}

function isGrownDataDisk({ type, before, after }: Change): boolean {
  return type === DATA_DISK_SIZE_TYPE && Number(after?.size) > Number(before?.size);
}

/** Whether the entry of a plan changes settings, and no release. */
export function changesSettings({ action }: Pick<PlannedNode, 'action'>): boolean {
  return action === 'apply' || action === 'drain' || action === 'reboot' || action === 'restart';
}

/** Whether the node keeps its VM and its disks. */
export function keepsVm(node: Pick<PlannedNode, 'action'>): boolean {
  return changesSettings(node) || node.action === 'upgrade' || node.action === 'kubernetes';
}
