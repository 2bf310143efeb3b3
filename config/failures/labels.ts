import { REGION } from '@prox-ops/operations/clients/topology';
import { named } from '@prox-ops/operations/runtime/words';
import semver from 'semver';
import { freeRegion } from '../nodes/topology';
import { withoutDecrypted } from '../reading/sops';
import { mapping, listOf } from '../reading/values';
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

/**
 * Kubernetes lets a worker choose its taints only when it registers. Before 1.14, Talos adds those of `machine.nodeTaints`
 * afterwards, which is refused. The node's labels are in the same request, so it gets none of them either. From 1.14 on, Talos
 * registers with these taints, and only one that is added later fails.
 */
export function refusedTaints(machine: PatchedMachine): Problem[] {
  const { node, setting, placeOf } = machine;
  if (node.role !== 'worker') return [];
  const registered = registeredTaints(machine);
  const keys = Object.keys(mapping(setting('machine.nodeTaints'))).filter((key) => !registered.includes(key));
  if (keys[0] === undefined) return [];
  const found = named(keys.map(withoutDecrypted));
  const talosRegistersTaints = semver.minor(node.release.talos) >= 14;
  return [
    new Problem(
      placeOf(JSON.stringify(keys[0]), 'machine.nodeTaints'),
      "a worker's taints in nodes.NAME.taints",
      found,
      (nodes) =>
        `A patch cannot give the taint ${found} to ${nodes}${talosRegistersTaints ? ' after the first start' : ''}, because Kubernetes ` +
        'lets no worker change its own taints. While a taint is missing, the node gets no label from Talos either.',
      {
        // 'never' makes it a warning: the node may have registered with the taint.
        certain: talosRegistersTaints ? 'never' : 'unless it has booted',
        remedy: 'Move it from the patch to roles.worker.taints or nodes.NAME.taints.',
      },
    ),
  ];
}

/** The keys of the taints that the Node gets in another way. */
function registeredTaints(machine: PatchedMachine): unknown[] {
  const ofFlag = flagsOf('machine.kubelet', machine).get('register-with-taints') ?? '';
  return [
    ...Object.keys(machine.node.taints),
    ...listOf(machine.setting('machine.kubelet.extraConfig.registerWithTaints')).map((taint) => mapping(taint)['key']),
    ...ofFlag.split(',').map((taint) => taint.split(/[=:]/)[0]),
  ];
}
