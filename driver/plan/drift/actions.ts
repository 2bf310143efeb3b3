import type { BlockerCode } from '@prox-ops/operations/runtime/findings/findingCodes';

/*
 * What an owner can do in Proxmox, from the calls of its API and the menus of its web interface. The comparison gives each
 * difference its row, and the row decides the code of the finding and whether it blocks. docs/hosts.md shows this table.
 */

/** `blocks`: until the way out was taken, the node's VM is not deleted. */
export type DriftOutcome = 'no matter' | 'keep or undo' | 'blocks';

export interface ProxmoxAction {
  of: 'VM' | 'disk' | 'holder' | 'template' | 'storage' | 'host';
  /** In the words of the web interface. */
  does: string;
  outcome: DriftOutcome;
  /** What follows, or the way out. */
  then: string;
  /** The code of its finding. */
  code?: BlockerCode;
  /** The code of the rule that sees only its effect. If that rule blocks, this finding takes its place and its code. */
  refusedAs?: BlockerCode;
  /** The settings of a VM that it changes. The first row that matches decides. */
  settings?: RegExp;
  /** It must be put right before the VM is started. */
  beforeStart?: true;
}

const harmless = (
  of: ProxmoxAction['of'],
  does: string,
  then: string,
  more: Partial<ProxmoxAction> = {},
): ProxmoxAction => ({
  of,
  does,
  outcome: 'no matter',
  then,
  ...more,
});
const open = (
  of: ProxmoxAction['of'],
  does: string,
  code: BlockerCode,
  then: string,
  more: Partial<ProxmoxAction> = {},
): ProxmoxAction => ({
  ...harmless(of, does, then, more),
  outcome: 'keep or undo',
  code,
});
const blocking = (...row: Parameters<typeof open>): ProxmoxAction => ({ ...open(...row), outcome: 'blocks' });

const FIRST = { beforeStart: true } as const;
const OTHER_VM = { refusedAs: 'vm-id-reused' } as const;
const STUCK_DISK = { refusedAs: 'data-disk-not-transferable' } as const;
const MANUAL_CHANGE = 'changed-by-hand';
const DOWN = 'vm-down';
const CLONED = 'vm-cloned';
const HOLDER = 'data-disk-holder-changed';
const UNPROTECTED = 'data-disk-unprotected';
const TEMPLATE = 'template-changed';

