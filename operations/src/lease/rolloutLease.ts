import { KubernetesError } from '../clients/kubernetes.js';
import type { Lease } from '../clients/kubernetesObjects.js';
import { LEASE_NAME } from '../clients/permissions.js';
import type { Session } from '../clients/session.js';
import { batchOf } from '../step/batch.js';
import { LeaseLost } from '../runtime/errors.js';
import type { Processes } from '../runtime/processes/processes.js';
import { until } from '../runtime/time/waiting.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { watching, type Step } from '../step/step.js';
import type { EarlierNode } from '../workloads/earlierNodes.js';
import { assertOwnCluster } from '../step/ownCluster.js';
import { decideLease, acquiredLease, type LeaseRequest } from './leaseDecision.js';
import {
  freeRecord,
  fromLease,
  LEASE_SECONDS,
  leasePath,
  readLeaseRecord,
  toLease,
  withNode,
  type NodeInProgress,
  type RolloutLease,
} from './leaseRecord.js';
import { isWriting, writeInTurn } from './leaseWrites.js';

const refusal = refusalsAbout('lock');

/** The rollout lease, held by this process for one node. */
export interface HeldLease {
  record: RolloutLease;
  progress: NodeInProgress;
  /** True when the node was in service before. If the first step fails, the lease is released. */
  wasInService: boolean;
}

export async function readRolloutLease(step: Step): Promise<RolloutLease | undefined> {
  return readLeaseRecord(step.session.kubernetes, step.settings.leaseNamespace);
}

/** The lease's record of the step's node; undefined when the node is in service. */
export async function ownRecord(step: Step): Promise<NodeInProgress | undefined> {
  return (await readRolloutLease(step))?.inProgress.find(({ node }) => node === step.node.name);
}

/**
 * Takes the rollout lease for the step's node, or resumes it if it is already held for that node.
 * @throws Refusal with the holder, or with the other node that is out of service. It does not wait: a
 * waiting step would block a worker of the engine that the other node needs.
 */
export async function acquireLease(step: Step): Promise<HeldLease> {
  await assertOwnCluster(step);
  // Kept across attempts: if the answer to a successful write was lost, the next attempt finds the lease already ours.
  let wasInService = false;
  const taken = await writeInTurn(step, async () => {
    const lease = await readLease(step);
    const next = await leaseToWrite(step, lease && fromLease(lease));
    wasInService ||= next.wasInService;
    return (await writeLease(step, next.record, lease)) ? next : undefined;
  });
  keepRenewing(step);
  heldBefore(step).add(renewalKey(step));
  return { ...taken, wasInService };
}

/**
 * If this process held the lease and it is now free or held by another run, this process was suspended meanwhile, and
 * the node may have been restored. @throws LeaseLost.
 */
export async function assertNotRestored(step: Step): Promise<void> {
  if (!heldBefore(step).has(renewalKey(step))) return;
  const record = await readRolloutLease(step);
  const isOut = record?.inProgress.some(({ node }) => node === step.node.name);
  if (isOut && record?.run === step.ctx.runId) return;
  throw new LeaseLost(`another run released or took the lease for ${step.node.name} after this run held it`);
}

/** Nodes that each process took the lease for and has not released. */
const held = new WeakMap<Processes, Set<string>>();

function heldBefore({ deps }: Step): Set<string> {
  const known = held.get(deps.processes) ?? new Set<string>();
  held.set(deps.processes, known);
  return known;
}

/** What the lease must become so that this process holds it. @throws Refusal if it is not free. */
async function leaseToWrite(step: Step, record: RolloutLease | undefined): Promise<HeldLease> {
  const { node, deps, ctx } = step;
  const { runId: run, holder, clock } = ctx;
  const asking: LeaseRequest = {
    node: node.name,
    run,
    holder,
    now: clock.now(),
    batch: batchOf(step),
    opens: ctx.batch !== undefined,
    host: ctx.host,
  };
  const decision = decideLease(record, asking, (other) => deps.processes.gone(other));
  if (decision.kind === 'refuse')
    throw refusal('lease-held', {
      object: 'rollout lease',
      message: `The rollout lease is not free: ${decision.found}.`,
      remedy: decision.next,
    });
  if (decision.kind === 'observe') await waitUntilHolderGone(step, record as RolloutLease);
  const progress: NodeInProgress = {
    ...(decision.progress ?? { evacuated: false, places: {} }),
    node: node.name,
    vm: node.uuid,
    step: step.name,
  };
  // Each update of one run has its own process.
  if ('from' in decision && record?.run !== run)
    step.report(`took the lease over from ${decision.from}, which is gone`);
  const taken = acquiredLease(record, asking, deps.processes.self(), progress, LEASE_SECONDS);
  if (!deps.processes.engineAlive()) throw new LeaseLost('the engine that started this step is gone');
  return { record: taken, progress, wasInService: decision.progress === undefined };
}

/**
 * The holder is on another machine, whose clock may be wrong. It counts as gone if it does not renew the lease for its
 * duration, measured by our own clock. @throws Refusal when it renews.
 */
async function waitUntilHolderGone(step: Step, record: RolloutLease): Promise<void> {
  const { clock, signal } = step.ctx;
  const end = clock.elapsed() + record.seconds * 1000;
  step.report(`${record.holder} seems gone: waiting ${record.seconds} s to see whether it renews the lease`);
  await until<void>({
    clock,
    signal,
    timeout: record.seconds * 2000,
    every: (record.seconds * 1000) / 3,
    watch: [watching(step, leases(step), { fieldSelector: `metadata.name=${LEASE_NAME}` })],
    look: async () => {
      const now = await readRolloutLease(step);
      if (now?.renewedAt !== record.renewedAt || now.holder !== record.holder) {
        const message = `The rollout lease is not free: ${now?.holder || 'another run'} holds it and renews it.`;
        throw refusal('lease-held', { object: 'rollout lease', message, remedy: 'wait until that run has finished' });
      }
      return clock.elapsed() >= end ? { done: undefined } : { waiting: `${record.holder} may still renew the lease` };
    },
  });
}

