import { admissionFindings } from '@prox-ops/operations/preflight/admission';
import { dataDiskFindings, unreadable } from '@prox-ops/operations/preflight/dataDisks';
import { findProblems, type Preflight } from '@prox-ops/operations/preflight/findProblems';
import { haManagerFindings } from '@prox-ops/operations/preflight/haManager';
import { cephBeforeDelete } from '@prox-ops/operations/preflight/hostCeph';
import { systemsOf, type NodeStorage } from '@prox-ops/operations/preflight/nodeStorage';
import type { PreflightRequest } from '@prox-ops/operations/preflight/request';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import type { Replicas } from '@prox-ops/operations/storage/backend';
import type { Stack } from '@pulumi/pulumi/automation';
import { nextWindow, type NextWindow } from '../../config/releases/windows';
import { connectKubernetes, proxmoxToken } from '../engine/access';
import { halfMadeFindings } from '../engine/halfMade';
import type { PlannedBatch } from './batches';
import { etcdPathFindings } from './etcdPath';
import { failureFindings } from './failures';
import { firewallNeeds } from './firewall';
import { expectedDuration, type ExpectedDuration, SUCCESS } from './history';
import { leftDiskFindings } from './leftDisks';
import { machineReport, type ComparedPlan, type MachineDifference } from './machines/report';
import { nextBoots } from './nextBoots';
import type { RollPlan } from './rollPlan';
import { preflightRequest } from './preflightRequest';
import { previousDiskFindings, previousReleaseFindings } from './previousRelease';
import { removedVolumes } from './removedVolumes';
import { offlineTargets } from './replication';
import { unknownReleases } from './unknownReleases';
import { staleFindings } from '../engine/repairs/staleState';
import { planCluster } from '../../config/plan';
import { lostAccess, membershipNeeds, missingPrivileges, neededPrivileges } from './privileges';
import type { RolloutContext } from './rolloutContext';
import { keepsVm } from '../../config/planner/change';
import { usedAddresses } from './usedAddresses';
import { endpointFindings } from './endpoint';
import { clusterPorts } from '../engine/ports';
import { planPorts } from './ports';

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
  plan: ComparedPlan,
  context: RolloutContext,
): Promise<PreflightReport> {
  // Nothing in the cluster blocks settings that need no drain: they may be the cure.
  const nodes = plan.nodes.filter(({ action }) => action !== 'apply');
  const request = preflightRequest({ ...plan, nodes }, context.config);
  const { findings, replicas, storage } = assessPlan(stack, request, context);
  // A half-made VM has its own finding. Another one, that its id or address is in use, would only confuse.
  const halfMade = context.halfMade.map(({ vm }) => vm.vmId);
  const machines = await machineReport(stack, plan, context);
  const all = [
    ...context.locks,
    ...nextBoots(plan.nodes, context.snapshot, request.settings),
    ...(await staleState(stack, context, machines.findings)),
    ...(await unknownReleases(plan, context.config, planPorts(stack).factoryList)),
    ...(await failureFindings(stack, context, plan.nodes)),
    ...removedVolumes(plan.nodes, 'unbuilt' in context.snapshot ? [] : systemsOf(context.snapshot)),
    ...missingFor(plan, context),
    ...etcdPath(plan, context),
    ...previousReleaseFindings(context.config, plan.nodes),
    ...previousDiskFindings(context.config, plan.nodes),
    ...endpointFindings(request.changes, context.config),
    ...(plan.refused ?? []),
    ...halfMadeFindings(context.halfMade),
    ...findings.filter(({ object }) => !halfMade.some((vmId) => object === `VM ${vmId}`)),
    ...(await admission(stack, request, context)),
    ...machines.findings,
    ...leftDisks(plan, context),
    ...(await keptDisks(stack, request, context)),
    ...(await ofDeletedVms(stack, request, context)),
    ...(await usedAddresses(
      request.changes.filter(({ vmId }) => !halfMade.includes(vmId)),
      context.config,
    )),
  ];
  const history = await planPorts(stack).readHistory(stack.workspace.workDir, stack.name);
  const expected = plan.nodes.map(({ name, role, action, watch }) => {
    return [name, expectedDuration(role, replicas[name], history, SUCCESS[action], watch)] as const;
  });
  return {
    blockers: all.filter(({ severity }) => severity === 'blocker'),
    warnings: all.filter(({ severity }) => severity === 'warning'),
    replicas,
    storage,
    differences: machines.differences,
    expected: Object.fromEntries(expected),
    window: nextWindow(context.config.rollout.windows, clusterPorts(stack).clock.now()),
  };
}

