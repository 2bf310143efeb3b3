import { cpuTypeProblem } from '@prox-ops/operations/vmOptions/cpuTypes';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { DRBD, isGoodForQuorum } from '../nodes/conditions';
import { isSatellite } from '../nodes/placement';
import { Problem } from '../problem';
import type { StackConfig, Variant } from '../schema';
import { nodesOf, rule, type Rule } from './rule';
import { extensionsOf } from '../nodes/variants';

/** Control planes and storage nodes have what they need. */
export const MACHINE_RULES: Rule[] = [
  rule(
    ['nodes'],
    (config) => {
      const count = nodesOf(config).filter(([, { role }]) => role === 'controlplane').length;
      if (isGoodForQuorum(count)) return [];
      return [
        new Problem(
          ['nodes'],
          'an odd number of control planes, so that etcd keeps a majority',
          String(count),
          `The cluster has ${counted(count, 'control plane')}, but etcd needs an odd number to keep a majority. ` +
            'Add or remove one.',
        ),
      ];
    },
    { everyNode: true },
  ),

  // Adopted VMs, which keep their UUID, may get the missing instructions from `args`. The preflight blocks their replacement.
  rule(['proxmox', 'nodes'], ({ proxmox, nodes }) => {
    const problem = cpuTypeProblem(proxmox.cpuType);
    if (!problem || Object.values(nodes).every(({ uuid }) => uuid !== undefined)) return [];
    return [new Problem(['proxmox', 'cpuType'], problem.expected, problem.found)];
  }),

  rule(['talos', 'roles', 'nodes', 'linstor'], (config) => {
    const variants = new Set(satellites(config).map(([, { variant }]) => variant));
    return [...variants].flatMap((variant: Variant) => {
      if (!(variant in config.talos.extensions) || extensionsOf(config, variant).includes(DRBD)) return [];
      const expected = `${DRBD} among the extensions, because linstor is set`;
      return [
        new Problem(
          ['talos', 'extensions', variant],
          expected,
          'none',
          `LINSTOR would not start on the nodes of the variant ${variant}, because their image has no DRBD. ` +
            `Add ${DRBD} to this list.`,
        ),
      ];
    });
  }),

  rule(
    ['roles', 'nodes', 'linstor'],
    (config) => {
      if (!config.linstor) return [];
      const count = satellites(config).length;
      const hasVms = nodesOf(config).some(([, { metal }]) => !metal);
      if (count === 0 && hasVms && config.roles.worker.dataDisk === undefined)
        return [
          new Problem(
            ['roles', 'worker', 'dataDisk'],
            'a data disk, because linstor is set',
            'none',
            'LINSTOR has no place for volumes, because no node has a data disk. Set roles.worker.dataDisk.',
          ),
        ];
      const { placeCount, guardEnabled } = config.linstor;
      const needed = guardEnabled ? placeCount + 1 : placeCount;
      if (count >= needed) return [];
      const why = guardEnabled ? ' plus one, so that a node can be evacuated' : '';
      const expected = `at least ${needed} nodes with a data disk (placeCount ${placeCount}${why})`;
      return [
        new Problem(
          ['linstor', 'placeCount'],
          expected,
          `${count}`,
          `LINSTOR needs ${counted(needed, 'node')} with a data disk (placeCount ${placeCount}${why}), but the ` +
            `cluster has ${count}. Add a node with a data disk, or lower placeCount.`,
        ),
      ];
    },
    { everyNode: true },
  ),

  rule(['addons', 'linstor'], ({ addons, linstor }) => {
    if (linstor || addons.linstorHostDevices.length === 0) return [];
    const expected = 'none, because linstor is not set';
    return [
      new Problem(
        ['addons', 'linstorHostDevices'],
        expected,
        addons.linstorHostDevices.join(', '),
        `LINSTOR would not use ${named(addons.linstorHostDevices)}, because prox-ops:linstor is not set. ` +
          'Set it, or remove this list.',
      ),
    ];
  }),
];

function satellites(config: Pick<StackConfig, 'roles' | 'nodes' | 'linstor'>) {
  return nodesOf(config).filter(([, node]) => isSatellite(config, node));
}