/** The lease that this process holds for its node. @throws LeaseLost when it does not hold it. */
export async function requireLease(
  step: Step,
): Promise<{ record: RolloutLease; progress: NodeInProgress; lease: Lease }> {
  const { ctx, deps, node } = step;
  if (!deps.processes.engineAlive()) throw new LeaseLost('the engine that started this step is gone');
  const lease = await readLease(step);
  const record = lease && fromLease(lease);
  if (!record || record.run !== ctx.runId || record.holder !== ctx.holder) {
    throw new LeaseLost(`the lease is ${record?.holder ? `held by ${record.holder} (run ${record.run})` : 'free'}`);
  }
  const progress = record.inProgress.find((other) => other.node === node.name);
  if (!progress) {
    const nodes = record.inProgress.map((other) => other.node);
    throw new LeaseLost(`the lease is held for ${nodes.join(', ') || 'no node'}`);
  }
  return { record, progress, lease };
}

/**
 * Every write to the cluster goes through here. It is allowed only while the lease has our run id and the engine is
 * alive, so that remains of an interrupted run cannot interfere with the next one.
 */
export async function fenced<T>(step: Step, write: () => Promise<T>): Promise<T> {
  await requireLease(step);
  return write();
}

/** What the lease keeps from one node of a run to the next. */
type OfRun = Pick<RolloutLease, 'earlier' | 'baseline'>;

/** Updates the record of the step's node in the lease. */
export async function recordProgress(step: Step, change: Partial<NodeInProgress>, ofRun: OfRun = {}): Promise<void> {
  await updateLease(step, (record, progress) => withNode({ ...record, ...ofRun }, { ...progress, ...change }));
}

export async function recordEarlier(step: Step, earlier: EarlierNode[]): Promise<void> {
  await updateLease(step, (record) => ({ ...record, earlier }));
}

/** Other members of the node's batch that are out of service. Reads nothing when there is no batch. */
export async function otherMembersOut(step: Step): Promise<string[]> {
  const batch = batchOf(step);
  if (batch.length === 0) return [];
  const out = (await readRolloutLease(step))?.inProgress.map(({ node }) => node) ?? [];
  return out.filter((name) => name !== step.node.name && batch.includes(name));
}

/** Releases the lease for this node. It stays held while other members of its batch are out of service. */
export async function releaseLease(
  step: Step,
  ofRun?: (record: RolloutLease, progress: NodeInProgress) => OfRun,
): Promise<void> {
  stopRenewing(step);
  heldBefore(step).delete(renewalKey(step));
  await updateLease(step, (found, progress) => {
    const record = { ...found, ...ofRun?.(found, progress) };
    const inProgress = record.inProgress.filter(({ node }) => node !== progress.node);
    return inProgress.length > 0 ? { ...record, inProgress } : freeRecord(record, step.ctx.clock.now());
  });
}

async function updateLease(
  step: Step,
  change: (record: RolloutLease, progress: NodeInProgress) => RolloutLease,
): Promise<void> {
  await writeInTurn(step, async () => {
    const { record, progress, lease } = await requireLease(step);
    const changed = { ...change(record, progress), renewedAt: step.ctx.clock.now() };
    return (await writeLease(step, changed, lease)) ? changed : undefined;
  });
}

/** Functions that stop the renewals of a session, by node and run. */
const renewals = new WeakMap<Session, Map<string, () => void>>();

/** Renews the lease in the background, until the process ends or no longer holds it. */
function keepRenewing(step: Step): void {
  const known = renewals.get(step.session) ?? new Map<string, () => void>();
  renewals.set(step.session, known);
  if (known.has(renewalKey(step))) return;
  const stop = step.deps.every((LEASE_SECONDS * 1000) / 3, () => {
    // Every write renews the lease. While the API does not answer, renewals must not pile up in front of other writes.
    if (isWriting(step)) return;
    updateLease(step, (record) => record).catch((error: unknown) => {
      // Other errors may be temporary: the next renewal tries again, and every write checks the lease anyway.
      if (error instanceof LeaseLost) stopRenewing(step);
    });
  });
  known.set(renewalKey(step), stop);
}

function stopRenewing(step: Step): void {
  const known = renewals.get(step.session);
  known?.get(renewalKey(step))?.();
  known?.delete(renewalKey(step));
}

function renewalKey({ node, ctx }: Step): string {
  return `${node.name} ${ctx.runId}`;
}

function leases({ settings }: Step): `/apis/coordination.k8s.io/v1/namespaces/${string}/leases` {
  return `/apis/coordination.k8s.io/v1/namespaces/${settings.leaseNamespace}/leases`;
}

async function readLease(step: Step): Promise<Lease | undefined> {
  return step.session.kubernetes.get<Lease>(leasePath(step.settings.leaseNamespace));
}

/** @returns false on a write conflict. */
async function writeLease(step: Step, record: RolloutLease, base: Lease | undefined): Promise<boolean> {
  const { kubernetes } = step.session;
  const { leaseNamespace } = step.settings;
  const lease = toLease(record, leaseNamespace, base);
  try {
    await (base ? kubernetes.replace(leasePath(leaseNamespace), lease) : kubernetes.create(leases(step), lease));
    return true;
  } catch (error) {
    if (error instanceof KubernetesError && error.status === 409) return false;
    throw error;
  }
}
