import type { Finding } from '@prox-ops/operations/runtime/finding';
import { concerns } from '@prox-ops/operations/runtime/subject';

/* Several rules may find the effects of one cause. The user gets the advice of the rule that knows it. */

/** Blockers of the preflight, with the findings of the comparison that know their cause. */
const EXPLAINED_BY: Record<string, RegExp> = {
  'vm-id-reused': /^vm-(renamed|converted|uuid-changed)$/,
  'vm-locked': /^vm-locked$/,
  'data-disk-not-transferable': /^(data-disk-(holder-changed|missing|detached)|vm-has-snapshots|unused-disk)$/,
};

/** One finding for each cause. It keeps the code of the blocker, which scripts may know. */
export function withWaysOut(byHand: Finding[], all: Finding[]): Finding[] {
  const causeOf = ({ code = '', node, ways }: Finding): Finding | undefined =>
    ways ? undefined : byHand.find((one) => one.node === node && EXPLAINED_BY[code]?.test(one.code ?? ''));
  const merged = all.flatMap((one) => causeOf(one) ?? []);
  return all.flatMap((one): Finding | [] => {
    if (merged.some((other) => one.ways && one.code === other.code && one.node === other.node && concerns(one, other)))
      return [];
    const cause = causeOf(one);
    return cause ? { ...cause, code: one.code ?? '', severity: one.severity } : one;
  });
}
