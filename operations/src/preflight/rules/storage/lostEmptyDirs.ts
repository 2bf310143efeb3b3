import type { Node, Pod } from '../../../clients/kubernetesObjects.js';
import { isLiving } from '../../../clients/podLife.js';
import { isUnreachable } from '../../../cluster/unreachableNodes.js';
import type { Settings } from '../../../runtime/contract/contract.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { person } from '../../../runtime/findings/ways.js';
import { named } from '../../../runtime/words.js';
import { emptyDirsWithData } from '../../../storage/local/emptyDirs.js';
import { byWorkload } from '../../../workloads/replicas.js';

const { blocker } = findingsAbout('pod');

/**
 * The data that goes with the pods of a node, whether the drain evicts them or they stop with the machine. Kubernetes deletes
 * the pods of an unreachable node anyway, so their data never blocks its repair.
 */
export function emptyDirLosses(
  own: Node | undefined,
  pods: readonly Pod[],
  { goneNodes = [] }: Pick<Settings, 'goneNodes'>,
): Finding[] {
  if (!own || isUnreachable(own) || goneNodes.includes(own.metadata.name)) return [];
  const node = own.metadata.name;
  const withData = pods.filter(
    (pod) => pod.spec?.nodeName === node && isLiving(pod) && emptyDirsWithData(pod).length > 0,
  );
  return [...byWorkload(withData)].map(([workload, same]) => {
    const volumes = named([...new Set(same.flatMap(emptyDirsWithData))]);
    return blocker('empty-dir-data-lost', {
      node,
      object: workload,
      lost: [`emptyDir:${workload.slice(workload.indexOf(' ') + 1)}`],
      message: `${workload} would lose its data on ${node}, because it keeps that data in an emptyDir (${volumes}), which is deleted with its pod.`,
      next: person('Copy the data, and give the workload a PersistentVolumeClaim.'),
    });
  });
}
