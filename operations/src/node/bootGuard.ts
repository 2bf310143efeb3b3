import type { Settings } from '../runtime/contract/contract.js';
import { messageOf } from '../runtime/errors.js';
import { findingsAbout, type Finding } from '../runtime/findings/finding.js';
import { refusalsAbout, refuseBlockers } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { howToAccept, proxOps } from '../runtime/findings/remedy.js';
import { person } from '../runtime/findings/ways.js';
import type { Step } from '../step/step.js';
import { isAcceptedMissing, subjectOn } from '../workloads/accepted.js';
import { bootProblems, type BootProblem } from './nextBoot.js';
import { askedMachineOfStep, unlessDown } from './unlessDown.js';

const refusal = refusalsAbout('node');

const { blocker, warning } = findingsAbout('node');

/** The disks that a node boots with in this run. none: it keeps running, or gets a configuration that may be the cure. */
export type BootsWith = 'all disks' | 'data disks' | 'none';

/** What a node will meet at its next boot. It blocks only a run that would walk into it, and never the cure. */
export function nextBootFindings(
  node: string,
  problems: readonly BootProblem[],
  bootsWith: BootsWith,
  settings: Settings,
): Finding[] {
  const subject = subjectOn(node, 'boot');
  const met = problems.filter(({ onDataDisk }) => onDataDisk || bootsWith !== 'data disks');
  if (met.length === 0) return [];
  const found = met.map(({ message }) => message).join('; ');
  // A plain STATE opens only as long as Talos gets to it before it reads META.
  const isCertain = met.some(({ fatal, volume, cause }) => fatal && (volume !== 'STATE' || cause !== 'not-encrypted'));
  const outcome = met.some(({ fatal }) => fatal)
    ? `${isCertain ? 'will' : 'may'} not boot again`
    : 'will lack a volume after its next boot';
  const blocks = bootsWith !== 'none' && !isAcceptedMissing(subject, settings);
  const lines = [...cures(node, met), ...(blocks ? [`To continue anyway: ${howToAccept([subject])}`] : [])];
  return [
    (blocks ? blocker : warning)('next-boot-fails', {
      node,
      object: 'its next boot',
      message: `${node} ${outcome}: ${found}.`,
      next: person(lines.join('\n')),
    }),
  ];
}

function cures(node: string, problems: readonly BootProblem[]): string[] {
  const replace = proxOps(`roll --replace ${node}`);
  const undo = `Keep ${node} running. Undo that change of its patches, and run: ${proxOps('up')}`;
  const onDataDisk = problems.some((problem) => problem.onDataDisk);
  if (onDataDisk) return [undo];
  if (problems.some(({ needsNewDisk }) => needsNewDisk))
    return [`Only a new system disk saves ${node}. Install it again if it has no VM, and otherwise run: ${replace}`];
  return [undo, `To keep the change instead, give a node with a VM a new system disk: ${replace}`];
}

/** @param configuration see `bootProblems`. @throws Refusal if that boot would fail, or may. */
export async function refuseFailingBoot(
  step: Step,
  bootsWith: BootsWith = 'all disks',
  configuration?: string,
): Promise<void> {
  const { node, session, settings } = step;
  const subject = subjectOn(node.name, 'boot');
  if (isAcceptedMissing(subject, settings)) return;
  const read = (): Promise<BootProblem[]> => bootProblems(session.talos, node.address, configuration);
  const refuse = (error: unknown): never => {
    throw refusal('check-unanswered', {
      ...aboutNode(node.name),
      message: `${node.name} was not stopped, because Talos did not say whether it can boot again (${messageOf(error)}).`,
      remedy: `try again when its Talos API answers. To continue anyway: ${howToAccept([subject])}`,
    });
  };
  // A new VM is the cure for a machine that is down.
  const problems =
    bootsWith === 'data disks'
      ? await unlessDown(askedMachineOfStep(step), 'whether a new VM can open its data disk', read)
      : await read().catch(refuse);
  refuseBlockers(nextBootFindings(node.name, problems ?? [], bootsWith, settings));
}
