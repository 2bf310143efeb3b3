import { StepError, type RolloutLease } from '@prox-ops/operations';
import { abortNode, isConfigurationPending, onlyForwards, refuseRemoved, type AbortOptions } from './abort';
import { runningNode } from './runningNode';
import { InPlaceUpdate } from './inPlaceUpdate';
import { tryReadLease } from './lease';
import type { PlannedNode } from '../plan/plan';
import type { ReplacementOptions } from './update';
import { stackConfig } from '../stack/stackFile';
import { readState } from '../engine/state';
import { Blocked } from '../run/exit';

/**
 * The node whose in-place change was interrupted: the lease names it, but nothing of it is half replaced in the state.
 */
export function interruptedInPlace(lease: RolloutLease | undefined, halfReplaced: string[]): string | undefined {
  const node = lease?.inProgress[0]?.node;
  return node === undefined || halfReplaced.includes(node) ? undefined : node;
}

/**
 * Returns a node to service whose in-place change was interrupted.
 * @throws StepError; CommandError when the stack file no longer has the node.
 */
export async function restoreInPlace(options: ReplacementOptions, node: string): Promise<void> {
  await refuseRemoved(options.stack, node);
  await new InPlaceUpdate(options, node).restore((await runningNode(options.stack, node)).inputs);
}

/**
 * Puts nodes that an interrupted run left in progress before all others, because only one node may be out of service. A
 * node is finished first when its VM cannot return, when it is removed for good, or when its next change is in place as
 * well. Any other is restored here, and replaced when its place in the order comes. The first node needs no restore.
 */
export async function nodesInProgressFirst(
  options: ReplacementOptions & AbortOptions,
  nodes: PlannedNode[],
): Promise<PlannedNode[]> {
  const state = await readState(options.stack);
  const halfReplaced = state.halfReplacedNodes();
  const [first] = nodes;
  // Past the last check, its VM may be off, and is deleted next.
  if (first?.action === 'replace' && halfReplaced.includes(first.name) && !state.isPastLastCheck(first.name))
    await correctConfiguration(options, first.name);
  const open = halfReplaced.filter((name) => name !== first?.name);
  const { nodes: known } = await stackConfig(options.stack);
  const finished = open.filter((name) => !state.hasVm(name) || known[name] === undefined);
  for (const name of open.filter((candidate) => !finished.includes(candidate))) {
    if ((await onlyForwards(options.stack, name)) !== undefined) {
      finished.push(name);
      continue;
    }
    reportRestore(options, name);
    await abortNode(options, name);
  }
  const inPlace = interruptedInPlace(await tryReadLease(options.stack), halfReplaced);
  if (inPlace !== undefined && !(await isResumed(options, nodes, inPlace))) await tryRestoreInPlace(options, inPlace);
  return withFirst(nodes, [...finished, ...(inPlace === undefined ? [] : [inPlace])]);
}

/** With a wrong machine configuration, the node may keep the cluster from being healthy enough for its replacement. */
async function correctConfiguration(options: ReplacementOptions & AbortOptions, name: string): Promise<void> {
  if (!(await isConfigurationPending(options, name))) return;
  if ((await onlyForwards(options.stack, name)) !== undefined) return;
  options.log.reconciled(`${name} was left in progress with an old machine configuration: returning it to service`);
  await abortNode(options, name);
}

/** Whether this run resumes the node: with another in-place change, or by removing it for good. */
async function isResumed(options: ReplacementOptions, nodes: PlannedNode[], name: string): Promise<boolean> {
  return nodes.some((node) => node.name === name && isChangedInPlace(node)) || (await isRemoved(options, name));
}

async function isRemoved({ stack }: Pick<ReplacementOptions, 'stack'>, name: string): Promise<boolean> {
  return (await stackConfig(stack)).nodes[name] === undefined;
}

/**
 * When another run holds the lease, this fails, and so does the first replacement, with a message that names the
 * holder. When the machine is off, its replacement continues without it.
 */
async function tryRestoreInPlace(options: ReplacementOptions & AbortOptions, node: string): Promise<void> {
  reportRestore(options, node);
  try {
    await restoreInPlace(options, node);
  } catch (error) {
    if (!(error instanceof StepError || error instanceof Blocked)) throw error;
    options.log.progress(error.message, node);
  }
}

function reportRestore({ log }: AbortOptions, name: string): void {
  log.reconciled(`${name} was left in progress, and others come first: returning it to service`);
}

function isChangedInPlace({ action }: PlannedNode): boolean {
  return action === 'upgrade' || action === 'kubernetes';
}

/** A control plane may be in the list twice, for two parts of a Kubernetes update. Only its first entry moves. */
function withFirst(nodes: PlannedNode[], names: string[]): PlannedNode[] {
  const first = names.flatMap((name) => nodes.find((node) => node.name === name) ?? []);
  return [...first, ...nodes.filter((node) => !first.includes(node))];
}
