import { type Check, symptom, verdict } from '@prox-ops/operations/cluster/check';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { counted } from '@prox-ops/operations/runtime/words';
import type { ReadableStack } from '../../engine/directRead';
import { editLines, handFindings, unreadText } from '../../plan/drift/findings';
import { stackStatus } from '../../plan/stackStatus';

/** What `status` shows, as a check. */
export function stackFileCheck(stack: ReadableStack): Check {
  return {
    id: 'stack-file',
    describe: 'every node has the release, machine configuration, host and hardware of the stack file, and runs',
    how: 'the stack file, the state, the machines and their VMs',
    run: async () => {
      const { nodes, drifts, unread } = await stackStatus(stack);
      const problems = [
        ...editLines(drifts).map((line) => symptom(line, `${line}. To apply that: ${proxOps('roll')}`)),
        ...handFindings(drifts).map(({ node, object, message, advice }) =>
          symptom(`${node}: ${object}`, `${message}\n${advice}`),
        ),
        ...(unread.length > 0 ? [symptom(`not compared: ${unread.join(', ')}`, unreadText(unread))] : []),
      ];
      return verdict(problems, 'no difference', `${counted(nodes.length, 'node')} as in the stack file`);
    },
  };
}
