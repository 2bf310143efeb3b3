import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { withoutSystemDisk } from '@prox-ops/operations/diagnosis/facts';
import { takesEffect, type SettingChange } from '@prox-ops/operations/methods/settings/differences';
import { changesOn, isPermanent } from '@prox-ops/operations/methods/settings/permanent';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import type { Stack } from '@pulumi/pulumi/automation';
import { readMove } from '@prox-ops/operations/dataDisk/custody';
import { diskFate } from '@prox-ops/operations/dataDisk/fate';
import { awaitingAdoption, keepsAdoptedConfiguration, obstacleOfAdoption } from '../../config/migrations/adopted';
import { replacementOrder, planCluster } from '../../config/plan';
import { methodOf, differencesNeeding } from '../../config/planner/differences';
import { planChanges, type PlannerResult, type PlanOptions } from '../../config/planner/planner';
import { isTouched, type ResourceChange } from '../engine/pulumi/changes';
import { CONFIGURATION_TYPE, VM_TYPE, NODE_READY_TYPE, GUARD_TYPE } from '../engine/state/state';
import { Blocked } from '../run/exit';
import { appliedConfiguration } from './machines/compare';
import { hasOtherSettings } from './drift/manualChanges';
import type { Comparison } from './drift/compare';
import { awaitsProtection } from './drift/disks';
import { followMachine, pendingProperties } from './drift/followMachines';
import { findingsOfPlan, isAcceptedLoss } from './drift/inTheWay';
import type { Sides } from './drift/sides';
import { refuseInvalid } from './dryRun';
import { configurationsOf, type NextConfiguration } from './machines/render';
import { EMPTY_PLAN, plannedNode, releaseInPreview, type PlannedNode, type Plan, type Preview } from './rollPlan';
import { goneNodes, withDeletedVms, withGoneVm } from './goneNodes';
import { kubernetesIn, type RolloutContext, siteIn } from './rolloutContext';
import { withAvoidableLosses } from './avoidableLosses';
import { withDrawbacks } from './successors';
import { gainsDisk, systemDiskGrowth } from './vmChange';
import { valueAt } from '../../config/reading/values';
import { askedMachine, blockIfUnreachable } from './askedMachine';
import { readDeletions, withoutLeftovers } from './deletions';
import { talosIn, proxmoxOf } from '../engine/access/clients';
import { dataDiskSlots } from '../../config/nodes/placement';
import { ownerIn } from '../engine/state/owner';
import type { StackAndState } from '../engine/view';
import { OF_SETTINGS, effectsOf } from '@prox-ops/operations/runtime/contract/nodeChange';

/** `machines`: see `readRolloutContext`. Without it, the state counts as right. */
type Known = RolloutContext | (StackAndState & { machines?: Comparison | undefined });

/** The plan of every command: what the planner makes of a preview. @throws Blocked if it has no method for a node. */
export async function readPlan(stack: Stack, previewed: Preview, known: Known, options: PlanOptions): Promise<Plan> {
  const site = 'snapshot' in known ? siteIn(known) : undefined;
  const diskless = withoutSystemDisk(known.machines?.facts);
  const gone = goneNodes(known.state, site, diskless);
  const differing = await Promise.all(
    (await pendingNodes(stack, previewed, known)).map(async (node): Promise<PlannedNode> => {
      if (!site) return node;
      if (!gone.includes(node.name)) return withKindOfMove(stack, known, node);
      // A VM that exists still has the data disks that it owns.
      if (diskless.includes(node.name)) return { ...node, isVmGone: true, lacksSystemDisk: true };
      return withGoneVm(stack, known, site, node);
    }),
  );
  const planOf = (some: PlannedNode[]): PlannerResult<PlannedNode> =>
    planChanges(curesFirst(some, known.machines), known.config, options);
  const previewedWith = (some: PlannedNode[]): Plan => ({
    ...EMPTY_PLAN,
    ...previewed,
    goneNodes: gone,
    nodes: planOf(some).nodes,
  });
  const pending = 'snapshot' in known ? await withAvoidableLosses(stack, differing, known, previewedWith) : differing;
  const { nodes, refused, impossible } = planOf(pending);
  refuseBeforeAdoption(known, nodes);
  if (impossible.length > 0) throw new Blocked(impossible.join('\n'));
  // A refused node gets no change, but the plan still shows how it differs.
  const due = pending.filter(({ name }) => !refused.some(({ node }) => node === name));
  const remaining = previewed.remaining.filter(({ node }) => !due.some(({ name }) => name === node));
  const inPlace = previewed.changes.filter(({ node }) =>
    nodes.some((one) => one.name === node && effectsOf(one).vm === 'kept'),
  );
  const manualChanges = known.machines
    ? findingsOfPlan(known.config, known.machines, nodes, [...inPlace, ...remaining])
    : [];
  const deletions = await readDeletions(stack, known.state, { ...previewed, nodes });
  return {
    ...EMPTY_PLAN,
    ...previewed,
    remaining: withoutLeftovers(remaining, deletions),
    nodes: withDeletedVms(nodes, deletions, known.state),
    refused,
    pending,
    chosen: options.nodes ?? [],
    manualChanges,
    deletions,
    goneNodes: gone,
  };
}

