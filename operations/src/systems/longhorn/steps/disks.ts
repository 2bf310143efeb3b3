import { replacedDisks } from '../check.js';
import { KubernetesError } from '../../../clients/kubernetes.js';
import type { Metadata, Node } from '../../../clients/kubernetesObjects.js';
import { messageOf } from '../../../runtime/errors.js';
import type { PollResult, WaitTimeout } from '../../../runtime/time/waiting.js';
import type { DataLocation } from '../../../storage/backend.js';
import { isOnDataDisk, mayBeOnDataDisk } from '../../../storage/dataDisk.js';
import {
  longhornVolumeIdentity,
  isHealthyReplica,
  isReplaced,
  LONGHORN_API,
  placeOfDisk,
  type DiskStatus,
  type LonghornDisk,
  type LonghornNode,
  type Replica,
} from '../objects.js';
import { waitFor, type Step } from '../../../step/step.js';
import { readNode } from '../../../node/cordon.js';
import { Downloads } from '../../../node/downloads.js';
import { keptPlacesOf } from '../../../storageSteps/keptStorage.js';
import { stepKeepsDisk } from '../../../storageSteps/stepFate.js';
import { fenced, recordProgress, requireLease } from '../../../lease/rolloutLease.js';
import { named } from '../../../runtime/words.js';
import { refusalsAbout } from '../../../runtime/findings/refusal.js';
import { aboutNode } from '../../../runtime/findings/subject.js';
import { ClusterView } from '../../../cluster/view.js';

/** Seconds for Longhorn's manager to start on the new machine, look at its disks, and accept the changes. */
const TIMEOUT = 300;
/** Milliseconds. Longhorn needs some seconds for each change. */
const POLL = 5_000;
/** Annotation while a disk is prepared for its removal: Longhorn may use it again afterwards. */
const WAS_USED = 'prox-ops.io/disk-was-used';

/** For a node that joins for the first time. Longhorn may remember an earlier node with its name. */
export async function reportRememberedDisks({ session, node, report }: Step): Promise<void> {
  const disks = await replacedDisks(session.kubernetes, (name) => name === node.name).catch(() => []);
  for (const { message } of disks) report(message);
}

/** A run that was killed after it had deleted the VM has noted them already. */
export async function noteDisksOfGoneVm(step: Step, node: Node | undefined): Promise<void> {
  if (!(await requireLease(step)).progress.longhornDisks) await noteDeletedDisks(step, node);
}

/** Call right before the VM is deleted. */
export async function noteDeletedDisks(step: Step, node: Node | undefined): Promise<void> {
  const found = await readLonghornNode(step);
  if (!found) return;
  const kept = stepKeepsDisk(step) ? await keptPlacesOf(step) : { paths: [] };
  // A dead machine does not say which directories are on its data disk: their replicas must not be removed.
  const isUnknown = stepKeepsDisk(step) && !(await requireLease(step)).progress.dataDisk;
  const stays = (place: DataLocation): boolean =>
    isUnknown ? typeof place === 'string' || mayBeOnDataDisk({ place }) : isOnDataDisk(place, kept);
  const uuids = Object.entries(found.status?.diskStatus ?? {})
    .filter(([name]) => !stays(placeOfDisk(found.spec?.disks?.[name]?.path)))
    .flatMap(([, { diskUUID }]) => diskUUID ?? []);
  const machineId = node?.status?.nodeInfo?.machineID ?? '';
  if (uuids.length > 0) await recordProgress(step, { longhornDisks: { machineId, uuids } });
}

/**
 * Longhorn never uses a directory again whose disk was replaced by an empty one, until its entry is recreated. After a
 * timeout, the health check names the disk. @throws Refusal, see `removeReplicas`.
 */
export async function renewDisks(step: Step): Promise<void> {
  const { longhornDisks: deleted } = (await requireLease(step)).progress;
  if (!deleted || (await readNode(step))?.status?.nodeInfo?.machineID === deleted.machineId) return;
  const onTimeout = ({ waiting }: WaitTimeout): void =>
    step.report(`Longhorn does not use its new disks yet. Recreate them in its list of disks: ${waiting}`);
  const downloads = new Downloads(step, TIMEOUT);
  const look = async (): Promise<PollResult<void>> => downloads.with(await renew(step, deleted.uuids));
  await waitFor(step, { timeout: TIMEOUT, every: POLL, look, onTimeout });
}

