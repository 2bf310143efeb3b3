import type { Diagnosed } from '../diagnosis/cause.js';
import { causeFindings, hidesOthers, waitingChanges, type Intent } from '../diagnosis/gates.js';
import { distinctFindings, type Finding } from '../runtime/findings/finding.js';
import type { Rule } from './rule.js';

export interface RuleResult {
  rule: Rule;
  findings: Finding[];
}

/** The findings that the user sees, from those of the rules and the causes of the diagnosis. */
export function combine(results: RuleResult[], causes: Diagnosed[], intent: Intent): Finding[] {
  const overriding = blockersOf(results, 'hidesOthers');
  const ofRules = eachOnce(overriding.length > 0 ? overriding : results.flatMap(({ findings }) => findings));
  // If w1 is broken and goes first, w2 seems to have the last copy of their volume. Accepting that loss would be wrong.
  const [first] = waitingChanges(intent);
  const doubtful = blockersOf(results, 'countsCopies').filter(
    ({ node = '' }) => node !== first?.name && !intent.settings?.goneNodes?.includes(node),
  );
  const all = onlyOverridingCauses(causeFindings(causes, { ...intent, needsAllNodes: doubtful.length > 0 }, ofRules));
  const isRepairedAlone = first !== undefined && all.some(({ brokenNode }) => brokenNode === first.name);
  return all.filter((one) => !(isRepairedAlone && doubtful.includes(one))).toSorted((a, b) => rankOf(b) - rankOf(a));
}

function blockersOf(results: RuleResult[], flag: 'hidesOthers' | 'countsCopies'): Finding[] {
  return results.flatMap(({ rule, findings }) =>
    findings.filter(({ severity }) => rule[flag] && severity === 'blocker'),
  );
}

/**
 * If a VM was renamed in Proxmox, a rule sees a stranger with the node's id, and the comparison knows how to undo it. Such a
 * manual change takes the place, the code and the severity of the finding about its effect.
 */
function eachOnce(found: Finding[]): Finding[] {
  const findings = distinctFindings(found);
  const changeBehind = ({ code, node, ways }: Finding): Finding | undefined =>
    ways || code === undefined ? undefined : findings.find((one) => one.node === node && one.refusedAs === code);
  const changes = findings.map(changeBehind);
  return findings.flatMap((one, index) => {
    const change = changes[index];
    if (change && one.code) return { ...change, code: one.code, severity: one.severity };
    return changes.includes(one) ? [] : one;
  });
}

/** If the host of w1 is offline, its storage and its template seem to be gone, too. Only the host needs a repair. */
function onlyOverridingCauses(findings: Finding[]): Finding[] {
  if (!findings.some(hidesOthers)) return findings;
  // A cause of the whole cluster stays even as a warning, because its way out comes first.
  return findings.filter(
    (one) => hidesOthers(one) || (one.cause && one.cause.node === undefined && one.cause.layer !== 'storage'),
  );
}

/** People read the first lines. So blockers come first, and then the warnings about data and pods. */
function rankOf({ severity, topic }: Finding): number {
  return severity === 'blocker' ? 2 : ['pod', 'storage'].indexOf(topic);
}
