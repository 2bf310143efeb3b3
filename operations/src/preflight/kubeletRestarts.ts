import { isServing } from '../clients/podLife.js';
import type { Pod } from '../clients/kubernetesObjects.js';
import { findingsAbout, type Finding } from '../runtime/finding.js';
import { named } from '../runtime/words.js';
import { staysOnNode, workloadOf } from '../workloads/objects.js';
import { byWorkload, isDns } from '../workloads/replicas.js';
import { deleteCommand } from './pods.js';

const { warning } = findingsAbout('scheduling');

/**
 * A kubelet that starts may mark its pods as unready until their next probe. No Service sends them requests meanwhile.
 * @param nodes whose kubelet restarts without a drain.
 */
export function kubeletRestartFindings(nodes: string[], pods: Pod[]): Finding[] {
  const workloads = [...byWorkload(pods.filter((pod) => isServing(pod) && !staysOnNode(pod))).values()];
  const isProbed = ({ spec }: Pod): boolean => spec?.containers?.some(({ readinessProbe }) => readinessProbe) === true;
  return [...new Set(nodes)].flatMap((node) => {
    const paused = workloads.filter((all) => all.every((pod) => pod.spec?.nodeName === node && isProbed(pod))).flat();
    if (paused.length === 0) return [];
    const names = named([...new Set(paused.map(workloadOf))], Infinity);
    const [dns, secondDns] = paused.filter(isDns);
    return warning('kubelet-restart-pause', {
      node,
      object: `kubelet of ${node}`,
      message:
        `${names} may not answer for some seconds, because the kubelet of ${node} restarts, and no other node has a replica.` +
        (dns ? ' No pod can look up a name meanwhile.' : ''),
      advice: secondDns ? `To let a pod of the cluster's DNS start on another node: ${deleteCommand(secondDns)}` : '',
    });
  });
}
