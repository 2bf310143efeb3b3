import { refusal } from '../errors.js';
import { noteOptions } from '../parts.js';
import { parseFlag, parseProperties } from '../property-string.js';
import { assertQuorum } from '../quorum.js';
import type { Site } from '../site.js';
import type { TaskHandle } from '../tasks.js';
import { cloudInitKey, isCloudInitDrive, mediaOf, ownDrives } from './drives.js';
import { cloudInitOf } from './hardware.js';
import { coresOf, isTemplate, memoryOf, nameOf, type Vm } from './model.js';
import { parseNic } from './nics.js';
import { assertUnlocked } from './registry.js';
import { assertQemuStarts, readSnippets } from './start-checks.js';
import { mappingIn } from '../mappings.js';

/** How many seconds a shutdown waits for the guest by default. */
const SHUTDOWN_TIMEOUT = 60;

export interface ShutdownOrder {
  /** Seconds. */
  timeout?: number;
  /** Cut the power when the guest doesn't shut down in time. */
  forceStop: boolean;
}

export function agentEnabled(vm: Vm): boolean {
  return parseFlag(parseProperties(vm.config.agent ?? '0', 'enabled').enabled ?? '0') ?? false;
}

/** Starts a VM. Its configuration is only checked in the task. */
export function startVm(site: Site, vm: Vm, user: string): string {
  return site.tasks.fork({ node: vm.host, type: 'qmstart', id: String(vm.vmid), user }, (task) =>
    site.locks.hold(vm.vmid, () => {
      site.vms.assertPresent(vm);
      assertQuorum(site);
      if (isTemplate(vm)) throw refusal("you can't start a vm if it's a template");
      if (vm.lock !== 'suspended') assertUnlocked(vm);
      if (vm.power) throw refusal(`VM ${vm.vmid} already running`);
      if (cloudInitKey(vm.config) !== undefined) task.log('generating cloud-init ISO');
      if (site.world.faults.occurs('start-fails', nameOf(vm))) {
        task.log('kvm: failed to initialize kvm: Cannot allocate memory');
        throw refusal('start failed: QEMU exited with code 1');
      }
      if (vm.config.bios === 'ovmf' && vm.config.efidisk0 === undefined)
        task.warn('no efidisk configured! Using temporary efivars disk.');
      powerOn(site, vm, user);
    }),
  );
}

/** @throws PveError when its host lacks cores, memory, bridges, disks, files or PCI devices for it, or QEMU refuses it. */
export function powerOn(site: Site, vm: Vm, by: string): void {
  const host = site.hosts.reach(vm.host);
  noteOptions(site, vm, vm.config);
  readSnippets(site, vm);
  allocateCloudInit(site, vm);
  assertQemuStarts(site, vm.config);
  if (coresOf(vm.config) > host.cores) throw refusal(`MAX ${host.cores} vcpus allowed per VM on this node`);
  if (memoryOf(vm.config) > host.memory) throw refusal('start failed: QEMU exited with code 1');
  for (const { drive } of ownDrives(vm.config))
    site.volumes.forImages(site.volumes.get(drive.file, vm.host).storage, vm.host);
  for (const { file } of mediaOf(vm.config)) {
    site.volumes.activate(file.split(':')[0]!, vm.host);
    if (!site.volumes.find(file, vm.host)) throw refusal(`volume '${file}' does not exist`);
  }
  for (const key of Object.keys(vm.config).filter((name) => /^net\d+$/.test(name))) {
    const { bridge, mtu } = parseNic(key, vm.config[key]!).options;
    if (bridge !== undefined && !host.bridges.includes(bridge)) throw refusal(`bridge '${bridge}' does not exist`);
    const most = host.mtus?.[bridge ?? ''] ?? 1500;
    if (Number(mtu) > most) throw refusal(`netdev ${key}: MTU '${mtu}' is bigger than the bridge MTU '${most}'`);
  }
  for (const { type, id } of Object.entries(vm.config).flatMap(([key, value]) => mappingIn(key, value) ?? [])) {
    const kind = { pci: 'PCI', usb: 'USB', dir: 'Directory' }[type];
    if (type !== 'pci' && host[type]?.includes(id) !== true)
      throw refusal(`${kind} mapping for '${id}' not found on this host`);
    const problem = site.absentDevices.problem(vm.host, type, id);
    if (problem !== undefined) throw refusal(`${kind} Mapping invalid (hardware probably changed): ${problem} `);
  }
  const pci = reservePci(site, vm);
  forgetMemory(site, vm);
  vm.power = {
    pid: 10_000 + vm.generation,
    since: site.world.clock.now(),
    config: { ...vm.config },
    cloudInit: cloudInitOf(vm.config),
    pci,
  };
  site.announce('vm.started', vm, by);
}

