import { holderId } from '@prox-ops/operations/dataDisk/holder';
import type { WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { counted, named } from '@prox-ops/operations/runtime/words';
import type { ActionId } from './actions';
import { changeBy, type ManualChange } from './manualChange';
import type { Sides } from './sides';
import { command, inSequence, onHost } from '@prox-ops/operations/runtime/findings/ways';
import { ownUnused, recreatingHolders } from './disks';
import { settingOwnershipTag } from './tags';
import { isRecordedAsSafe } from '@prox-ops/operations/dataDisk/custody';
import { deleteVm, newVm } from '@prox-ops/operations/runtime/findings/destructive';

/** No data disk has this slot, so no holder has the id that follows from it. */
const SLOT_OF_CLONE = 32;
const LAST_SCSI = 30;

/** What was done to a VM as a whole, and no key of the stack file can describe. */
export function manualVmChanges(sides: Sides): ManualChange[] {
  const { recorded, live } = sides;
  const { row, config, snapshots = [], otherUuid, mismatches = [], owner } = live;
  if (!row) return [];
  const { vmid, node: host } = row;
  const { name: node, vmName = node, uuid } = recorded.node;
  const change = (action: ActionId, setting: string, what: string, undo: WayOut): ManualChange[] => [
    changeBy(action, { node, of: 'vm', setting }, `VM ${vmid} of ${node} ${what}.`, { undo }),
  ];
  // Proxmox locks a VM that hibernates, and its UUID must be put right before it wakes.
  const despiteLock = row.lock === 'suspended' ? ['--skiplock', 1] : [];
  const set = (purpose: string, ...words: (string | number)[]): WayOut =>
    onHost(purpose, host, ['qm', 'set', vmid, ...words, ...despiteLock]);
  if (otherUuid !== undefined) {
    const smbios = otherUuid.replace(/uuid=[^,]*|^$/, `uuid=${uuid}`);
    const what = 'has another SMBIOS UUID, so it is not changed or replaced';
    return change('uuid', 'uuid', what, set('give it its UUID back', '--smbios1', smbios));
  }
  if (live.stranger !== undefined) {
    const first = live.ifOurs === undefined ? 'Give' : `If it is the node's VM, ${live.ifOurs}. Otherwise give`;
    const text = `${first} that guest another id, by a clone or a backup.`;
    return change('uuid', 'id', `is now ${live.stranger}, so it is not touched`, { text });
  }
  if (!config) return [];
  if (mismatches.includes('template'))
    return change('convert', 'template', 'was converted to a template, which cannot start', fromTemplate(sides, host));
  const { name, lock } = config;
  // A rollout waits for a backup.
  if (lock !== undefined && !['backup', 'suspended'].includes(lock)) {
    const unlock = onHost('unlock it, once no task of it runs any more', host, ['qm', 'unlock', vmid]);
    return change('lock', 'lock', `has the lock '${lock}', so it cannot be changed`, unlock);
  }
  const found: ManualChange[] = [];
  if (mismatches.includes('other name')) {
    const what = `was renamed to ${name ?? 'no name'}, so it is not changed or replaced`;
    found.push(...change('rename', 'name', what, set('give it its name back', '--name', vmName)));
  }
  if (mismatches.includes('copy') && owner !== undefined) {
    const what =
      'has the ownership tag of another VM id, as after a restore with a new id, so it is not changed or replaced';
    found.push(
      ...change(
        'unknown',
        'ownership tag',
        what,
        settingOwnershipTag('correct that tag', host, vmid, config.tags, owner),
      ),
    );
  }
  if (Number(config.protection) === 1) {
    const what = 'is protected, so it cannot be replaced';
    found.push(...change('protect', 'protection', what, set('turn that off', '--protection', 0)));
  }
  if (snapshots.length > 0) {
    const volumes = (live.disks ?? []).flatMap(({ volume }) => volume ?? []);
    const what = `cannot be replaced, because it has ${counted(snapshots.length, 'snapshot')} of its data disk (${volumes.join(', ')}): ${named(snapshots)}`;
    const removals = snapshots.map((snapshot) => ['qm', 'delsnapshot', vmid, snapshot]);
    const undo = onHost('remove each once you no longer need to go back to it', host, ...removals);
    found.push(...change('snapshot', 'snapshots', what, undo));
  }
  return found;
}

/** Proxmox cannot undo the conversion. A full clone has the contents of all disks that are attached. */
function fromTemplate(sides: Sides, host: string): WayOut {
  const { name, vmName = name, vmId } = sides.recorded.node;
  const slots = Array.from({ length: LAST_SCSI }, (_, index) => `scsi${LAST_SCSI - index}`);
  const free = slots.filter((slot) => sides.live.config?.[slot] === undefined);
  const clone = holderId(vmId, SLOT_OF_CLONE);
  const isProtected = Number(sides.live.config?.protection) === 1;
  const commands = [
    ...(isProtected ? [['qm', 'set', vmId, '--protection', 0]] : []),
    ...ownUnused(sides).map(([, volume], index) => ['qm', 'set', vmId, `--${free[index]}`, volume]),
    ['qm', 'clone', vmId, clone, '--full', 1, '--name', vmName],
    ['qm', 'set', clone, '--onboot', 0],
  ];
  const evidence = { node: name, is: 'template' } as const;
  return inSequence(
    ...recreatingHolders(sides),
    deleteVm(`copy its disks to VM ${clone}, and free its id`, evidence, { host, vmId }, ...commands),
    ...(isRecordedAsSafe(sides.recorded.node)
      ? [command('give the node its data', 'restore-disk', name, '--from', String(clone))]
      : []),
    newVm('To give the node a new VM', [evidence]),
  );
}
