import semver from 'semver';
import { settingRefusals } from '@prox-ops/operations/methods/settings/permanent';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { noDiskFor, noNewVm } from '../nodes/images';
import { upgradeSteps } from '../releases/upgradePath';
import type { Release, StackConfig } from '../schema';
import { drawbackOfNewVm, settingsAction, type PlannerChange } from './change';
import { methodOf, differencesNeeding, differencesOfKind, stepOf, type Difference } from './differences';
import { exchangedInTurn, firstOfEachKind, sortChanges, ownNodeLast } from './order';
import { reasonsOf } from './reasons';
import { OF_SETTINGS, effectsOf } from '@prox-ops/operations/runtime/contract/nodeChange';

/** The options of `roll` and `plan` that change the plan. */
export interface PlanOptions {
  /** Default: rollout.strategy of the stack file. */
  strategy?: StackConfig['rollout']['strategy'];
  /** Whether the user approved a new major release of Talos. */
  approveMajor?: boolean;
  /** Only these nodes, only those of this role, and at most this many. */
  nodes?: string[];
  role?: PlannerChange['role'];
  maxNodes?: number;
  /** The run must finish these before it can change another node, so no option leaves them out. */
  unfinished?: string[];
  /** The node that the driver itself runs on. */
  ownNode?: string | undefined;
}

export interface PlannerResult<T> {
  /** The changes of this run, in their order. A node may have several. */
  nodes: T[];
  /** Settings that no method can change. They block the run, whichever nodes it has. */
  refused: Finding[];
  /** Why the options or the stack file leave no method for a node, as sentences. */
  impossible: string[];
}

/** Says what happens to each node. It reads and changes nothing. @param pending one for each node that differs. */
export function planChanges<T extends PlannerChange>(
  pending: T[],
  config: StackConfig,
  options: PlanOptions,
): PlannerResult<T> {
  const refused = pending.flatMap(({ name, differences, metal }) =>
    settingRefusals(name, differencesOfKind(differences, 'setting'), metal ? 'never' : 'now'),
  );
  const possible = exchangedInTurn(pending.filter(({ name }) => !refused.some(({ node }) => node === name)));
  const chosen = possible
    .filter(({ name, role }) => (options.nodes?.includes(name) ?? true) && role === (options.role ?? role))
    .slice(0, options.maxNodes);
  const decided = possible
    .filter((node) => chosen.includes(node) || options.unfinished?.includes(node.name))
    .map((node) => {
      const [inPlace, choice] = decide(node, config, options);
      const changes = inPlace ? changesInPlace(node, choice) : [{ ...node, choice }];
      return { changes, obstacle: obstacleOf(node, inPlace, config, options) };
    });
  const ordered = ownNodeLast(sortChanges(decided.flatMap(({ changes }) => changes)), options.ownNode);
  return {
    nodes: firstOfEachKind(ordered, config),
    refused,
    impossible: decided.flatMap(({ obstacle = [] }) => obstacle),
  };
}

/** Whether the node keeps its VM, and why, if both were possible. */
function decide(node: PlannerChange, config: StackConfig, options: PlanOptions): [inPlace: boolean, choice?: string] {
  const { strategy = config.rollout.strategy } = options;
  const { name, role, differences } = node;
  if (node.action !== 'replace') return [effectsOf(node).vm === 'kept'];
  if (node.metal) return [true, 'it has no VM'];
  const needs = needNewVm(node);
  // Only the preflight knows whether a new VM could have an older Kubernetes. It blocks that in place, unless the node is unfinished.
  const asksPreflight = strategy === 'in-place' && needs.every(goesBack) && !options.unfinished?.includes(name);
  if (needs.length > 0) return [asksPreflight];
  if (strategy !== 'auto') return [strategy === 'in-place', `the strategy is ${strategy}`];
  const noDisk = noDiskFor(config, name);
  if (noDisk) return [true, `in place, because ${noDisk.because}`];
  const [talos] = differencesOfKind(differences, 'talos').map(stepOf);
  if (!differences.some(isMinorOfKubernetes)) {
    if (talos === 'patch') return [true, 'a patch release is installed in place'];
    if (differencesNeeding(differences, 'upgrade').length === 0) return [true];
  }
  if (talos === 'major') return [false, 'a major release needs a new VM'];
  if (node.againstNewVm.hasBegunInPlace) return [true, 'an earlier run has begun it in place'];
  const isOnly = Object.values(config.nodes).filter((other) => other.role === 'controlplane').length === 1;
  if (role === 'controlplane' && isOnly)
    return [true, 'the only control plane keeps its VM, so that the API is down for less time'];
  const drawback = drawbackOfNewVm(node.againstNewVm);
  if (drawback) return [true, `in place, because a new VM ${drawback}`];
  return [false, 'a new VM, because only patch releases are installed in place'];
}

