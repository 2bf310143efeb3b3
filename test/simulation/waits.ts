import { KubernetesError } from '@prox-ops/operations/clients/kubernetes';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { answering, MINUTE, newVmOf, pulling, showing, type Wait, type Work } from './work';
import { merge, type Any } from './world/apiServer';
import type { World } from './world/world';

/** Changes objects while the new machine of w1 is at work. */
function whileCopying(world: World, work: Work, kind: string, patchOf: (object: Any) => object): void {
  const newVm = newVmOf(world, 'w1');
  showing(world, kind, (all) => (newVm() && work.share() < 1 ? all.map((one) => merge(one, patchOf(one))) : all));
}

function ceph(keepsDisks: boolean): Wait {
  return {
    request: { nodes: ['w1'], ...(keepsDisks && { rook: true, keepsDisks }) },
    arrange: (world, work) => {
      const status = { ceph: { health: 'HEALTH_OK' } };
      if (!keepsDisks) world.api.put('/apis/ceph.rook.io/v1/namespaces/rook-ceph/cephclusters/ceph', { status });
      whileCopying(world, work, 'cephclusters', () => {
        const message = `Degraded data redundancy: ${work.left(9_000)}/27000 objects degraded, 33 pgs degraded`;
        return { status: { ceph: { health: 'HEALTH_WARN', details: { PG_DEGRADED: { message } } } } };
      });
    },
    minutes: keepsDisks ? [10, 13] : [30, 38],
    cause: /PG_DEGRADED/,
    isStorage: true,
  };
}

/** A stuck rebuild fails after some percent, and starts again. */
function longhorn(keepsDisks: boolean): Wait {
  return {
    request: { nodes: ['w1'], longhorn: true, ...(keepsDisks && { keepsDisks }) },
    arrange: (world, work) => {
      whileCopying(world, work, 'v1beta2/volumes', ({ metadata }) =>
        metadata.name === 'music' ? { status: { robustness: 'degraded' } } : {},
      );
      whileCopying(world, work, 'replicas', ({ spec }) =>
        spec.volumeName === 'music' && spec.nodeID !== 'w3' ? { spec: { healthyAt: '' } } : {},
      );
      showing(world, 'engines', () => {
        const progress = Math.floor(work.isStuck ? work.minutes % 3 : (100 * work.minutes) / work.takes) || 0;
        return [{ spec: { volumeName: 'music' }, status: { rebuildStatus: { w1: { isRebuilding: true, progress } } } }];
      });
    },
    minutes: keepsDisks ? [10, 14] : [30, 40],
    cause: /music.*: \d %/,
    isStorage: true,
  };
}

/** The replica of pvc-db on the node receives data. */
function drbdSync(world: World, work: Work, node: string, isDue: () => boolean): void {
  const { client } = world.linstor;
  const resources = client.resources.bind(client);
  client.resources = async () =>
    (await resources()).map((one) => {
      if (one.name !== 'pvc-db' || one.node_name !== node || !isDue() || work.share() === 1) return one;
      const percent = work.isStuck ? Math.floor(work.minutes % 2) : 100 * work.share();
      const state = { disk_state: `SyncTarget(${percent.toFixed(2)}%)` };
      return { ...one, volumes: (one.volumes ?? []).map((volume) => ({ ...volume, state })) };
    });
}

/** The running machine of w1 pulls the images of its next release. */
function imagePull(method: 'upgrade' | 'kubernetes', exitCode: number): Wait {
  const arrange: Wait['arrange'] = (world, work) =>
    answering(
      world,
      'talos',
      'pullImage',
      async (_, _address, _image, _namespace, seconds = 900, signal?: AbortSignal) => {
        for (
          const end = world.clock.now() + 1000 * seconds;
          !work.isDone();
          await world.clock.delay(MINUTE / 4, signal)
        ) {
          if (world.clock.now() >= end) throw new TalosError('unreachable', `no answer within ${seconds} s`);
          world.machines.of('w1')!.downloaded = Math.floor(work.share() * 2 ** 28);
        }
      },
    );
  const cause = /w1 has downloaded nothing of \S+ for 15 minutes/;
  return { request: { nodes: ['w1'], method }, arrange, minutes: [15, 16], cause, exitCode, isPull: true };
}

