import type { HealthReport } from '../checks/runner.js';
import type { Node } from '../clients/kubernetesObjects.js';
import { apiServerProblems } from '../cluster/apiServers.js';
import { type EtcdView, memberAt } from '../cluster/etcdView.js';
import { causesOf } from '../diagnosis/causes.js';
import { readListedFacts } from '../diagnosis/readFacts.js';
import { type HeldLease, otherMembersOut } from '../lease/rolloutLease.js';
import { causesIn } from '../preflight/causes.js';
import { runnerOf } from '../preflight/rules/etcd/etcdSpare.js';
import { preconditions } from '../preflight/preconditions.js';
import type { NodeChange } from '../preflight/request.js';
import { fewerHostsFindings } from '../preflight/rules/storage/fewerHosts.js';
import { emptyDirLosses } from '../preflight/rules/storage/lostEmptyDirs.js';
import { takeClusterSnapshot } from '../preflight/snapshot.js';
import { refusalsAbout, refuseBlockers } from '../runtime/findings/refusal.js';
import { refuseLosses } from '../runtime/findings/loss.js';
import { type Step, successorOf } from '../step/step.js';
import type { StorageSystem } from '../storage/backend.js';
import { alwaysEvacuates } from '../storageSteps/keptStorage.js';
import { stepKeepsDisk } from '../storageSteps/stepFate.js';
import { storageIn } from '../storageSteps/stepStorage.js';
import { refuseLastCopies } from '../storageSteps/storageGuard.js';
import type { ClusterView } from '../cluster/view.js';
import { readNodeHosts } from '../vm/nodeHosts.js';
import { isDrained, deletesVm } from '../runtime/contract/nodeChange.js';

const refusal = refusalsAbout('reachability');

/** Seconds for a storage system to answer. Short, because no drain has moved its controller yet. */
const STORAGE_ANSWERS = 10;

/**
 * Checks that etcd, the storage and the other nodes can do without this node. Other batch members that are out of service are
 * ignored. @throws Refusal with all problems.
 */
export async function checkCluster(
  step: Step,
  { progress, wasInService }: HeldLease,
  view: ClusterView,
  readHealth: () => Promise<HealthReport>,
): Promise<void> {
  const { session, settings, ctx } = step;
  const { access } = step.inputs;
  const away = await otherMembersOut(step);
  const [nodes, health, etcd, storage] = await Promise.all([
    view.nodes(),
    readHealth(),
    view.etcd(),
    storageIn(step, view, STORAGE_ANSWERS),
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
  if (deletesVm(ctx.change)) await refuseLastCopies(step, storage);
  const own = nodes.find(({ metadata }) => metadata.name === step.node.name);
  if (wasInService && isDrained(ctx.change))
    refuseLosses(emptyDirLosses(own, storage.cluster.pods, settings), settings);
}

/**
 * The inputs of a node that is removed for good may still name control planes that were removed before it. Those are in
 * neither etcd nor Kubernetes. A control plane that is being replaced keeps its Node object.
 */
function leftForGood(address: string, view: EtcdView, nodes: Node[]): boolean {
  const registered = nodes.some(({ status }) => status?.addresses?.some((own) => own.address === address));
  return !registered && memberAt(view, address) === undefined;
}

/**
 * Only for a direct `pulumi up`. A run has judged all its changes together, and two nodes that swap their hosts share one in
 * between. @throws Refusal if all copies of a volume would be on one host after this change.
 */
export async function refuseCopiesOnOneHost(step: Step, { view }: { view: ClusterView }): Promise<void> {
  const { session, node, settings, ctx, inputs } = step;
  const { action } = ctx.change;
  if (!runnerOf(step).isDirect) return;
  const volumes = (await storageIn(step, view)).systems.flatMap((system) => system.volumes?.() ?? []);
  if (!volumes.some(({ copies }) => copies.length > 1 && copies.some((copy) => copy.node === node.name))) return;
  const snapshot = await takeClusterSnapshot(view, settings, ctx.clock.now());
  if ('trouble' in snapshot.kubernetes)
    throw refusal('unreachable', {
      object: 'the Kubernetes API',
      message: `The copies of volumes could not be read: ${snapshot.kubernetes.trouble}`,
    });
  const names = snapshot.kubernetes.value.nodes.map(({ metadata }) => metadata.name);
  const before = inputs.access.proxmoxEndpoint === '' ? new Map() : await readNodeHosts(session, names);
  const after = new Map(before);
  if (action === 'replace') after.set(node.name, { host: successorOf(step).host });
  const change: NodeChange = {
    ...node,
    action,
    ...(stepKeepsDisk(step) && { dataDisk: { custody: 'held', change: 'replace' } }),
    ...(settings.alwaysEvacuate && { alwaysEvacuates: true }),
    hardware: { cores: 0, memory: 0, disks: [], bridges: [] },
    pci: [],
  };
  refuseLosses(fewerHostsFindings([change], snapshot, { before, after }), settings);
}
