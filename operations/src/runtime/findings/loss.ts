import type { Settings } from '../contract/contract.js';
import { named } from '../words.js';
import type { Finding } from './finding.js';
import { refuseBlockers } from './refusal.js';
import { LOSS_CODES } from './findingCodes.js';
import { covers, entriesNamed, isBound } from './lossNames.js';
import { proxOps, runningCommand, withEntries } from './remedy.js';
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
  const unnamedIn = ({ lost = [] }: Finding): string[] =>
    [...new Set(lost)].filter((name) => !expendableVolumes.some((entry) => covers(entry, name)));
  const lines = Map.groupBy(findings.filter(isLoss), lineOf);
  return findings.map((finding) => {
    if (!isLoss(finding)) return finding;
    const { lost = [], next } = finding;
    const loss: Finding = { ...finding, severity: 'blocker', effect: 'data loss' };
    if (lost.length === 0) return loss;
    const unnamed = unnamedIn(finding);
    if (unnamed.length === 0)
      return { ...loss, severity: 'warning', next: person('This is accepted by rollout.expendableVolumes.') };
    const names = [...new Set(lines.get(lineOf(finding))?.flatMap(unnamedIn))];
    const line = howToAcceptLoss(names, expendableVolumes);
    return { ...loss, lost: unnamed, next: next ? withText(next, line) : person(line) };
  });
}

/** One line accepts all emptyDirs, or one directory on all nodes. No line adds a volume to the loss of something else. */
function lineOf({ code, object }: Finding): string {
  return code === 'empty-dir-data-lost' ? code : `${code} ${object}`;
}

/**
 * Stops a step at the losses that would block a plan.
 * @returns the other findings, among them the accepted losses. @throws Refusal.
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

/** @param entries those of `rollout.expendableVolumes`, of which none accepts these names. */
export function howToAcceptLoss(names: readonly string[], entries: readonly string[]): string {
  const sameName = names.flatMap((name) => entriesNamed(name, entries));
  // The line takes the place of the one that the stack file has.
  const kept = entries.filter((entry) => isBound(entry) || !sameName.includes(entry));
  const verb = entries.length === 0 ? 'add to' : 'set in';
  return [
    ...whyNotAccepted(sameName),
    `Only if you accept the loss of that data: ${withEntries('rollout.expendableVolumes', names)}`,
    `Or ${verb} prox-ops:rollout in the stack file: ${listSetting('expendableVolumes', [...kept, ...names])}`,
  ].join('\n');
}

function whyNotAccepted(sameName: readonly string[]): string[] {
  const unbound = [...new Set(sameName)].filter((entry) => !isBound(entry));
  if (unbound.length > 0)
    return [
      `Remove ${named(unbound)} from rollout.expendableVolumes. A name without an id accepts no loss, because it may be meant for earlier data.`,
    ];
  return sameName.length > 0 ? ['rollout.expendableVolumes has this name, but with the id of other data.'] : [];
}

/** A list of the stack file, as one line of YAML. */
export function listSetting(key: string, values: readonly string[]): string {
  return `${key}: [${values.map((value) => `'${value.replaceAll("'", "''")}'`).join(', ')}]`;
}
