import type { WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { onHost, withText } from '@prox-ops/operations/runtime/findings/ways';
import { named } from '@prox-ops/operations/runtime/words';
import { OPTION_KINDS, optionFamily, SYSTEM_DISK, WHOLE_VALUE } from '@prox-ops/operations/vmOptions/optionTable';
import type { VmDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import { MODEL_BEFORE_MAC, plannedOptions, usualValue } from '@prox-ops/operations/vmOptions/vmOptions';
import { FIRST_MAC } from './manualChange';
import type { Sides } from './sides';

/* The `qm set` that undoes a manual change of a VM's option. That command replaces all parts of the option. */

/** These have a volume that `qm set` does not change, or parts that are encoded. */
const NOT_SETTABLE = /^(efidisk0|tpmstate0|smbios1)\b|\.(storage|size|file|interface)$/;

/** Proxmox changes these while the VM runs, and the guest keeps its device. */
export function appliesAtOnce({ setting }: VmDifference): boolean {
  return /^net\d+\.(link_down|tag|trunks|bridge|rate|firewall)$/.test(setting);
}

/** Undefined if Proxmox cannot simply set it back. @param all that should be undone. Those of the same option are, too. */
export function settingBack(sides: Sides, difference: VmDifference, all: VmDifference[]): WayOut | undefined {
  const { row, options } = sides.live;
  const isSettable = ({ setting }: VmDifference): boolean =>
    // Another MAC address must not keep a VM from being started.
    !NOT_SETTABLE.test(setting) && (setting !== FIRST_MAC || row?.status === 'running');
  const { option, part } = difference;
  if (!row || !isSettable(difference) || (part === undefined && optionFamily(option) === 'diskN')) return undefined;
  const key = option === SYSTEM_DISK ? (options?.[option]?.['interface'] ?? '') : option;
  const own = [...new Set([difference, ...all])].filter((one) => one.option === option && isSettable(one));
  const value = part === undefined ? earlierDevice(sides, difference) : withEarlierParts(sides, key, own);
  if (value === undefined) return undefined;
  const others = own.slice(1).map(({ setting }) => setting);
  const purpose = others.length > 0 ? `undo it, and also ${named(others)}` : 'undo it';
  const way = onHost(purpose, row.node, ['qm', 'set', row.vmid, ...(value ? [`--${key}`, value] : ['--delete', key])]);
  return row.status === 'running' && !own.every(appliesAtOnce)
    ? withText(way, 'If Proxmox then shows the change as pending, reboot the VM there.')
    : way;
}

/** Empty if the VM did not have it. Of the devices that it has lost, only a NIC is fully described. */
function earlierDevice({ recorded }: Sides, { option, live }: VmDifference): string | undefined {
  if (live !== undefined) return '';
  const parts = plannedOptions(recorded.vm ?? {})[option];
  if (!parts || optionFamily(option) !== 'netN') return undefined;
  return Object.entries({ model: 'virtio', ...parts })
    .map((part) => part.join('='))
    .join(',');
}

/** Empty if nothing is left of the option. An edit of the stack file still waits for its rollout. */
function withEarlierParts({ recorded, live }: Sides, key: string, differences: VmDifference[]): string {
  const earlier = ({ option, part = '', next, isIntended }: VmDifference): string | undefined =>
    isIntended ? plannedOptions(recorded.vm ?? {})[option]?.[part] : next;
  const whole = differences.find(({ part }) => part === WHOLE_VALUE);
  if (whole) return earlier(whole) ?? '';
  const { first } = OPTION_KINDS[optionFamily(key)] ?? {};
  const changed = differences.map(({ part }) => part);
  const text = String((live.config?.[key] as string | number | undefined) ?? '');
  const isSplit = changed.includes('model') || changed.includes('macaddr');
  const kept = (isSplit ? text.replace(MODEL_BEFORE_MAC, 'model=$1,macaddr=') : text)
    .split(',')
    .filter((piece) => piece !== '' && !changed.includes(piece.includes('=') ? piece.split('=')[0] : first));
  const restored = differences.flatMap((one) => {
    const usual = usualValue(one.option, one.part ?? '');
    const value = earlier(one) ?? usual;
    return value === undefined || (value === usual && one.part !== first) ? [] : `${one.part}=${value}`;
  });
  return [...kept, ...restored].join(',');
}
