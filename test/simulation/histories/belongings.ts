import { KEEPS_DATA_IN } from '../../../lab/monitor/written-data.js';
import type { Workload } from '../world/workloads';
import type { ProxmoxHistory } from './proxmoxHistory';
import type { Scene } from './scene';

type Act = (scene: Scene, site: ProxmoxHistory) => unknown;

/** @param others further directories of its node that it mounts, and in which it keeps nothing. */
function application(workload: Omit<Workload, 'namespace'>, data: string, ...others: string[]): Act {
  const paths = [data, ...others];
  const volumes = paths.map((path, index) => ({ name: `v${index}`, hostPath: { path } }));
  const volumeMounts = paths.map((mountPath, index) => ({ name: `v${index}`, mountPath }));
  const spec = { volumes, containers: [{ name: 'main', volumeMounts }] };
  return (_, { site: { world } }) => {
    if (world.workloads.all.some(({ name }) => name === workload.name)) return;
    world.workloads.add({ ...workload, namespace: 'default', annotations: { [KEEPS_DATA_IN]: data }, spec });
  };
}

/** What an owner keeps on a VM, and what no PersistentVolume lists. */
export const BELONGINGS = {
  'object store': application({ kind: 'DaemonSet', name: 'objects' }, '/var/lib/objects'),
  // It looks like an exporter.
  'metrics database': application(
    { kind: 'DaemonSet', name: 'metrics', everywhere: true },
    '/var/lib/metrics',
    '/proc',
  ),
  snapshot: (scene) => scene.qm(scene.nodeVm('controlplane'), 'snapshot ID before-upgrade'),
  notes: async (scene, site) => {
    const note = `Ask before you restart it (${scene.random.below(1000)}).`;
    for (const vm of scene.nodeVms()) {
      await scene.request('PUT', vm, '/config', { description: `${vm.config['description'] ?? ''}\n\n${note}` });
      site.notes.push({ node: scene.nodeIn(vm), note });
    }
  },
} satisfies Record<string, Act>;

export type BelongingName = keyof typeof BELONGINGS;
