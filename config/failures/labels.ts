import { REGION } from '@prox-ops/operations/clients/topology';
import { freeRegion } from '../nodes/topology';
import { withoutDecrypted } from '../reading/sops';
import { mapping } from '../reading/values';
import { labelProblems } from '../nodes/labels';
import { flagsOf, pairsIn } from './kubernetesOptions';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/** The rules for `nodes.NAME.labels`, on the merged configuration. Talos sets all labels of a node in one request. */
export function refusedLabels({ node, setting, placeOf }: PatchedMachine): Problem[] {
  return Object.entries(mapping(setting('machine.nodeLabels'))).flatMap(([key, value]) =>
    // A secret that is still encrypted is no text.
    labelProblems([], node.role, key, typeof value === 'string' ? value : '').map(({ expected }): Problem => {
      const label = withoutDecrypted(key);
      return new Problem(
        placeOf(key, 'machine.nodeLabels'),
        expected,
        label,
        (nodes) => `${nodes} would get no label from Talos, because Kubernetes refuses ${label}. It needs ${expected}.`,
        {
          certain: 'unless it has booted',
          remedy: 'Correct or remove it. A label in a domain of Kubernetes can be set with kubectl label node.',
        },
      );
    }),
  );
}

/** The kubelet checks the labels of its flag by the rules for a worker, also on a control plane. */
export function refusedKubeletLabels(machine: PatchedMachine): Problem[] {
  const labels = [...pairsIn(flagsOf('machine.kubelet', machine).get('node-labels'))];
  const refused = labels.filter(([key, value]) => key !== '' && labelProblems([], 'worker', key, value).length > 0);
  return refused.map(
    ([key]) =>
      new Problem(
        machine.placeOf(key, 'machine.kubelet'),
        'a label that a kubelet may set on its node',
        withoutDecrypted(key),
        (nodes) =>
          `The kubelet would not start on ${nodes}, because it refuses the label ${withoutDecrypted(key)} in --node-labels.`,
        {
          certain: 'always',
          remedy: 'Correct or remove it. A label in a domain of Kubernetes can be set with kubectl label node.',
        },
      ),
  );
}

/** Rook-Ceph only warns of it in a cluster that has an OSD already. */
export function takenRegion({ config: { proxmox, nodes }, setting }: PatchedMachine): Problem[] {
  const { region, hosts } = proxmox;
  if (region === undefined || mapping(setting('machine.nodeLabels'))[REGION] !== region) return [];
  const free = freeRegion(region, [...hosts.map(({ name }) => name), ...Object.keys(nodes)]);
  if (free === region) return [];
  const message = (): string =>
    `Rook-Ceph may create no OSD, because the region ${region} has the name of a ${region in nodes ? 'node' : 'host'}.`;
  const remedy = `Use another name, like ${free}, or keep this one for the volumes of Proxmox CSI: remove the key, and set the region and the zone in the labels of each role.`;
  return [
    new Problem(['proxmox', 'region'], 'a name that no host or node has', region, message, {
      certain: 'in a new cluster',
      remedy,
    }),
  ];
}
