import { unreachableNodeSubject } from '@prox-ops/operations/node/unlessDown';
import { findingsAbout, type Finding } from '@prox-ops/operations/runtime/findings/finding';
import { howToAccept } from '@prox-ops/operations/runtime/findings/remedy';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import type { StackConfig } from '../../config/schema';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { blocks } from '@prox-ops/operations/diagnosis/gates';

const { blocker, warning } = findingsAbout('node');

/**
 * A check of a node that is Ready got no answer, so it has not passed. Empty if that follows from a cause whose blocker no
 * waiver gets past. @param question completes "cannot show".
 */
export function unanswered(
  { config, causes = [] }: { config: StackConfig; causes?: Diagnosed[] | undefined },
  node: string,
  question: string,
  found: string,
  isChanged = true,
): Finding[] {
  const isAccepted = config.rollout.acceptMissing.includes(unreachableNodeSubject(node));
  const isBlocker = isChanged && !isAccepted;
  const explains = (cause: Diagnosed): boolean =>
    blocks(cause, { command: 'roll', changes: [{ name: node, needs: ['host'] }] }) &&
    (cause.node === node || (cause.node === undefined && !isBlocker));
  if (causes.some(explains)) return [];
  const next = person(
    isAccepted
      ? 'Nothing to do: rollout.acceptMissing accepts that.'
      : isChanged
        ? `Try again. To continue without the answer: ${howToAccept([unreachableNodeSubject(node)])}`
        : `Plan again later to compare ${node}. This run does not change it.`,
  );
  const message = `The plan cannot show ${question}, because a request about ${node} has failed (${found}).`;
  return [(isBlocker ? blocker : warning)('check-unanswered', { node, object: 'machine', found, message, next })];
}

/** Such a finding says neither that its node differs, nor that it matches. */
export function isUnanswered({ code }: Finding): boolean {
  return code === 'check-unanswered';
}
