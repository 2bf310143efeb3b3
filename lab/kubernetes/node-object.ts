import { createHash } from 'node:crypto';
import type { V1Node, V1NodeCondition, V1Taint } from '@kubernetes/client-node';
import type { Inventory } from '../world/inventory.js';
import type { Machine } from '../world/world.js';
import { CONTROL_PLANE, GPU_RESOURCE, KUBELET_PORT } from './names.js';
import { NETWORK_NOT_READY } from './stages.js';

/** Talos lists here which of a Node's labels and taints come from its machine configuration. */
const OWNED_LABELS = 'talos.dev/owned-labels';
const OWNED_TAINTS = 'talos.dev/owned-taints';
const ATTACH_DETACH = { 'volumes.kubernetes.io/controller-managed-attach-detach': 'true' };
const NVIDIA = '10de:';
const MIB = 2 ** 20;
/** What Talos reserves for the system: memory in MiB, CPU in millicores. */
const RESERVED = { memory: 512, cpu: 50 };

/**
 * The Node as the kubelet and Talos create or update it. Fields that they do not own remain, so a recreated machine is
 * still cordoned if the old one was.
 */
export function registeredNode(machine: Machine, existing?: V1Node): V1Node {
  const byKubelet: V1Node = existing ?? {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: machine.node, labels: kubeletLabels(machine), annotations: ATTACH_DETACH },
    spec: { taints: machine.registerWithTaints ?? [] },
  };
  const byTalos = updatedByTalos(machine, byKubelet);
  // Talos sends one update, on a worker as the kubelet. NodeRestriction refuses all of it if it changes a taint.
  return machine.role === 'worker' && taintsOf(byTalos) !== taintsOf(byKubelet) ? byKubelet : byTalos;
}

function taintsOf({ spec }: V1Node): string {
  return (spec?.taints ?? [])
    .map(({ key, value = '', effect }) => `${key}=${value}:${effect}`)
    .sort()
    .join();
}

function updatedByTalos(machine: Machine, existing: V1Node): V1Node {
  const metadata = existing.metadata ?? {};
  const labels = { ...metadata.labels };
  for (const label of names(metadata.annotations?.[OWNED_LABELS])) delete labels[label];
  const ownLabels = talosLabels(machine);
  const ownTaints = talosTaints(machine);
  const foreignTaints = withoutOwned(existing.spec?.taints ?? [], metadata.annotations?.[OWNED_TAINTS], ownTaints);
  return {
    ...existing,
    apiVersion: 'v1',
    kind: 'Node',
    metadata: {
      ...metadata,
      name: machine.node,
      labels: { ...labels, ...kubeletLabels(machine), ...ownLabels },
      annotations: {
        ...metadata.annotations,
        [OWNED_LABELS]: JSON.stringify(Object.keys(ownLabels).sort()),
        [OWNED_TAINTS]: JSON.stringify(ownTaints.map((taint) => taint.key)),
        ...ATTACH_DETACH,
      },
    },
    spec: { ...existing.spec, taints: [...foreignTaints, ...ownTaints] },
  };
}

/** A patch of the Node's status after a boot. Devices of device plugins are still missing. */
export function bootStatus(machine: Machine, inventory: Inventory, now: Date): object {
  const gpus = gpuCount(machine, inventory) > 0 ? { [GPU_RESOURCE]: '0' } : {};
  return {
    status: {
      ...identity(machine),
      capacity: { ...capacity(machine), ...gpus },
      allocatable: { ...allocatable(machine), ...gpus },
      conditions: notReadyYet(now),
      volumesInUse: null,
    },
  };
}

/** A patch of the Node's status after only the kubelet was restarted. */
export function restartStatus(machine: Machine): object {
  return { status: identity(machine) };
}

/** A patch of the Node's status after the device plugin has registered its devices. */
export function deviceStatus(gpus: number): object {
  const devices = { [GPU_RESOURCE]: String(gpus) };
  return { status: { capacity: devices, allocatable: devices } };
}