function missingFor({ nodes }: Pick<RollPlan, 'nodes'>, { config, token, snapshot }: RolloutContext): Finding[] {
  if (!token) return [];
  const replaced = nodes.filter((node) => node.action !== 'add' && !keepsVm(node) && !node.metal);
  const needed = replaced.flatMap(({ vmId }) =>
    membershipNeeds(vmId, token.memberships.get(vmId) ?? {}, token.version),
  );
  const hosts = 'proxmox' in snapshot && 'value' in snapshot.proxmox ? snapshot.proxmox.value.hosts : undefined;
  return [
    ...missingPrivileges(token, [...neededPrivileges(config), ...needed]),
    ...replaced.filter(({ action }) => action !== 'remove').flatMap((node) => lostAccess(token, node)),
    ...replaced.flatMap(({ name, vmId }) =>
      hosts ? offlineTargets(name, vmId, token.memberships.get(vmId) ?? {}, hosts) : [],
    ),
  ];
}

/** @param compared what the comparison of the changing machines has found. It is not repeated as a warning. */
async function staleState(
  stack: Stack,
  { config, state, token }: RolloutContext,
  compared: Finding[],
): Promise<Finding[]> {
  if (!token) return [];
  const proxmox = clusterPorts(stack).proxmox(config.proxmox.endpoint, await proxmoxToken(stack));
  return (await staleFindings(state, planCluster(config).nodes, proxmox)).filter(
    ({ severity, node, object }) =>
      severity === 'blocker' || !compared.some((other) => other.node === node && other.object === object),
  );
}

function leftDisks({ nodes }: Pick<RollPlan, 'nodes'>, context: RolloutContext): Finding[] {
  const { snapshot } = context;
  if ('unbuilt' in snapshot || 'trouble' in snapshot.proxmox) return [];
  return leftDiskFindings(nodes, context, snapshot.proxmox.value.storages);
}

function etcdPath({ nodes }: Pick<RollPlan, 'nodes'>, { snapshot, config }: RolloutContext): Finding[] {
  return 'etcd' in snapshot && 'value' in snapshot.etcd ? etcdPathFindings(snapshot.etcd.value, config, nodes) : [];
}

function assessPlan(stack: Stack, request: PreflightRequest, { snapshot, controlPlanes }: RolloutContext): Preflight {
  if ('unbuilt' in snapshot) return { findings: [], replicas: {}, storage: {} };
  return findProblems(snapshot, request, controlPlanes, (holder) => clusterPorts(stack).deps.processes.gone(holder));
}

async function admission(
  stack: Stack,
  request: PreflightRequest,
  { config, snapshot }: RolloutContext,
): Promise<Finding[]> {
  if (request.changes.length === 0 || 'unbuilt' in snapshot || 'trouble' in snapshot.kubernetes) return [];
  return admissionFindings(await connectKubernetes(stack, config), snapshot.kubernetes.value, request);
}

async function keptDisks(stack: Stack, { changes }: PreflightRequest, context: RolloutContext): Promise<Finding[]> {
  const { cluster, proxmox } = context.config;
  if (!context.token) return [];
  const api = clusterPorts(stack).proxmox(proxmox.endpoint, await proxmoxToken(stack)).writer;
  return dataDiskFindings(
    api,
    cluster.name,
    changes.filter(({ metal }) => !metal),
    proxmox.backupDataDisks,
  );
}

/** A node that is already out of service must return, so only its steps ask about it. */
async function ofDeletedVms(
  stack: Stack,
  { changes, settings }: PreflightRequest,
  { config, token, snapshot }: RolloutContext,
): Promise<Finding[]> {
  if (!token || 'unbuilt' in snapshot || 'trouble' in snapshot.kubernetes) return [];
  const out = snapshot.kubernetes.value.lease?.inProgress.map(({ node }) => node) ?? [];
  const deleted = changes
    .filter(
      ({ name, action, metal, keepsVm: stays }) =>
        ['replace', 'remove'].includes(action) && !metal && !stays && !out.includes(name),
    )
    .map(({ name, vmId, hardware }) => ({ name, vmId, storages: hardware.disks.map(({ storage }) => storage) }));
  const stopped = [...deleted, ...changes.filter(({ restartsVm }) => restartsVm)];
  if (stopped.length === 0) return [];
  const proxmox = clusterPorts(stack).proxmox(config.proxmox.endpoint, await proxmoxToken(stack));
  const replaced = planCluster(config).nodes.filter((node) => deleted.some(({ name }) => name === node.name));
  return [
    ...(await haManagerFindings(proxmox, stopped)),
    ...((await cephBeforeDelete(proxmox, deleted, settings).catch(unreadable)) ?? []),
    ...missingPrivileges(token, await firewallNeeds(proxmox.writer, replaced)),
  ];
}
