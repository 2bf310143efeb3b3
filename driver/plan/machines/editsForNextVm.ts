import type { WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { onHost, person } from '@prox-ops/operations/runtime/findings/ways';
import { SPEED_LIMITS } from '@prox-ops/operations/vmOptions/optionTable';
import type { StackConfig } from '../../../config/schema';
import { type ManualChange, unapplied } from '../drift/manualChange';
import type { Sides } from '../drift/sides';
import { compareVm, nextOptions } from './vm';

/**
 * The edits that no update gives to an existing VM. The provider does not get `vm.options`. And the engine must ignore
 * the speed of a disk without limits, because the provider always reports a difference for it (pulumi-proxmoxve #664).
 */
export function editsForNextVm(
  config: StackConfig,
  sides: Pick<Sides, 'wanted' | 'recorded' | 'live'>,
): ManualChange[] {
  const { wanted, recorded, live } = sides;
  const { options, row, mismatches = [] } = live;
  if (!options || !row || !recorded.vm || mismatches.length > 0) return [];
  const node = wanted.name;
  const next = nextOptions(config, wanted);
  const warning = (setting: string, message: string, way: WayOut): ManualChange => ({
    ...unapplied({ node, of: 'node', setting }, message, way),
    topic: 'proxmox',
  });
  const edits = compareVm(config, wanted, options, recorded.vm).filter(({ isIntended }) => isIntended);
  return edits.flatMap(({ setting, option, part = '', live: has, next: want }) => {
    if (option in (wanted.vm.options ?? {}) && want !== undefined) {
      const set = onHost('give it to this VM from its next start on', row.node, [
        'qm',
        'set',
        row.vmid,
        `--${option}`,
        want,
      ]);
      return warning(setting, `${node} gets ${option} only with its next VM.`, set);
    }
    const disk = next[option];
    if (!(part in SPEED_LIMITS) || !disk || Object.keys(disk).some((one) => one in SPEED_LIMITS)) return [];
    return warning(
      setting,
      `${node} keeps the speed limit ${setting} (${has}) until it gets a new VM, because no update lifts the last limit of a disk.`,
      person(
        `Set ${part} to a value that the disk never reaches, which restarts nothing. Or run ${proxOps(`roll --replace ${node}`)}`,
      ),
    );
  });
}
