import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';

/** For the nodes of `heldNodes`. */
export function heldLines(names: string[] = []): string[] {
  if (names.length === 0) return [];
  const [node, command] = names.length === 1 ? ['it', names[0]] : ['one of them', 'NODE'];
  return [
    `The stack file holds ${named(names)} on an older release. To let ${node} follow the active release: ${proxOps(`rollback ${command} --clear`)}`,
  ];
}
