import { named } from '@prox-ops/operations/runtime/words';
import semver from 'semver';
import { withoutDecrypted } from '../reading/sops';
import { listOf, mapping } from '../reading/values';
import { flagsOf } from './kubernetesOptions';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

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
