import type { HealthReport } from '../checks/runner.js';
import type { Node } from '../clients/kubernetesObjects.js';
import { apiServerProblems } from '../cluster/apiServers.js';
import { type EtcdView, memberAt } from '../cluster/etcdView.js';
import { causesOf } from '../diagnosis/causes.js';
import { readListedFacts } from '../diagnosis/readFacts.js';
import { type HeldLease, otherMembersOut } from '../lease/rolloutLease.js';
import { causesIn } from '../preflight/causes.js';
import { changeOf, runnerOf } from '../preflight/ownChange.js';
import { preconditions } from '../preflight/preconditions.js';
import { emptyDirLosses } from '../preflight/rules/storage/lostEmptyDirs.js';
import { refuseBlockers } from '../runtime/findings/finding.js';
import { refuseLosses } from '../runtime/findings/loss.js';
import type { Step } from '../step/step.js';
import type { StorageSystem } from '../storage/backend.js';
import { alwaysEvacuates } from '../storageSteps/keptStorage.js';
import { stepKeepsDisk } from '../storageSteps/stepFate.js';
import { storageIn } from '../storageSteps/stepStorage.js';
import { refuseLastCopies } from '../storageSteps/storageGuard.js';
import type { ClusterView } from '../cluster/view.js';

/** Seconds for a storage system to answer. Short, because no drain has moved its controller yet. */
const STORAGE_ANSWERS = 10;

/**
 * Checks that etcd, the storage and the other nodes can do without this node. Other batch members that are out of service are
 * ignored. @throws PreconditionFailed with all problems.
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
  const staysInPlace = progress.keeps !== undefined || ctx.keepsRunning === true;
  const begun = progress.evacuated === true || (staysInPlace && !wasInService);
  const keeps = ({ evacuation }: StorageSystem): boolean =>
    stepKeepsDisk(step) && !(evacuation && alwaysEvacuates(step));
  const intent = { changes: [changeOf(step)], settings, runner: runnerOf(step), keeps, away, begun };
  const found = preconditions(facts, intent);
  if (found.some(({ severity, brokenNode }) => severity === 'blocker' && brokenNode !== undefined)) {
    // Proxmox and the machines know why other nodes are broken.
    const causes = causesIn(present, causesOf(await readListedFacts(view, settings, apiServers)), { settings });
    refuseBlockers(preconditions({ ...facts, causes }, intent));
  }
  refuseBlockers(found);
  if (!ctx.keepsVm) await refuseLastCopies(step, storage);
  const own = nodes.find(({ metadata }) => metadata.name === step.node.name);
  if (wasInService && !ctx.keepsRunning) refuseLosses(emptyDirLosses(own, storage.cluster.pods, settings), settings);
}

/**
 * The inputs of a node that is removed for good may still name control planes that were removed before it. Those are in
 * neither etcd nor Kubernetes. A control plane that is being replaced keeps its Node object.
 */
function leftForGood(address: string, view: EtcdView, nodes: Node[]): boolean {
  const registered = nodes.some(({ status }) => status?.addresses?.some((own) => own.address === address));
  return !registered && memberAt(view, address) === undefined;
}
