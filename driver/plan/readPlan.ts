import { withoutSystemDisk } from '@prox-ops/operations/diagnosis/facts';
import type { Stack } from '@pulumi/pulumi/automation';
import { readMove } from '@prox-ops/operations/dataDisk/custody';
import { diskFate } from '@prox-ops/operations/dataDisk/fate';
import { awaitingAdoption, obstacleOfAdoption } from '../../config/migrations/adopted';
import { planCluster } from '../../config/plan';
import { planChanges, type PlannerResult, type PlanOptions } from '../../config/planner/planner';
import { Blocked } from '../run/exit';
import type { Comparison } from './drift/compare';
import { findingsOfPlan } from './drift/inTheWay';
import { type PlannedNode, EMPTY_PLAN, type Plan, type Preview } from './rollPlan';
import { goneNodes, withDeletedVms, withGoneVm, withLoss } from './goneNodes';
import { kubernetesIn, type RolloutContext, siteIn } from './rolloutContext';
import { withAvoidableLosses } from './avoidableLosses';
import { readDeletions, withoutLeftovers } from './deletions';
import { proxmoxOf } from '../engine/access/clients';
import { dataDiskSlots } from '../../config/nodes/placement';
import { ownerIn } from '../engine/state/owner';
import type { StackAndState } from '../engine/view';
import { effectsOf } from '@prox-ops/operations/runtime/contract/nodeChange';
import { type Known, pendingNodes } from './pendingNodes';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';

/** The plan of every command: what the planner makes of a preview. @throws Blocked if it has no method for a node. */
export async function readPlan(stack: Stack, previewed: Preview, known: Known, options: PlanOptions): Promise<Plan> {
  // How the nodes differ, and what a new VM would lose.
  const base: Plan = { ...EMPTY_PLAN, ...previewed, chosen: options.nodes ?? [], goneNodes: goneIn(known) };
  const choose = (nodes: PlannedNode[]): PlannerResult<PlannedNode> =>
    planChanges(curesFirst(nodes, known.machines), known.config, options);
  const trialPlan = (nodes: PlannedNode[]): Plan => ({ ...base, nodes: choose(nodes).nodes });
  let pending = await pendingNodes(stack, previewed, known);
  if ('snapshot' in known) {
    pending = await Promise.all(pending.map((node) => withProxmoxFacts(stack, known, node, base.goneNodes)));
    pending = await withAvoidableLosses(stack, pending, known, trialPlan);
  }

  // The method of each node.
  const { nodes, refused, impossible } = choose(pending);
  refuseBeforeAdoption(known, nodes);
  if (impossible.length > 0) throw new Blocked(impossible.join('\n'));

  // What else the run does. A refused node gets no change, but the plan still shows how it differs.
  const changed = pending.filter(({ name }) => !refused.some(({ node }) => node === name));
  const remaining = previewed.remaining.filter(({ node }) => !changed.some(({ name }) => name === node));
  const deletions = await readDeletions(stack, known.state, { ...previewed, nodes });
  return {
    ...base,
    remaining: withoutLeftovers(remaining, deletions),
    nodes: withDeletedVms(nodes, deletions, known.state),
    refused,
    pending,
    manualChanges: manualChangesFor({ ...previewed, nodes, remaining }, known),
    deletions,
  };
}

function goneIn(known: Known): string[] {
  return 'snapshot' in known ? goneNodes(known.state, siteIn(known), withoutSystemDisk(known.machines?.facts)) : [];
}

/** Adds what only Proxmox shows: that the VM is lost, and whether the next one finds the data disk. */
async function withProxmoxFacts(
  stack: Stack,
  known: RolloutContext,
  node: PlannedNode,
  gone: string[],
): Promise<PlannedNode> {
  const site = siteIn(known);
  if (!site) return node;
  if (!gone.includes(node.name)) return withKindOfMove(stack, known, node);
  // A VM that exists still has the data disks that it owns.
  if (withoutSystemDisk(known.machines?.facts).includes(node.name)) return withLoss(node, 'system disk');
  return withGoneVm(stack, known, site, node);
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

/** The findings about the manual changes that this plan meets. */
function manualChangesFor({ nodes, changes, remaining }: Preview, { config, machines }: Known): Finding[] {
  if (!machines) return [];
  const inPlace = nodes.filter((node) => effectsOf(node).vm === 'kept').map(({ name }) => name);
  const updates = changes.filter(({ node = '' }) => inPlace.includes(node));
  return findingsOfPlan(config, machines, nodes, [...updates, ...remaining]);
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