export const ACTIONS = {
  reboot: harmless('VM', 'Start, Reboot, Reset, Console', 'The node returns automatically.'),
  backup: harmless('VM', 'Backup now', 'A rollout waits for the backup.'),
  notes: harmless('VM', 'Notes, CD/DVD Drive, Cloud-Init', 'A new VM gets only the notes.'),
  membership: harmless('VM', 'HA, Replication, Firewall, Permissions, pool', 'A new VM gets them, too.'),
  records: harmless('VM', 'VM State storage, and what Proxmox notes itself', 'It is not compared.', {
    settings: /^(vmstate(storage)?|running(machine|cpu|-nets-host-mtu)|snaptime)$/,
  }),
  stop: open('VM', 'Shutdown, Stop', DOWN, '`start` starts it.'),
  pause: open('VM', 'Pause', DOWN, 'Resume it.'),
  hibernate: open('VM', 'Hibernate', DOWN, 'Start it in Proxmox.'),
  delete: open('VM', 'Remove', DOWN, '`roll --replace NODE` creates it again, with its data disks.'),
  migrate: open(
    'VM',
    'Migrate',
    'vm-moved',
    'Set its `host`, or migrate it back. Proxmox refuses a VM with a local data disk.',
  ),
  rollback: open('VM', 'Rollback', DOWN, 'Start it. One of several control planes is replaced instead.'),
  restore: open('VM', 'Restore', DOWN, 'As for Rollback.'),
  clone: open('VM', 'Clone, or Restore with another id', CLONED, 'Turn off _Start at boot_ of the copy.'),
  'restore-data-disk': open('disk', 'Restore, with a data disk', UNPROTECTED, 'Run `restore-disk`.', FIRST),
  'move-system-disk': open(
    'disk',
    'Move Storage of the system disk',
    MANUAL_CHANGE,
    'Set its `storage`. Nothing restarts.',
    {
      settings: /^system\.storage$/,
    },
  ),
  'resize-system-disk': open('disk', 'Resize of the system disk', MANUAL_CHANGE, 'Set its `hardware.disk`.', {
    settings: /^system\.size$/,
  }),
  hardware: open('VM', 'Add, Edit or Remove under Hardware', MANUAL_CHANGE, 'Describe it, or let a rollout undo it.', {
    settings:
      /^(memory|balloon|shares|hugepages|cores|sockets|vcpus|cpu(limit|units)?|affinity|numa\d*|bios|vga|machine|scsihw|system|watchdog|(scsi|virtio|sata|ide|net|usb|hostpci|serial|audio|efidisk|tpmstate|virtiofs|rng|ipconfig)\d+)(\.|$)/,
  }),
  options: open('VM', 'Edit under Options, tags', MANUAL_CHANGE, 'Describe it, or let a rollout undo it.', {
    settings: /^(onboot|startup|ostype|boot|tablet|keyboard|hotplug|acpi|agent|smbios1|tags)(\.|$)/,
  }),
  unknown: blocking('VM', 'Any other option', MANUAL_CHANGE, 'Remove it, or accept its loss.'),
  rename: blocking('VM', 'Name', 'vm-renamed', 'Give it its name back.', OTHER_VM),
  uuid: blocking('VM', 'Another SMBIOS UUID, or another VM with its id', 'vm-uuid-changed', 'Undo it.', {
    ...FIRST,
    ...OTHER_VM,
  }),
  'clone-start': blocking('VM', 'Start a clone', CLONED, "Stop it, because it has the node's address.", FIRST),
  protect: blocking('VM', 'Protection', 'vm-protected', 'Turn it off.'),
  lock: blocking('VM', 'A task that leaves its lock', 'vm-locked', 'Wait for the task, or unlock the VM.', {
    ...FIRST,
    refusedAs: 'vm-locked',
  }),
  convert: blocking('VM', 'Convert to template', 'vm-converted', 'Clone it, and replace the node.', {
    ...FIRST,
    ...OTHER_VM,
  }),
  snapshot: blocking(
    'VM',
    'Take Snapshot',
    'vm-has-snapshots',
    'Upgrades are in place until you remove it.',
    STUCK_DISK,
  ),
  'move-data-disk': open(
    'disk',
    'Move Storage of a data disk',
    UNPROTECTED,
    '`roll` restarts the node, and gives the disk to its holder.',
  ),
  'resize-data-disk': open('disk', 'Resize of a data disk', 'data-disk-grown', 'Set its `hardware.dataDisk`.'),
  'detach-data-disk': blocking('disk', 'Detach a data disk', 'data-disk-detached', 'Attach it again.', {
    ...FIRST,
    ...STUCK_DISK,
  }),
  'detach-system-disk': blocking('disk', 'Detach the system disk', 'system-disk-detached', 'Attach it again.', FIRST),
  'remove-data-disk': blocking(
    'disk',
    'Remove or Reassign Owner of a data disk',
    'data-disk-missing',
    'Reassign it to its holder, or restore it with `restore-disk`.',
    { ...FIRST, ...STUCK_DISK },
  ),
  'unused-disk': blocking('disk', 'Leave an unused disk', 'unused-disk', 'Give it to another VM.', STUCK_DISK),
  'holder-start': harmless(
    'holder',
    'Start, Name, Clone, Backup now',
    'Its disk is not attached, so it stays as it is.',
  ),
  'holder-unprotect': open('holder', 'Protection', HOLDER, 'Turn it on again.', STUCK_DISK),
  'holder-attach': blocking('holder', 'Attach its disk', HOLDER, 'Stop it, and detach the disk.', {
    ...FIRST,
    ...STUCK_DISK,
  }),
  'holder-retag': blocking('holder', 'Tags', HOLDER, 'Give it its tags back.', STUCK_DISK),
  'holder-delete': blocking(
    'holder',
    'Remove, Restore',
    HOLDER,
    'If the disk is left, a new holder finds it.',
    STUCK_DISK,
  ),
  'holder-migrate': blocking(
    'holder',
    'Migrate, with a local disk',
    HOLDER,
    'Move only its configuration back.',
    STUCK_DISK,
  ),
  'holder-unreachable': blocking(
    'holder',
    'Leave it on a host that is off',
    HOLDER,
    'Move its configuration to the host of its node.',
    STUCK_DISK,
  ),
  'template-clone': harmless('template', 'Clone, Move Storage', 'New VMs are cloned as before.'),
  'template-unused-disk': open('template', 'Move Storage without _Delete source_', TEMPLATE, 'Remove the unused disk.'),
  'template-delete': open('template', 'Remove', TEMPLATE, '`roll` creates it again.'),
  'template-rename': blocking('template', 'Name', TEMPLATE, 'Give it its name back.'),
  'template-migrate': blocking('template', 'Migrate', TEMPLATE, 'Migrate it back.'),
  'template-disk': blocking('template', 'Detach or Remove its disk', TEMPLATE, 'Remove it. `roll` creates it again.'),
  'image-delete': harmless(
    'storage',
    'Remove an imported image',
    'Templates have their own copy. A new one downloads it again.',
  ),
  'storage-disable': blocking('storage', 'Enable, Content, Nodes', 'storage-unusable', 'Undo it.', FIRST),
  'storage-remove': blocking('storage', 'Remove', 'storage-unusable', 'Add it again with the same name.', FIRST),
  'host-reboot': harmless('host', 'Reboot, Upgrade', 'Its nodes return with it. `host drain` avoids the outage.'),
  'host-shutdown': open('host', 'Shutdown', DOWN, 'Switch it on.'),
  'host-remove': open('host', 'Remove it from the cluster', DOWN, 'Give its nodes another `host`, and run `roll`.'),
  'bridge-remove': blocking('host', 'Remove a bridge', 'bridge-missing', 'Create it again.', FIRST),
  'mapping-remove': blocking('host', 'Remove a resource mapping', 'mapping-missing', 'Create it again.', FIRST),
} satisfies Record<string, ProxmoxAction>;

export type ActionId = keyof typeof ACTIONS;

/** The action that changes this setting of a VM, like `net0.tag`. */
export function actionFor(setting: string): ActionId {
  return (Object.keys(ACTIONS) as ActionId[]).find((id) => ACTIONS[id].settings?.test(setting)) ?? 'unknown';
}
