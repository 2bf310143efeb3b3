import type { Vm } from '../../../lab/proxmox/vm/model.js';
import type { ActionId } from '../../../driver/plan/drift/actions';
import type { Scene } from './scene';

/** Does one thing in Proxmox. If Proxmox refuses it, the history continues without it. */
type Act = (scene: Scene) => unknown;

const SNAPSHOT = 'before';

const onNode =
  (...commands: string[]): Act =>
  (scene) =>
    scene.qm(scene.nodeVm(), scene.random.pick(commands));

const onHolder =
  (...commands: string[]): Act =>
  (scene) =>
    scene.qm(scene.holder(), scene.random.pick(commands));

const onTemplate =
  (command: string): Act =>
  (scene) =>
    scene.qm(scene.template(), command);

function moveDisk(scene: Scene, vm: Vm, disk: string): Promise<void> {
  const removes = scene.random.chance(0.5) ? ' --delete 1' : '';
  return scene.qm(vm, `disk move ID ${disk} ${scene.otherStorage(vm, disk)}${removes}`);
}

async function restore(scene: Scene, vm: Vm, unique = false): Promise<void> {
  const backup = scene.backupOf(vm);
  await scene.qm(vm, 'stop ID');
  await scene.restore(backup, vm, { force: 1, unique: Number(unique) });
}

