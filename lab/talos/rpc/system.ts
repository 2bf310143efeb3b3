import { commandLine } from '../kernel-args.js';
import { deviceName } from '../resources/content.js';
import { timestamp } from '../resources/store.js';
import type { Service } from '../services.js';
import type { CallContext, Methods, Send, Guest } from '../context.js';
import { SendQueue } from './send-queue.js';
import { atLeast } from '../factory/version.js';
import { notFound, unimplemented, unknown } from './status.js';

const BOOT_ID = '/proc/sys/kernel/random/boot_id';
const NO_KUBELET = 'Get "http://127.0.0.1:10248/healthz": dial tcp 127.0.0.1:10248: connect: connection refused';
/** The lab's machines run no programs, so they never lack memory. */
const MEMORY = 'MemTotal:        3994328 kB\nMemFree:         1800000 kB\nMemAvailable:    2900000 kB\n';
const M = '/machine.MachineService';

/** System information, services, events and files. */
export const systemMethods: Methods = {
  unary: {
    [`${M}/Version`]: version,
    [`${M}/ServiceList`]: (guest) => ({ messages: [{ services: guest.boot!.services.list().map(serviceInfo) }] }),
    [`${M}/ServiceRestart`]: restartService,
    [`${M}/Restart`]: stopContainer,
    '/storage.StorageService/Disks': disks,
  },
  streaming: {
    [`${M}/DiskUsage`]: diskUsage,
    [`${M}/Events`]: events,
    [`${M}/Logs`]: logs,
    [`${M}/Read`]: read,
  },
};

function version({ boot }: Guest): object {
  const { version: tag, platform: name = 'nocloud' } = boot!.system;
  // Before 1.13, maintenance mode has a separate server, which answers this only to Omni.
  if (!boot!.configuration && !atLeast(tag, 1, 13)) throw unimplemented('API is not implemented in maintenance mode');
  const info = { tag, sha: '', built: '', go_version: 'go1.26.2', os: 'linux', arch: 'amd64' };
  const features = boot!.configuration ? { features: { rbac: true } } : {};
  return { messages: [{ version: info, platform: { name, mode: name === 'metal' ? 'metal' : 'cloud' }, ...features }] };
}

function restartService({ boot }: Guest, { id }: { id: string }): object {
  if (id !== 'kubelet') throw unknown(`service "${id}" doesn't support restart operation via API`);
  boot!.node.restartKubelet();
  return { messages: [{ resp: `Service "${id}" restarted` }] };
}

/** Only API servers have a process in the lab. */
function stopContainer({ boot, node }: Guest, { id }: { id: string }): object {
  const { staticPods } = boot!.node;
  if (!staticPods.started || !id.startsWith(`kube-system/kube-apiserver-${node}:kube-apiserver`))
    throw unknown(`container "${id}" not found`);
  staticPods.stopApiServer();
  return { messages: [{}] };
}

function serviceInfo({ id, state, healthy, changed, history }: Service): object {
  const at = timestamp(changed);
  const message = id === 'kubelet' && healthy === false ? NO_KUBELET : '';
  return {
    id,
    state,
    events: { events: history.map((event) => ({ msg: event.message, state: event.state, ts: timestamp(event.at) })) },
    health: { unknown: healthy === undefined, healthy: healthy === true, last_message: message, last_change: at },
  };
}

function disks({ hardware }: Guest): object {
  const list = hardware.disks.map(({ slot, bytes }, index) => ({
    size: String(bytes),
    model: 'QEMU HARDDISK',
    device_name: `/dev/${deviceName(hardware.disks, index)}`,
    name: deviceName(hardware.disks, index),
    serial: `drive-${slot}`,
    type: 'SSD',
    bus_path: `/pci0000:00/virtio/scsi/${slot}`,
    system_disk: index === 0,
    subsystem: '/sys/class/block',
  }));
  return { messages: [{ disks: list }] };
}

interface EventsRequest {
  tail_events: number;
  tail_id: string;
  tail_seconds: number;
  with_actor_id: string;
}

/** Clients expect an empty first event, which means that the stream has started. */
async function events(guest: Guest, request: EventsRequest, send: Send, { signal }: CallContext): Promise<void> {
  await send({ actor_id: request.with_actor_id });
  const tail = {
    events: request.tail_events,
    id: request.tail_id,
    seconds: request.tail_seconds,
    actorId: request.with_actor_id,
  };
  const queue = new SendQueue(send);
  const stop = guest.boot!.log.watch(tail, ({ id, actorId, typeUrl, value }) =>
    queue.add({ data: { type_url: typeUrl, value }, id, actor_id: actorId }),
  );
  await queue.until(signal).finally(stop);
}

interface LogsRequest {
  id: string;
  follow: boolean;
  /** -1: all. */
  tail_lines: number;
}

async function logs({ boot }: Guest, { id, follow, tail_lines: tail }: LogsRequest, send: Send): Promise<void> {
  if (follow) throw unimplemented('the lab cannot follow a log');
  // The lab's etcd logs nothing.
  const lines = boot!.logs.lines(id) ?? (id === 'etcd' && boot!.etcd ? [] : undefined);
  if (!lines) throw unknown(`log "${id}" was not registered`);
  for (const line of lines.slice(tail < 0 ? 0 : Math.max(0, lines.length - tail)))
    await send({ bytes: Buffer.from(`${line}\n`) });
}

/** The lab's machines store no files, so every directory is empty. */
async function diskUsage({ boot }: Guest, { paths }: { paths: string[] }, send: Send): Promise<void> {
  for (const name of paths) {
    const isMissing = name.startsWith('/var/lib/etcd/') && !(boot!.up && boot!.disk.etcd);
    const found = isMissing ? { error: `lstat ${name}: no such file or directory` } : { size: '6' };
    await send({ name, relative_name: '.', ...found });
  }
}

async function read(guest: Guest, { path }: { path: string }, send: Send): Promise<void> {
  if (path === '/proc/net/arp') return send({ bytes: Buffer.from(guest.boot!.network.arpTable) });
  if (path === '/proc/meminfo') return send({ bytes: Buffer.from(MEMORY) });
  if (path === '/proc/cmdline') return send({ bytes: Buffer.from(`${commandLine(guest.boot!).join(' ')}\n`) });
  if (path !== BOOT_ID) throw notFound(`stat ${path}: no such file or directory`);
  await send({ bytes: Buffer.from(`${guest.boot!.id}\n`) });
}