/** Proxmox writes the cloud-init drive at each start, and creates its volume again if that is gone. */
function allocateCloudInit(site: Site, { vmid, host, config }: Vm): void {
  for (const { drive } of ownDrives(config))
    if (isCloudInitDrive(drive) && drive.file.includes(`vm-${vmid}-`) && !site.volumes.find(drive.file, host))
      site.volumes.allocate({
        storage: drive.file.split(':')[0]!,
        host,
        vmid,
        bytes: 4 * 2 ** 20,
        suffix: 'cloudinit',
      });
}

/** The start of a VM that hibernates deletes the volume with its memory. */
function forgetMemory(site: Site, vm: Vm): void {
  const memory = site.volumes.find(vm.config.vmstate ?? '', vm.host);
  if (memory) site.volumes.free(memory);
  for (const key of ['vmstate', 'runningmachine', 'runningcpu']) delete vm.config[key];
  if (vm.lock === 'suspended') delete vm.lock;
}

/** A device can be used by one VM at a time. A mapping with several devices on the host provides the first free one. */
function reservePci(site: Site, vm: Vm): Record<string, string> {
  const taken = new Map<string, number>();
  for (const other of site.vms.on(vm.host))
    for (const path of Object.values(other.power?.pci ?? {})) taken.set(path, other.vmid);
  const reserved: Record<string, string> = {};
  for (const key of Object.keys(vm.config).filter((name) => /^hostpci\d+$/.test(name))) {
    const { mapping, host } = parseProperties(vm.config[key]!, 'host');
    const devices = mapping !== undefined ? site.mappings.devices(mapping, vm.host) : (host ?? '').split(';');
    const free = devices.find((path) => !taken.has(path));
    if (free === undefined) {
      const [path] = devices;
      if (devices.length > 1) throw refusal(`could not find a free device for '${key}'`);
      throw refusal(`PCI device '${path}' already in use by VMID '${taken.get(path!)}'`);
    }
    taken.set(free, vm.vmid);
    reserved[key] = free;
  }
  return reserved;
}

/** Cuts the power. Does nothing if the VM is stopped. */
export function stopVm(site: Site, vm: Vm, user: string, overruleShutdown: boolean): string {
  return site.tasks.fork({ node: vm.host, type: 'qmstop', id: String(vm.vmid), user }, async (task) => {
    if (overruleShutdown)
      for (const other of site.tasks.active('qmshutdown', vm.vmid)) {
        site.tasks.stop(other.upid);
        task.log(`overruled qmshutdown tasks: ${other.upid}`);
      }
    await site.locks.hold(vm.vmid, () => {
      site.vms.assertPresent(vm);
      if (!vm.power) return;
      assertUnlocked(vm);
      requested(site, vm, 'stop', user);
      site.powerOff(vm, user);
    });
  });
}

