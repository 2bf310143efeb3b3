import { takesEffect, type SettingChange } from '@prox-ops/operations/methods/settings/differences';
import { changesOn, isPermanent } from '@prox-ops/operations/methods/settings/permanent';
import type { Stack } from '@pulumi/pulumi/automation';
import { foundNode } from '../../config/nodes/adopted';
import { replacementOrder } from '../../config/plan';
import { OF_SETTINGS } from '../../config/planner/change';
import { methodOf, needing } from '../../config/planner/differences';
import { planChanges, type PlanOptions } from '../../config/planner/planner';
import { isTouched, type Change } from '../engine/changes';
import type { StateEntry } from '../engine/deployment';
import { clusterPorts } from '../engine/ports';
import { CONFIGURATION_TYPE, VM_TYPE } from '../engine/state';
import { Blocked } from '../run/exit';
import { groupedBy } from '../run/format';
import { withEarlyDeletions } from './earlyDeletions';
import { appliedConfiguration } from './machines/compare';
import { configurationsOf } from './machines/render';
import { plannedNode, releaseOf, type PlannedNode, type RollPlan } from './plan';
import type { RolloutContext } from './rolloutContext';

type Known = Pick<RolloutContext, 'config' | 'state'>;

/** `pending`: all nodes that differ, also those that this run leaves out. */
export type FullPlan = RollPlan & { pending: PlannedNode[] };

/** The plan of every command: what the planner makes of a preview. @throws Blocked if it has no method for a node. */
export async function readPlan(
  stack: Stack,
  previewed: RollPlan,
  known: Known,
  options: PlanOptions,
): Promise<FullPlan> {
  const pending = await pendingNodes(stack, previewed, known);
  const { nodes, refused, impossible } = planChanges(pending, known.config, options);
  if (impossible.length > 0) throw new Blocked(`${impossible.join('\n')}\nNothing was changed.`);
  // A refused node gets no change, but the plan still shows how it differs.
  const due = pending.filter(({ name }) => !refused.some(({ node }) => node === name));
  const remaining = previewed.remaining.filter(({ node }) => !due.some(({ name }) => name === node));
  const plan = withEarlyDeletions({ ...previewed, nodes: due, remaining }, known.state.resources() as StateEntry[]);
  return { ...plan, nodes, refused, pending };
}

/** The nodes that differ in a way that can hurt. A preview hides their settings, which are secret, so this adds them. */
export async function pendingNodes(stack: Stack, previewed: RollPlan, known: Known): Promise<PlannedNode[]> {
  if (!known.state.isBootstrapped()) return previewed.nodes;
  const settingsOf = settingsReader(stack, known);
  const pending: PlannedNode[] = [];
  // One at a time, because each starts talosctl.
  for (const [name, resources] of groupedBy(previewed.changes ?? [], ({ node = '' }) => node)) {
    if (name === '' || !resources.some(isTouched)) continue;
    const planned = previewed.nodes.find((node) => node.name === name);
    const settings = await settingsOf(name, resources);
    const node = (settings.some(takesEffect('new disk')) && withNewDisk(name, resources)) ||
      planned || { ...plannedNode(name, resources), action: 'apply' };
    const all = [...node.differences, ...settings.map((one) => ({ kind: 'setting' as const, ...one }))];
    // In the middle of a Kubernetes update, its next part brings the settings with it.
    const hasBegun =
      settings.some((one) => one.name === 'cluster.apiServer.image') &&
      appliedConfiguration(known.state, name)?.includes(`kube-apiserver:${node.kubernetes?.to}`);
    const later = hasBegun ? needing(all, ...OF_SETTINGS) : [];
    const differences = all.filter((one) => !later.includes(one));
    if (planned || differences.some((one) => methodOf(one) !== 'none')) pending.push({ ...node, differences });
  }
  return pending.sort(replacementOrder);
}

/** The engine does not know that a setting needs a new disk. If it would configure the old machine, the replacement is forced. */
function withNewDisk(name: string, resources: Change[]): PlannedNode | undefined {
  const vm = resources.find(({ type }) => type === VM_TYPE);
  if (!vm || !resources.some(({ type, ops }) => type === CONFIGURATION_TYPE && ops.includes('update')))
    return undefined;
  const replaced = resources.map((one): Change => (one === vm ? { ...vm, ops: ['replace'] } : one));
  return { ...plannedNode(name, replaced), forced: vm.urn };
}

/** It renders with the release that the node runs: a new release is another change, with its own health gate. */
function settingsReader(
  stack: Stack,
  { config, state }: Known,
): (name: string, resources: Change[]) => Promise<SettingChange[]> {
  const render = configurationsOf(stack, config, state);
  const talos = clusterPorts(stack).talos(String(state.outputs()['talosconfig']));
  const [joined, controlPlanes] = [state.joinedNodes(), state.controlPlanes()];
  return async (name, resources) => {
    const node = config.nodes[name];
    const ops = resources.find((one) => one.type === CONFIGURATION_TYPE && isTouched(one))?.ops;
    if (!node || !ops || (ops.includes('update') && foundNode(config, name)?.keepConfiguration)) return [];
    const own = appliedConfiguration(state, name);
    // A new node must fit the cluster.
    const stored = own ?? appliedConfiguration(state, joined.find(({ role }) => role === node.role)?.name ?? '');
    if (stored === undefined) return [];
    const { address } = joined.find((one) => one.name === name) ?? node;
    const changes = await changesOn(
      { talos, address, controlPlanes },
      stored,
      await render(name, releaseOf(resources, 'before')),
    );
    if (own === undefined) return changes.filter(takesEffect('new cluster'));
    // No replacement ever ends the adoption of a node without a VM. Its first new release or boot patch does.
    return !node.metal && config.adopted.nodes[name]?.keepConfiguration ? changes.filter(isPermanent) : changes;
  };
}
