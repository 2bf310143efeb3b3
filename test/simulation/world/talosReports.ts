import type { MachineStatus } from '@prox-ops/operations/clients/talosOutput';
import type { TalosService } from '@prox-ops/operations/clients/talosServices';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import type { Any } from './apiServer';
import { serviceState } from './etcdReports';
import { type Exit, type Symptoms, VIP } from './symptoms';
import type { Vm } from './vm';
import type { World } from './world';

/* What Talos shows of the symptoms of a machine, in its own forms. A sound machine has harmless warnings, too. */

const STATIC_PODS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
/** Milliseconds before now. */
const LOGGED = [150_000, 120_000, 90_000, 60_000, 30_000];
const LONG_AGO = 3 * 3_600_000;

export function symptomsOf({ machines }: World, vm: Vm): Symptoms {
  return machines.symptoms.get(vm.node?.name ?? '') ?? {};
}

export function withUnmet(world: World, vm: Vm, status: MachineStatus): MachineStatus {
  const { services = {}, exits = {}, conditions = [] } = symptomsOf(world, vm);
  const failing = Object.entries(services).map(
    ([name, state]) => `${name} not ${state.startsWith('Running') ? 'healthy' : 'running'}`,
  );
  const pods = STATIC_PODS.filter((name) => name in exits).map((name) => `kube-system/${name}-${vm.name} not ready`);
  const isNotReady = conditions.some(({ type, status: value }) => type === 'Ready' && value !== 'True');
  const unmet = [
    ...(failing.length > 0 ? [`services: ${failing.join(', ')}`] : []),
    ...(pods.length > 0 ? [`staticPods: ${pods.join(', ')}`] : []),
    ...(isNotReady ? [`nodeReady: node "${vm.name}" is not ready`] : []),
  ];
  return unmet.length === 0 ? status : { ...status, ready: false, unmet: [...status.unmet, ...unmet] };
}

export function servicesOf(world: World, vm: Vm): TalosService[] {
  const etcd = vm.node?.role === 'controlplane' ? ['etcd'] : [];
  return [...new Set([...etcd, 'kubelet', ...Object.keys(symptomsOf(world, vm).services ?? {})])].flatMap((name) => {
    const [, state, event = ''] =
      /^(\w+): (.*)/.exec(orUndefined(() => serviceState(world.machines, vm, name)) ?? '') ?? [];
    const isUnhealthy = event.startsWith('Health check failed');
    return state === undefined ? [] : { name, state, event, isUnhealthy, secondsAgo: 60 };
  });
}

/** @param source a service, or NAMESPACE/POD:CONTAINER. */
export function logOf(world: World, vm: Vm, source: string): string[] {
  const { kernel = [], logs = {} } = symptomsOf(world, vm);
  const ago = (ms: number): string => new Date(world.clock.now() - ms).toISOString();
  const repeated = (lines: string[] = []): string[] =>
    LOGGED.flatMap((ms) => lines.map((line) => line.replaceAll('TIME', ago(ms))));
  if (source.includes(':')) return repeated(logs[source.split(':')[1]!]?.map((line) => `TIME stderr F ${line}`));
  if (source === 'cri') return [...exitLines(symptomsOf(world, vm), ago(90_000)), ...repeated(logs[source])];
  if (source === 'etcd') {
    const old = `{"level":"warn","ts":"${ago(LONG_AGO)}","caller":"rafthttp/stream.go:420","msg":"lost TCP streaming connection with remote peer"}`;
    const corrupt =
      '{"level":"fatal","ts":"TIME","msg":"failed to read WAL, cannot be repaired","error":"walpb: crc mismatch"}';
    return [old, old, old, ...repeated(vm.hasOldEtcd && vm.hasCorruptEtcd ? [corrupt] : logs[source])];
  }
  if (source !== 'kernel') return repeated(logs[source]);
  const booted = ago(world.clock.now() - (vm.bootedAt ?? world.clock.now() - LONG_AGO));
  return [
    `kern:  notice: [${booted}]: Linux version 6.18.24-talos (root@buildkitsandbox)`,
    `kern:     err: [${booted}]: shpchp 0000:05:01.0: pci_hp_register failed with error -16`,
    `user: warning: [${booted}]: [talos] [initramfs] booting Talos ${vm.release.talos}`,
    ...repeated(kernel.map((line) => line.replace(/^\w+/, (level) => `kern: ${level.padStart(7)}: [TIME]`))),
  ];
}

/** As containerd 2.3 logs them. */
function exitLines({ exits = {} }: Symptoms, time: string): string[] {
  return Object.entries(exits)
    .flatMap(([name, { reason, exitCode }], id) => [
      `CreateContainer within sandbox "5a" for name:"${name}"  attempt:14 returns container id "c${id}"`,
      ...(reason === 'OOMKilled' ? [`TaskOOM event container_id:"c${id}"`] : []),
      `received container exit event container_id:"c${id}"  id:"c${id}"  pid:2811  exit_status:${exitCode}`,
    ])
    .map((msg) => JSON.stringify({ level: 'info', msg, time }));
}

/** The kubelet shows Talos its pods only if an API server authorizes that. */
export function reportedSpecs(world: World, vm: Vm): Record<string, Any[]> {
  const { exits = {}, diagnostics = [] } = symptomsOf(world, vm);
  const statusOf = (name: string): Any =>
    exits[name]
      ? crashing(name, exits[name], world.clock.now())
      : { phase: 'Running', containerStatuses: [{ name, ready: true, restartCount: 0, state: { running: {} } }] };
  const isDefined = world.machines.controlPlanes.isDefined(vm.name);
  return { diagnostics, staticpodstatuses: isDefined && world.isApiUp() ? STATIC_PODS.map(statusOf) : [] };
}

/** The status of a pod whose only container ends after each start. */
export function crashing(name: string, exit: Exit, now: number): Any {
  const [startedAt, finishedAt] = [150_000, 90_000].map((ms) => new Date(now - ms).toISOString());
  const waiting = { reason: 'CrashLoopBackOff', message: `back-off 5m0s restarting failed container=${name}` };
  const lastState = { terminated: { ...exit, startedAt, finishedAt } };
  return {
    phase: 'Running',
    conditions: [{ type: 'Ready', status: 'False', reason: 'ContainersNotReady' }],
    containerStatuses: [{ name, ready: false, restartCount: 14, state: { waiting }, lastState }],
  };
}

/** /proc/net/arp of a machine, which has no row for its own addresses. */
export function arpTableOf(world: World, own: Vm): string {
  const { machines, proxmox, plan } = world;
  const macAt = (address: string): string | undefined => {
    const vm = machines.at(address);
    if (!vm || vm.isUnplugged) return undefined;
    return vm.mac ?? proxmox?.cluster.hardware(vm.vmId)?.nics[0]?.mac ?? '';
  };
  const row = (name: string, address: string, answering = address): string[] => {
    const mac = machines.symptoms.get(name)?.arp ?? macAt(answering);
    if (answering === own.address || mac === '') return [];
    return [`${address} 0x1 ${mac === undefined ? '0x0 00:00:00:00:00:00' : `0x2 ${mac.toLowerCase()}`} * eth0`];
  };
  const holder = machines.of(machines.controlPlanes.vip.holder ?? '');
  return [
    machines.outside.arpTable,
    ...plan.nodes.flatMap(({ name, address }) => row(name, address)),
    ...row(VIP, new URL(plan.endpoint).hostname, holder?.address ?? ''),
  ].join('\n');
}