/** Asks the guest to shut down, through its agent or ACPI, and waits. */
export function shutdownVm(site: Site, vm: Vm, order: ShutdownOrder, user: string): string {
  if (vm.power?.isPaused) {
    if (!order.forceStop) throw refusal('VM is paused - cannot shutdown');
    return stopVm(site, vm, user, false);
  }
  return site.tasks.fork({ node: vm.host, type: 'qmshutdown', id: String(vm.vmid), user }, (task) =>
    site.locks.hold(vm.vmid, () => shutDown(site, vm, order, user, task)),
  );
}

/** Shuts the VM down and starts it again, with its pending configuration changes. */
export function rebootVm(site: Site, vm: Vm, timeout: number | undefined, user: string): string {
  if (!vm.power) throw refusal(`VM ${vm.vmid} not running`);
  return site.tasks.fork({ node: vm.host, type: 'qmreboot', id: String(vm.vmid), user }, async (task) => {
    const order = { forceStop: false, ...(timeout === undefined ? {} : { timeout }) };
    await site.locks.hold(vm.vmid, () => shutDown(site, vm, order, user, task));
    if (!task.hasDied() && site.vms.has(vm) && !vm.power) startVm(site, vm, 'root@pam');
  });
}

/** Presses reset: the VM keeps running, its guest reboots. */
export function resetVm(site: Site, vm: Vm, user: string): string {
  if (!vm.power) throw refusal(`VM ${vm.vmid} not running`);
  return site.tasks.fork({ node: vm.host, type: 'qmreset', id: String(vm.vmid), user }, () =>
    site.locks.hold(vm.vmid, () => {
      site.vms.assertPresent(vm);
      assertUnlocked(vm);
      if (vm.power) requested(site, vm, 'reset', user);
    }),
  );
}

/** Regenerates the cloud-init drive: a running guest then reads the configuration's current values. */
export async function rebuildCloudInit(site: Site, vm: Vm): Promise<void> {
  await site.locks.hold(vm.vmid, () => {
    site.vms.assertPresent(vm);
    if (vm.power) vm.power.cloudInit = cloudInitOf(vm.power.config);
  });
}

async function shutDown(site: Site, vm: Vm, order: ShutdownOrder, user: string, task: TaskHandle): Promise<void> {
  site.vms.assertPresent(vm);
  if (!vm.power) return;
  assertUnlocked(vm);
  requested(site, vm, 'shutdown', user);
  const inTime = await guestShutsDown(site, vm, (order.timeout ?? SHUTDOWN_TIMEOUT) * 1000, task);
  if (task.hasDied()) return;
  if (!inTime) {
    if (!order.forceStop) throw refusal('VM quit/powerdown failed - got timeout');
    task.log('VM still running - terminating now with SIGTERM');
    if (vm.power) requested(site, vm, 'stop', user);
  }
  site.powerOff(vm, user);
}

/** Returns false when the guest is still running after `timeout` milliseconds. */
async function guestShutsDown(site: Site, vm: Vm, timeout: number, task: TaskHandle): Promise<boolean> {
  const { clock, durations } = site.world;
  const settled = new AbortController();
  const signal = AbortSignal.any([task.signal, settled.signal]);
  const { off, forget } = site.whenOff(vm);
  const guest = async (): Promise<boolean> => {
    const answered = Promise.resolve(site.guests.shutdown?.(vm.vmid));
    await Promise.all([
      clock.delay(durations.shutdown, signal),
      answered.catch(() => clock.delay(timeout + 1, signal)),
    ]);
    return true;
  };
  const timedOut = (): Promise<boolean> => clock.delay(timeout, signal).then(() => false);
  try {
    const outcomes = [guest(), timedOut(), off.then(() => true)];
    // The other promises are aborted below; ignore their AbortError.
    for (const outcome of outcomes) outcome.catch(() => {});
    return await Promise.race(outcomes);
  } finally {
    settled.abort();
    forget();
  }
}

function requested(site: Site, vm: Vm, how: 'stop' | 'shutdown' | 'reset', by: string): void {
  const { vmid, generation } = vm;
  site.world.events.emit({ type: 'vm.stop-requested', vmid, name: nameOf(vm), generation, how, by });
}
