import { namespacedName } from '../clients/kubernetesObjects.js';
import { isLiving, isServing } from '../clients/podLife.js';
import { staysOnNode, workloadOf } from '../workloads/objects.js';
import { subjectOf } from '../workloads/accepted.js';
import type { HealthPart, StorageChecks } from '../storage/definition.js';
import { STORAGE_SYSTEMS } from '../systems/storage.js';
import { isChecked, skipped, verdict, type Check, type CheckRound, symptom } from '../cluster/check.js';
import { counted } from '../runtime/words.js';

/** CSI drivers have no common label, so their pods are found by name. */
const CSI_POD = /(^|-)csi(-|$)/;

/** One member of `StorageChecks`, from each storage system that has it. */
export function ofStorageSystems<Member extends keyof StorageChecks>(
  member: Member,
): NonNullable<StorageChecks[Member]>[] {
  return STORAGE_SYSTEMS.flatMap(({ checks }) => (checks?.[member] ? [checks[member]] : []));
}

export const storageCheck: Check = {
  id: 'storage',
  describe: 'LINSTOR has no faults and lacks no replica, tie breaker or pool, Ceph is healthy, CSI pods are Ready',
  how: 'LINSTOR: nodes, resources, pools and snapshots; Kubernetes: CephClusters and CSI pods',
  excusable: true,
  run: async (ctx) => {
    const parts = await Promise.all([...ofStorageSystems('part'), csiPart].map((read) => read(ctx)));
    const present = parts.filter((part) => part !== undefined);
    if (present.length === 0) return skipped('no LINSTOR, no Ceph and no CSI driver');
    const problems = present.flatMap((part) => part.problems);
    return verdict(problems, 'healthy storage', present.map(({ name }) => name).join(', '));
  },
};

/** Before a drain. It has the same id, so that the check afterwards ignores what is missing now, but never a fault. */
export const storageBeforeCheck: Check = {
  id: storageCheck.id,
  describe: 'LINSTOR lacks no replica, tie breaker or pool, CSI pods are Ready',
  how: 'LINSTOR: nodes, resources, pools and snapshots; Kubernetes: CSI pods',
  excusable: true,
  run: async (ctx) => {
    const parts = await Promise.all([...ofStorageSystems('partBeforeDrain'), csiPart].map((read) => read(ctx)));
    const present = parts.filter((part) => part !== undefined);
    const last = present.at(-1);
    if (!last) return skipped('no CSI driver');
    const problems = present.flatMap((part) => part.problems);
    return verdict(problems, 'complete storage, and CSI pods that are Ready', last.name);
  },
};

async function csiPart(ctx: CheckRound): Promise<HealthPart | undefined> {
  const pods = (await ctx.view.pods()).filter(
    (pod) => CSI_POD.test(pod.metadata.name) && isLiving(pod) && isChecked(ctx, pod.spec?.nodeName),
  );
  if (pods.length === 0) return undefined;
  const problems = pods
    .filter((pod) => !isServing(pod))
    .map((pod) =>
      symptom(`CSI pod ${namespacedName(pod)} is not Ready`, {
        message: `The CSI pod ${namespacedName(pod)} is not Ready.`,
        object: `CSI ${workloadOf(pod)}${staysOnNode(pod) ? ` on ${pod.spec?.nodeName}` : ''}`,
        acceptedAs: subjectOf(workloadOf(pod)),
      }),
    );
  return { name: counted(pods.length, 'CSI pod'), problems };
}
