import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import type { Cause } from '@prox-ops/operations/diagnosis/cause';
import { keepsVm, replacesVm } from '@prox-ops/operations/preflight/action';
import { unreadable } from '@prox-ops/operations/preflight/dataDisks';
import type { PreflightRequest } from '@prox-ops/operations/preflight/request';
import { hasTemplate, templateDiskFindings } from '@prox-ops/operations/preflight/template';
import { admissionFindings } from '@prox-ops/operations/preflight/admission';
import { findProblems, type Preflight } from '@prox-ops/operations/preflight/findProblems';
import type { NodeStorage } from '@prox-ops/operations/preflight/nodeStorage';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import type { Replicas } from '@prox-ops/operations/storage/backend';
import type { Stack } from '@pulumi/pulumi/automation';
import { nextWindow, type NextWindow } from '../../config/releases/windows';
import { connectKubernetes } from '../engine/access';
import { besideHalfMade, halfMadeFindings } from '../engine/halfMade';
import { actionFindings } from './actionNeeds';
import { apiRestart } from './apiRestart';
import { storedOnly } from './storedOnly';
import type { PlannedBatch } from './batches';
import { withWaysOut } from './causes';
import { etcdPathFindings } from './etcdPath';
import { failureFindings } from './failures';
import { expectedDuration, type ExpectedDuration, SUCCESS } from './history';
import { leftDiskFindings, withWayToOtherHost } from './leftDisks';
import { machineReport, type ComparedPlan } from './machines/report';
import { kubeletRestarts } from './kubeletRestarts';
import { nextBoots } from './nextBoots';
import { preflightRequest } from './preflightRequest';
import { previousDiskFindings, previousReleaseFindings } from './previousRelease';
import { removedVolumes } from './removedVolumes';
import { strandedDiskFindings } from './strandedDisks';
import { unknownReleases } from './unknownReleases';
import { staleFindings } from '../engine/repairs/staleState';
import { planCluster } from '../../config/plan';
import { kubernetesIn, proxmoxOf, siteIn, type RolloutContext } from './rolloutContext';
import { endpointFindings } from './endpoint';
import { clusterPorts } from '../engine/ports';
import type { MachineDifference, PlannedNode } from './rollPlan';
import { planPorts } from './ports';
import { updatedVmFindings } from './updatedVms';
import { unanswered } from './unanswered';
import { holds } from '@prox-ops/operations/clients/kubernetesObjects';
import type { FullPlan } from './readPlan';
import { causeFindings } from '@prox-ops/operations/diagnosis/gates';
import { deletionFindings } from './deletions';
import { keptConfigurationFindings } from './keptConfiguration';

/** What blocks a rollout or needs attention, and how long it is expected to take. */
export interface PreflightReport {
  blockers: Finding[];
  warnings: Finding[];
  /** By node. */
  replicas: Record<string, Replicas>;
  /** What each storage system keeps on a node, by node. */
  storage: Record<string, NodeStorage[]>;
  expected: Record<string, ExpectedDuration>;
  /** How the VMs, images and machine configurations change. */
  differences?: MachineDifference[];
  /** Only with maintenance windows. */
  window?: NextWindow | undefined;
  /** Only when several workers may be replaced at the same time. */
  parallelPlan?: ParallelPlan;
}

export interface ParallelPlan {
  parallel: number;
  batches: PlannedBatch[];
}

