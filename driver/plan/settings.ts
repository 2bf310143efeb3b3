import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract';
import { needsReboot, riskyChanges } from '@prox-ops/operations/methods/settings/differences';
import type { Stack } from '@pulumi/pulumi/automation';
import { isTouched, type Change } from '../engine/changes';
import { CONFIGURATION_TYPE, DATA_DISK_SIZE_TYPE, NODE_READY_TYPE, VM_TYPE } from '../engine/state';
import { groupedBy } from '../run/format';
import { appliedConfiguration } from './machines/compare';
import { configurationsOf, type NextConfiguration } from './machines/render';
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
  // One at a time, because each starts talosctl.
  for (const [name, resources] of groupedBy(plan.changes ?? [], ({ node = '' }) => node)) {
    const planned = nodes.find((node) => node.name === name);
    if (name === '' || (planned && !mayKeepVm(planned))) continue;
    // No replacement ever ends the adoption of a node without a VM. Its first new release or boot patch does.
    const adopted = config.nodes[name]?.metal ? foundNode(config, name) : config.adopted.nodes[name];
    const stored = adopted?.keepConfiguration === true ? undefined : appliedConfiguration(state, name);
    const configuration = await changedSettings(name, resources, stored, render);
    // In the middle of a Kubernetes update, its next part brings the settings with it.
    if (planned?.kubernetes && configuration.includes('cluster.apiServer') && hasNewApiServer(stored, planned))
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
  return { ...plan, nodes: nodes.sort(replacementOrder), inPlace };
}

/** With the release that the node runs: a new release is another change, with its own health gate. */
async function changedSettings(
  name: string,
  resources: Change[],
  stored: string | undefined,
  render: NextConfiguration,
): Promise<string[]> {
  if (stored === undefined || !resources.some((one) => one.type === CONFIGURATION_TYPE && isTouched(one))) return [];
  const release = resources.find(({ type }) => type === NODE_READY_TYPE)?.before?.release as ReleaseTarget | undefined;
  return riskyChanges(stored, await render(name, release));
}

function hasNewApiServer(stored: string | undefined, { kubernetes }: PlannedNode): boolean {
  return stored?.includes(`kube-apiserver:${kubernetes?.to}`) === true;
}

function settingsOf(resources: Change[], configuration: string[]): PlannedSettings | undefined {
  const change = resources.find(({ type }) => type === VM_TYPE);
  const { restart, live } = vmChangeOf(change);
  const grows = systemDiskGrowth(change) > 0 || resources.some(isGrownDataDisk);
  const vm = [...new Set([...restart, ...live].map(propertyOf))];
  const atBoot = configuration.filter(needsReboot);
  const why = [
    ...vm.map((property) => `${property} changed`),
    ...(grows ? ['a larger disk, whose space Talos uses only after a boot'] : []),
    ...configuration.map(
      (name) => `${name} changed${atBoot.includes(name) ? ', which Talos reads when it boots' : ''}`,
    ),
  ];
  const method = restart.length > 0 ? 'restart' : grows || atBoot.length > 0 ? 'reboot' : 'apply';
  return why.length === 0 ? undefined : { method, configuration, vm, grows, why };
}

function isGrownDataDisk({ type, before, after }: Change): boolean {
  return type === DATA_DISK_SIZE_TYPE && Number(after?.size) > Number(before?.size);
}

/** Whether the entry of a plan changes settings, and no release. */
export function changesSettings({ action }: Pick<PlannedNode, 'action'>): boolean {
  return action === 'apply' || action === 'reboot' || action === 'restart';
}

/** Whether the node keeps its VM and its disks. */
export function keepsVm(node: Pick<PlannedNode, 'action'>): boolean {
  return changesSettings(node) || node.action === 'upgrade' || node.action === 'kubernetes';
}
