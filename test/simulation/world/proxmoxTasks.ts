import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/client';
import type { Process } from '../process';
import type { Vm } from './vm';
import type { World } from './world';

const LOOKS_EVERY = 500;

/** The parts of the Proxmox API that remove half-made VMs, and switch VMs on and off. */
export class ProxmoxTasks {
  constructor(
    private readonly world: World,
    private readonly process: Process,
  ) {}

  isIdFree(vmId: number): Promise<boolean> {
    return this.ask(`GET nextid ${vmId}`, () => !this.world.machines.vms.has(vmId));
  }

  call(method: string, path: string): Promise<unknown> {
    if (method === 'POST') return this.task('', method, path, false);
    return this.ask(
      `${method} ${path}`,
      () => (method === 'PUT' ? this.configure(path) : this.answer(path)),
      method === 'PUT',
    );
  }

  list(): Promise<unknown> {
    return this.call('GET', '/cluster/resources');
  }

  async untilUnlocked(path: string): Promise<void> {
    while ((await this.ask(`GET ${path}`, () => this.guestAt(path)?.lock)) !== undefined)
      await this.world.clock.delay(LOOKS_EVERY);
  }

  task(_host: string, method: string, path: string, waits = true): Promise<void> {
    return this.ask(
      `${method} ${path}`,
      () => {
        const vm = this.guestAt(path);
        if (!vm) throw new ProxmoxError(`${method} ${path}: 500`, 500);
        if (method === 'DELETE') this.world.truth.destroy(this.process, vm.vmId, { name: vm.name, uuid: vm.uuid });
        else this.switch(vm, path, waits);
      },
      true,
    );
  }

  private switch(vm: Vm, path: string, waits: boolean): void {
    const { machines } = this.world;
    const timeout = /shutdown\?timeout=(\d+)/.exec(path)?.[1];
    const starts = path.endsWith('/start');
    if (!starts && vm.running) this.world.truth.noteAct(this.process, vm, 'stopped');
    if (vm.ha) vm.ha = starts ? 'started' : 'stopped';
    if (starts) machines.start(vm);
    else if (waits || timeout === undefined) machines.stop(vm);
    else machines.shutDownWithin(vm, 1000 * Number(timeout));
  }

  /** Sets the description, or attaches a data disk: no other change is needed here. */
  private configure(path: string): void {
    const vm = this.guestAt(path);
    const options = new URLSearchParams(path.split('?')[1]);
    const [disk, description] = [options.get('scsi1'), options.get('description')];
    if (vm && vm.lock === undefined && description !== null) {
      if (vm.inputs) vm.inputs = { ...vm.inputs, description };
      return;
    }
    if (!vm || disk === null) throw new ProxmoxError(`PUT ${path}: 500`, 500);
    vm.disks = { scsi1: disk.split(',')[0] ?? '' };
  }

  private answer(path: string): unknown {
    const vms = [...this.world.machines.vms.values()];
    if (path.startsWith('/cluster/resources'))
      return vms.map(({ vmId, host, name, running, tags = '' }) => {
        return { vmid: vmId, node: host, name, type: 'qemu', tags, status: running ? 'running' : 'stopped' };
      });
    const id = /^\/cluster\/nextid\?vmid=(\d+)/.exec(path)?.[1];
    if (id !== undefined && this.world.machines.vms.has(Number(id)))
      throw new ProxmoxError(`GET ${path}: 400 VM ${id} already exists`, 400);
    if (id !== undefined) return id;
    if (path === '/cluster/ha/rules') return [];
    if (path === '/storage') return [{ storage: 'ceph', shared: 1, content: 'images' }];
    // No room to copy a system disk before the drain: the model of the engine has no hook that would hand it over.
    if (/^\/nodes\/[^/]+\/storage$/.test(path)) return [{ storage: 'ceph', avail: 0 }];
    if (/^\/nodes\/[^/]+\/tasks\?/.test(path)) return [];
    if (path.includes('/content?')) return path.includes('/ceph/') ? vms.flatMap(volumesOf) : [];
    const vm = this.guestAt(path);
    if (!vm) throw new ProxmoxError(`GET ${path}: 500`, 500);
    if (path.endsWith('/pending')) return [];
    if (path.endsWith('/snapshot')) return [{ name: 'current' }];
    const lock = vm.lock !== undefined && { lock: vm.lock };
    const smbios = vm.uuid !== '' && { smbios1: `uuid=${vm.uuid}` };
    if (path.endsWith('/config')) return { ...lock, ...(!lock && { name: vm.name }), ...smbios, ...disksOf(vm) };
    const status = vm.running ? 'running' : 'stopped';
    return { ...lock, status, qmpstatus: status };
  }

  private guestAt(path: string) {
    return this.world.machines.vms.get(Number(/\/qemu\/(\d+)/.exec(path)?.[1]));
  }

  private ask<T>(request: string, act: () => T, writes = false): Promise<T> {
    return this.process.ask('proxmox', request, writes, act, (why) => new ProxmoxError(why));
  }
}

function disksOf({ vmId, template, disks }: Vm): Record<string, string | number> {
  if (disks?.unused0 !== undefined) return { ...disks, protection: 1 };
  return { scsi0: `ceph:${template ? 'base' : 'vm'}-${vmId}-disk-0`, ...disks, ...(template && { template: 1 }) };
}

function volumesOf(vm: Vm): { volid: unknown; vmid: number }[] {
  const { scsi0, unused0 } = disksOf(vm);
  return [{ volid: unused0 ?? scsi0, vmid: vm.vmId }];
}
