import { namespacedName } from '../clients/kubernetesObjects.js';
import { isLiving, isServing } from '../clients/podLife.js';
import { staysOnNode, workloadOf } from '../workloads/objects.js';
import { subjectOf } from '../workloads/accepted.js';
import { cephProblems } from '../systems/rook/check.js';
import { isChecked, skipped, verdict, type Check, type CheckRound, symptom } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import { faults, leftToSync, nodeFaults } from '../systems/linstor/rules.js';
import { LinstorUnreachable } from '../systems/linstor/client/client.js';
import { onError } from '../runtime/errors.js';
import { readView } from '../systems/linstor/placement.js';
import { missingProtection } from '../systems/linstor/protection.js';
import { counted } from '../runtime/words.js';

/** CSI drivers have no common label, so their pods are found by name. */
const CSI_POD = /(^|-)csi(-|$)/;

export const storageCheck: Check = {
  id: 'storage',
  describe: 'LINSTOR has no faults and lacks no replica, tie breaker or pool, Ceph is healthy, CSI pods are Ready',
  how: 'LINSTOR: nodes, resources, pools and snapshots; Kubernetes: CephClusters and CSI pods',
  excusable: true,
  run: async (ctx) => {
    const [linstor, ceph, csi] = await Promise.all([linstorPart(ctx), cephProblems(ctx), csiPart(ctx)]);
    const present = [linstor, ceph && { name: 'Ceph', problems: ceph }, csi].filter((part) => part !== undefined);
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
    const { linstor } = ctx.session;
    // The storage guard reports a controller that does not answer.
    const view =
      linstor && (await ctx.view.once(readView, linstor).catch(onError([LinstorUnreachable], () => undefined)));
    const part = await csiPart(ctx);
    if (!view && !part) return skipped('no CSI driver');
    const problems = [...(view ? missingProtection(view, ctx.excused) : []), ...(part?.problems ?? [])];
    return verdict(problems, 'complete storage, and CSI pods that are Ready', part?.name ?? 'LINSTOR');
  },
};

interface Part {
  name: string;
  problems: Finding[];
}

async function linstorPart(ctx: CheckRound): Promise<Part | undefined> {
  const { session, excused = [], away } = ctx;
  if (!session.linstor) return undefined;
  const view = await ctx.view.once(readView, session.linstor);
  const { resources, nodes } = view;
  const left = leftToSync(resources);
  return {
    name: `LINSTOR (${counted(nodes.length, 'node')})`,
    problems: [
      ...faults(resources, away).map((text) => ({
        ...symptom(text, `LINSTOR has a faulty replica of ${text}.`),
        left,
      })),
      ...nodeFaults(view, excused).map((text) => symptom(text, `LINSTOR cannot use its ${text}.`)),
      ...missingProtection(view, excused),
    ],
  };
}

async function csiPart(ctx: CheckRound): Promise<Part | undefined> {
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
