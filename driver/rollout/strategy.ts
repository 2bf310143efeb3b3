import type { KubernetesPart } from '@prox-ops/operations/cluster/kubernetesParts';
import semver from 'semver';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import type { StackConfig } from '../../config/schema';
import type { STRATEGIES } from '../run/choices';
import { Blocked } from '../run/exit';
import type { PlannedNode } from '../plan/plan';
import { changesSettings } from '../plan/settings';
import { markWithoutDisk, needsDisk } from './withoutDisk';

export type Strategy = (typeof STRATEGIES)[number];

export interface StrategyOptions {
  /** Default: rollout.strategy of the stack file. */
  strategy?: Strategy;
  /** Whether the user approved a new major release of Talos. */
  approveMajor?: boolean;
}

/**
 * Decides how each node is changed: new settings and patch releases in place, a minor or major release by a replacement, a
 * major release only when the user approved it. A node without a VM is always changed in place. The only control plane keeps its VM when it can: a replacement interrupts
 * the Kubernetes API for longer. A node that keeps its VM gets one entry for each kind of change, so that a failure has one
 * cause and one way back.
 * @throws CommandError with every node for which the strategy is not possible.
 */
export function withStrategy(
  nodes: PlannedNode[],
  config: StackConfig,
  { strategy = config.rollout.strategy, approveMajor = false }: StrategyOptions,
): PlannedNode[] {
  const marked = nodes.map((node) => markWithoutDisk(node, config));
  const decided = marked.map((node) => ({ node, strategy: strategyFor(node, strategy, config) }));
  const problems = decided.flatMap(({ node, strategy }) => [
    ...problemsOf(node, strategy, approveMajor),
    ...keptConfiguration(node, strategy, config.adopted),
  ]);
  if (problems.length > 0) throw new Blocked(`${problems.join('\n')}\nNothing was changed.`);
  const entries = decided.flatMap(({ node, strategy: chosen }) => {
    const choice = choiceOf(node, strategy, chosen);
    return isInPlace(node, chosen) ? inPlaceEntries(node, choice) : [{ ...node, why: [...node.why, ...choice] }];
  });
  const settings = settingsOrder(entries.filter(changesSettings));
  const releases = entries.filter((entry) => !changesSettings(entry));
  // A new release may need its settings. The settings of other nodes do not keep a broken node from its replacement.
  return [
    ...settings.filter(({ keepsRelease }) => keepsRelease),
    ...releases.filter(({ keepsRelease }) => keepsRelease),
    ...inParts(releases.filter(({ keepsRelease }) => !keepsRelease)),
    ...settings.filter(({ keepsRelease }) => !keepsRelease),
  ];
}

/** Whether the node keeps its VM, as far as its release and its VM's properties decide that. */
export function mayKeepVm(
  node: PlannedNode,
  config: StackConfig,
  { strategy = config.rollout.strategy }: StrategyOptions,
): boolean {
  const marked = markWithoutDisk(node, config);
  return isInPlace(marked, strategyFor(marked, strategy, config));
}

function inPlaceEntries({ settings, ...node }: PlannedNode, choice: string[]): PlannedNode[] {
  const { kubernetes } = node;
  const upgrades = node.action === 'replace' && !node.sameImage && kubernetes?.alone !== true;
  const ofTalos = node.why.filter((reason) => /^(Talos |another (schematic|installer))/.test(reason));
  const releases: PlannedNode[] = [
    ...(upgrades ? [{ ...node, action: 'upgrade' as const, why: [...ofTalos, ...choice] }] : []),
    ...(kubernetes ? [{ ...node, action: 'kubernetes' as const }] : []),
  ];
  const own = { ...node, to: node.from ?? node.to };
  // Without settings and a release, only the state is behind the machine.
  const first: PlannedNode[] = settings
    ? [{ ...own, settings, action: settings.method, why: settings.why }]
    : releases.length === 0
      ? [{ ...own, action: 'apply', why: ['only its record in the state changes'] }]
      : [];
  const entries = [...first, ...releases];
  return entries.map((entry) => (entry === entries.at(-1) ? entry : { ...entry, keepsRelease: true }));
}

/** A mistake costs less on a worker. But workers follow the control planes in what concerns the whole cluster. */
function settingsOrder(entries: PlannedNode[]): PlannedNode[] {
  const workers = entries.filter(({ role }) => role === 'worker');
  const isOfCluster = workers.some(({ settings }) =>
    settings?.configuration.some(({ name }) => name === 'cluster.controlPlane.endpoint'),
  );
  return isOfCluster ? entries : [...workers, ...entries.filter(({ role }) => role !== 'worker')];
}

