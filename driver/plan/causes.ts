import type { Finding } from '@prox-ops/operations/runtime/finding';
import { isUnanswered } from './unanswered';

/* Several rules may find the effects of one cause. The user gets the advice of the rule that knows it. */

/** Leaves out the checks without an answer whose cause has its own blocker. Their waiver would not get past that. */
export function withoutNeedlessWaivers(all: Finding[]): Finding[] {
  const causes = all.filter(({ severity }) => severity === 'blocker');
  const isExplained = ({ node, severity }: Finding): boolean =>
    causes.some((cause) =>
      cause.code === 'unreachable' ? severity === 'warning' : cause.code === 'host-unavailable' && cause.node === node,
    );
  return all.filter((one) => !isUnanswered(one) || !isExplained(one));
}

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
    if (
      merged.some(
        ({ code, node, object }) => one.ways && one.code === code && one.node === node && one.object === object,
      )
    )
      return [];
    const cause = causeOf(one);
    return cause ? { ...cause, code: one.code ?? '', severity: one.severity } : one;
  });
}

/** A node whose host is offline, or whose VM is paused, must be put right in Proxmox. */
export function withAdviceOfProxmox(byHand: Finding[], all: Finding[]): Finding[] {
  const causes = byHand.filter(({ code, ways }) => code === 'vm-down' && ways?.undo.command?.[0] !== 'prox-ops');
  return all.map((one) => {
    const advice = causes.find(({ node }) => node === one.brokenNode)?.ways?.undo.text;
    return advice === undefined ? one : { ...one, advice, remedy: advice };
  });
}
