import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { takesEffect, type SettingChange } from '@prox-ops/operations/methods/settings/differences';
import { changesOn, isPermanent } from '@prox-ops/operations/methods/settings/permanent';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import type { Stack } from '@pulumi/pulumi/automation';
import { keepsAdoptedConfiguration } from '../../config/migrations/adopted';
import { replacementOrder } from '../../config/plan';
import { methodOf, differencesNeeding } from '../../config/planner/differences';
import { isTouched, type ResourceChange } from '../engine/pulumi/changes';
import { CONFIGURATION_TYPE, VM_TYPE, NODE_READY_TYPE, GUARD_TYPE } from '../engine/state/state';
import { appliedConfiguration } from './machines/compare';
import { hasOtherSettings } from './drift/manualChanges';
import type { Comparison } from './drift/compare';
import { awaitsProtection } from './drift/disks';
import { followMachine, pendingProperties, type FollowedMachine } from './drift/followMachines';
import { isAcceptedLoss } from './drift/inTheWay';
import type { Sides } from './drift/sides';
import { refuseInvalid } from './dryRun';
import { configurationsOf, type NextConfiguration } from './machines/render';
import { plannedNode, releaseInPreview, type PlannedNode, type Preview } from './rollPlan';
import type { RolloutContext } from './rolloutContext';
import { withDrawbacks } from './successors';
import { gainsDisk, systemDiskGrowth } from './vmChange';
import { valueAt } from '../../config/reading/values';
import { askedMachine, blockIfUnreachable } from './askedMachine';
import { talosIn } from '../engine/access/clients';
import type { StackAndState } from '../engine/view';
import { OF_SETTINGS } from '@prox-ops/operations/runtime/contract/nodeChange';

/** What a command has read. `machines`: see `readRolloutContext`. Without it, the state counts as right. */
export type Known = RolloutContext | (StackAndState & { machines?: Comparison | undefined });

/**
 * The nodes that differ from the stack file in a way that can hurt. A preview alone does not show that: it hides their
 * settings, which are secret, and compares with the state instead of the machines.
 */
export async function pendingNodes(stack: Stack, previewed: Preview, known: Known): Promise<PlannedNode[]> {
  if (!known.state.isBuilt()) return previewed.nodes;
  const render = configurationsOf(stack, known.config, known.state);
  const settingsOf = settingsReader(stack, known, render);
  const candidates = [...Map.groupBy(previewed.changes, ({ node }) => node)]
    .flatMap(([name, resources]) => (name === undefined ? [] : candidateOf(name, resources, known)))
    .filter(mayDiffer);
  const pending = await fewAtOnce(candidates, async (candidate): Promise<PlannedNode[]> => {
    const { name, resources } = candidate;
    const settings = await settingsOf(name, resources);
    const ofEngine = previewed.nodes.find((node) => node.name === name);
    const change = withForcedVm(candidate, settings) ??
      ofEngine ?? { ...plannedNode(name, resources), action: 'apply' };
    const againstState = withSettings(change, settings, appliedConfiguration(known.state, name));
    const againstMachine = await withMachine(againstState, candidate, render);
    // What the machine has already is only recorded, but a plain update might set it again.
    return ofEngine || needsMethod(againstState) || needsMethod(againstMachine) ? [againstMachine] : [];
  });
  return withDrawbacks(pending.flat().sort(replacementOrder), known, (name) => {
    const { options, mismatches = [] } = known.machines?.sides.get(name)?.live ?? {};
    // Another VM has its own findings.
    return mismatches.length === 0 ? options : undefined;
  });
}

/** A node of the preview. */
interface Candidate extends Pick<FollowedMachine, 'resources' | 'undone'> {
  name: string;
  /** Undefined if its machine was not compared. */
  sides: Sides | undefined;
}

function candidateOf(name: string, resources: ResourceChange[], { config, machines }: Known): Candidate {
  const undone = (machines?.manualChanges ?? [])
    .map(({ difference }) => difference)
    .filter((one) => one.node === name && isAcceptedLoss(config, one));
  return { name, resources, undone, sides: machines?.sides.get(name) };
}

/** The engine would change the node, a manual change must be undone, or its VM waits for a restart. */
function mayDiffer({ resources, undone, sides }: Candidate): boolean {
  if (resources.some(isTouched) || undone.length > 0) return true;
  return sides !== undefined && (pendingProperties({ sides, resources }).length > 0 || awaitsProtection(sides));
}

function needsMethod({ differences }: PlannedNode): boolean {
  return differences.some((one) => methodOf(one) !== 'none');
}

/** An update of Kubernetes writes these settings into the state before the node's release. */
const KUBERNETES_IMAGES = { 'cluster.apiServer.image': 'kube-apiserver', 'machine.kubelet.image': 'kubelet' };

/** Adds the settings to the differences of the node. @param applied its machine configuration in the state. */
function withSettings(node: PlannedNode, settings: SettingChange[], applied: string | undefined): PlannedNode {
  const all = [...node.differences, ...settings.map((one) => ({ kind: 'setting' as const, ...one }))];
  const isUpdatingKubernetes = Object.entries(KUBERNETES_IMAGES).some(
    ([setting, image]) =>
      settings.some(({ name }) => name === setting) && applied?.includes(`${image}:${node.kubernetes?.to}`),
  );
  // The next part of that update brings the settings with it.
  const later = isUpdatingKubernetes ? differencesNeeding(all, ...OF_SETTINGS) : [];
  return { ...node, differences: all.filter((one) => !later.includes(one)) };
}

/** Corrects the differences by what the machine really has. */
async function withMachine(
  node: PlannedNode,
  { name, resources, undone, sides }: Candidate,
  render: NextConfiguration,
): Promise<PlannedNode> {
  if (!sides) return node;
  const next = hasOtherSettings(sides) ? await render(name, sides.recorded.release) : undefined;
  return followMachine(node, { sides, undone, resources, next });
}

/**
 * The engine does not know that a setting or a smaller size needs a new disk, and would plug a further disk into the running
 * VM. With DHCP, it does not see another address either. @returns a forced replacement, if the engine would wrongly keep the VM.
 */
function withForcedVm({ name, resources, sides }: Candidate, settings: SettingChange[]): PlannedNode | undefined {
  const vm = resources.find(({ type }) => type === VM_TYPE);
  if (!vm) return undefined;
  const isConfigured = resources.some(({ type, ops }) => type === CONFIGURATION_TYPE && ops.includes('update'));
  const needsNewDisk = isConfigured && settings.some(takesEffect('new disk'));
  const hasOtherDisks = vm.ops.includes('update') && (systemDiskGrowth(vm) < 0 || gainsDisk(vm));
  // A machine that no longer answers at its address may have got the new lease already.
  const hasOldAddress = sides?.live.configuration !== undefined && sides.recorded.node.address !== sides.wanted.address;
  const moves = (hasOldAddress || movesBeforeJoin(resources)) && vm.ops.every((op) => op === 'same' || op === 'update');
  if (!needsNewDisk && !hasOtherDisks && !moves) return undefined;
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
