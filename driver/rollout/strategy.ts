import type { KubernetesPart } from '@prox-ops/operations';
import semver from 'semver';
import type { StackConfig } from '../../config/schema';
import type { STRATEGIES } from '../run/choices';
import { Blocked } from '../run/exit';
import type { PlannedNode } from '../plan/plan';

export type Strategy = (typeof STRATEGIES)[number];

export interface StrategyOptions {
  /** Default: rollout.strategy of the stack file. */
  strategy?: Strategy;
  /** Whether the user approved a new major release of Talos. */
  approveMajor?: boolean;
}

/**
 * Decides how each node gets its release: a patch release in place, a minor or major release by a
 * replacement, a major release only when the user approved it. The only control plane keeps its VM when it can: a
 * replacement interrupts the Kubernetes API for longer.
 * @throws CommandError with every node for which the strategy is not possible.
 */
export function withStrategy(
  nodes: PlannedNode[],
  config: Pick<StackConfig, 'rollout' | 'adopted' | 'nodes'>,
  { strategy = config.rollout.strategy, approveMajor = false }: StrategyOptions,
): PlannedNode[] {
  const decided = nodes.map((node) => ({ node, strategy: strategyFor(node, strategy, config) }));
  const problems = decided.flatMap(({ node, strategy }) => [
    ...problemsOf(node, strategy, approveMajor),
    ...keptConfiguration(node, strategy, config.adopted),
  ]);
  if (problems.length > 0) throw new Blocked(`${problems.join('\n')}\nNothing was changed.`);
  return inParts(
    decided.map(({ node, strategy: chosen }) => {
      const why = [...node.why, ...choiceOf(node, strategy, chosen)];
      if (isInPlace(node, chosen)) return { ...node, why, action: 'upgrade' };
      return isOnlyKubernetes(node, chosen) ? { ...node, action: 'kubernetes' } : { ...node, why };
    }),
  );
}

/** Why a node that could be both upgraded in place and replaced gets the one or the other. */
function choiceOf(node: PlannedNode, wanted: Strategy, chosen: Strategy): string[] {
  if (node.action !== 'replace' || node.forced !== undefined || node.needsReplacement.length > 0) return [];
  if (wanted !== 'auto') return [`the strategy is ${wanted}`];
  if (differenceOf(node) === 'patch') return ['a patch release is installed in place'];
  if (chosen === 'in-place') return ['the only control plane keeps its VM, so that the API is down for less time'];
  return ['a new VM, because only patch releases are installed in place'];
}

function strategyFor(node: PlannedNode, strategy: Strategy, { nodes }: Pick<StackConfig, 'nodes'>): Strategy {
  if (strategy !== 'auto' || node.role !== 'controlplane') return strategy;
  const controlPlanes = Object.values(nodes).filter(({ role }) => role === 'controlplane');
  const keepsVm = node.kubernetes?.alone === true || node.needsReplacement.length === 0;
  return controlPlanes.length === 1 && keepsVm && differenceOf(node) !== 'major' ? 'in-place' : strategy;
}

/** An adopted machine is always updated in place: its VM's description names no Kubernetes version to differ. */
function isOnlyKubernetes({ action, kubernetes }: PlannedNode, strategy: Strategy): boolean {
  return action === 'kubernetes' || (action === 'replace' && strategy === 'in-place' && kubernetes?.alone === true);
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
  if (!isOnlyKubernetes(node, strategy) || nodes[node.name]?.keepConfiguration !== true) return [];
  return [
    `${node.name}: Kubernetes ${node.kubernetes?.to ?? ''} needs a change of the machine configuration, which the stack ` +
      `file forbids. Remove adopted.nodes.${node.name}.keepConfiguration from it, or replace the node first.`,
  ];
}

function isInPlace(node: PlannedNode, strategy: Strategy): boolean {
  if (node.action !== 'replace' || strategy === 'replace' || node.kubernetes?.alone === true) return false;
  if (strategy === 'in-place') return true;
  return node.needsReplacement.length === 0 && differenceOf(node) === 'patch';
}

function problemsOf(node: PlannedNode, strategy: Strategy, approveMajor: boolean): string[] {
  if (node.action !== 'replace') return [];
  const { name, from, to, needsReplacement } = node;
  const difference = differenceOf(node);
  if (difference === 'major' && !approveMajor)
    return [`${name}: Talos ${from} -> ${to} is a new major release. To approve it: --approve-major`];
  if (strategy !== 'in-place' || node.kubernetes?.alone === true) return [];
  if (needsReplacement.length > 0)
    return [
      `${name}: an in-place upgrade can only change Talos, found: ${needsReplacement.join(', ')}. ` +
        `Replace the node: prox-ops roll --strategy replace --nodes ${name}`,
    ];
  if (difference === 'major')
    return [
      `${name}: a new major release cannot be installed in place. Replace the node: prox-ops roll --strategy replace`,
    ];
  return [];
}

/** Undefined when both releases are the same: only the schematic differs then. */
function differenceOf({ from, to }: PlannedNode): 'patch' | 'minor' | 'major' | undefined {
  if (from === undefined || semver.eq(from, to)) return undefined;
  if (semver.major(from) !== semver.major(to)) return 'major';
  return semver.minor(from) === semver.minor(to) ? 'patch' : 'minor';
}
