import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';

/** For the nodes of `heldNodes`. */
export function heldLines(names: string[] = []): string[] {
  return withWayToFollow(names, `The stack file holds ${named(names)} on an older release.`);
}

/** For nodes whose `release` names the other slot. */
export function keptLines(names: string[] = []): string[] {
  return withWayToFollow(names, `The stack file keeps ${named(names)} on the inactive release.`);
}

function withWayToFollow(names: string[], fact: string): string[] {
  if (names.length === 0) return [];
  const [node, command] = names.length === 1 ? ['it', names[0]] : ['one of them', 'NODE'];
  return [`${fact} To let ${node} follow the active release: ${proxOps(`rollback ${command} --clear`)}`];
}
