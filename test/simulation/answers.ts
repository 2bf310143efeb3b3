import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { Process } from './process';
import type { RollRequest } from './request';
import { answering, newVmOf, showing, type Wait, type Work } from './work';
import { merge, type Any } from './world/apiServer';
import type { World } from './world/world';

const W1: RollRequest = { nodes: ['w1'] };
const C1: RollRequest = { nodes: ['c1'] };
const KEPT: RollRequest = { ...W1, keepsDisks: true };
/** Milliseconds. */
const SOON = 1_000;

/** Something of the world happens only when the work is done. */
function delaying<Part extends object>({ clock }: World, work: Work, part: Part, method: keyof Part): void {
  const act = (part[method] as (...args: unknown[]) => void).bind(part);
  const attempt = (...args: unknown[]): void =>
    work.isDone() ? act(...args) : void clock.after(SOON, () => attempt(...args));
  Object.assign(part, { [method]: attempt });
}

function isCordoned({ api }: World, node: string): boolean {
  return api.at(`/api/v1/nodes/${node}`).spec.unschedulable === true;
}

/** The Talos API of w1 stays silent after its next boot. */
function slowBoot(request: RollRequest, rest: Omit<Wait, 'request' | 'arrange'>): Wait {
  const arrange: Wait['arrange'] = (world, work) => {
    const { bootId } = world.machines.of('w1')!;
    const isBooting = (): boolean => world.machines.of('w1')?.bootId !== bootId && !work.isDone();
    world.trouble = (call) => (/^talosctl .* w1$/.test(call.request) && isBooting() ? { answer: 'no' } : {});
  };
  return { request, arrange, ...rest };
}

/** The machines need long for the last stage of their shutdown. After that, Proxmox has stopped them. */
function slowShutdown(request: RollRequest, limit: number, minutes: Wait['minutes']): Wait {
  const arrange: Wait['arrange'] = ({ machines, clock }, work) => {
    const vm = machines.of('w1')!;
    vm.hangs = true;
    clock.every(SOON, () => void (vm.stage === 'shutting down' && work.isDone() && machines.stop(vm)));
  };
  const cause = /did not shut down in time: Proxmox has cut its power/;
  return { request, arrange, takes: limit - 0.2, minutes, cause, exitCode: 0 };
}

function backup(request: RollRequest, when: 'before' | 'during', exitCode: number): Wait {
  return {
    request,
    arrange: (world, work) => {
      const vm = world.machines.of('w1')!;
      world.clock.every(SOON, () => {
        if (when === 'during' && !isCordoned(world, 'w1') && vm.lock === undefined) return;
        if (work.isDone()) delete vm.lock;
        else vm.lock = 'backup';
      });
    },
    takes: 29,
    minutes: [30, 33],
    cause: /VM 111 on \w+ is still locked \(backup\) after 30 minutes/,
    exitCode,
  };
}

/** Proxmox ends something that keeps the VM from being deleted. */
function membership(kind: 'ha' | 'replication', limit: number, cause: RegExp): Wait {
  const saved = kind === 'ha' ? { ha: { state: 'started' } } : { replication: [{ id: '111-0', target: 'thor' }] };
  const arrange: Wait['arrange'] = (world, work) => {
    let isEnding = false;
    const remains = (): boolean => !isEnding || !work.isDone();
    world.onSession = ({ proxmox }) =>
      Object.assign(proxmox.memberships, {
        read: () => Promise.resolve(remains() ? saved : {}),
        readAll: ([vmId]: number[]) => Promise.resolve(new Map([[vmId, remains() ? saved : {}]])),
        isManaged: () => Promise.resolve(kind === 'ha' && remains()),
        end: () => Promise.resolve(void (isEnding = true)),
      });
  };
  return { request: W1, arrange, takes: limit - 0.2, minutes: [limit, limit + 2], cause, exitCode: 3 };
}

function ownCheck(when: 'before' | 'after'): Wait {
  return {
    request: W1,
    arrange: (world, work, { file, events }) => {
      const check = `{ apiVersion: v1, kind: ConfigMap, name: backup, expr: "object.data.state == 'done'", timeout: 20m }`;
      file.edit('strategy:', `checks: [${check}], strategy:`);
      const newVm = newVmOf(world, 'w1');
      // A check that fails in the plan is a blocker, and is not waited for.
      const isDue = (): boolean => (when === 'after' ? !!newVm() : events.some(({ type }) => type === 'preflight'));
      answering(world, 'kubernetes', 'readAny', (_, path: string) => {
        if (path === '/api/v1') return { resources: [{ name: 'configmaps', kind: 'ConfigMap', namespaced: true }] };
        const state = !isDue() || work.isDone() ? 'done' : 'running';
        return { items: [{ metadata: { namespace: 'default', name: 'backup' }, data: { state } }] };
      });
    },
    takes: 19.5,
    minutes: [19.5, 21],
    cause: /rollout\.checks\.0 .* did not pass within 1200 s.*default\/backup/s,
    exitCode: when === 'before' ? 2 : 4,
  };
}

