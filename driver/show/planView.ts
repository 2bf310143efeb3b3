import type { NodeStorage } from '@prox-ops/operations/preflight/rules/storage/nodeStorage';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { wrapped } from '../../tools/print';
import { remainingInRun, nodesLeftOut, type PlannedNode, type Plan } from '../plan/rollPlan';
import type { ParallelPlan, PreflightReport } from '../plan/preflightReport';
import { heldLines } from '../plan/heldNodes';
import { isUnanswered } from '../plan/unanswered';
import { vmEffects } from '../plan/vmEffects';
import { bytesText, duration, fromTo } from '../run/format';
import { differenceLines } from './differences';
import { reasonsText } from './reasons';
import { resourcesText } from './resourceWords';
import { textTable } from './table';
import { isDowngrade } from './direction';
import { usersLosses } from '../engine/state/usersResources';
import { usersLossLines } from './usersResources';
import { blockerLines, warningLines } from './findings';
import {
  changesSettings,
  effectsOf,
  deletesVm,
  isVmGone,
  nextVmIdOf,
  partOf,
  losesBegunVm,
} from '@prox-ops/operations/runtime/contract/nodeChange';

/** Formats the plan for the terminal. Without a preflight report, it has no expected times, blockers and warnings. */
export function planText(plan: Plan, report?: PreflightReport, parallel = report?.parallelPlan?.parallel ?? 1): string {
  const { nodes, prepare, remaining, removed, components, takenBack: toRevert } = plan;
  // What could not be read may differ.
  const isUnknown = report?.blockers.some(({ code }) => code === 'unreachable') === true && remaining.length === 0;
  if (report && (plan.refused.length > 0 || isUnknown) && nodes.length === 0)
    return verdictLines(report, true).join('\n').trimStart();
  const nothing = [nodes, prepare, remaining, removed, components, toRevert].every(({ length }) => length === 0);
  const lines = nothing ? [nothingText(plan)] : changeLines(plan, report, parallel);
  return [
    ...lines,
    ...heldLines(plan.held),
    ...differenceLines((report ?? plan).differences),
    ...(report ? verdictLines(report, nothing) : []),
  ].join('\n');
}

/** What changes on the running nodes, with old and new values. For a run that asks no question. */
export function valuesText({ nodes, differences }: Plan): string {
  const running = nodes.filter(({ action }) => action !== 'add');
  return [...reasonLines(running), ...differenceLines(differences)].join('\n');
}

export function nothingText({ manualChanges, held }: Plan): string {
  const changed = manualChanges.filter((one) => !isUnanswered(one));
  const nodes = [...new Set((changed.length > 0 ? changed : manualChanges).flatMap(({ node }) => node ?? []))];
  if (nodes.length === 0)
    return held.length > 0 ? 'A rollout would change nothing.' : 'Nothing to do: all nodes match the stack file.';
  const differs = nodes.length === 1 ? 'differs from' : 'differ from';
  return `A rollout would change nothing, but ${named(nodes)} ${changed.length > 0 ? differs : 'could not be compared with'} the stack file.`;
}

function changeLines(plan: Plan, report: PreflightReport | undefined, parallel: number): string[] {
  const lines: string[] = [];
  const [before, after] = otherChanges(plan);
  for (const vm of plan.removed) lines.push(`Remove ${vm}: a killed run left it half created.`);
  for (const name of plan.takenBack)
    lines.push(`${name} gets its previous settings back first, because their change was interrupted.`);
  if (before && !after && plan.nodes.length === 0 && lines.length === 0) lines.push('No node changes.');
  if (before) lines.push(before);
  if (plan.nodes.length > 0) {
    lines.push(
      nodesTable(plan.nodes),
      ...reasonLines(plan.nodes),
      ...[orderText(plan.nodes, parallel)].filter(Boolean),
      ...watchLines(plan.nodes),
      ...batchLines(report?.parallelPlan),
    );
    if (report) lines.push(...expectedTimeLines(plan.nodes, report), ...storagePlanLines(plan.nodes, report));
  }
  if (after) lines.push(after);
  lines.push(...effectLines(plan).map((line) => `  ${line}`));
  lines.push(...usersLossLines(usersLosses(remainingInRun(plan))));
  for (const component of plan.components) lines.push(`Update ${component}.`);
  return lines.length > 0 ? lines : [ONLY_RECORDS];
}

