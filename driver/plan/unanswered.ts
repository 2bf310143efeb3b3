import { silenceOf } from '@prox-ops/operations/node/unlessDown';
import { findingsAbout, type Finding } from '@prox-ops/operations/runtime/finding';
import { howToAccept } from '@prox-ops/operations/runtime/remedy';
import type { StackConfig } from '../../config/schema';

const { blocker, warning } = findingsAbout('node');

/** A check of a node that is Ready got no answer, so it has not passed. @param question completes "cannot show". */
export function unanswered({ rollout }: StackConfig, node: string, question: string, found: string): Finding {
  const isAccepted = rollout.acceptMissing.includes(silenceOf(node));
  return (isAccepted ? warning : blocker)('check-unanswered', {
    node,
    object: 'machine',
    found,
    message: `The plan cannot show ${question}, because a request about ${node} has failed (${found}).`,
    remedy: isAccepted
      ? 'nothing to do: rollout.acceptMissing accepts that'
      : `try again. To continue without the answer: ${howToAccept([silenceOf(node)])}`,
  });
}

/** Such a finding says neither that its node differs, nor that it matches. */
export function isUnanswered({ code }: Finding): boolean {
  return code === 'check-unanswered';
}
