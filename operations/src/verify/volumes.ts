import { namespacedName, type KubeObject } from '../clients/kubernetesObjects.js';
import { skipped, verdict, type Check, symptom } from '../cluster/check.js';
import { listed } from '../runtime/errors.js';
import { counted, ended } from '../runtime/words.js';

export const claimsCheck: Check = {
  id: 'claims',
  describe: 'every PersistentVolumeClaim is Bound',
  how: 'Kubernetes: phase of every PersistentVolumeClaim',
  run: async ({ view }) => {
    const claims = await view.claims();
    if (claims.length === 0) return skipped('no PersistentVolumeClaim');
    const problems = claims
      .filter(({ status }) => status?.phase !== 'Bound')
      .map((claim) =>
        symptom(
          `${namespacedName(claim)}: ${claim.status?.phase ?? 'no phase'}`,
          `The claim ${namespacedName(claim)} has no volume (${claim.status?.phase ?? 'not Bound'}).`,
        ),
      );
    return verdict(problems, 'all claims Bound', `${counted(claims.length, 'claim')} Bound`);
  },
};

interface Replication extends KubeObject {
  spec?: { paused?: boolean; trigger?: { manual?: string } };
  status?: {
    lastSyncTime?: string;
    nextSyncTime?: string;
    lastManualSync?: string;
    latestMoverStatus?: { result?: string };
  };
}

/** How late a copy may be, in milliseconds. */
const OVERDUE = 60 * 60_000;

export const volsyncCheck: Check = {
  id: 'volsync',
  describe: 'every VolSync source was copied on time, and every destination was restored',
  how: 'Kubernetes: lastSyncTime, nextSyncTime and latestMoverStatus of ReplicationSources and -Destinations',
  run: async ({ session, clock }) => {
    const [sources, destinations] = await Promise.all([
      session.kubernetes.list<Replication>('/apis/volsync.backube/v1alpha1/replicationsources'),
      session.kubernetes.list<Replication>('/apis/volsync.backube/v1alpha1/replicationdestinations'),
    ]);
    const all = [
      ...(sources ?? []).map((object) => ({ kind: 'source', object })),
      ...(destinations ?? []).map((object) => ({ kind: 'destination', object })),
    ];
    if (all.length === 0) return skipped('no VolSync objects');
    const now = clock.now();
    const problems = all.flatMap(({ kind, object }) => {
      const wrong = replicationProblems(object, now);
      const [name, why] = [`${kind} ${namespacedName(object)}`, wrong.join(', ')];
      return wrong.length > 0 ? [symptom(`${name}: ${why}`, `The VolSync ${name} is not up to date (${why}).`)] : [];
    });
    const ages = all.map(({ kind, object }) => `${kind} ${namespacedName(object)} ${ageText(object, now)}`);
    return verdict(problems, 'VolSync up to date', listed(ages));
  },
};

function replicationProblems({ spec, status }: Replication, now: number): string[] {
  // A user has paused it.
  if (spec?.paused === true) return [];
  const { lastSyncTime, nextSyncTime, latestMoverStatus, lastManualSync } = status ?? {};
  if (lastSyncTime === undefined) return ['never synced'];
  const result = latestMoverStatus?.result;
  const late = nextSyncTime === undefined ? 0 : now - Date.parse(nextSyncTime);
  const { manual } = spec?.trigger ?? {};
  return [
    ...(result === undefined || result === 'Successful' ? [] : [`last run: ${result}`]),
    ...(late > OVERDUE ? [`overdue by ${timeSpanText(late)}`] : []),
    ...(manual !== undefined && manual !== lastManualSync
      ? [`manual trigger '${manual}' not done, last was '${lastManualSync ?? ''}'`]
      : []),
  ];
}

function ageText({ status }: Replication, now: number): string {
  const at = status?.lastSyncTime;
  return at === undefined ? 'never synced' : `synced ${timeSpanText(now - Date.parse(at))} ago`;
}

type VolumeSnapshot = KubeObject<unknown, { readyToUse?: boolean; error?: { message?: string } }>;

export const volumeSnapshotsCheck: Check = {
  id: 'volume snapshots',
  describe: 'every VolumeSnapshot is ready to use',
  how: 'Kubernetes: readyToUse of every VolumeSnapshot',
  run: async ({ session }) => {
    const path = '/apis/snapshot.storage.k8s.io/v1/volumesnapshots';
    const snapshots = (await session.kubernetes.list<VolumeSnapshot>(path)) ?? [];
    if (snapshots.length === 0) return skipped('no VolumeSnapshot');
    const problems = snapshots
      .filter(({ status }) => status?.readyToUse !== true)
      .map((snapshot) => {
        const error = snapshot.status?.error?.message;
        const message = `The VolumeSnapshot ${namespacedName(snapshot)} is not ready to use${error === undefined ? '.' : `: ${ended(error)}`}`;
        return symptom(`${namespacedName(snapshot)}: ${error ?? 'not ready to use'}`, message);
      });
    return verdict(problems, 'all VolumeSnapshots ready to use', `${snapshots.length} ready to use`);
  },
};

/** 3 min, 5 h, 12 d. */
export function timeSpanText(ms: number): string {
  const minutes = Math.max(0, Math.round(ms / 60_000));
  if (minutes < 120) return `${minutes} min`;
  const hours = Math.round(minutes / 60);
  return hours < 72 ? `${hours} h` : `${Math.round(hours / 24)} d`;
}