export function effectLines(plan: Plan): string[] {
  return vmEffects(remainingInRun(plan)).map(({ vm, effect, why }) => `${vm} ${effect}: ${why.join(', ')}`);
}

/** Each name once: a node may have several entries, like a control plane in an update of Kubernetes. */
export function namesOf(nodes: { name: string }[]): string[] {
  return [...new Set(nodes.map(({ name }) => name))];
}

const ONLY_RECORDS = 'Nothing changes in the cluster: prox-ops only updates its own records.';

/** What is prepared for the nodes, and what changes after them. Empty if it exists only in the state. */
export function otherChanges(plan: Plan): [before: string, after: string] {
  const { nodes, prepare, remaining } = plan;
  const [first, last, left] = [resourcesText(prepare), remainingText(remaining), nodesLeftOut(plan)];
  const after = nodes.length > 0 ? 'After the last node, the' : 'The';
  return [
    first ? `The rollout prepares ${first}.` : '',
    left.length > 0
      ? `This run leaves out ${named(left)}.${last && ` The run that changes the last node also ${last}.`}`
      : last && `${after} rollout ${last}. That replaces no node.`,
  ];
}

/** `changes 1 kubeconfig, and deletes 2 VM templates` */
function remainingText(remaining: Plan['remaining']): string {
  const byVerb = Map.groupBy(remaining, ({ ops, retained }) =>
    ops.includes('delete') && !retained ? 'deletes' : 'changes',
  );
  return [...byVerb]
    .map(([verb, same]) => [verb, resourcesText(same)])
    .flatMap(([verb, what]) => (what ? `${verb} ${what}` : []))
    .join(', and ');
}

/** In a plan that changes Kubernetes, each of the two releases has its own column. */
function nodesTable(nodes: PlannedNode[]): string {
  const hasKubernetes = nodes.some((node) => kubernetesText(node) !== '');
  const rows = nodes.map((node, index) => {
    const { name, role, from, to, action } = node;
    const part = partOf(node);
    const releases = hasKubernetes
      ? [action === 'kubernetes' || from === to ? '' : fromTo(from, to), kubernetesText(node)]
      : [fromTo(from, to)];
    return [index + 1, name, role, nextVmIdOf(node) || '', ...releases, part ? `update ${part}` : shownAction(node)];
  });
  return textTable(
    ['', 'node', 'role', 'VM', ...(hasKubernetes ? ['Talos', 'Kubernetes'] : ['release']), 'action'],
    rows,
  );
}

/** Empty for the other changes of a node that also gets another Kubernetes. */
function kubernetesText(node: PlannedNode): string {
  const { action, kubernetes } = node;
  return kubernetes && (action === 'kubernetes' || effectsOf(node).vm !== 'kept')
    ? fromTo(kubernetes.from, kubernetes.to)
    : '';
}

/** One line for the nodes that have the same reasons. */
function reasonLines(nodes: PlannedNode[]): string[] {
  const groups = [...Map.groupBy(nodes, reasonsText)].filter(([why]) => why !== '');
  return groups.map(([why, same]) => wrapped(`${same.map(({ name }) => name).join(', ')}: ${why}.`, undefined, 2));
}

function hasVm({ vm: { loss } }: PlannedNode): boolean {
  return loss !== 'deleted' && loss !== 'gone';
}

export function orderText(nodes: PlannedNode[], parallel: number): string {
  const withVm = nodes.filter((node) => !node.metal && hasVm(node));
  const deleted = namesOf(withVm.filter((node) => losesBegunVm(node) || deletesVm(node)));
  const kept = namesOf(withVm.filter((one) => effectsOf(one).vm === 'kept')).filter((name) => !deleted.includes(name));
  const pace = parallel < 2 ? 'one at a time' : `up to ${parallel} workers at the same time when it is safe`;
  return [
    namesOf(nodes).length > 1 && `The nodes change in this order, ${pace}.`,
    deleted.length > 0 &&
      `The ${deleted.length === 1 ? 'VM' : 'VMs'} of ${named(deleted)} will be deleted, which cannot be undone.`,
    kept.length > 0 && `${named(kept)} ${kept.length === 1 ? 'keeps its VM' : 'keep their VMs'}.`,
  ]
    .filter(Boolean)
    .join(' ');
}