export async function preflightReport(
  stack: Stack,
  plan: ComparedPlan & Partial<Pick<FullPlan, 'pending' | 'changes' | 'deletions'>>,
  context: RolloutContext,
): Promise<PreflightReport> {
  const { config, snapshot, halfMade } = context;
  // No etcd can answer on a node that has not joined, also if this run leaves it out.
  const unbuilt = (plan.pending ?? []).flatMap(({ name, action }) =>
    action === 'add' ? (config.nodes[name]?.address ?? []) : [],
  );
  const controlPlanes = context.controlPlanes.filter((address) => !unbuilt.includes(address));
  const { clock, deps } = clusterPorts(stack);
  const [live, site] = [kubernetesIn(context), siteIn(context)];
  // Nothing in the cluster blocks settings that need no drain: they may be the cure.
  const nodes = plan.nodes.filter(({ action }) => action !== 'apply');
  const applied = (plan.changes ?? []).filter(({ node }) =>
    plan.nodes.some(({ name, action }) => name === node && action === 'apply'),
  );
  const request = preflightRequest({ ...plan, nodes }, config);
  const { findings, replicas, storage }: Preflight =
    'unbuilt' in snapshot
      ? { findings: [], replicas: {}, storage: {} }
      : findProblems({ ...snapshot, causes: context.causes }, request, controlPlanes, (holder) =>
          deps.processes.gone(holder),
        );
  const machines = await machineReport(stack, plan, context);
  const inProgress = live && (live.lease?.inProgress ?? []).map(({ node }) => node);
  const all = withWaysOut(plan.byHand ?? [], [
    ...context.locks,
    ...nextBoots(plan.nodes, snapshot, request.settings),
    ...kubeletRestarts(plan, live?.pods),
    ...apiRestart(plan.nodes, controlPlanes.length),
    ...storedOnly(plan.nodes),
    ...(await staleState(stack, plan, context, machines.findings)),
    ...(await unknownReleases(plan, config, planPorts(stack).factoryList)),
    ...(await failureFindings(stack, context, plan.nodes)),
    ...removedVolumes(plan.nodes, live?.storage.systems ?? []),
    ...('etcd' in snapshot && 'value' in snapshot.etcd
      ? etcdPathFindings(snapshot.etcd.value, config, plan.nodes)
      : []),
    ...keptConfigurationFindings(planCluster(config).nodes),
    ...previousReleaseFindings(config, plan.nodes),
    ...previousDiskFindings(config, plan.nodes),
    ...endpointFindings(request.changes, config),
    ...(plan.refused ?? []),
    ...halfMadeFindings(halfMade),
    ...besideHalfMade(withWayToOtherHost(findings, request.changes, context.state, site), halfMade),
    ...deletionFindings(plan.deletions ?? [], halfMade),
    ...(live && nodes.length > 0 ? await admissionFindings(await connectKubernetes(stack, config), live, request) : []),
    ...machines.findings,
    ...(site ? await strandedDiskFindings((await proxmoxOf(stack, config)).writer, site, plan.nodes, context) : []),
    ...(site ? leftDiskFindings(plan.nodes, context, site.storages) : []),
    ...(site ? updatedVmFindings([...applied, ...(plan.remaining ?? [])], site) : []),
    ...(await actionFindings(stack, request, { ...context, site, inProgress })),
    ...(site ? await templateDisks(await proxmoxOf(stack, config), site, request) : []),
  ]);
  const shown = [...otherCauses(context.causes ?? [], plan.nodes, all), ...all];
  const history = await planPorts(stack).readHistory(stack.workspace.workDir, stack.name);
  const expected = plan.nodes.map(({ name, role, action, watch }) => {
    return [name, expectedDuration(role, replicas[name], history, SUCCESS[action], watch)] as const;
  });
  return {
    blockers: shown.filter(({ severity }) => severity === 'blocker'),
    warnings: shown.filter(({ severity }) => severity === 'warning'),
    replicas,
    storage,
    differences: machines.differences,
    expected: Object.fromEntries(expected),
    window: nextWindow(config.rollout.windows, clock.now()),
  };
}

/** The causes that no rule has named. Which broken node may wait for another one is decided by the rules. */
function otherCauses(causes: Cause[], changes: PlannedNode[], named: Finding[]): Finding[] {
  const renewed = changes.filter((change) => replacesVm(change) || change.action === 'remove').map(({ name }) => name);
  const intent = {
    command: 'roll',
    nodes: changes.map(({ name }) => name),
    kept: changes.map(({ name }) => name).filter((name) => !renewed.includes(name)),
    excused: causes.flatMap(({ node }) => node ?? []),
  } as const;
  return causeFindings(causes, intent, named).filter(
    ({ severity, node = '' }) => severity === 'blocker' || !renewed.includes(node),
  );
}

/** A template that is missing, or that the run creates, has its own rules. */
async function templateDisks(
  { writer }: ProxmoxClient,
  site: ProxmoxSite,
  request: PreflightRequest,
): Promise<Finding[]> {
  const found = request.changes.map(async (change) => {
    const { name, template } = change;
    const isKept =
      template && hasTemplate(site, template) && !request.prepare.some(({ vmId }) => vmId === template.vmId);
    if (!isKept || keepsVm(change)) return [];
    return (await templateDiskFindings(writer, name, template).catch(unreadable)) ?? [];
  });
  return (await Promise.all(found)).flat();
}

/** @param compared what the comparison of the changing machines has found. It is not repeated as a warning. */
async function staleState(
  stack: Stack,
  plan: ComparedPlan,
  context: RolloutContext,
  compared: Finding[],
): Promise<Finding[]> {
  const { config, state, token } = context;
  if (!token) return [];
  const ifUnread = (node: string, why: string): Finding[] => {
    const isReady = kubernetesIn(context)?.nodes.some((one) => one.metadata.name === node && holds(one, 'Ready'));
    const isChanged = plan.nodes.some(({ name }) => name === node);
    return isReady && isChanged ? unanswered(context, node, 'whether the state is older than the VM', why) : [];
  };
  return (await staleFindings(state, planCluster(config).nodes, await proxmoxOf(stack, config), ifUnread)).filter(
    (one) =>
      one.severity === 'blocker' || !compared.some((other) => other.node === one.node && other.code === one.code),
  );
}
