import { diskHolderName, keyOf } from '@prox-ops/operations/clients/diskSlots';
import { sizeIn } from '@prox-ops/operations/clients/proxmox/options';
import { storageOfVolume } from '@prox-ops/operations/clients/proxmox/volumes';
import { spareVm } from '@prox-ops/operations/dataDisk/earlierDisk';
import {
  ATTACHED,
  fileIn,
  holderId,
  holderTags,
  isAlike,
  isCsiVolume,
  volumeOwnerId,
} from '@prox-ops/operations/dataDisk/holder';
import type { WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { named, capitalized } from '@prox-ops/operations/runtime/words';
import { SYSTEM_DISK } from '@prox-ops/operations/vmOptions/optionTable';
import { plannedDrive, plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { hardwareOf, slotOfEntry } from '../../../config/nodes/placement';
import type { StackConfig } from '../../../config/schema';
import { oneLine } from '../machines/shown';
import { changeBy, type ManualChange, wayToKeep } from './manualChange';
import type { LiveDisk } from './liveDisks';
import type { Sides } from './sides';
import { command, inSequence, onHost } from '@prox-ops/operations/runtime/findings/ways';
import { isRecordedAsSafe } from '@prox-ops/operations/dataDisk/custody';
import { newVm } from '@prox-ops/operations/runtime/findings/destructive';

/** What was done to the disks of a node and to their holders. No way out deletes a disk. */
export function manualDiskChanges(config: StackConfig, sides: Sides): ManualChange[] {
  // Proxmox renames the disks of a template. The way out of the conversion brings them back.
  if (Number(sides.live.config?.template) === 1) return [];
  const ofVm = [...detachedSystemDisk(sides), ...detachedOwnDisk(sides)];
  return [
    ...ofVm,
    ...(sides.live.disks ?? []).flatMap((disk) => ofDataDisk(sides, disk) ?? []),
    ...grownDisks(config, sides),
    ...(ofVm.length > 0 ? [] : unusedDisks(sides)),
  ];
}

/** The ways to create the holders again that were deleted. `restore-disk` needs them. */
export function recreatingHolders({ live }: Sides): WayOut[] {
  return (live.disks ?? []).flatMap((disk) => {
    const { holder, owner, volume, user } = disk;
    return holder || owner || volume === undefined || isOwnedByVm(disk)
      ? []
      : newHolder(user, volumeOwnerId(volume) ?? 0, `create the deleted VM ${diskHolderName(user)} again`);
  });
}

function newHolder(user: LiveDisk['user'], id: number, purpose = 'create it again'): WayOut {
  const create = ['qm', 'create', id, '--name', diskHolderName(user), '--tags', holderTags(user, id).join(';')];
  const rescan = ['qm', 'disk', 'rescan', '--vmid', id];
  return onHost(purpose, user.host, [...create, '--protection', 1], rescan);
}

/** Whether a restart would give a data disk of the node back to its holder. */
export function awaitsProtection({ live }: Sides): boolean {
  // One that is off may have been restored, and is started first.
  return live.row?.status === 'running' && (live.disks ?? []).some((disk) => isOwnedByVm(disk) && !disk.obstacle);
}

/** Undefined unless one of these options is a disk of a VM, and neither a data disk nor a volume of Proxmox CSI. */
export function wayToDetach({ live: { config = {}, row, disks = [] } }: Sides, options: string[]): WayOut | undefined {
  const isAdded = (key: string): boolean =>
    ATTACHED.test(key) &&
    !disks.some(({ user }) => keyOf(user) === key) &&
    !String(config[key]).includes('media=cdrom') &&
    volumeOwnerId(fileIn(config[key])) !== undefined &&
    !isCsiVolume(config[key], row?.vmid ?? 0);
  const added = options.filter(isAdded);
  if (!row || added.length === 0) return undefined;
  const purpose = `undo it, detach ${named(added)} first. To do that without losing data`;
  return onHost(purpose, row.node, ['qm', 'set', row.vmid, '--delete', added.join(',')]);
}

function isOwnedByVm({ volume, user }: LiveDisk): boolean {
  return volumeOwnerId(volume) === user.vmId;
}

function ofDataDisk(sides: Sides, disk: LiveDisk): ManualChange | undefined {
  if (disk.isOwnerUnreachable) return unreachableHolder(disk);
  if (isOwnedByVm(disk)) {
    // The holder cannot make room for the disk while it has the earlier one attached.
    const { config = {} } = disk.holder ?? {};
    const earlier = disk.withoutHolder ?? fileIn(config[Object.keys(config).find((key) => ATTACHED.test(key)) ?? '']);
    return (earlier === undefined ? undefined : ofHolder(disk, earlier)) ?? unprotected(sides, disk);
  }
  if (!disk.exists || disk.volume === undefined) return missing(sides, disk);
  const held = ofHolder(disk, disk.volume);
  // A node must not start without its disk, and no two VMs may have it.
  return held?.action === 'holder-attach' ? held : (detached(sides, disk.user, disk.volume, disk.attached) ?? held);
}

/** A holder never runs, so it can leave a host that may return. If that is the node's host, too, the host has its own finding. */
function unreachableHolder({ user, owner, volume }: LiveDisk): ManualChange | undefined {
  if (!owner || owner.node === user.host) return undefined;
  const [{ node, host }, name] = [user, diskHolderName(user)];
  const message = `${node} cannot be upgraded or replaced, because VM ${owner.vmid} (${name}), which keeps its data disk (${volume}), is on the host ${owner.node}, which does not answer.`;
  const move = [
    'mv',
    `/etc/pve/nodes/${owner.node}/qemu-server/${owner.vmid}.conf`,
    `/etc/pve/nodes/${host}/qemu-server/`,
  ];
  const undo = onHost('move that VM, which changes no disk', host, move);
  return changeBy('holder-unreachable', { node, of: 'disk', setting: name }, message, { undo });
}

function unprotected({ live }: Sides, { user, volume = '', earlier, obstacle }: LiveDisk): ManualChange {
  const { node, vmId, host } = user;
  const about = { node, of: 'disk', setting: keyOf(user), found: volume } as const;
  // One Move Storage cannot put a copy next to its original.
  const isRestored = earlier !== undefined && isAlike(earlier, volume);
  const message =
    `The data disk of ${node} is now ${volume}${isRestored ? ', after a restore or a move back to that storage' : ''}. VM ${vmId} owns that, so removing the VM in Proxmox would delete it.` +
    (earlier === undefined ? '' : ` The disk from before, ${earlier}, still exists.`);
  if (isRestored && live.row?.status === 'stopped') {
    const keep = command('keep the restored data', 'restore-disk', node, '--from', String(vmId));
    const drive = String(live.config?.[about.setting]).replace(/^[^,]*/, earlier);
    const undo = onHost('use the disk from before', host, ['qm', 'set', vmId, `--${about.setting}`, drive]);
    return changeBy('restore-data-disk', about, message, { keep, undo });
  }
  const keep: WayOut = obstacle
    ? { text: `It cannot be protected yet. ${obstacle.reason} ${fixIn(obstacle)}` }
    : command('protect it again, which restarts the node and deletes no disk', 'roll');
  const text = isRestored
    ? `To choose between the two with restore-disk instead, shut the VM down and run: ${proxOps('status')}`
    : `To have it on another storage than ${storageOfVolume(volume)}, move it again first.`;
  return changeBy('move-data-disk', about, message, { keep, undo: { text } });
}

/** Without the advice on how a run continues. */
function fixIn({ findings: [first] }: NonNullable<LiveDisk['obstacle']>): string {
  return capitalized(first?.next?.text ?? '');
}

function missing(sides: Sides, disk: LiveDisk): ManualChange {
  const [{ live }, { user, holder, volume = 'none', attached }] = [sides, disk];
  const { node, vmId } = user;
  const isInUse = live.row?.status === 'running' && attached === volume;
  const lines = [
    isInUse && `Do not stop VM ${vmId}, which may still have it open. Back up its volumes from inside the cluster.`,
    `If another VM got it, reassign it to VM ${holder?.vmid ?? vmId} as ${holder ? 'unused0' : keyOf(user)} (Disk Action, Reassign Owner).`,
    `Otherwise restore a backup of VM ${vmId} with a free id, do not start that, and run: ${proxOps(`restore-disk ${node} --from ID`)}`,
    `The steps are in ${packagePath('docs/backup.md')}`,
    withEmptyDisk(sides, disk),
  ];
  const about = { node, of: 'disk', setting: keyOf(user), wanted: volume } as const;
  const undo = { text: lines.filter(Boolean).join('\n') };
  return changeBy('remove-data-disk', about, `The data disk of ${node} (${volume}) no longer exists.`, { undo });
}

/** Only as text, because a script must not give up the data. The new disk gets the name of the lost one. */
function withEmptyDisk({ wanted, live }: Sides, { user, holder, volume }: LiveDisk): string | undefined {
  const planned = wanted.dataDisks.find(({ slot }) => slot === user.slot);
  if (!planned) return undefined;
  const id = holder?.vmid ?? volumeOwnerId(volume) ?? holderId(user.vmId, user.slot);
  const disk = `${volume === undefined ? planned.storage : storageOfVolume(volume)}:${planned.size}`;
  const commands = [
    ...(live.row?.status === 'running' ? [['qm', 'stop', user.vmId]] : []),
    holder
      ? ['qm', 'set', id, '--protection', 0]
      : ['qm', 'create', id, '--name', diskHolderName(user), '--tags', holderTags(user, id).join(';')],
    ['qm', 'set', id, '--scsi0', disk],
    ['qm', 'set', id, '--delete', 'scsi0'],
    ['qm', 'set', id, '--protection', 1],
  ];
  const empty = onHost('continue without a backup, with an empty disk', holder?.node ?? user.host, ...commands);
  return inSequence(empty, newVm('To give the node a VM with that disk', [{ node: user.node, is: 'data disk gone' }]))
    .text;
}

function ofHolder({ user, holder, owner, obstacle }: LiveDisk, volume: string): ManualChange | undefined {
  const { node } = user;
  const [id = 0, name, host] = [holder?.vmid ?? volumeOwnerId(volume), diskHolderName(user), holder?.node ?? user.host];
  const change = (action: Parameters<typeof changeBy>[0], what: string, undo: WayOut): ManualChange =>
    changeBy(
      action,
      { node, of: 'disk', setting: name },
      `VM ${id} (${name}), which keeps the data disk of ${node} (${volume}), ${what}.`,
      { undo },
    );
  const set = (...words: (string | number)[]): (string | number)[] => ['qm', 'set', id, ...words];
  const [tags, rescan] = [holderTags(user, id).join(';'), ['qm', 'disk', 'rescan', '--vmid', id]];
  if (!holder && !owner) return change('holder-delete', 'was deleted, but the disk still exists', newHolder(user, id));
  if (!holder && owner?.node === host && owner.name === name)
    return change('holder-retag', 'has lost its tags', onHost('give them back', host, set('--tags', tags)));
  if (!holder) {
    const text = obstacle ? fixIn(obstacle) : `Migrate it back to ${host} in Proxmox.`;
    return change('holder-migrate', `is now ${owner?.name} on ${owner?.node}`, { text });
  }
  const { config } = holder;
  const slot = Object.keys(config).find((key) => ATTACHED.test(key) && fileIn(config[key]) === volume);
  if (slot !== undefined) {
    const detach = [['qm', 'stop', id], set('--protection', 0), set('--delete', slot), set('--protection', 1)];
    const what = 'has that disk attached, and two running VMs would destroy its file system';
    return change('holder-attach', what, onHost('detach the disk, which keeps its data', host, ...detach));
  }
  // A rescan finds only volumes with the VM's own id.
  if (config['unused0'] === undefined && id !== volumeOwnerId(volume))
    return change(
      'holder-delete',
      'is only a copy of the VM that owned it',
      onHost('remove its tags', host, set('--delete', 'tags')),
    );
  if (config['unused0'] === undefined)
    return change('holder-delete', 'no longer lists that disk', onHost('let it find the disk', host, rescan));
  if (config.protection === 1) return undefined;
  const what = 'is no longer protected, so it can be deleted with that disk';
  return change('holder-unprotect', what, onHost('protect it', host, set('--protection', 1)));
}

function detached(
  sides: Sides,
  user: Omit<LiveDisk['user'], 'cluster'>,
  volume: string,
  attached?: string,
): ManualChange | undefined {
  if (!sides.live.config || attached === volume) return undefined;
  const { node, vmId, host } = user;
  const key = keyOf(user);
  // Its place in the stack file says 0, because the owner is giving it up.
  if (attached === undefined && !sides.wanted.dataDisks.some(({ slot }) => slot === user.slot)) return undefined;
  const attach = onHost('attach it', host, [
    'qm',
    'set',
    vmId,
    `--${key}`,
    plannedDrive(sides.recorded.vm, key, volume),
  ]);
  // Pods may have written to the empty directory since.
  const reboot = sides.live.row?.status === 'running' ? [command('let the node mount it', 'reboot', node)] : [];
  const undo = isCsiVolume(attached, vmId)
    ? { text: `Drain ${node}, so that Proxmox CSI frees ${key}. Then this shows the next step: ${proxOps('status')}` }
    : inSequence(attach, ...reboot);
  const message = `${node} lacks its data, because VM ${vmId} has ${attached ?? 'no disk'} as ${key} instead of its data disk ${volume}.`;
  return changeBy('detach-data-disk', { node, of: 'disk', setting: key, found: attached, wanted: volume }, message, {
    undo,
  });
}

/** The unused disks that Proxmox would delete with the VM, as keys and volumes. */
export function ownUnused({ recorded, live: { config = {} } }: Sides): [key: string, volume: string][] {
  const unused = Object.keys(config).filter((key) => key.startsWith('unused'));
  return unused
    .map((key): [string, string] => [key, fileIn(config[key]) ?? ''])
    .filter(([, volume]) => volumeOwnerId(volume) === recorded.node.vmId);
}

/** With several unused disks, only the owner knows which one it is. */
function detachedSystemDisk(sides: Sides): ManualChange[] {
  const { wanted, recorded, live } = sides;
  const slot = plannedOptions(recorded.vm ?? {})[SYSTEM_DISK]?.['interface'];
  const volumes = ownUnused(sides).map(([, volume]) => volume);
  const [volume, ...others] = volumes;
  if (slot === undefined || !live.row || live.config?.[slot] !== undefined || volume === undefined) return [];
  const { vmid, node: host } = live.row;
  const attaching = (purpose: string, one: string): WayOut => {
    const drive = plannedDrive(recorded.vm, SYSTEM_DISK, one);
    return onHost(purpose, host, ['qm', 'set', vmid, `--${slot}`, drive, '--boot', `order=${slot}`]);
  };
  const choices = volumes.map((one) => attaching(`attach ${one} if it is the system disk`, one).text);
  const undo = others.length === 0 ? attaching('attach it', volume) : { text: choices.join('\n') };
  const which = others.length === 0 ? ` ${volume}` : '';
  const message = `${wanted.name} cannot boot, because its system disk${which} was detached from VM ${vmid}.`;
  const about = { node: wanted.name, of: 'disk', setting: SYSTEM_DISK, wanted: volumes.join(' or ') } as const;
  return [changeBy('detach-system-disk', about, message, { undo })];
}

/** The same for a data disk that has no holder yet. Its VM lists it as unused. */
function detachedOwnDisk(sides: Sides): ManualChange[] {
  const { wanted, recorded, live } = sides;
  const planned = plannedOptions(recorded.vm ?? {});
  const isMissing = (key: string | undefined): boolean => key !== undefined && live.config?.[key] === undefined;
  const [disk, ...moreDisks] = wanted.dataDisks.filter((one) => keyOf(one) in planned && isMissing(keyOf(one)));
  const [unused, ...moreUnused] = ownUnused(sides);
  const isUnclear = moreDisks.length + moreUnused.length > 0 || isMissing(planned[SYSTEM_DISK]?.['interface']);
  if (isRecordedAsSafe(recorded.node) || !live.row || !disk || !unused || isUnclear) return [];
  const user = { node: wanted.name, vmId: live.row.vmid, host: live.row.node, slot: disk.slot };
  return [detached(sides, user, unused[1]) ?? []].flat();
}

function unusedDisks(sides: Sides): ManualChange[] {
  const { wanted, live } = sides;
  const { row, spare } = live;
  // The next one would need the same slot.
  const [key, volume] = ownUnused(sides)[0] ?? [];
  if (!row || !spare || key === undefined) return [];
  const { name, tags } = { ...spareVm({ node: wanted.name, vmId: row.vmid }), ...spare };
  const create = ['qm', 'create', spare.vmId, '--name', name, '--tags', tags.join(';'), '--protection', 1];
  const move = ['qm', 'disk', 'move', row.vmid, key, '--target-vmid', spare.vmId, '--target-disk', spare.freeKey];
  const keep = onHost('keep it in a separate VM', row.node, ...(spare.exists ? [] : [create]), move);
  const undo = {
    text: `If you are sure that it has no data that you need, remove it under Hardware of VM ${row.vmid}.`,
  };
  const message = `${wanted.name} cannot be replaced, because its VM has the unused disk ${volume}, whose data the next VM would lack.`;
  return [
    changeBy('unused-disk', { node: wanted.name, of: 'disk', setting: key, found: volume }, message, { keep, undo }),
  ];
}

/** No run shrinks a data disk. But the stack file is wrong, and a lost disk would return too small. */
function grownDisks(config: StackConfig, { wanted: { name: node, dataDisks }, live }: Sides): ManualChange[] {
  const sizeOf = (slot: number): number => Math.ceil(sizeIn(live.config?.[keyOf({ slot })]) ?? 0);
  const grown = dataDisks.filter(
    ({ slot, size }) => sizeOf(slot) > size && !isCsiVolume(live.config?.[keyOf({ slot })], live.row?.vmid ?? 0),
  );
  const [own, key] = [config.nodes[node], `nodes.${node}.hardware.dataDisk`];
  if (!own) return [];
  const { dataDisk = 0 } = hardwareOf(config, own);
  const entries = [dataDisk].flat().map((entry, index) => {
    const slot = slotOfEntry(entry, index);
    if (!grown.some((disk) => disk.slot === slot)) return entry;
    return typeof entry === 'number' ? sizeOf(slot) : { ...entry, size: sizeOf(slot) };
  });
  const value = Array.isArray(dataDisk) ? entries : entries[0];
  const ways = {
    keep: wayToKeep(`set ${key}: ${oneLine(value)}`, [{ key, value }]),
    undo: { text: 'A disk cannot shrink.' },
  };
  return grown.map(({ slot, size }) => {
    const about = {
      node,
      of: 'disk',
      setting: keyOf({ slot }),
      found: String(sizeOf(slot)),
      wanted: String(size),
    } as const;
    const message = `The data disk ${about.setting} of ${node} has ${about.found} GiB, but the stack file has ${size}. If the disk is ever lost, the new one would be too small.`;
    return changeBy('resize-data-disk', about, message, ways);
  });
}
