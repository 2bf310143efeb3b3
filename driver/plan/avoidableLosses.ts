import { replacesVm, isVmGone } from '@prox-ops/operations/runtime/contract/nodeChange';
import type { Preflight } from '@prox-ops/operations/guards/findProblems';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { FindingCode } from '@prox-ops/operations/runtime/findings/findingCodes';
import { isLoss } from '@prox-ops/operations/runtime/findings/loss';
import { isBound, withoutId } from '@prox-ops/operations/runtime/findings/lossNames';
import { named } from '@prox-ops/operations/runtime/words';
import type { Stack } from '@pulumi/pulumi/automation';
import type { StackConfig } from '../../config/schema';
import { findingsOfPlan } from './drift/inTheWay';
import { askPreflight } from './preflightReport';
import type { PreflightPlan } from './preflightRequest';
import type { PlannedNode } from './rollPlan';
import { kubernetesIn, type RolloutContext } from './rolloutContext';
import type { ReasonsToKeepVm } from '../../config/planner/change';

/** Blockers that guard data, too, but that no name accepts. Each has words that follow "a new VM would lose". */
const OTHER_LOSSES: Partial<Record<FindingCode, string>> = {
  'check-unanswered': 'what could not be read from Proxmox',
  'data-disk-not-transferable': 'a snapshot or a disk',
  'unused-disk': 'an unused disk',
  'vm-has-snapshots': 'its Proxmox snapshots',
};

/**
 * Notes for the planner what would be lost with each VM that it is free to keep. The preflight judges a trial plan for that,
 * so a node keeps its VM exactly if a loss would block its replacement, or needs the consent for one object. Changes nothing.
 * @param planOf plans these nodes, and keeps the VM of one with `wouldLose` if it can.
 */
export async function withAvoidableLosses(
  stack: Stack,
  given: PlannedNode[],
  context: RolloutContext,
  planOf: (nodes: PlannedNode[]) => PreflightPlan,
): Promise<PlannedNode[]> {
  const live = kubernetesIn(context);
  // Without the API, a run only finishes the only control plane. The steps of the other nodes refuse a loss.
  if (!live) return given;
  // The preflight lets an unfinished node pass, but its method must not depend on where a run was interrupted.
  const { lease, ...inService } = live;
  const config = withoutSingleConsents(context.config);
  const judged = { ...context, config, snapshot: { ...context.snapshot, kubernetes: { value: inService } } };
  const isInstalling = ({ name }: PlannedNode): boolean =>
    lease?.inProgress.some(({ node, installBoot }) => node === name && Boolean(installBoot)) === true;
  let nodes = given.map((node): PlannedNode =>
    isInstalling(node) ? withReason(node, { hasBegunInPlace: true }) : node,
  );
  const allKept = planOf(nodes.map((node) => (isVmGone(node) ? node : withReason(node, { wouldLose: ['anything'] }))));
  let unavoidable: string[] | undefined;
  // A VM that stays changes where the copies of later nodes go, so the trial is repeated.
  for (;;) {
    const plan = planOf(nodes);
    const free = replacedIn(plan).filter((name) => !replacedIn(allKept).includes(name));
    if (free.length === 0) return nodes;
    const { findings, storage } = await trial(stack, plan, judged);
    if (findings.length === 0) return nodes;
    // The drain of a node that keeps its VM loses an emptyDir, too.
    const known = (unavoidable ??= (await trial(stack, allKept, judged)).findings.flatMap(namesOf));
    const losses = findings.filter((one) => namesOf(one).some((name) => !known.includes(name)));
    const own = losses.filter(({ node = '' }) => free.includes(node));
    // A loss of the whole run, or of a node that must be replaced, comes from the copies that leave the other nodes.
    const lossesOf = (name: string): Finding[] => {
      if (own.length > 0 || !free.includes(name)) return own.filter(({ node }) => node === name);
      return storage[name]?.some(({ fate }) => fate !== 'stays') ? losses : [];
    };
    if (free.every((name) => lossesOf(name).length === 0)) return nodes;
    nodes = nodes.map((node) => {
      const wouldLose = [...new Set(lossesOf(node.name).map(inWords))];
      return wouldLose.length > 0 ? withReason(node, { wouldLose }) : node;
    });
  }
}

function withReason(node: PlannedNode, reason: ReasonsToKeepVm): PlannedNode {
  return { ...node, againstNewVm: { ...node.againstNewVm, ...reason } };
}

/** A line from a blocker accepts a loss that could not be avoided. Only a pattern says that such data is worth nothing. */
function withoutSingleConsents(config: StackConfig): StackConfig {
  const { rollout } = config;
  if (!rollout.expendableVolumes.some(isBound)) return config;
  return {
    ...config,
    rollout: { ...rollout, expendableVolumes: rollout.expendableVolumes.filter((entry) => !isBound(entry)) },
  };
}

function replacedIn({ nodes }: PreflightPlan): string[] {
  return nodes.filter(replacesVm).map(({ name }) => name);
}

/** The preflight of a plan, with only the losses that block it. */
async function trial(stack: Stack, plan: PreflightPlan, context: RolloutContext): Promise<Preflight> {
  const compared = context.machines ? findingsOfPlan(context.config, context.machines, plan.nodes, []) : [];
  const found = await askPreflight(stack, plan, context, compared, ({ findsLosses }) => findsLosses === true);
  const isLost = (one: Finding): boolean => isLoss(one) || (one.code !== undefined && one.code in OTHER_LOSSES);
  return { ...found, findings: found.findings.filter((one) => one.severity === 'blocker' && isLost(one)) };
}

/** The directory of a DaemonSet has the same name on every node. */
function namesOf({ code, node, object, lost = [object] }: Finding): string[] {
  return lost.map((name) => `${code} ${node} ${name}`);
}

function inWords({ code, object, lost }: Finding): string {
  const names = named((lost ?? []).map((name) => withoutId(name).replace(/^oneHost:/, '')));
  if (code === 'volume-on-one-host') return `the only copy of ${names} on a second host`;
  if (code === 'last-copy' && lost) return `the data in ${names}`;
  return (code && OTHER_LOSSES[code]) ?? `the ${object}`;
}
