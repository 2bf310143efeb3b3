import type { Settings } from '../contract/contract.js';
import { shellWord } from '../shellWord.js';
import { type Finding, refuseBlockers } from './finding.js';
import { LOSS_CODES } from './findingCodes.js';
import { proxOps, runningCommand, withSetting } from './remedy.js';
import { person, withText } from './ways.js';

type Acceptance = Pick<Settings, 'expendableVolumes'>;

/** Whether the finding reports a loss of data, accepted or not. */
export function isLoss({ code }: Pick<Finding, 'code'>): boolean {
  return code !== undefined && Object.hasOwn(LOSS_CODES, code);
}

/**
 * Makes each loss a blocker, whatever its rule has chosen, unless `rollout.expendableVolumes` names all that is lost. The way
 * out has no edit for a script to make, because only a person may give up data.
 */
export function decideLosses(findings: readonly Finding[], { expendableVolumes = [] }: Acceptance): Finding[] {
  return findings.map((finding) => {
    if (!isLoss(finding)) return finding;
    const { lost = [], next } = finding;
    const loss: Finding = { ...finding, severity: 'blocker', effect: 'data loss' };
    if (lost.length === 0) return loss;
    const unnamed = [...new Set(lost)].filter(
      (name) => !expendableVolumes.some((pattern) => matchesName(pattern, name)),
    );
    if (unnamed.length === 0)
      return { ...loss, severity: 'warning', next: person('This is accepted by rollout.expendableVolumes.') };
    const line = howToAcceptLoss(unnamed);
    return { ...loss, lost: unnamed, next: next ? withText(next, line) : person(line) };
  });
}

/**
 * Stops a step at the losses that would block a plan.
 * @returns the other findings, among them the accepted losses. @throws PreconditionFailed.
 */
export function refuseLosses(findings: readonly Finding[], settings: Acceptance): Finding[] {
  const decided = decideLosses(findings, settings);
  refuseBlockers(decided.filter(isLoss).map(withGentlerWay));
  return decided;
}

/** A direct `pulumi up` replaces a VM that a command would keep. Any drain loses an emptyDir. */
function withGentlerWay(loss: Finding): Finding {
  if (runningCommand().name !== undefined || loss.code === 'empty-dir-data-lost') return loss;
  const gentler = `If the change is possible with the present VM, this keeps it: ${proxOps('roll')}`;
  return { ...loss, next: person([gentler, loss.next?.text ?? []].flat().join('\n')) };
}

/** `*` does not match the colon, so a pattern for claims never accepts a directory, or a name like `emptyDir:shop/db`. */
export function matchesName(pattern: string, name: string): boolean {
  const parts = pattern.replace(/\/+$/, '').split(/\*+/);
  return new RegExp(`^${parts.map(RegExp.escape).join('[^:]*')}$`).test(name);
}

function howToAcceptLoss(names: readonly string[]): string {
  const once = withSetting(shellWord(`rollout.expendableVolumes=${names.join(',')}`));
  return (
    `Only if you accept the loss of that data: ${once}\n` +
    `To accept it for every run, add to prox-ops:rollout in the stack file: ${listSetting('expendableVolumes', names)}`
  );
}

/** A list of the stack file, as one line of YAML. */
export function listSetting(key: string, values: readonly string[]): string {
  return `${key}: [${values.map((value) => `'${value.replaceAll("'", "''")}'`).join(', ')}]`;
}