/** NVIDIA cards that are passed through to the machine. */
export function gpuCount(machine: Machine, inventory: Inventory): number {
  const devices = inventory.hosts.flatMap((host) => host.pci).filter((device) => device.id.startsWith(NVIDIA));
  const mappings = new Set(devices.map((device) => device.mapping));
  return machine.hardware.pci.filter((mapping) => mappings.has(mapping)).length;
}

function identity(machine: Machine): object {
  const { kubeletAddresses: own = [machine.address] } = machine;
  return {
    addresses: [
      ...own.map((address) => ({ type: 'InternalIP', address })),
      // The API server prefers this one, because the lab cannot listen on a node's IPv6 address.
      ...(own[0] === machine.address ? [] : [{ type: 'InternalDNS', address: machine.address }]),
      { type: 'Hostname', address: machine.node },
      // As the kubelet does it: a merge would keep only one address of each type.
      { $patch: 'replace' },
    ],
    daemonEndpoints: { kubeletEndpoint: { Port: KUBELET_PORT } },
    nodeInfo: {
      architecture: 'amd64',
      operatingSystem: 'linux',
      osImage: `Talos (${machine.talosVersion})`,
      kernelVersion: '6.12.57-talos',
      containerRuntimeVersion: 'containerd://2.1.4',
      kubeletVersion: machine.kubelet,
      kubeProxyVersion: '',
      systemUUID: machine.uuid,
      bootID: machine.bootId,
      machineID: machineId(machine),
    },
  };
}

/**
 * Talos creates it on the disk at the first boot. So a recreated machine has a new one, although its UUID is the same.
 */
export function machineId(machine: Machine): string {
  return createHash('sha256').update(`${machine.uuid} ${machine.generation}`).digest('hex').slice(0, 32);
}

function capacity(machine: Machine): Record<string, string> {
  return {
    cpu: String(machine.hardware.cores),
    memory: `${Math.floor(machine.hardware.memory / MIB)}Mi`,
    'ephemeral-storage': `${systemDisk(machine)}`,
    pods: '110',
  };
}

function allocatable(machine: Machine): Record<string, string> {
  return {
    cpu: `${machine.hardware.cores * 1000 - RESERVED.cpu}m`,
    memory: `${Math.floor(machine.hardware.memory / MIB) - RESERVED.memory}Mi`,
    'ephemeral-storage': `${Math.floor(systemDisk(machine) * 0.9)}`,
    pods: '110',
  };
}

function systemDisk(machine: Machine): number {
  const disks = machine.hardware.disks;
  return (disks.find((disk) => disk.content.image) ?? disks[0])?.bytes ?? 0;
}

function notReadyYet(now: Date): V1NodeCondition[] {
  const times = { lastHeartbeatTime: now, lastTransitionTime: now };
  return [
    {
      type: 'Ready',
      status: 'False',
      reason: 'KubeletNotReady',
      message: NETWORK_NOT_READY,
      ...times,
    },
  ];
}

function kubeletLabels(machine: Machine): Record<string, string> {
  return {
    'beta.kubernetes.io/arch': 'amd64',
    'beta.kubernetes.io/os': 'linux',
    'kubernetes.io/arch': 'amd64',
    'kubernetes.io/os': 'linux',
    'kubernetes.io/hostname': machine.node,
  };
}

function talosLabels(machine: Machine): Record<string, string> {
  return { ...machine.nodeLabels, ...(machine.role === 'controlplane' ? { [CONTROL_PLANE]: '' } : {}) };
}

/** Talos writes taints as KEY: VALUE:EFFECT or KEY: EFFECT. */
function talosTaints(machine: Machine): V1Taint[] {
  return Object.entries(machine.nodeTaints).map(([key, text]): V1Taint => {
    const [value, effect] = text.includes(':') ? (text.split(':') as [string, string]) : ['', text];
    return value === '' ? { key, effect } : { key, value, effect };
  });
}

function withoutOwned(taints: V1Taint[], annotation: string | undefined, own: V1Taint[]): V1Taint[] {
  const owned = new Set([...names(annotation), ...own.map((taint) => taint.key)]);
  return taints.filter((taint) => !owned.has(taint.key));
}

function names(annotation: string | undefined): string[] {
  return annotation === undefined ? [] : (JSON.parse(annotation) as string[]);
}
