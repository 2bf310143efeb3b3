import type { ConfirmedDeletions } from '@prox-ops/operations/runtime/contract/consent';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { LOST_STATE } from '@prox-ops/operations/runtime/findings/runbooks';
import { Blocked, StoppedBeforeChange } from '../../run/exit';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import type { VmOfState } from './machines';

/**
 * The deletions that the user confirms in a teardown: the VMs of its table, with all that they hold.
 * @param named the values of `--lose-vm`: names or ids.
 * @throws Blocked for a VM with other CAs that the user has not named.
 */
export function confirmedDeletionsInTeardown(machines: VmOfState[], named: string[] = []): ConfirmedDeletions {
  const words = named.flatMap((list) => list.split(',')).map((word) => word.trim());
  const isNamedBy = ({ name, vmId }: VmOfState, word: string): boolean => [name, String(vmId)].includes(word);
  const unknown = words.find((word) => !machines.some((machine) => isNamedBy(machine, word)));
  if (unknown !== undefined)
    throw new StoppedBeforeChange(`--lose-vm: expected the name or id of a VM of this stack, found '${unknown}'.`);
  const deleted = machines.filter(({ found }) => found === 'ours');
  const others = deleted.filter(({ hasOtherCas }) => hasOtherCas);
  if (others.some((machine) => !words.some((word) => isNamedBy(machine, word))))
    throw new Blocked(
      [
        'These VMs may belong to another cluster:',
        ...others.map(({ vmId, name, evidence }) => `  VM ${vmId} (${name}): ${evidence}`),
        `If this state is old or belongs to another build, see ${LOST_STATE}`,
        `If you have rotated the CAs, and want to lose these VMs: ${proxOps(`destroy --lose-vm ${shellWord(others.map(({ name }) => name).join(','))}`)}`,
      ].join('\n'),
    );
  return Object.fromEntries(
    deleted.map(({ vmId, isUntagged, hasOtherCas }) => [
      vmId,
      { holds: 'data', ...(isUntagged && { unmarked: true }), ...(hasOtherCas && { otherAuthorities: true }) },
    ]),
  );
}