/** Waits whose progress a run can measure. */
export const WAITS: Record<string, Wait> = {
  'the eviction of pods': {
    request: { nodes: ['w1'] },
    arrange: ({ workloads }, work) => {
      workloads.add({ kind: 'ReplicaSet', namespace: 'default', name: 'queue', replicas: 0 });
      const queue = workloads.all.at(-1)!;
      for (let index = 0; index < 15; index++) workloads.place(queue.name, 'w1');
      queue.replicas = 15;
      const evict = workloads.evict.bind(workloads);
      let evicted = 0;
      workloads.evict = (path, uid) => {
        const isQueued = path.includes('/queue-');
        if (isQueued && evicted + 1 > 15 * work.share())
          throw new KubernetesError(429, 'TooManyRequests', 'the budget of queue', path);
        evict(path, uid);
        if (isQueued) evicted++;
      };
    },
    minutes: [15, 17],
    cause: /could not be drained.*the budget of queue/s,
    exitCode: 3,
  },
  'volumes to be detached': {
    request: { nodes: ['w1'] },
    arrange: (world, work) =>
      showing(world, 'storage.k8s.io/v1/volumeattachments', (all) => {
        const length = world.api.at('/api/v1/nodes/w1').spec.unschedulable ? Math.ceil(15 * (1 - work.share())) : 0;
        return [
          ...all,
          ...Array.from({ length }, (_, at) => ({ metadata: { name: `nfs-${at}` }, spec: { nodeName: 'w1' } })),
        ];
      }),
    minutes: [5, 7],
    cause: /volumes were not detached.*nfs-0/s,
    exitCode: 3,
  },
  'an evacuation of LINSTOR': {
    request: { nodes: ['w1'] },
    arrange: ({ linstor, clock, api }, work) => {
      // The model copies a replica in 2.5 s. Here it gets a moment each minute.
      const pause = (stuck: boolean): void => {
        linstor.stuck = stuck;
        linstor.update();
      };
      pause(true);
      clock.every(MINUTE, () => {
        if (!api.at('/api/v1/nodes/w1').spec.unschedulable && Number.isNaN(work.minutes)) return;
        if (work.share() === 0) return;
        pause(false);
        if (work.share() < 1) clock.after(30, () => pause(true));
      });
    },
    minutes: [14, 27],
    cause: /The evacuation did not finish.*pvc-db/s,
    isStorage: true,
  },
  'the kubelet of a node on a slow line': {
    request: { nodes: ['w1'] },
    arrange: (world, work) => {
      const { machines, clock } = world;
      const isPulling = pulling(world, work, 'w1');
      const register = machines.register.bind(machines);
      machines.register = (vm, node) =>
        isPulling() ? void clock.after(5_000, () => machines.register(vm, node)) : register(vm, node);
    },
    minutes: [4.5, 6],
    cause: /also after 2 reboots: its new kubelet has not reported/,
  },
  'the network plugin of a node on a slow line': {
    request: { nodes: ['w1'] },
    arrange: (world, work) => {
      const isPulling = pulling(world, work, 'w1');
      const show = (pod: Any): Any => {
        if (pod.metadata.ownerReferences?.[0]?.name !== 'cni' || pod.spec.nodeName !== 'w1') return pod;
        const status = isPulling() ? { phase: 'Pending', conditions: [] } : {};
        return merge(pod, { spec: { volumes: [{ hostPath: { path: '/etc/cni/net.d' } }] }, status });
      };
      showing(world, 'pods', (all) => all.map(show));
    },
    minutes: [5, 7],
    cause: /w1 gets no pods, because its network plugins did not start.*kube-system\/cni/s,
  },
  'Flux before the drain': {
    request: { nodes: ['w1'] },
    arrange: (world, work) => {
      const status = { conditions: [{ type: 'Ready', status: 'Unknown' }] };
      showing(world, 'helmreleases', () =>
        Array.from({ length: work.left(60) }, (_, at) => ({
          metadata: { namespace: 'apps', name: `app-${at}` },
          status,
        })),
      );
    },
    minutes: [5, 7],
    cause: /Flux has not finished its work.*apps\/app-0/s,
    exitCode: 2,
  },
  'the API server of a node on a slow line': {
    request: { nodes: ['c1'] },
    arrange: (world, work) => {
      const { controlPlanes } = world.machines;
      const isPulling = pulling(world, work, 'c1');
      const serving = controlPlanes.serving.bind(controlPlanes);
      controlPlanes.serving = () => serving().filter((node) => node !== 'c1' || !isPulling());
    },
    minutes: [4.5, 6],
    cause: /were not ready within .*: its API server is not ready/,
  },
  'the pods of a node on a slow line': {
    request: { nodes: ['w1'] },
    arrange: (world, work) => {
      const isPulling = pulling(world, work, 'w1');
      world.workloads.add({ kind: 'ReplicaSet', namespace: 'default', name: 'photos', only: 'w1' });
      const isWaiting = ({ metadata }: Any): boolean => metadata.labels?.app === 'photos' && isPulling();
      const status = { phase: 'Pending', conditions: [], containerStatuses: [{ ready: false }] };
      showing(world, 'pods', (all) => all.map((pod) => (isWaiting(pod) ? { ...pod, status } : pod)));
    },
    minutes: [5, 9],
    cause: /The cluster was still not healthy.*photos/s,
  },
  'a member of etcd to catch up': {
    request: { nodes: ['c1'] },
    arrange: (world, work) => {
      const { etcd } = world.machines;
      const newVm = newVmOf(world, 'c1');
      const status = etcd.status.bind(etcd);
      etcd.status = (address) => {
        const found = status(address);
        return newVm()?.address === address ? { ...found, raftAppliedIndex: 100 - work.left(60) } : found;
      };
    },
    minutes: [4.5, 6],
    cause: /its etcd member is catching up/,
  },
  'a learner of etcd to catch up': {
    request: { nodes: ['c1'] },
    arrange: (world, work) => {
      const newVm = newVmOf(world, 'c1');
      const isLearning = (address: string): boolean => newVm()?.address === address && !work.isDone();
      answering(world, 'talos', 'etcdStatus', (status, address) =>
        isLearning(address) ? { ...status, learner: true, raftAppliedIndex: 100 - work.left(60) } : status,
      );
      answering(world, 'talos', 'etcdMembers', (members: Any[], address) => {
        if (isLearning(address)) throw new TalosError('other', 'etcdserver: rpc not supported for learner');
        return members.map((member) => (isLearning(member.address) ? { ...member, learner: true } : member));
      });
    },
    minutes: [4.5, 6],
    cause: /healthy voter within 300 s.*still a learner/s,
  },
  'the installer of an upgrade on a slow line': imagePull('upgrade', 3),
  'the images of another Kubernetes on a slow line': imagePull('kubernetes', 2),
  'the LINSTOR satellite of a node on a slow line': {
    request: { nodes: ['w1'] },
    arrange: (world, work) => {
      const isPulling = pulling(world, work, 'w1');
      const { linstor, clock } = world;
      const up = linstor.satelliteUp.bind(linstor);
      linstor.satelliteUp = (host) =>
        isPulling() ? void clock.after(5_000, () => linstor.satelliteUp(host)) : up(host);
    },
    minutes: [9.5, 11],
    cause: /The LINSTOR satellite was not ONLINE within 600 s.*its satellite is OFFLINE/s,
  },
  'the Longhorn manager of a node on a slow line': {
    request: { nodes: ['w1'], longhorn: true },
    arrange: (world, work) => {
      const isPulling = pulling(world, work, 'w1');
      const isOwn = ({ metadata }: Any): boolean => metadata.name === 'w1';
      // Until it runs, Longhorn shows the disks of the old machine.
      const { status } = world.api.all('/apis/longhorn.io/v1beta2/nodes').find(isOwn);
      showing(world, 'v1beta2/nodes', (all) =>
        all.map((one) => (isOwn(one) && isPulling() ? { ...one, status } : one)),
      );
    },
    minutes: [5, 9],
    cause: /Longhorn does not use its new disks yet.*default/,
    exitCode: 0,
  },
  'the pods of the previous node': {
    request: { nodes: ['w1', 'w2'] },
    arrange: (world, work, site) => {
      for (let at = 0; at < 15; at++)
        world.workloads.add({ kind: 'ReplicaSet', namespace: 'shop', name: `app-${at}`, only: 'w1' });
      const isDown = ({ metadata }: Any): boolean =>
        metadata.namespace === 'shop' &&
        site.outcomeOf('w1') !== undefined &&
        site.phasesOf('w2').length > 0 &&
        Number(metadata.labels.app.slice('app-'.length)) < work.left(15);
      const status = { phase: 'Running', conditions: [], containerStatuses: [{ ready: false }] };
      showing(world, 'pods', (all) => all.map((pod) => (isDown(pod) ? { ...pod, status } : pod)));
    },
    minutes: [5, 6],
    cause: /What earlier nodes of this rollout served was not back within 300 s.*shop\/app-0/s,
    exitCode: 2,
  },
  'LINSTOR to settle': {
    request: { nodes: ['w1'] },
    arrange: (world, work) => {
      const newVm = newVmOf(world, 'w1');
      drbdSync(world, work, 'w2', () => newVm() !== undefined);
    },
    minutes: [10, 12],
    cause: /LINSTOR did not finish moving data.*pvc-db/s,
    isStorage: true,
  },
  'LINSTOR on a kept disk': {
    request: { nodes: ['w1'], keepsDisks: true },
    arrange: (world, work) => {
      const newVm = newVmOf(world, 'w1');
      drbdSync(world, work, 'w1', () => newVm() !== undefined);
    },
    minutes: [10, 12],
    cause: /The copies on w1 are not complete.*no progress for 600 s.*pvc-db/s,
    isStorage: true,
  },
  'Longhorn on a kept disk': longhorn(true),
  'Longhorn in the health checks': longhorn(false),
  'Ceph on a kept disk': ceph(true),
  'Ceph in the health checks': ceph(false),
};
