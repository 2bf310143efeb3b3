import { partition } from 'es-toolkit/array/partition';
import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import type { OptionDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import { type TalosCli, TalosError } from '@prox-ops/operations/clients/talos';
import { UnexpectedOutput } from '@prox-ops/operations/clients/talosOutput';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { causesOf } from '@prox-ops/operations/diagnosis/causes';
import {
  type DiagnosisFacts,
  guestOf,
  isPaused,
  type NodeFacts,
  kubernetesNodeOf,
  type Lists,
} from '@prox-ops/operations/diagnosis/facts';
import { hasOtherAddress } from '@prox-ops/operations/diagnosis/otherAddress';
import { type NodeState, nodeState } from '@prox-ops/operations/node/status';
import { valueOf } from '@prox-ops/operations/runtime/read';
import { onError } from '@prox-ops/operations/runtime/errors';
import { secrets } from '../../run/secretFilter';
import { keepsAdoptedConfiguration } from '../../../config/migrations/adopted';
import { hasProxmox } from '../../../config/nodes/metal';
import { planCluster } from '../../../config/plan';
import { nestedSecrets } from '../../engine/access/stackSecrets';
import { HEALTH_GATE_TYPE } from '../../engine/state/state';
import { compareImage, readImage, hasContentsOf } from '../machines/image';
import { configurationsOf } from '../machines/render';
import { removedNodes } from '../renamedNodes';
import type { MachineDifference } from '../rollPlan';
import { builtSchematic, schematicTextOf } from '../../engine/state/schematics';
import { findManualChanges, hasOtherImage, hasOtherSettings, isUnmanaged } from './manualChanges';
import type { ManualChange } from './manualChange';
import { readClusterFacts } from './facts';
import { inRepairOrder, needsNewVm, nodesThatAreOff, withChangedOptions, withObstacles } from './repairOrder';
import { editsOf, editedValues } from './edits';
import { manualHostPartChanges } from './hostParts';
import { findUnapplied } from './unapplied';
import { readLive } from './readLive';
import { liveSchematic, recordedOf, type Sides } from './sides';
import { ownerIn } from '../../engine/state/owner';
import { newerReleases, unknownVms } from '../../engine/repairs/staleState';
import { proxmoxOf, talosIn } from '../../engine/access/clients';
import type { StackView, StackAndState } from '../../engine/view';
import { clusterPorts } from '../../engine/access/ports';
import { CommandError } from '../../run/exit';

/** How the stack file, the state and the machines differ. Every command that says so takes it from here. */
export interface Comparison {
  facts: DiagnosisFacts;
  /** What is wrong, in the order in which it is put right. */
  causes: Diagnosed[];
  /** Of the nodes that have joined, by name. They have secrets. */
  sides: Map<string, Sides>;
  /** The edits of the stack file that wait for a rollout. */
  edits: NodeDifference[];
  /** `roll` undoes none of them unasked. Those that are `unapplied` count, too. In the order in which their ways out work. */
  manualChanges: ManualChange[];
  /** What `nodes.NAME.unmanaged` lists. It matters only to a run that would undo it. */
  unmanaged?: ManualChange[];
  /** Nodes whose machine or VM did not answer, although nothing explains that. */
  unread: string[];
  /** Why Proxmox did not list its VMs. */
  proxmoxTrouble?: string | undefined;
}

export interface WithValues {
  /** The old and new values of the edited Talos settings, which `edits` only name. */
  values: () => MachineDifference[];
}

/**
 * - `manual changes`: the caller has a preview, which shows the edits of the stack file.
 * - `causes`: the machines are not compared, and nothing is decrypted.
 */
export type Depth = 'all' | 'manual changes' | 'causes';

type Joined = Omit<Sides, 'live' | 'isOut'>;

/**
 * Changes nothing, and needs no preview. It takes seconds, whatever is down.
 * @param lists what the caller has waited for. @throws CommandError without the stack file, the state or the credentials.
 */
export async function diagnoseCluster(
  view: StackView,
  what: Depth = 'causes',
  lists: Partial<Lists> = {},
): Promise<Comparison & WithValues> {
  const { stack } = view;
  const [known] = await Promise.all([
    // In a power cut, the key of sops may be out of reach.
    view.configAndState({ runsSops: what !== 'causes' }),
    // Without it, Proxmox and Kubernetes can still be asked.
    clusterPorts(stack)
      .provideTalosctl()
      .catch(onError([CommandError], () => undefined)),
  ]);
  const { config, state } = known;
  const talos = talosIn(stack, state);
  const plaintexts = what === 'causes' ? new Map<string, string>() : await nestedSecrets(stack);
  const configurationOf = configurationsOf(stack, config, state, plaintexts);
  const rendered = new Map<string, string | undefined>();
  const render = async ({ wanted, recorded }: Joined): Promise<void> => {
    if (recorded.configuration && !keepsAdoptedConfiguration(config, wanted.name))
      rendered.set(wanted.name, await configurationOf(wanted.name, recorded.release));
  };
  const joined = joinedNodes(known);
  const [{ all, read, ofHosts, proxmoxTrouble }] = await Promise.all([
    readSides(view, { ...known, lists }, joined, what),
    what === 'all' && fewAtOnce(joined, render),
  ]);
  const down = causesOf(read).flatMap(({ cause }) => (cause.isDown ? (cause.node ?? []) : []));
  const found = await fewAtOnce(all, async (sides): Promise<Pick<Comparison, 'edits' | 'manualChanges'>> => {
    const { wanted } = sides;
    if (what === 'manual changes' && hasOtherSettings(sides)) await render(sides);
    const next = rendered.get(wanted.name);
    const ofImage = await otherImage(known, talos, sides);
    const others = all.map((one) => ({ talos: one.live.talos ?? '', kubernetes: one.live.kubelet ?? '' }));
    const manualChanges = findManualChanges(
      { config, encrypted: [...plaintexts.values()], others, ofImage, next, down },
      sides,
    );
    const edits = what === 'all' ? editsOf(known, sides, next) : [];
    return {
      edits: edits.filter((edit) => !manualChanges.some((one) => isAbout(one.difference, edit))),
      manualChanges,
    };
  });
  const edited = [...found.flatMap((one) => one.edits), ...(what === 'all' ? membership(known) : [])];
  const stored =
    what === 'causes' ? undefined : await findUnapplied(view, known, all, what === 'all' && edited.length === 0);
  const edits = secrets.clean([...edited, ...(stored?.edits ?? [])]);
  const byHand = secrets.clean(found.flatMap((one) => one.manualChanges));
  const [unmanaged, ofNodes] = partition(byHand, (one) => isUnmanaged(config, one));
  const newer = all.flatMap(({ wanted, live }) => newerReleases(state, wanted, live.config));
  const facts = withChangedOptions(withObstacles({ ...read, newerReleases: newer }, [...ofNodes, ...ofHosts]), byHand);
  const causes = secrets.clean(causesOf(facts));
  const off = nodesThatAreOff(causes).filter(({ node }) => all.some((one) => one.wanted.name === node && !one.isOut));
  const manualChanges = inRepairOrder([
    ...unlessOutdated(ofNodes, causes),
    // The preflight of a plan has its own findings about the hosts.
    ...(what === 'all' ? ofHosts : []),
    ...off,
    ...secrets.clean(stored?.findings ?? []),
  ]);
  const isOff = (name: string): boolean => off.some(({ node }) => node === name);
  const unread = all
    .filter(
      (one) => !one.isOut && !isOff(one.wanted.name) && (!isRead(one) || stored?.unread.includes(one.wanted.name)),
    )
    .map(({ wanted }) => wanted.name);
  const values = (): MachineDifference[] =>
    secrets.clean(
      all.flatMap((one) => editedValues(one, rendered.get(one.wanted.name), edits, [...plaintexts.values()])),
    );
  const sides = new Map(all.map((one) => [one.wanted.name, one]));
  return { facts, causes, sides, edits, manualChanges, unmanaged, unread, proxmoxTrouble, values };
}

/** Every difference that was measured: edits and manual changes. */
export function differencesIn({ edits, manualChanges }: Pick<Comparison, 'edits' | 'manualChanges'>): NodeDifference[] {
  return [...edits, ...manualChanges.map(({ difference }) => difference)];
}

/** What another copy of the state has done only looks like a manual change. Undoing it would downgrade the node. */
function unlessOutdated(changes: ManualChange[], causes: Diagnosed[]): ManualChange[] {
  const outdated = causes.find(({ cause }) => cause.kind === 'state outdated');
  if (!outdated) return changes;
  const { message, next, cause } = outdated;
  return changes.map((change) => ({ ...change, message, next, ways: { undo: next }, cause }));
}

/**
 * What the machine's image has, and that of the stack file lacks. Undefined if it has no other image than the state. If only the
 * id is another, `sides` gets the recorded one.
 */
async function otherImage(
  { config, state }: StackAndState,
  talos: Pick<TalosCli, 'specs'>,
  sides: Sides,
): Promise<OptionDifference[] | undefined> {
  const { wanted, recorded, live } = sides;
  // A machine that has the image of the stack file only waits for the state.
  if (!hasOtherImage(sides) || liveSchematic(live) === builtSchematic(state, wanted.variant)?.id) return undefined;
  const { node, release } = recorded;
  const image = await readImage(talos, node.address).catch(onError([TalosError, UnexpectedOutput], () => undefined));
  // Its schematic shows that it has another image, also if the contents could not be read.
  if (!image) return [];
  const [lost, text] = [compareImage(config, wanted, image, false), schematicTextOf(state, release.schematic)];
  // Without the text, the node is about to get another image, and only what it would lose still matters.
  if (text === undefined ? lost.length > 0 : !hasContentsOf(image, text)) return lost;
  live.image = { id: release.schematic };
  return undefined;
}

function joinedNodes({ config, state }: StackAndState): Joined[] {
  return planCluster(config).nodes.flatMap((wanted) => {
    const recorded = recordedOf(state, wanted.name);
    return recorded ? [{ wanted, recorded }] : [];
  });
}

type Reading = { read: DiagnosisFacts; all: Sides[]; ofHosts: ManualChange[] } & Pick<Comparison, 'proxmoxTrouble'>;

async function readSides(
  view: StackView,
  known: StackAndState & { lists: Partial<Lists> },
  joined: Joined[],
  what: Depth,
): Promise<Reading> {
  const { config, state } = known;
  const proxmox = await proxmoxOf(view.stack, config);
  const [read, listed] = await Promise.all([
    readClusterFacts(view, known, known.lists),
    hasProxmox(config) ? proxmox.list().catch(onError([ProxmoxError], ({ message }) => message)) : [],
  ]);
  const [rows, proxmoxTrouble] = typeof listed === 'string' ? [undefined, listed] : [listed, undefined];
  const site = valueOf(read.proxmox);
  const readers = {
    talos: await view.machines(),
    proxmox,
    retries: what === 'manual changes',
    site,
    rows,
    ownIds: [...state.builtNodes(), ...planCluster(config).nodes].map(({ vmId }) => vmId),
    cluster: config.cluster.name,
    owner: ownerIn(state),
  };
  const all = await fewAtOnce(joined, async (one): Promise<Sides> => {
    const facts = read.nodes.find(({ member }) => member.name === one.wanted.name)!;
    const node = kubernetesNodeOf(read, facts.member);
    const current = node && nodeState(node);
    const live = await readLive(readers, one.recorded, current, whyUnasked(read, facts, current, what));
    const isOut = read.lease?.inProgress.some((out) => out.node === one.wanted.name) === true;
    return { ...one, live, isOut: isOut || state.halfReplacedNodes().includes(one.wanted.name) };
  });
  const hasStopped =
    all.some(({ live }) => live.row?.status === 'stopped') || read.nodes.some((node) => needsNewVm(read, node));
  const ofHosts = site && (what === 'all' || hasStopped) ? await manualHostPartChanges(proxmox, state, site, all) : [];
  const unknown = unknownVms(state, config, rows ?? [], valueOf(read.kubernetes) ?? []);
  return { read: { ...read, unknownVms: unknown }, all, ofHosts: secrets.clean(ofHosts), proxmoxTrouble };
}

function whyUnasked(
  facts: DiagnosisFacts,
  own: NodeFacts,
  node: NodeState | undefined,
  what: Depth,
): string | undefined {
  const { member, vm, machine } = own;
  if (what === 'causes') return 'it was not asked';
  if (hasOtherAddress(own)) return `it does not have the address ${member.address}`;
  if (guestOf(facts, member)?.running === false && vm !== undefined) return 'its VM is stopped';
  if (isPaused(valueOf(vm))) return 'its VM is paused';
  if (node?.ready || (what === 'all' && (machine?.machine === 'ours' || member.isOut))) return undefined;
  return machine?.machine === 'silent' ? machine.why : 'the node is not Ready';
}

function isRead({ recorded, live }: Sides): boolean {
  const isVmRead = live.row !== undefined && live.vmTrouble === undefined;
  return liveSchematic(live) !== undefined && (recorded.node.metal === true || isVmRead);
}

function isAbout(manual: NodeDifference, edit: NodeDifference): boolean {
  return manual.of === edit.of && manual.setting === (edit.setting === 'kubelet' ? 'kubernetes' : edit.setting);
}

/** The nodes that only the stack file has, or only the cluster. */
function membership({ config, state }: StackAndState): NodeDifference[] {
  const about = { of: 'node', setting: 'node' } as const;
  // The health checks are the last step of a join.
  const isBuilt = (name: string): boolean =>
    recordedOf(state, name) !== undefined && state.ofNode(name).some(({ type }) => type === HEALTH_GATE_TYPE);
  const added = Object.keys(config.nodes).filter((name) => !isBuilt(name));
  return [
    ...added.map((node) => ({ node, ...about, wanted: 'present' })),
    ...removedNodes(config, state).map(({ name: node }) => ({
      node,
      ...about,
      found: 'present',
    })),
  ];
}
