import { withoutDecrypted } from '../reading/sops';
import { mapping } from '../reading/values';
import { labelProblems } from '../nodes/labels';
import { flagsOf, pairsIn } from './kubernetesOptions';
import type { Failure, PatchedMachine } from './machine';

/** The rules for `nodes.NAME.labels`, on the merged configuration. Talos sets all labels of a node in one request. */
export function refusedLabels({ node, setting, placeOf }: PatchedMachine): Failure[] {
  return Object.entries(mapping(setting('machine.nodeLabels'))).flatMap(([key, value]) =>
    // A secret that is still encrypted is no text.
    labelProblems([], node.role, key, typeof value === 'string' ? value : '').map(({ expected }): Failure => {
      const label = withoutDecrypted(key);
      return {
        certain: 'unless it has booted',
        at: placeOf(key, 'machine.nodeLabels'),
        expected,
        found: label,
        message: (nodes) =>
          `${nodes} would get no label from Talos, because Kubernetes refuses ${label}. It needs ${expected}.`,
        remedy: 'Correct or remove it. A label in a domain of Kubernetes can be set with kubectl label node.',
      };
    }),
  );
}

/** The kubelet checks the labels of its flag by the rules for a worker, also on a control plane. */
export function refusedKubeletLabels(machine: PatchedMachine): Failure[] {
  const labels = [...pairsIn(flagsOf('machine.kubelet', machine).get('node-labels'))];
  const refused = labels.filter(([key, value]) => key !== '' && labelProblems([], 'worker', key, value).length > 0);
  return refused.map(([key]) => ({
    certain: 'always',
    at: machine.placeOf(key, 'machine.kubelet'),
    expected: 'a label that a kubelet may set on its node',
    found: withoutDecrypted(key),
    message: (nodes) =>
      `The kubelet would not start on ${nodes}, because it refuses the label ${withoutDecrypted(key)} in --node-labels.`,
    remedy: 'Correct or remove it. A label in a domain of Kubernetes can be set with kubectl label node.',
  }));
}