function isMinorOfKubernetes(one: Difference): boolean {
  return one.kind === 'kubernetes' && stepOf(one) !== 'patch';
}

/** The differences for which no strategy can keep the VM. */
export function needNewVm({ differences }: PlannerChange): Difference[] {
  const upgrades = differencesNeeding(differences, 'upgrade').length > 0;
  return differences.filter((one) => methodOf(one) === 'replace' || (upgrades && goesBack(one)));
}

function goesBack(one: Difference): boolean {
  return 'from' in one && isMinorOfKubernetes(one) && isOlder(one);
}

function isOlder({ from, to }: { from: string; to: string }): boolean {
  return semver.valid(from) !== null && semver.valid(to) !== null && semver.lt(to, from);
}

/** For a node that gets a new Talos and a minor release of Kubernetes at once: the release with only the first of them. */
export function firstOfSeparateUpgrades(differences: Difference[]): Release | undefined {
  const [[talos], [kubernetes]] = [
    differencesOfKind(differences, 'talos'),
    differencesOfKind(differences, 'kubernetes'),
  ];
  if (!talos || !kubernetes || stepOf(kubernetes) !== 'minor') return undefined;
  const [first, ...later] =
    upgradeSteps({ talos: talos.from, kubernetes: kubernetes.from }, { talos: talos.to, kubernetes: kubernetes.to }) ??
    [];
  return later.length === 1 ? first : undefined;
}

/** One change for its settings, one for Talos and one for Kubernetes, so that a failure has one cause and one way back. */
function changesInPlace<T extends PlannerChange>(node: T, choice: string | undefined): T[] {
  const settings = differencesNeeding(node.differences, ...OF_SETTINGS);
  const all: T[] = [
    { ...node, action: settingsAction(settings), differences: settings, to: node.from ?? node.to },
    { ...node, action: 'upgrade', differences: differencesNeeding(node.differences, 'upgrade'), choice },
    { ...node, action: 'kubernetes', differences: differencesNeeding(node.differences, 'kubernetes'), part: 'kubelet' },
  ];
  const due = all.filter(({ differences }) => differences.length > 0);
  // Without any, only the state is behind the machine.
  if (due.length === 0) return all.slice(0, 1);
  return due.map((change) => (change === due.at(-1) ? change : { ...change, keepsRelease: true }));
}

function obstacleOf(
  node: PlannerChange,
  inPlace: boolean,
  config: StackConfig,
  options: PlanOptions,
): string | undefined {
  const { strategy = config.rollout.strategy, approveMajor = false } = options;
  const { name, from, to, action, metal, differences } = node;
  const needs = differencesOfKind(differences, 'requested').length > 0 ? [] : needNewVm(node);
  const replaces = action === 'replace' && !inPlace;
  const noDisk = noDiskFor(config, name);
  if (noDisk && from === undefined && action !== 'remove') return noNewVm(name, noDisk);
  if (noDisk && replaces) return `${noNewVm(name, noDisk)} Or ${toKeepVm(needs)}.`;
  const isMajor = action === 'replace' && differencesOfKind(differences, 'talos').map(stepOf).includes('major');
  if (isMajor && !approveMajor)
    return `${name} would go from Talos ${from} to ${to}, a new major release. To approve that, add --approve-major`;
  // In place, Talos comes first, so it must support the Kubernetes that runs.
  const first = inPlace && !isMajor && (metal ?? needs.length === 0) ? firstOfSeparateUpgrades(differences) : undefined;
  if (first && first.talos !== to)
    return (
      `${name} keeps its disks, but Talos ${to} does not support the Kubernetes that it runs. Roll out Kubernetes first, ` +
      `and then set Talos ${to} again: ${proxOps(`release ${first.talos} --kubernetes ${first.kubernetes}`)}`
    );
  if (metal) return undefined;
  if (isMajor && inPlace)
    return `${name} cannot get a new major release in place. Replace the node: ${proxOps('roll --strategy replace')}`;
  if (replaces && strategy === 'in-place' && needs.length > 0)
    return `${name} cannot keep its VM for this change: ${reasonsOf(needs)}. Replace the node: ${proxOps(`roll --strategy replace --nodes ${name}`)}`;
  return undefined;
}

function toKeepVm(needs: Difference[]): string {
  if (needs.length === 0) return 'let it keep its VM: use neither --replace nor the strategy replace';
  return `revert what needs one: ${reasonsOf(needs)}`;
}
