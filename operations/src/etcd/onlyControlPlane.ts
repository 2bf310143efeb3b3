import { findNodeVm } from '../deletion/nodeVm.js';
import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { isOnlyMember, memberOf, readEtcd, type EtcdView } from '../cluster/etcdView.js';
import type { EtcdMember } from '../clients/talosOutput.js';
import type { Clock, ClusterAccess, NodeTarget, Settings, StepContext } from '../runtime/contract/contract.js';
import { messageOf } from '../runtime/errors.js';
import { refusalsAbout, refuseBlockers, StepError, Refusal, advised } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { realClock } from '../runtime/time/clock.js';
import type { Step, StepDeps, StepInputs } from '../step/step.js';
import { recoverEtcd, type Recovery } from './recoverEtcd.js';
import { recordProgress } from '../lease/rolloutLease.js';
import { takeEtcdSnapshot } from './snapshot.js';
import { spareFindings, runnerOf } from '../preflight/rules/etcd/etcdSpare.js';
import { FIX } from '../runtime/findings/remedy.js';
import { runContext } from '../runtime/contract/runContext.js';

const refusal = refusalsAbout('etcd');

/*
 * The only control plane has the only copy of etcd. The last step before its VM is deleted saves a snapshot, and the first
 * step after the next VM is configured restores it. The rollout lease is in the snapshot, so the join continues as for
 * any other node.
 */

type Place = Pick<StepInputs, 'node' | 'access' | 'settings'>;

interface Names {
  node: Pick<NodeTarget, 'name'>;
  access: Pick<ClusterAccess, 'clusterName'>;
  settings: Pick<Settings, 'snapshotDirectory'>;
}

/**
 * The snapshot for the next VM. The file exists from the last check before the VM is deleted until etcd is restored, so it
 * also shows an interrupted replacement.
 */
export function snapshotForNextVm({ node, access, settings }: Names): string {
  return join(settings.snapshotDirectory, `etcd-${access.clusterName}-${node.name}-for-next-vm.db`);
}

/** @throws Refusal, see `spareFindings`. */
export function assertEtcdCanSpare(step: Step, view: EtcdView, member: EtcdMember | undefined): void {
  refuseBlockers(spareFindings(view, member, { ...step.node, ...step.ctx.change }, runnerOf(step)));
}

/**
 * Call after the last write to the cluster, because what is written later is lost, and before the VM is shut down.
 * @returns whether the cluster has no other control plane.
 */
export async function saveForNextVm(step: Step): Promise<boolean> {
  const { node, inputs, session } = step;
  if (node.role !== 'controlplane' || (await hasOtherMember(inputs, session.talos))) return false;
  const view = await readEtcd(session.talos, inputs.access.controlPlanes);
  const member = memberOf(view, node);
  if (!isOnlyMember(view, member)) return false;
  assertEtcdCanSpare(step, view, member);
  await recordProgress(step, { savedBoot: await session.talos.bootId(node.address) });
  const file = snapshotForNextVm(inputs);
  await rename(await takeEtcdSnapshot(step, node.address), file);
  step.report(`etcd saved for the next VM, snapshot verified: ${file}`);
  return true;
}

/**
 * The snapshot for the node's next VM. Undefined if there is none, or if another control plane has etcd: then it is left from
 * a replacement that was finished on another machine, when the cluster had only one. Restored, it would start a second etcd.
 */
async function currentSnapshot(inputs: Place, talos: Recovery['talos']): Promise<string | undefined> {
  const { node } = inputs;
  const file = snapshotForNextVm(inputs);
  if (node.role !== 'controlplane' || !existsSync(file)) return undefined;
  return (await hasOtherMember(inputs, talos)) ? undefined : file;
}

/** Ask these when the node may have left etcd: Talos then waits for its etcd until the request times out. */
export function otherControlPlanes({ node, access }: Place): string[] {
  return access.controlPlanes.filter((address) => address !== node.address);
}

export function isOnlyControlPlane(inputs: Place): boolean {
  return otherControlPlanes(inputs).length === 0;
}

async function hasOtherMember(inputs: Place, talos: Pick<Recovery['talos'], 'etcdMembers'>): Promise<boolean> {
  const answers = await Promise.allSettled(otherControlPlanes(inputs).map((address) => talos.etcdMembers(address)));
  return answers.some(({ status }) => status === 'fulfilled');
}

/**
 * Whether the VM of the only control plane was deleted after its etcd was saved. Then nothing is left to drain.
 * @throws StepError if there is no snapshot, or if a VM exists whose etcd does not answer: it may have newer data.
 */
