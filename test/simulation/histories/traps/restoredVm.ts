import type { Vm } from '../../../../lab/proxmox/vm/model.js';
import { NO_TROUBLE } from '../../process';
import { killRun, type Setting } from './trap';

/** A replacement fails after it has deleted the VM. The owner restores the backup under the same id, and runs `roll` again. */
export async function restoredVm(setting: Setting): Promise<void> {
  const { site, random } = setting;
  const old = setting.scene().nodeVm(random.chance(0.75) ? 'worker' : 'controlplane');
  const [{ vmid }, name, backup] = [old, setting.scene().nodeIn(old), setting.scene().backupOf(old)];
  await failReplacement(setting, old);
  await site.inProxmox(() => undefined);
  // The run has refused, or has begun the clone.
  if (site.proxmox.site.vms.find(vmid)) return;
  await site.inProxmox(() => setting.scene().restore(backup, old, {}));
  const restored = site.proxmox.site.vms.find(vmid)!;
  setting.canClear(() => site.proxmox.site.vms.has(restored) && site.proxmox.byHand.remove(vmid));
  // It moves the newest data disk into the restored VM.
  if (setting.scene().isWorker(old) && random.chance(0.5))
    await setting.run(['restore-disk', name, '--from', String(vmid)]);
  await setting.spring([vmid]);
}

/** The clone fails, or the run is killed: before it sends the clone, or before it learns that the old VM is gone. */
async function failReplacement(setting: Setting, vm: Vm): Promise<void> {
  const [{ vmid }, name] = [vm, vm.config['name']!];
  const [{ world }, { faults }] = [setting.site.site, setting.site.proxmox.site.world];
  const how = setting.random.pick(['clone fails', 'clone fails', 'before the clone', 'before the clone', 'at once']);
  const stop = setting.site.hosts.events.on('vm.deleted', (event) => {
    if (event.vmid !== vmid) return;
    stop();
    if (how === 'at once') killRun(setting);
    else if (how === 'clone fails') faults.set('clone-task-fails', name);
    else
      world.trouble = ({ request }) => {
        if (/^POST \S+\/clone/.test(request)) killRun(setting);
        return NO_TROUBLE;
      };
  });
  await setting.run(['roll', '--replace', setting.scene().nodeIn(vm)]);
  stop();
  faults.clear('clone-task-fails', name);
  world.trouble = () => NO_TROUBLE;
}
