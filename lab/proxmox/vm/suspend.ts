import { refusal } from '../errors.js';
import type { Site } from '../site.js';
import { ownDrives } from './drives.js';
import { memoryOf, type Vm } from './model.js';
import { powerOn } from './power.js';
import { assertUnlocked } from './registry.js';

/*
 * The lab's guests have no memory to keep. For them, a VM that is paused or hibernates is off, and they boot when it
 * resumes. Proxmox shows such a VM as the real one does.
 */

export function pauseVm(site: Site, vm: Vm, user: string): string {
  assertRunning(vm);
  return inTask(site, vm, 'qmpause', user, () => {
    if (vm.lock !== 'backup') assertUnlocked(vm);
    if (!vm.power || vm.power.isPaused) return;
    vm.power.isPaused = true;
    site.announce('vm.stopped', vm, user);
  });
}

/** Saves the memory to a volume and stops the VM, which stays locked until its next start. */
export function hibernateVm(site: Site, vm: Vm, user: string): string {
  assertRunning(vm);
  if (site.memberships.ha.some(({ sid }) => sid === `vm:${vm.vmid}`))
    throw refusal('Cannot suspend HA managed VM to disk');
  if (Object.keys(vm.config).some((key) => key.startsWith('hostpci')))
    throw refusal('cannot suspend VM to disk due to passed-through PCI device(s)');
  return inTask(site, vm, 'qmsuspend', user, () => {
    assertUnlocked(vm);
    const { vmid, host, config } = vm;
    const storage = config.vmstatestorage ?? ownDrives(config)[0]?.drive.file.split(':')[0] ?? 'local';
    const suffix = `state-suspend-${new Date(site.world.clock.now()).toISOString().slice(0, 10)}`;
    const { volid } = site.volumes.allocate({ storage, host, vmid, bytes: 2 * memoryOf(config), suffix });
    Object.assign(config, { vmstate: volid, runningmachine: 'pc-q35-10.1+pve0', runningcpu: config.cpu ?? 'kvm64' });
    site.powerOff(vm, user);
    vm.lock = 'suspended';
  });
}

export function resumeVm(site: Site, vm: Vm, user: string): string {
  if (vm.lock !== 'suspended') assertRunning(vm);
  return inTask(site, vm, 'qmresume', user, () => {
    if (vm.lock === 'suspended') return powerOn(site, vm, user);
    if (vm.lock !== 'backup') assertUnlocked(vm);
    if (!vm.power?.isPaused) return;
    delete vm.power.isPaused;
    site.announce('vm.started', vm, user);
  });
}

function inTask(site: Site, vm: Vm, type: string, user: string, work: () => void): string {
  return site.tasks.fork({ node: vm.host, type, id: String(vm.vmid), user }, () =>
    site.locks.hold(vm.vmid, () => {
      site.vms.assertPresent(vm);
      work();
    }),
  );
}

function assertRunning(vm: Vm): void {
  if (!vm.power) throw refusal(`VM ${vm.vmid} not running`);
}