export async function isSavedAndDeleted(
  inputs: Place,
  { proxmox, talos }: Pick<StepDeps, 'proxmox' | 'talos'>,
): Promise<boolean> {
  const { node, access } = inputs;
  const file = snapshotForNextVm(inputs);
  const isSaved = (await currentSnapshot(inputs, talos(access))) !== undefined;
  if (node.role !== 'controlplane' || node.metal || !(isSaved || isOnlyControlPlane(inputs))) return false;
  const api = proxmox(access);
  // A VM that is not listed may still exist on a host that is offline.
  const isDeleted = !(await findNodeVm(api, node, access.owner)) && (await api.hostState(node.host)) !== 'offline';
  if (isDeleted && !isSaved) throw withoutSnapshot(node, file);
  if (isDeleted || !isSaved) return isDeleted;
  try {
    await talos(access).etcdMembers(node.address);
    return false;
  } catch (error) {
    const unanswered = refusal('etcd-member-unhealthy', {
      ...aboutNode(node.name),
      message: `Its VM is not deleted while etcd does not answer (${messageOf(error)}).`,
      remedy: {
        fix: `start VM ${node.vmId} in Proxmox if it is off. Only if the interrupted run created it, and its etcd never ran, delete it there`,
      },
    });
    throw new StepError(node.name, 'etcd', unanswered, `an earlier run saved etcd in ${file}`);
  }
}

/** Without this error, the next VM would wait for an etcd that never starts. */
function withoutSnapshot({ name, vmId }: NodeTarget, file: string): StepError {
  const lost = refusal('etcd-lost', {
    ...aboutNode(name),
    message: `VM ${vmId} had the only copy of etcd, and its snapshot ${file} is not on this machine.`,
    remedy: {
      fix: 'continue on the machine that began the replacement, or copy your latest etcd snapshot to that path',
    },
  });
  return new StepError(name, 'etcd', lost, 'the cluster has no etcd');
}

/** A control plane that does not answer may have a newer etcd than the snapshot. @param built addresses by name. */
async function refuseUnreachableMembers(
  node: NodeTarget,
  built: Record<string, string>,
  talos: Recovery['talos'],
  snapshot: string,
): Promise<void> {
  for (const [name, address] of Object.entries(built).filter(([other]) => other !== node.name))
    await talos.machineStatus(address).catch((error: unknown) => {
      const unanswered = refusal('unreachable', {
        ...aboutNode(name),
        message: `etcd is not restored from ${snapshot}, because ${name} does not answer, and may have newer data (${messageOf(error)}).`,
        remedy: { fix: `start ${name}` },
      });
      throw new StepError(node.name, 'etcd restore', unanswered, 'the new machine has no etcd yet');
    });
}

/** Restores etcd on a new machine if its last VM was the only control plane. Safe to repeat. @throws StepError. */
export async function restoreSavedEtcd(
  inputs: Place,
  { clock = realClock, signal = new AbortController().signal, report }: Partial<StepContext>,
  { talos, env }: Pick<StepDeps, 'talos'> & Partial<Pick<StepDeps, 'env'>>,
): Promise<void> {
  const { node, access, settings } = inputs;
  const snapshot = await currentSnapshot(inputs, talos(access));
  if (snapshot === undefined) return;
  await refuseUnreachableMembers(node, runContext(env).found?.controlPlanes ?? {}, talos(access), snapshot);
  const { name } = node;
  const log = (text: string): void => report?.({ node: name, step: 'etcd', text });
  const timeout = Math.max(settings.etcdTimeout, settings.nodeReadyTimeout);
  try {
    await recoverEtcd({ ...node, talos: talos(access), snapshot, timeout, clock, signal, report: log });
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;

    const state = `the cluster has no etcd, but its data is in ${snapshot}`;
    throw new StepError(name, 'etcd restore', new Refusal(...advised(error.findings, { fix: FIX })), state);
  }
  await fileSnapshot(inputs, clock);
}

/**
 * Keeps the snapshot under the name of any other. Call when etcd runs again, also on the old VM: later, the next VM must not
 * get such old data.
 */
export async function fileSnapshot(inputs: Place, clock: Clock): Promise<void> {
  const snapshot = snapshotForNextVm(inputs);
  if (!existsSync(snapshot)) return;
  const stamp = new Date(clock.now()).toISOString().replaceAll(/[:.]/g, '-');
  await rename(snapshot, snapshot.replace('for-next-vm', stamp));
}
