import { holds, type Node } from '../clients/kubernetesObjects.js';
import { apiServerProblems } from '../cluster/apiServers.js';
import { type EtcdView, memberAt } from '../cluster/etcdView.js';
import { causesOf } from '../diagnosis/causes.js';
import { readListedFacts } from '../diagnosis/readFacts.js';
import { otherMembersOut } from '../lease/rolloutLease.js';
import { causesIn } from '../preflight/causes.js';
import { runnerOf } from '../preflight/rules/etcd/etcdSpare.js';
import { preconditions } from '../preflight/preconditions.js';
import { fewerHostsFindings } from '../preflight/rules/storage/fewerHosts.js';
import { emptyDirLosses } from '../preflight/rules/storage/lostEmptyDirs.js';
import { refuseBlockers } from '../runtime/findings/refusal.js';
import { refuseLosses } from '../runtime/findings/loss.js';
import { type Step, successorOf } from '../step/step.js';
import type { StorageSystem } from '../storage/backend.js';
import { alwaysEvacuates } from '../storageSteps/keptStorage.js';
import { stepKeepsDisk } from '../storageSteps/stepFate.js';
import { readNodeHosts } from '../vm/nodeHosts.js';
import { effectsOf, isDrained } from '../runtime/contract/nodeChange.js';
import { refuseFailingBoot } from '../node/bootGuard.js';
import { plannedChange, snapshotOfStep } from './ownRequest.js';
import { isDirect, type LeavingNode } from './rule.js';

/**
 * Checks that etcd, the storage and the other nodes can do without this node. Other batch members that are out of service are
 * ignored. @throws Refusal with all problems.
 */
export async function checkCluster(step: Step, leaving: LeavingNode): Promise<void> {
  const { view, lease } = leaving;
  const { progress, wasInService } = lease;
  const { session, settings, ctx } = step;
  const { access } = step.inputs;
  const away = await otherMembersOut(step);
  const [nodes, health, etcd, storage] = await Promise.all([
    view.nodes(),
    leaving.health(),
    view.etcd(),
    leaving.storage(),
  ]);
  const apiServers = await apiServerProblems(session.apiServers, etcd, step.node.address);
  const inService = nodes.filter(({ metadata }) => !away.includes(metadata.name));
  const present = { kubernetes: { value: inService }, etcd: { value: etcd }, apiServers };
  const facts = {
    nodes,
    etcd,
    controlPlanes: access.controlPlanes.filter((address) => !leftForGood(address, etcd, nodes)),
    causes: causesIn(present, undefined, { settings }),
    storage: storage.systems,
    // If the node is already out of service, it may cause these failures itself, and must be finished.
    health: wasInService ? health : undefined,
  };
  // A resumed update of Kubernetes takes no copy away, and its configuration may be the cure.
  const staysInPlace = progress.keeps !== undefined || !isDrained(ctx.change);
  const begun = progress.evacuated === true || (staysInPlace && !wasInService);
  const keeps = ({ evacuation }: StorageSystem): boolean =>
    stepKeepsDisk(step) && !(evacuation && alwaysEvacuates(step));
  const intent = { changes: [{ ...step.node, ...ctx.change }], settings, runner: runnerOf(step), keeps, away, begun };
  const found = preconditions(facts, intent);
  if (found.some(({ severity, brokenNode }) => severity === 'blocker' && brokenNode !== undefined)) {
    // Proxmox and the machines know why other nodes are broken.
    const causes = causesIn(present, causesOf(await readListedFacts(view, step, apiServers)), { settings });
    refuseBlockers(preconditions({ ...facts, causes }, intent));
  }
  refuseBlockers(found);
}

/**
 * The inputs of a node that is removed for good may still name control planes that were removed before it. Those are in
 * neither etcd nor Kubernetes. A control plane that is being replaced keeps its Node object.
 */
function leftForGood(address: string, view: EtcdView, nodes: Node[]): boolean {
  const registered = nodes.some(({ status }) => status?.addresses?.some((own) => own.address === address));
  return !registered && memberAt(view, address) === undefined;
}

export async function refuseLostEmptyDirs({ node, settings }: Step, { view, storage }: LeavingNode): Promise<void> {
  refuseLosses(emptyDirLosses(await view.node(node.name), (await storage()).cluster.pods, settings), settings);
}

/**
 * Only for a direct `pulumi up`. A run has judged all its changes together, and two nodes that swap their hosts share one in
 * between. @throws Refusal if all copies of a volume would be on one host after this change.
 */
export async function refuseCopiesOnOneHost(step: Step, { view, storage }: LeavingNode): Promise<void> {
  const { session, node, settings, ctx, inputs } = step;
  if (!isDirect(step)) return;
  const volumes = (await storage()).systems.flatMap((system) => system.volumes?.() ?? []);
  if (!volumes.some(({ copies }) => copies.length > 1 && copies.some((copy) => copy.node === node.name))) return;
  const snapshot = await snapshotOfStep(step, view);
  const names = (await view.nodes()).map(({ metadata }) => metadata.name);
  const before = inputs.access.proxmoxEndpoint === '' ? new Map() : await readNodeHosts(session, names);
  const after = new Map(before);
  if (ctx.change.action === 'replace') after.set(node.name, { host: successorOf(step).host });
  refuseLosses(fewerHostsFindings([plannedChange(step)], snapshot, { before, after }), settings);
}

/** A node that is not Ready may not answer, and must not keep its host from being drained. */
export async function checkNextBoot(step: Step, { view }: LeavingNode): Promise<void> {
  const { node } = step;
  const { change } = step.ctx;
  const { vm, boot } = effectsOf(change);
  if (boot === 'none') return;
  const own = await view.node(node.name);
  if (!own || !holds(own, 'Ready')) return;
  const configuration = change.action === 'reboot' ? change.newSettings?.configuration : undefined;
  if (vm === 'kept') await refuseFailingBoot(step, 'all disks', configuration);
  else if (stepKeepsDisk(step)) await refuseFailingBoot(step, 'data disks');
}