function refuseBeforeAdoption(known: Known, nodes: PlannedNode[]): void {
  const { config, state } = known;
  if (!state.isBuilt()) return;
  const halfReplaced = state.halfReplacedNodes();
  const inLease = 'snapshot' in known ? (kubernetesIn(known)?.lease?.inProgress ?? []).map(({ node }) => node) : [];
  const unjoined = awaitingAdoption(config).filter((name) => state.isUnfinished(name));
  const unfinished = [...new Set([...inLease, ...halfReplaced, ...unjoined])];
  const obstacle = obstacleOfAdoption(config, nodes, { unfinished, halfReplaced });
  if (obstacle !== undefined) throw new Blocked(obstacle);
}

/** No other node leaves while one is under pressure. So that one comes first in its role, if it gets more room. */
function curesFirst(pending: PlannedNode[], machines: Comparison | undefined): PlannedNode[] {
  const cured = pending.filter(
    ({ name }) =>
      machines?.causes.some(({ cause, node }) => cause.kind === 'pressure' && node === name) &&
      machines.facts.nodes.some(({ member }) => member.name === name && member.gains?.length),
  );
  if (cured.length === 0) return pending;
  const rank = (node: PlannedNode): number => (node.role === 'controlplane' ? 0 : 2) + (cured.includes(node) ? 0 : 1);
  return pending.toSorted((left, right) => rank(left) - rank(right));
}

/** An update of Kubernetes writes these settings into the state before the node's release. */
const KUBERNETES_IMAGES = { 'cluster.apiServer.image': 'kube-apiserver', 'machine.kubelet.image': 'kubelet' };

/** The nodes that differ in a way that can hurt. A preview hides their settings, which are secret, so this adds them. */
export async function pendingNodes(stack: Stack, previewed: Preview, known: Known): Promise<PlannedNode[]> {
  if (!known.state.isBuilt()) return previewed.nodes;
  const render = configurationsOf(stack, known.config, known.state);
  const settingsOf = settingsReader(stack, known, render);
  const byNode = [...Map.groupBy(previewed.changes, ({ node = '' }) => node)];
  const pending = await fewAtOnce(byNode, async ([name, resources]): Promise<PlannedNode[]> => {
    const sides = known.machines?.sides.get(name);
    const undone = (known.machines?.manualChanges ?? [])
      .map(({ difference }) => difference)
      .filter((one) => one.node === name && isAcceptedLoss(known.config, one));
    const waits =
      sides !== undefined && (pendingProperties({ sides, resources }).length > 0 || awaitsProtection(sides));
    if (name === '' || !(resources.some(isTouched) || undone.length > 0 || waits)) return [];
    const planned = previewed.nodes.find((node) => node.name === name);
    const settings = await settingsOf(name, resources);
    const node = withForcedVm(name, resources, settings, sides) ||
      planned || { ...plannedNode(name, resources), action: 'apply' };
    const all = [...node.differences, ...settings.map((one) => ({ kind: 'setting' as const, ...one }))];
    // In the middle of a Kubernetes update, its next part brings the settings with it.
    const hasBegun = Object.entries(KUBERNETES_IMAGES).some(
      ([setting, image]) =>
        settings.some((one) => one.name === setting) &&
        appliedConfiguration(known.state, name)?.includes(`${image}:${node.kubernetes?.to}`),
    );
    const later = hasBegun ? differencesNeeding(all, ...OF_SETTINGS) : [];
    const differences = all.filter((one) => !later.includes(one));
    const next = sides && hasOtherSettings(sides) ? await render(name, sides.recorded.release) : undefined;
    const due: PlannedNode = { ...node, differences };
    const followed = sides ? followMachine(due, { sides, undone, resources, next }) : due;
    const hasMethod = (one: PlannedNode): boolean => one.differences.some((it) => methodOf(it) !== 'none');
    // What the machine has already is only recorded, but a plain update might set it again.
    return planned || hasMethod(due) || hasMethod(followed) ? [followed] : [];
  });
  const nodes = pending.flat().sort(replacementOrder);
  return withDrawbacks(nodes, known, (name) => {
    const { options, mismatches = [] } = known.machines?.sides.get(name)?.live ?? {};
    // Another VM has its own findings.
    return mismatches.length === 0 ? options : undefined;
  });
}

