import { leftToRebuild, usedVolumes, type UsedVolume } from './progress.js';
import { skipped, verdict, type Check, symptom } from '../../cluster/check.js';
import type { Finding } from '../../runtime/findings/finding.js';
import type { Kubernetes } from '../../clients/kubernetes.js';
import { holds } from '../../clients/kubernetesObjects.js';
import { counted } from '../../runtime/words.js';
import { isReplaced, isUnchecked, LONGHORN_API, type LonghornNode } from './objects.js';
import type { ClusterView } from '../../cluster/view.js';

/** After a node was replaced without its data disk, Longhorn copies its replicas again before the next node leaves. */
export const longhornCheck: Check = {
  id: 'longhorn',
  describe: 'Longhorn has all replicas of the volumes that pods use',
  how: 'Kubernetes: Longhorn volumes, engines and nodes',
  excusable: true,
  run: async ({ session, view, excused = [] }) => {
    const volumes = await usedVolumes(session.kubernetes);
    if (!volumes) return skipped('no Longhorn');
    const problems = volumes.filter(({ robustness }) => robustness !== 'healthy').flatMap(problemsOf);
    // Another member of a batch gets its disks back at its own turn.
    const counts = (node: string): boolean => !excused.includes(node);
    const disks = await Promise.all([replacedDisks(session.kubernetes, counts), uncheckedDisks(view, counts)]);
    return verdict([...disks.flat(), ...problems], 'healthy volumes', counted(volumes.length, 'volume'));
  },
};

/** Longhorn never uses such a disk again, so volumes may stay degraded without another sign of the cause. */
export async function replacedDisks(kubernetes: Kubernetes, counts: (node: string) => boolean): Promise<Finding[]> {
  const nodes = (await kubernetes.list<LonghornNode>(`${LONGHORN_API}/nodes`)) ?? [];
  return nodes.flatMap(({ metadata: { name: node }, spec, status }) =>
    Object.entries(status?.diskStatus ?? {})
      .filter(([, disk]) => isReplaced(disk) && counts(node))
      .map(([name]): Finding => {
        const disk = `the disk ${spec?.disks?.[name]?.path ?? name} of ${node}`;
        return symptom(`Longhorn does not use ${disk}`, {
          message: `Longhorn does not use ${disk}, because it is not the disk that Longhorn knows. If the old disk is gone, remove this one from the node in Longhorn, and add it again.`,
          object: `disk ${name} of ${node}`,
          acceptedAs: `${node}:${name}`,
        });
      }),
  );
}

/** Until Longhorn has looked at the disks of a returned node, its replicas do not count, and the next node could not leave. */
async function uncheckedDisks(view: ClusterView, counts: (node: string) => boolean): Promise<Finding[]> {
  const unchecked = ((await view.session.kubernetes.list<LonghornNode>(`${LONGHORN_API}/nodes`)) ?? [])
    .filter(({ status }) =>
      Object.values(status?.diskStatus ?? {}).some((disk) => isUnchecked(disk) && disk.storageScheduled),
    )
    .map(({ metadata }) => metadata.name)
    .filter(counts);
  if (unchecked.length === 0) return [];
  return (await view.nodes())
    .filter((node) => unchecked.includes(node.metadata.name) && holds(node, 'Ready'))
    .map(({ metadata: { name } }) =>
      symptom(`Longhorn has not checked the disks of ${name} yet`, {
        message: `Longhorn has not checked the disks of ${name} yet. It does so within a minute, if its manager runs on that node.`,
        object: `disks of ${name}`,
      }),
    );
}

/** One for each missing replica: a volume that has always lacked one must still get back the one that it loses now. */
function problemsOf(volume: UsedVolume): Finding[] {
  const { name, robustness, state, missing } = volume;
  // A volume that was only being attached before the change has no excuse for a missing replica afterwards.
  const first = robustness === 'unknown' && missing <= 0 ? `${name} unknown` : name;
  return Array.from({ length: Math.max(1, missing) }, (_, index) =>
    symptom(`Longhorn volume ${name} is ${state}${index === 0 ? '' : ` and lacks ${index + 1} replicas`}`, {
      message: `The Longhorn volume ${name} is ${state}${missing > 1 ? `, and lacks ${missing} replicas` : ''}.`,
      object: index === 0 ? first : `${name} lacks ${index + 1}`,
      ...(robustness === 'degraded' && { recovering: true, left: leftToRebuild([volume]) }),
    }),
  );
}
