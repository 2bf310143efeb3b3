import type { World } from './world/world';

const PODS = '/api/v1/namespaces/default/pods';
const APP = { kind: 'ReplicaSet', namespace: 'default' } as const;

function leftover({ api }: World, name: string, node: string, phase: string, metadata: object = {}): void {
  const ownerReferences = [{ kind: 'Job', name, controller: true }];
  api.put(`${PODS}/${name}`, {
    metadata: { uid: `${name}-0`, ownerReferences, ...metadata },
    spec: { nodeName: node },
    status: { phase, conditions: [] },
  });
}

const deleted = ({ clock }: World): object => ({
  deletionTimestamp: new Date(clock.now()).toISOString(),
  finalizers: ['example.com/gone'],
});

/** What a node may have long before a rollout, and whether it can be replaced with that. */
export const UNTIDY: Record<string, { finishes: boolean; arrange: (world: World, node: string) => void }> = {
  'a failed pod': { finishes: true, arrange: (world, node) => leftover(world, 'failed', node, 'Failed') },
  'an ended pod with a finalizer': {
    finishes: true,
    arrange: (world, node) => leftover(world, 'ended', node, 'Failed', deleted(world)),
  },
  'a running pod with a finalizer': {
    finishes: false,
    arrange: (world, node) => leftover(world, 'stuck', node, 'Running', deleted(world)),
  },
  'replicas that run nowhere else': {
    finishes: true,
    arrange: ({ workloads }, only) => workloads.add({ ...APP, name: 'bound', replicas: 2, only }),
  },
  'such replicas with a budget': {
    finishes: false,
    arrange: ({ workloads }, only) => workloads.add({ ...APP, name: 'guarded', replicas: 2, spare: 1, only }),
  },
  'a budget that spares no pod': {
    finishes: false,
    arrange: ({ workloads }, only) => workloads.add({ ...APP, name: 'tight', replicas: 1, spare: 0, only }),
  },
  'all replicas of an application': {
    finishes: true,
    arrange: ({ workloads }, node) => {
      workloads.add({ ...APP, name: 'pair', replicas: 2 });
      workloads.place('pair', node);
      workloads.place('pair', node);
    },
  },
  'a pod that fits on no node': {
    finishes: true,
    arrange: ({ workloads }) => workloads.add({ ...APP, name: 'lost', replicas: 1, spare: 0, only: 'gone' }),
  },
  'a volume that does not detach': {
    finishes: false,
    arrange: (world, nodeName) =>
      world.api.put('/apis/storage.k8s.io/v1/volumeattachments/old', { metadata: deleted(world), spec: { nodeName } }),
  },
};