/** Why a node that could both keep its VM and be replaced gets the one or the other. */
function choiceOf(node: PlannedNode, wanted: Strategy, chosen: Strategy): string[] {
  if (node.action !== 'replace' || node.forced !== undefined || node.needsReplacement.length > 0) return [];
  if (node.metal) return ['it has no VM'];
  if (wanted !== 'auto') return [`the strategy is ${wanted}`];
  if (node.noDisk) return [`in place, because ${node.noDisk.because}`];
  if (differenceOf(node) === 'patch') return ['a patch release is installed in place'];
  if (chosen === 'in-place') return ['the only control plane keeps its VM, so that the API is down for less time'];
  return ['a new VM, because only patch releases are installed in place'];
}

function strategyFor(node: PlannedNode, strategy: Strategy, { nodes }: Pick<StackConfig, 'nodes'>): Strategy {
  if (node.metal) return 'in-place';
  if (strategy === 'auto' && node.noDisk) return 'in-place';
  if (strategy !== 'auto' || node.role !== 'controlplane') return strategy;
  const controlPlanes = Object.values(nodes).filter(({ role }) => role === 'controlplane');
  const keepsVm = node.kubernetes?.alone === true || node.needsReplacement.length === 0;
  return controlPlanes.length === 1 && keepsVm && differenceOf(node) !== 'major' ? 'in-place' : strategy;
}

const PARTS: Record<KubernetesPart, string> = {
  'control plane': 'API server, controller manager, scheduler',
  kubelet: 'kubelet',
};

/**
 * The order that Kubernetes supports: the API servers of all control planes, then their kubelets, then the workers'. So
 * no kubelet is ever newer than an API server. A control plane is in the list twice.
 */
function inParts(nodes: PlannedNode[]): PlannedNode[] {
  const inPart = (node: PlannedNode, part: KubernetesPart): PlannedNode => {
    const { from = '', to = '' } = node.kubernetes ?? {};
    return { ...node, part, why: [`Kubernetes ${from} -> ${to}: ${PARTS[part]}`] };
  };
  const servers = nodes.filter(({ action, role }) => action === 'kubernetes' && role === 'controlplane');
  return [
    ...servers.map((node) => inPart(node, 'control plane')),
    ...nodes.map((node) => (node.action === 'kubernetes' ? inPart(node, 'kubelet') : node)),
  ];
}

/** The new Kubernetes version is part of the machine configuration, which `keepConfiguration` protects from changes. */
function keptConfiguration(node: PlannedNode, strategy: Strategy, { nodes }: StackConfig['adopted']): string[] {
  if (node.metal || !node.kubernetes || !isInPlace(node, strategy) || nodes[node.name]?.keepConfiguration !== true)
    return [];
  return [
    `${node.name} cannot get Kubernetes ${node.kubernetes?.to ?? ''}, because that needs a change of the machine configuration, which the stack ` +
      `file forbids. Remove adopted.nodes.${node.name}.keepConfiguration from it, or replace the node first.`,
  ];
}

/** An adopted machine always gets Kubernetes in place: its VM's description names no version to differ. */
function isInPlace(node: PlannedNode, strategy: Strategy): boolean {
  if (node.action === 'kubernetes' || changesSettings(node)) return true;
  if (node.action !== 'replace' || strategy === 'replace' || node.forced !== undefined) return false;
  if (strategy === 'in-place') return true;
  return node.needsReplacement.length === 0 && (node.sameImage === true || differenceOf(node) === 'patch');
}

function problemsOf(node: PlannedNode, strategy: Strategy, approveMajor: boolean): string[] {
  const refusal = needsDisk(node, isInPlace(node, strategy));
  if (refusal !== undefined) return [refusal];
  if (node.action !== 'replace') return [];
  const { name, from, to, needsReplacement } = node;
  const difference = differenceOf(node);
  if (difference === 'major' && !approveMajor)
    return [`${name} would go from Talos ${from} to ${to}, a new major release. To approve that, add --approve-major`];
  if (node.metal || strategy !== 'in-place' || node.kubernetes?.alone === true) return [];
  if (needsReplacement.length > 0)
    return [
      `${name} cannot keep its VM for this change: ${needsReplacement.join(', ')}. ` +
        `Replace the node: ${proxOps(`roll --strategy replace --nodes ${name}`)}`,
    ];
  if (difference === 'major')
    return [`${name} cannot get a new major release in place. Replace the node: ${proxOps('roll --strategy replace')}`];
  return [];
}

/** Undefined when both releases are the same: only the schematic differs then. */
function differenceOf({ from, to }: PlannedNode): 'patch' | 'minor' | 'major' | undefined {
  if (from === undefined || semver.eq(from, to)) return undefined;
  if (semver.major(from) !== semver.major(to)) return 'major';
  return semver.minor(from) === semver.minor(to) ? 'patch' : 'minor';
}
