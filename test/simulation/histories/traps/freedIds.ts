import type { Vm } from '../../../../lab/proxmox/vm/model.js';
import { NO_TROUBLE } from '../../process';
import type { Setting } from './trap';

/** The owner deletes an unused template, its id is used again, and its release leaves the stack file. */
export async function templateId(setting: Setting): Promise<void> {
  const { site, random } = setting;
  const { vms } = site.proxmox.site;
  const before = vms.all();
  setting.edit([{ key: 'releases.b', value: { talos: 'v1.12.3', kubernetes: 'v1.34.1' } }]);
  await setting.run(['roll']);
  const added = vms.all().filter((vm) => !before.includes(vm));
  // The run has refused.
  if (added.length === 0) return;
  const template = random.pick(added);
  setting.editForGood([{ key: 'releases.b', value: undefined }]);
  const act = (): void => exchange(setting, template);
  if (random.chance(0.5)) return void (await setting.spring([template.vmid], [], { phases: 0, act }));
  await site.inProxmox(act);
  await setting.spring([template.vmid]);
}

/** Another VM takes the id of a node: before a run, early in a run, or between the node's old VM and its new one. */
export async function nodeId(setting: Setting): Promise<void> {
  const { site, random, strangers } = setting;
  const vm = setting.scene().nodeVm();
  const name = setting.scene().nodeIn(vm);
  // LINSTOR needs the workers that have a data disk.
  const isRemoved = setting.scene().isWorker(vm) && random.chance(0.3) && !vm.config['scsi1'];
  const flags = isRemoved ? [] : ['--replace', name];
  if (isRemoved) setting.edit([{ key: `nodes.${name}`, value: undefined }]);
  const act = (): void => exchange(setting, vm);
  const when = random.pick(['before', 'early', 'late']);
  if (when === 'before') await site.inProxmox(act);
  const { world } = site.site;
  if (when === 'late')
    world.trouble = ({ process }) => {
      if (process.step.startsWith('creating ') && !site.proxmox.site.vms.find(vm.vmid)) {
        world.trouble = () => NO_TROUBLE;
        strangers.takeId(vm, random);
      }
      return NO_TROUBLE;
    };
  // Proxmox has no conditional deletion, so no check can notice an exchange in the last moment.
  await setting.spring([vm.vmid], flags, when === 'early' ? { phases: random.below(3), act } : undefined);
  world.trouble = () => NO_TROUBLE;
}

function exchange({ site, strangers, random }: Setting, vm: Vm): void {
  if (!site.proxmox.site.vms.has(vm)) return;
  site.proxmox.byHand.remove(vm.vmid);
  strangers.takeId(vm, random);
}