export function watchLines(nodes: PlannedNode[]): string[] {
  const watched = nodes.filter(({ watch = 0 }) => watch > 0);
  const groups = [...Map.groupBy(watched, ({ watch = 0 }) => duration(watch * 1000))];
  const times = groups.map(([time, same], index) =>
    index > 0 && index === groups.length - 1 && watched.length === nodes.length && same.length > 1
      ? `${time} after each of the others`
      : `${time} after ${namesOf(same).join(', ')}`,
  );
  const toRevert = 'A node that fails with new settings gets its previous ones back.';
  return [
    ...(times.length > 0 ? [wrapped(`The health checks keep running for ${times.join('; ')}.`, undefined, 2)] : []),
    ...(nodes.some(changesSettings) ? [toRevert] : []),
  ];
}

type ShownAction = PlannedNode['action'] | 'downgrade';

export function shownAction({ action, from, to, vm }: PlannedNode): ShownAction {
  // To the engine, a VM that the state has forgotten looks like an interrupted replacement.
  if (isVmGone({ vm }) && action === 'finish') return 'replace';
  return action === 'upgrade' && isDowngrade(from, to) ? 'downgrade' : action;
}

export function verbOf(node: PlannedNode): string {
  const action = shownAction(node);
  return VERBS[action] ?? action;
}

/** The other actions are verbs already. */
const VERBS: Partial<Record<ShownAction, string>> = {
  kubernetes: 'update Kubernetes on',
  apply: 'apply new settings to',
  drain: 'drain and reconfigure',
};

export function namesByVerb(nodes: PlannedNode[]): [verb: string, names: string[]][] {
  return [...Map.groupBy(nodes, verbOf)].map(([verb, same]) => [verb, namesOf(same)]);
}

/** Workers that could be replaced at the same time now. A rollout checks again before each batch. */
function batchLines(plan: ParallelPlan | undefined): string[] {
  return (plan?.batches ?? []).map(({ nodes, alone }, index) => {
    const names = nodes.map(({ name }) => name).join(', ');
    return `  ${index + 1}. ${names}${alone === undefined ? ': at the same time' : ` alone: ${alone}`}`;
  });
}

/** The expected times with their basis, grouped by node. */
function expectedTimeLines(nodes: PlannedNode[], { expected }: PreflightReport): string[] {
  const groups = Map.groupBy(namesOf(nodes), (name) => {
    const { ms, basis = '' } = expected[name] ?? {};
    return `${ms === undefined ? 'is not known' : `is about ${duration(ms)}`} (${basis})`;
  });
  return [...groups].map(
    ([time, names]) => `The time for ${names.length > 1 ? 'each of ' : ''}${named(names)} ${time}.`,
  );
}

const FATES: Record<NodeStorage['fate'], string> = {
  stays: 'will stay on its disk',
  moved: 'will be moved to other nodes first',
  rebuilt: 'will be copied again from other nodes',
  lost: 'will be deleted with its VM',
};

/** What each storage system keeps on the nodes, and what happens to it. */
export function storagePlanLines(nodes: PlannedNode[], { storage, warnings }: PreflightReport): string[] {
  // The run deletes neither a disk that is gone, nor one that stays on its host.
  const isNotDeleted = (name: string): boolean =>
    nodes.some((node) => node.name === name && !hasVm(node)) ||
    warnings.some(({ code, node }) => code === 'data-disk-left' && node === name);
  return namesOf(nodes).flatMap((name) =>
    (storage[name] ?? []).map(({ system, copies, bytes, fate }) => {
      const size = bytes > 0 ? `, ${bytesText(bytes)}` : '';
      return `${counted(copies, 'volume')} on ${name} (${system}${size}) ${fate === 'lost' && isNotDeleted(name) ? 'will be missing' : FATES[fate]}.`;
    }),
  );
}

function verdictLines({ blockers, warnings, window }: PreflightReport, nothing: boolean): string[] {
  const lines = window ? [window.text] : [];
  if (warnings.length > 0) lines.push('', ...warningLines(warnings));
  if (blockers.length > 0) lines.push('', ...blockerLines('The rollout', blockers));
  else if (!nothing) lines.push('', 'Ready: nothing blocks the rollout.');
  return lines;
}