/**
 * The engine does not know that a setting or a smaller size needs a new disk, and would plug a further disk into the running
 * VM. With DHCP, it does not see another address either. If it would keep the VM, the replacement is forced.
 */
function withForcedVm(
  name: string,
  resources: ResourceChange[],
  settings: SettingChange[],
  sides?: Sides,
): PlannedNode | undefined {
  const vm = resources.find(({ type }) => type === VM_TYPE);
  const isConfigured = resources.some(({ type, ops }) => type === CONFIGURATION_TYPE && ops.includes('update'));
  const hasOtherDisks = vm?.ops.includes('update') === true && (systemDiskGrowth(vm) < 0 || gainsDisk(vm));
  // A machine that no longer answers at its address may have got the new lease already.
  const hasOldAddress = sides?.live.configuration !== undefined && sides.recorded.node.address !== sides.wanted.address;
  const moves =
    (hasOldAddress || movesBeforeJoin(resources)) && vm?.ops.every((op) => op === 'same' || op === 'update') === true;
  if (!vm || !(moves || hasOtherDisks || (isConfigured && settings.some(takesEffect('new disk'))))) return undefined;
  const replaced = resources.map((one): ResourceChange => (one === vm ? { ...vm, ops: ['replace'] } : one));
  return { ...plannedNode(name, replaced), forced: vm.urn };
}

/** The state has no NodeReady for a node that has not joined. Its guard has the address that its VM was created for. */
function movesBeforeJoin(resources: ResourceChange[]): boolean {
  if (resources.some(({ type, before }) => type === NODE_READY_TYPE && before)) return false;
  const { before, after } = resources.find(({ type }) => type === GUARD_TYPE) ?? {};
  const [was, is] = [before, after].map((inputs) => valueAt(inputs, ['guarded', 'node', 'address']));
  return typeof was === 'string' && typeof is === 'string' && was !== is;
}

/** It renders with the release that the node runs: a new release is another change, with its own health gate. */
function settingsReader(
  stack: Stack,
  { config, state }: Known,
  render: NextConfiguration,
): (name: string, resources: ResourceChange[]) => Promise<SettingChange[]> {
  const talos = talosIn(stack, state);
  const [joined, controlPlanes] = [state.joinedNodes(), state.controlPlanes()];
  return async (name, resources) => {
    const node = config.nodes[name];
    const ops = resources.find((one) => one.type === CONFIGURATION_TYPE && isTouched(one))?.ops;
    // Such a node gets no setting. But its next VM would, and must not get one that the cluster or a volume cannot take.
    const isKept = keepsAdoptedConfiguration(config, name);
    if (!node || !ops || (isKept && ops.includes('update'))) return [];
    const own = appliedConfiguration(state, name);
    // A new node must fit the cluster.
    const stored = own ?? appliedConfiguration(state, joined.find(({ role }) => role === node.role)?.name ?? '');
    if (stored === undefined) return [];
    const { address } = joined.find((one) => one.name === name) ?? node;
    const release = releaseInPreview(resources, 'before');
    const next = await render(name, release);
    const to = (releaseInPreview(resources, 'after') ?? release)?.talos ?? '';
    const from = release?.talos ?? to;
    const getsNewForm = !readsNewForm(from) && readsNewForm(to);
    const asked = { name, role: node.role, talos: getsNewForm ? to : from, next: to };
    await refuseInvalid(talos, state, asked, getsNewForm ? await render(name) : next);
    const machine = { ...askedMachine(stack, config, state, name), talos, address, controlPlanes };
    const changes = await changesOn(machine, stored, next).catch(blockIfUnreachable);
    if (own === undefined) return changes.filter(takesEffect('new cluster'));
    return isKept ? changes.filter(isPermanent) : changes;
  };
}

/** Finds out whether the next VM of a node that moves to another host gets its data disks from shared storage. */
async function withKindOfMove(stack: Stack, { config, state }: StackAndState, node: PlannedNode): Promise<PlannedNode> {
  const { custody = 'none', change: asked = 'drop' } = node.dataDisk ?? {};
  if (asked === 'drop' || diskFate(custody, asked) !== 'leftBehind') return node;
  const planned = planCluster(config).nodes.find(({ name }) => name === node.name);
  if (!planned || planned.dataDisks.length === 0) return node;
  const { name, vmId, host, dataDisks } = planned;
  const disks = { cluster: config.cluster.name, owner: ownerIn(state), node: name, vmId, host };
  const { writer } = await proxmoxOf(stack, config);
  const change = await readMove(writer, { ...disks, slots: dataDiskSlots(dataDisks) });
  return { ...node, dataDisk: { custody, change } };
}