async function renew(step: Step, uuids: string[]): Promise<PollResult<void>> {
  const node = await readLonghornNode(step);
  const old = Object.entries(node?.status?.diskStatus ?? {}).filter(([, { diskUUID = '' }]) =>
    uuids.includes(diskUUID),
  );
  const [first] = old.filter(([, disk]) => isReplaced(disk));
  if (!node || old.length === 0) return { done: undefined };
  try {
    if (first) await renewDisk(step, node, first);
  } catch (error) {
    // Longhorn refuses changes while it works on an earlier one.
    if (!(error instanceof KubernetesError)) throw error;
    return { waiting: messageOf(error) };
  }
  return { waiting: `Longhorn does not use the new disk of ${named(old.map(([name]) => name))} yet` };
}

/** One change at a time: Longhorn removes only disks that it may not use, and that have no replicas. */
async function renewDisk(step: Step, node: LonghornNode, [name, status]: [string, DiskStatus]): Promise<void> {
  const { kubernetes } = step.session;
  const disk = node.spec?.disks?.[name];
  if (!disk) return;
  const path = `${LONGHORN_API}/namespaces/${node.metadata.namespace ?? ''}/nodes/${node.metadata.name}` as const;
  // Longhorn needs another name for the new disk.
  const another = name.endsWith('-new') ? name.slice(0, -'-new'.length) : `${name}-new`;
  const change = (annotation: string | null, disks: Record<string, LonghornDisk | null>): Promise<unknown> =>
    fenced(step, () =>
      kubernetes.patch(path, { metadata: { annotations: { [WAS_USED]: annotation } }, spec: { disks } }),
    );
  if (disk.allowScheduling === true) return void (await change(name, { [name]: { allowScheduling: false } }));
  const replicas = (await kubernetes.list<Replica>(`${LONGHORN_API}/replicas`)) ?? [];
  const lost = replicas.filter(({ spec }) => spec?.diskID === status.diskUUID);
  await removeReplicas(step, lost, replicas);
  if (lost.length > 0 || (status.storageScheduled ?? 0) > 0) return;
  const allowScheduling = node.metadata.annotations?.[WAS_USED] === name;
  await change(null, { [name]: null, [another]: { ...disk, allowScheduling } });
  step.report(`Longhorn can use the new disk in ${disk.path}`);
}

/** @throws Refusal if Longhorn refuses to delete the last replica of a volume. Only the user may delete that. */
async function removeReplicas(step: Step, lost: Replica[], all: Replica[]): Promise<void> {
  const { kubernetes } = step.session;
  const refused: Metadata[] = [];
  for (const { metadata, spec } of lost) {
    try {
      await fenced(step, () =>
        kubernetes.delete(`${LONGHORN_API}/namespaces/${metadata.namespace ?? ''}/replicas/${metadata.name}`),
      );
    } catch (error) {
      const others = all.filter((other) => other.spec?.volumeName === spec?.volumeName && !lost.includes(other));
      const isDenied = error instanceof KubernetesError && error.explanation.includes('denied');
      if (!isDenied || others.some(isHealthyReplica)) throw error;
      refused.push({ ...metadata, name: spec?.volumeName ?? '' });
    }
  }
  if (refused.length === 0) return;
  const cluster = await ClusterView.of(step).objects();
  const volumes = refused
    .map((volume) => `${longhornVolumeIdentity(volume, cluster).name} (Longhorn volume ${volume.name})`)
    .join(', ');
  throw refusalsAbout('storage')('lost-volume-in-the-way', {
    ...aboutNode(step.node.name),
    message: `Longhorn cannot use the new disk of ${step.node.name}, because it still lists the last replica of ${volumes}, which was deleted with the old disk.`,
    remedy: { fix: `delete the claim and the volume of ${volumes}` },
  });
}

async function readLonghornNode({ session, node }: Step): Promise<LonghornNode | undefined> {
  const all = await session.kubernetes.list<LonghornNode>(`${LONGHORN_API}/nodes`);
  return all?.find(({ metadata }) => metadata.name === node.name);
}