/** Waits for a yes or a no, which show no progress. */
export const ANSWERS: Record<string, Wait> = {
  'the lock of the stack': {
    request: W1,
    arrange: (world, work, { backend }) => {
      const lock = backend.lock(new Process(world, 'desktop', 'engine'), world.clock.now());
      world.clock.every(SOON, () => void (work.isDone() && backend.unlock(lock)));
    },
    // The run begins a minute later.
    takes: 5.5,
    minutes: [5.9, 6.1],
    cause: /held by admin@desktop.*Gave up after 300 s \(rollout\.lockTimeout\)/,
    exitCode: /^The stack is locked/,
  },
  'the engine of a killed run': {
    request: W1,
    arrange: (world, work, { backend }) => {
      const driver = new Process(world, 'laptop', 'roll');
      const lock = backend.lock(new Process(world, 'laptop', 'engine', driver), world.clock.now());
      driver.kill();
      world.clock.every(SOON, () => void (work.isDone() && backend.unlock(lock)));
    },
    takes: 60.5,
    minutes: [60.9, 61.1],
    cause: /after 60 minutes.*kill 2\b/,
    exitCode: /^The engine of a killed run \(pid 2\) still holds/,
  },
  'a backup before the drain': backup(W1, 'before', 2),
  'a backup before the VM is deleted': backup(W1, 'during', 3),
  'a backup before the VM is restarted': backup({ ...W1, method: 'restart' }, 'during', 3),
  'a backup before a host is drained': backup({ ...W1, method: 'host' }, 'during', 4),
  'an own check before the drain': ownCheck('before'),
  'an own check after the node is back': ownCheck('after'),
  'a name server that the drain has moved': {
    request: W1,
    arrange: (world, work, { file }) => {
      const { api, workloads } = world;
      file.edit('nameservers: [127.251.0.254]', 'nameservers: [127.251.0.53]');
      const spec = { selector: { app: 'dns' }, ports: [{ port: 53 }], externalIPs: ['127.251.0.53'] };
      api.put('/api/v1/namespaces/default/services/dns', { spec });
      workloads.add({ kind: 'ReplicaSet', namespace: 'default', name: 'dns', replicas: 1 });
      workloads.place('dns', 'w1');
      const isStarting = ({ metadata, spec }: Any): boolean =>
        metadata.labels?.app === 'dns' && spec.nodeName !== 'w1' && isCordoned(world, 'w1') && !work.isDone();
      const status = { phase: 'Pending', conditions: [] };
      showing(world, 'pods', (all) => all.map((pod) => (isStarting(pod) ? { ...pod, status } : pod)));
    },
    takes: 4.8,
    minutes: [5, 7],
    cause: /What w1 needs for its next boot.*name server 127\.251\.0\.53/s,
    exitCode: 3,
  },
  'the LINSTOR controller': {
    request: W1,
    arrange: (world, work) => {
      world.trouble = ({ system }) =>
        system === 'linstor' && isCordoned(world, 'w1') && !work.isDone() ? { answer: 'no' } : {};
    },
    takes: 1.9,
    minutes: [2, 5],
    cause: /the LINSTOR controller has not answered for 120 s/s,
    exitCode: 3,
  },
  'DRBD to release a replica': {
    request: W1,
    arrange: (world, work) =>
      answering(world, 'linstor', 'resources', (all: Any[]) =>
        all.map((one) =>
          one.node_name === 'w1' && isCordoned(world, 'w1') && !work.isDone()
            ? { ...one, state: { in_use: true } }
            : one,
        ),
      ),
    takes: 1.9,
    minutes: [2, 4],
    cause: /did not release its replicas within 120 s.*pvc-db/s,
    exitCode: 3,
  },
  'the other API servers': {
    request: C1,
    arrange: (world, work) =>
      answering(world, 'apiServers', 'notReady', (why, address) =>
        address === '127.251.0.2' && isCordoned(world, 'c1') && !work.isDone() ? 'etcd is slow' : why,
      ),
    takes: 0.45,
    minutes: [0.5, 2],
    cause: /other API servers were not all ready within 30 s.*etcd is slow/s,
    exitCode: 3,
  },
  'a control plane to give up the VIP': {
    request: { ...C1, method: 'reboot' },
    arrange: (world, work) => answering(world, 'apiServers', 'holdsVip', (holds) => holds || !work.isDone()),
    takes: 0.9,
    minutes: [1, 3],
    cause: /it keeps the VIP/,
    exitCode: 0,
  },
  'another control plane to take the VIP': {
    request: { ...C1, method: 'reboot' },
    arrange: (world, work) => {
      const { bootId } = world.machines.of('c1')!;
      const isMoving = (): boolean => isCordoned(world, 'c1') && world.machines.of('c1')?.bootId === bootId;
      answering(world, 'apiServers', 'notReady', (why, address) =>
        address === undefined && isMoving() && !work.isDone() ? 'no route to host' : why,
      );
    },
    takes: 1.4,
    minutes: [1.5, 3],
    cause: /it gave up the VIP, where no API server answers yet/,
    exitCode: 0,
  },
  'etcd to be healthy without a member': {
    request: C1,
    arrange: (world, work) =>
      answering(world, 'talos', 'etcdStatus', (status, address) =>
        address === '127.251.0.2' && world.machines.etcd.members.length === 2 && !work.isDone()
          ? { ...status, errors: 'NOSPACE' }
          : status,
      ),
    takes: 4.8,
    minutes: [5, 8],
    cause: /etcd did not become healthy without this node within 300 s.*c2 is not healthy \(NOSPACE\)/s,
    exitCode: 3,
  },
  'the HA manager to release a VM': membership('ha', 2, /the HA manager has not released the VM after 120 s/),
  'the end of a replication': membership('replication', 15, /deleted the replicated disks on thor after 900 s/),
  'Proxmox to stop a VM, so that its data disk is free': {
    request: KEPT,
    arrange: (world, work) => {
      world.onSession = ({ proxmox: { writer } }) => {
        const [task, real] = [writer.task.bind(writer), new ProxmoxWriter('', '', world.clock)];
        const status = () => (work.isDone() ? { status: 'stopped', exitstatus: 'OK' } : { status: 'running' });
        real.call = (method) => Promise.resolve<Any>(method === 'POST' ? 'UPID:odin:qmshutdown' : status());
        writer.task = async (...args) => {
          if (args[2].includes('/status/shutdown')) await real.task(...args);
          return task(...args);
        };
      };
    },
    takes: 59,
    minutes: [60, 63],
    cause: /the task still runs after 60 minutes.*UPID:odin:qmshutdown/,
    exitCode: 3,
  },
  'Talos to find the data disk of a new VM': {
    request: KEPT,
    arrange: (world, work) => {
      const newVm = newVmOf(world, 'w1');
      answering(world, 'talos', 'dataDiskContents', (contents) => (newVm() && !work.isDone() ? [] : contents));
    },
    takes: 1.9,
    minutes: [2, 3],
    cause: /The data of w1 was not found on scsi1 of VM 111.*within 120 s.*missing: disk-\d+; present: none/s,
  },
  'Talos to mount a volume of the data disk': {
    request: KEPT,
    arrange: (world, work) => {
      const newVm = newVmOf(world, 'w1');
      answering(world, 'talos', 'volumes', (all: Any[]) =>
        all.map((one) => (one.id === 'u-longhorn' && newVm() && !work.isDone() ? { ...one, phase: 'located' } : one)),
      );
    },
    takes: 2.2,
    minutes: [2.3, 3],
    cause: /The data of w1 .*within 120 s.*not mounted \/var\/mnt\/longhorn/s,
  },
  'Talos to mount a new volume': {
    request: W1,
    arrange: (world, work) => {
      const newVm = newVmOf(world, 'w1');
      answering(world, 'talos', 'volumes', (all: Any[]) =>
        newVm() && !work.isDone() ? [...all, { id: 'u-cache', phase: 'waiting' }] : all,
      );
    },
    takes: 0.3,
    minutes: [0.3, 2],
    cause: /\/var\/mnt\/cache.*Check its UserVolumeConfig/,
    exitCode: 0,
  },
  'the storage pools of a new VM': {
    request: W1,
    arrange: (world, work) => {
      const newVm = newVmOf(world, 'w1');
      answering(world, 'linstor', 'pools', (all: Any[]) =>
        all.map((pool) =>
          pool.node_name === 'w1' && newVm() && !work.isDone() ? { ...pool, total_capacity: 0 } : pool,
        ),
      );
    },
    takes: 9.8,
    minutes: [10, 11],
    cause: /storage pools of w1 were not usable within 600 s.*lvm-thick/s,
  },
  'a reboot': slowBoot(
    { ...W1, method: 'reboot' },
    { takes: 4.8, minutes: [5, 6], cause: /not back from its reboot within 300 s.*its Talos API/s },
  ),
  'the reboot of an upgrade': slowBoot(
    { ...W1, method: 'upgrade' },
    { takes: 4.8, minutes: [5, 6], cause: /not back from its reboot within 300 s.*its Talos API/s },
  ),
  'the reboot of an installation whose answer was lost': {
    request: { ...W1, method: 'upgrade' },
    arrange: (world, work) => {
      world.trouble = ({ request }) => (request === 'talosctl upgrade w1' ? { answer: 'lost' } : {});
      delaying(world, work, world.machines, 'reboot');
    },
    takes: 0.9,
    minutes: [3, 4],
    cause: /stopped.*talosctl upgrade w1: connection reset/s,
  },
  'the reboot with new settings': slowBoot(
    { ...W1, method: 'staged' },
    {
      takes: 4.8,
      minutes: [15, 16],
      cause:
        /could not be changed\..*its Talos API.*could not get its previous settings back.*get machineconfig w1: no answer/s,
    },
  ),
  'a machine to shut down for a restart': slowShutdown({ ...W1, method: 'restart' }, 3, [3, 5]),
  'a machine to shut down with its host': slowShutdown({ ...W1, method: 'host' }, 5, [15, 17]),
  'a machine to shut down with the cluster': slowShutdown({ ...W1, method: 'shutdown' }, 3, [13, 15]),
  'Proxmox to start a VM': {
    request: { ...W1, method: 'host' },
    arrange: (world, work) => delaying(world, work, world.machines, 'start'),
    takes: 0.9,
    minutes: [1, 2],
    cause: /VM 111 was not running within 60 s/,
  },
  'the Kubernetes API after a start of the cluster': {
    request: { ...W1, method: 'shutdown' },
    arrange: (world, work) => delaying(world, work, world.machines.controlPlanes, 'start'),
    takes: 4.5,
    minutes: [4.9, 6.5],
    cause: /The Kubernetes API did not answer within 300 s/,
  },
  'a machine to work with a configuration on trial': {
    request: { ...W1, method: 'apply' },
    arrange: (world, work) =>
      answering(world, 'talos', 'machineStatus', (status, address) =>
        world.settings.of(world.machines.at(address))?.isNew && !work.isDone()
          ? { ...status, ready: false, unmet: ['services: kubelet not healthy'] }
          : status,
      ),
    takes: 0.8,
    minutes: [1, 3],
    cause: /within 60 s \(rollout\.applyTimeout\): not all services of Talos .*\(services: kubelet not healthy\)/,
    exitCode: 3,
  },
  'an API server with a configuration on trial': {
    request: { ...C1, method: 'apply' },
    arrange: (world, work) =>
      answering(world, 'apiServers', 'notReady', (why, address) =>
        world.settings.of(world.machines.at(address))?.isNew && !work.isDone() ? 'connection refused' : why,
      ),
    takes: 4.8,
    minutes: [5, 7],
    cause: /could not be changed\. .*API server.*connection refused/,
    exitCode: 3,
  },
  'the static pods of another Kubernetes': {
    request: { ...C1, method: 'kubernetes' },
    arrange: (world, work) => {
      const isStarting = ({ spec }: Any): boolean => spec.containers?.[0]?.image.endsWith('v1.34.2') && !work.isDone();
      showing(world, 'pods', (all) =>
        all.map((pod) => (isStarting(pod) ? merge(pod, { status: { conditions: [] } }) : pod)),
      );
    },
    takes: 4.7,
    minutes: [4.5, 6],
    cause: /c1 did not run Kubernetes v1\.34\.2 within 300 s.*kube-apiserver runs v1\.34\.2 and is not ready/s,
  },
  'the kubelet of another Kubernetes': {
    request: { ...W1, method: 'kubernetes' },
    arrange: (world, work) => delaying(world, work, world.machines, 'register'),
    takes: 4.7,
    minutes: [4.9, 6],
    cause: /w1 was not Ready with kubelet v1\.34\.2 within 300 s.*still reports v1\.34\.1/s,
  },
};
