import { faults, nodeFaults, sameName } from '../storage/linstor/rules.js';
import { holds, type Node } from '../clients/kubernetesObjects.js';
import { refuseLostDevices } from '../preflight/vmDevices.js';
import { listed, PreconditionFailed } from '../runtime/errors.js';
import type { Step } from './step.js';
import { apiServerProblems } from '../checks/apiServers.js';
import { cordonedByUs, isBroken, pressuresOn } from '../checks/nodes.js';
import { type EtcdView, memberAt, memberOf, readEtcd, unhealthyMembers } from '../checks/etcdView.js';
import { acceptedBrokenNodes } from '../node/brokenNodes.js';
import { blockingFailures, healthBeforeDrain, inWords, keepBaseline } from '../checks/healthBeforeDrain.js';
import { guardForLeaving } from '../storage/linstor/leave.js';
import { checkDataDisk } from '../dataDisk/steps.js';
import { keepsDataDisk, prepareAbsence } from '../storage/keptStorage.js';
import { assertEtcdCanSpare } from '../etcd/onlyControlPlane.js';
import { ownChecksBefore } from '../checks/own/steps.js';
import { plannedVm } from '../vm/plannedVm.js';
import { recordServed } from '../workloads/servedRecords.js';
import { refuseLastCopies } from '../storage/storageGuard.js';
import { type HeldLease, otherMembersOut, recordProgress } from '../lease/rolloutLease.js';

/** Seconds for LINSTOR to answer. Short, because no drain has moved its controller yet. */
const LINSTOR_ANSWERS = 10;

/**
 * Checks, before the first change, that the cluster can do without the node. Other batch members that are out of
 * service are ignored. @throws PreconditionFailed with all problems.
 */
export async function checkBeforeDrain(step: Step, lease: HeldLease): Promise<void> {
  const { session, settings, inputs, ctx } = step;
  // First, because it may take long: everything else must be true right before the drain.
  if (lease.wasInService) await ownChecksBefore(step);
  // Check the VM before the drain: its delete could fail, or hit another machine.
  const hasVm = await plannedVm(step);
  if (hasVm && !ctx.keepsVm) await checkDataDisk(step);
  const nodes = (await session.kubernetes.list<Node>('/api/v1/nodes')) ?? [];
  if (hasVm && lease.wasInService) await refuseLostDevices(step, nodes);
  const away = [step.node.name, ...(await otherMembersOut(step))];
  const isRepair = isBroken(nodes.find(({ metadata }) => metadata.name === step.node.name));
  const accepted = isRepair ? await acceptedBrokenNodes(step) : [];
  const [health, ...asked] = await Promise.all([
    healthBeforeDrain({ session, settings, access: inputs.access, clock: ctx.clock }),
    etcdProblems(step, nodes),
    linstorProblems(step, lease, [...away, ...accepted]),
  ]);
  // If the node is already out of service, it may cause these failures itself, and must be finished.
  const others = lease.wasInService ? inWords(blockingFailures(health, step.node.name)) : [];
  const wrong = [...nodeProblems(nodes, away, accepted), ...asked.flat(), ...others];
  if (wrong.length > 0)
    throw new PreconditionFailed(
      'all other nodes and the storage to be healthy before a node is drained',
      listed(wrong, 8),
    );
  if (!ctx.keepsVm) await refuseLastCopies(step);
  await prepareAbsence(step, lease.wasInService);
  await keepBaseline(step, lease, health);
  if (!(await recordServed(step, lease, nodes))) {
    // What it has waited for is in that baseline.
    if (lease.wasInService) await recordProgress(step, { before: {} });
    return checkBeforeDrain(step, lease);
  }
  step.report('all checks passed');
}

function nodeProblems(nodes: Node[], away: string[], accepted: string[]): string[] {
  const others = nodes.filter(({ metadata }) => !away.includes(metadata.name));
  return others.flatMap((node) => {
    const { name } = node.metadata;
    if (isBroken(node) && !accepted.includes(name))
      return [`node ${name} ${holds(node, 'Ready') ? `has ${pressuresOn(node).join(', ')}` : 'is not Ready'}`];
    if (cordonedByUs(node)) return [`node ${name} is still cordoned by prox-ops`];
    // It may be failing, and it cannot take the pods of this node. Only the operator knows why it is cordoned.
    return node.spec?.unschedulable === true ? [`node ${name} is cordoned, not by prox-ops`] : [];
  });
}

/** Every other control plane must have its etcd voter and its API server, so that two are never missing at once. */
async function etcdProblems(step: Step, nodes: Node[]): Promise<string[]> {
  const view = await readEtcd(step.session.talos, step.inputs.access.controlPlanes);
  const own = step.node.role === 'controlplane' ? memberOf(view, step.node) : undefined;
  assertEtcdCanSpare(step, view, own);
  const others = step.inputs.access.controlPlanes
    .filter((address) => address !== step.node.address)
    .filter((address) => !leftForGood(address, view, nodes));
  const absent = others.filter((address) => ![...view.live.values()].some((live) => live.address === address));
  const troubles = view.troubles.filter((trouble) => absent.some((address) => trouble.startsWith(`${address}:`)));
  const servers = await apiServerProblems(step.session.apiServers, view, step.node.address);
  return [
    ...unhealthyMembers(view, own),
    ...troubles.map((trouble) => `no etcd member answers at ${trouble}`),
    ...servers.map(({ text }) => text),
  ];
}

/**
 * The inputs of a node that is removed for good may still name control planes that were removed before it. Those are in
 * neither etcd nor Kubernetes. A control plane that is being replaced keeps its Node object.
 */
function leftForGood(address: string, view: EtcdView, nodes: Node[]): boolean {
  const registered = nodes.some(({ status }) => status?.addresses?.some((own) => own.address === address));
  return !registered && memberAt(view, address) === undefined;
}

async function linstorProblems(step: Step, { progress, wasInService }: HeldLease, away: string[]): Promise<string[]> {
  const guard = await guardForLeaving(step, LINSTOR_ANSWERS);
  if (!guard) return [];
  const { nodes, resources } = guard.view;
  // Replicas look faulty while our evacuation moves them, and while a node with its data disk is away. The next step
  // checks them again.
  const expected = progress.evacuated || (progress.keeps !== undefined && !wasInService);
  // A dead machine that has its data on a kept disk: its replacement is the cure.
  const satellite = nodes.find(({ name }) => sameName(name, step.node.name));
  const isDead = keepsDataDisk(step) && satellite?.connection_status === 'OFFLINE';
  const wrong = expected ? [] : faults(resources, isDead ? [step.node.name] : []);
  return [...nodeFaults(nodes, away), ...wrong];
}