/** One way, or several, to do each action of driver/plan/drift/actions.ts. `ID` is the VM's id. */
export const IN_PROXMOX: Record<ActionId, Act> = {
  reboot: onNode('reboot ID', 'reset ID'),
  backup: (scene) => scene.dump(scene.nodeVm()),
  clone: (scene) => scene.qm(scene.nodeVm(), `clone ID ${scene.freeId()} --full 1`),
  'clone-start': (scene) => {
    const id = scene.freeId();
    return scene.qm(scene.nodeVm(), `clone ID ${id} --full 1`, `start ${id}`);
  },
  notes: async (scene) => {
    const vm = scene.nodeVm();
    const description = `${vm.config['description']}\n\nIn the cellar.`;
    await scene.request('PUT', vm, '/config', scene.random.pick([{ description }, { ciuser: 'me' }]));
  },
  membership: (scene) => scene.addToPool(scene.nodeVm()),
  records: onNode('set ID --vmstatestorage ceph'),
  stop: onNode('stop ID', 'shutdown ID'),
  pause: onNode('suspend ID'),
  hibernate: onNode('suspend ID --todisk 1'),
  delete: (scene) => scene.qm(scene.nodeVm(), 'stop ID', 'destroy ID --purge 1 --destroy-unreferenced-disks 1'),
  migrate: (scene) => {
    const vm = scene.nodeVm();
    return scene.qm(vm, `migrate ID ${scene.otherHost(vm)} --online --with-local-disks`);
  },
  rollback: async (scene) => {
    const vm = scene.nodeVms().find(({ snapshots }) => snapshots?.length) ?? scene.nodeVm();
    if (!vm.snapshots?.length) await scene.qm(vm, `snapshot ID ${SNAPSHOT}`);
    await scene.qm(vm, `rollback ID ${SNAPSHOT}`);
  },
  restore: (scene) => restore(scene, scene.nodeVm('controlplane')),
  'restore-data-disk': (scene) => restore(scene, scene.nodeVm('worker')),
  'move-system-disk': (scene) => moveDisk(scene, scene.nodeVm(), 'scsi0'),
  'resize-system-disk': onNode('disk resize ID scsi0 +5G'),
  hardware: onNode(
    'set ID --cores 3',
    'set ID --balloon 2048',
    'set ID --vga std',
    'set ID --net1 virtio,bridge=vmbr1',
  ),
  options: onNode('set ID --onboot 0', 'set ID --startup order=9', 'set ID --tablet 0', 'set ID --tags mine'),
  unknown: onNode('set ID --ivshmem size=1', 'set ID --localtime 1'),
  rename: onNode('set ID --name mine'),
  uuid: (scene) =>
    scene.random.chance(0.5)
      ? restore(scene, scene.nodeVm(), true)
      : scene.qm(scene.nodeVm(), 'set ID --smbios1 uuid=11111111-2222-4333-8444-555555555555'),
  protect: onNode('set ID --protection 1'),
  lock: onNode('set ID --lock snapshot', 'set ID --lock migrate'),
  convert: (scene) => scene.qm(scene.nodeVm(), 'stop ID', 'template ID'),
  snapshot: onNode(`snapshot ID ${SNAPSHOT}`),
  'move-data-disk': (scene) => moveDisk(scene, scene.nodeVm('worker'), 'scsi1'),
  'resize-data-disk': (scene) => scene.qm(scene.nodeVm('worker'), 'disk resize ID scsi1 +10G'),
  'detach-data-disk': (scene) => scene.qm(scene.nodeVm('worker'), ...scene.maybe('stop ID'), 'set ID --delete scsi1'),
  'detach-system-disk': (scene) => scene.qm(scene.nodeVm(), 'stop ID', 'set ID --delete scsi0'),
  'remove-data-disk': async (scene) => {
    const vm = scene.nodeVm('worker');
    const holder = scene.holder(vm);
    await scene.qm(vm, 'stop ID');
    if (scene.random.chance(0.5)) return scene.qm(holder, 'set ID --protection 0', 'set ID --delete unused0');
    return scene.qm(vm, `disk move ID scsi1 --target-vmid ${await scene.newVm(vm)}`);
  },
  'unused-disk': (scene) => scene.qm(scene.nodeVm(), 'set ID --scsi5 ceph:1', 'set ID --delete scsi5'),
  'holder-start': (scene) => onHolder('start ID', 'set ID --name mine', `clone ID ${scene.freeId()}`)(scene),
  'holder-unprotect': onHolder('set ID --protection 0'),
  'holder-attach': (scene) => {
    const holder = scene.holder();
    return scene.qm(holder, `set ID --scsi0 ${holder.config['unused0']}`);
  },
  'holder-retag': onHolder('set ID --tags mine', 'set ID --delete tags'),
  'holder-delete': (scene) => scene.qm(scene.holder(), 'set ID --protection 0', 'destroy ID'),
  'holder-migrate': (scene) => scene.migrateHolder(scene.holder()),
  'holder-unreachable': (scene) => scene.strandHolder(scene.holder()),
  'template-clone': (scene) =>
    scene.random.chance(0.5)
      ? scene.qm(scene.template(), `clone ID ${scene.freeId()} --full 1`)
      : scene.moveTemplate(scene.template(), ' --delete 1'),
  'template-unused-disk': (scene) => scene.moveTemplate(scene.template()),
  'template-delete': onTemplate('destroy ID'),
  'template-rename': onTemplate('set ID --name mine'),
  'template-migrate': (scene) => {
    const template = scene.template();
    return scene.qm(template, `migrate ID ${scene.otherHost(template)}`);
  },
  'template-disk': (scene) =>
    scene.qm(scene.template(), 'set ID --delete scsi0', ...scene.maybe('set ID --delete unused0')),
  'image-delete': (scene) => scene.removeImage(),
  'storage-disable': (scene) => {
    const vm = scene.nodeVm('worker');
    const option = scene.random.pick([{ disable: 1 }, { content: 'iso' }, { nodes: scene.otherHost(vm) }]);
    return scene.changeStorage(scene.storageOf(vm, scene.random.pick(['scsi0', 'scsi1'])), option);
  },
  'storage-remove': (scene) =>
    scene.removeStorage(scene.storageOf(scene.nodeVm('worker'), scene.random.pick(['scsi0', 'scsi1']))),
  'host-reboot': (scene) => scene.powerHost(scene.host(), 'reboot'),
  'host-shutdown': (scene) => scene.powerHost(scene.host(), 'shutdown'),
  'host-remove': (scene) => scene.removeHost(scene.host()),
  'bridge-remove': (scene) => scene.removeBridge(scene.nodeVm().host, 'vmbr0'),
  'mapping-remove': (scene) => scene.removeMapping(scene.nodeVm(), 'zigbee'),
};
