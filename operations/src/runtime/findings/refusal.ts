import { omit } from 'es-toolkit/object/omit';
import { messageOf } from '../errors.js';
import { ended, sentence, withNext } from '../words.js';
import { type Finding, type FindingDetails, firstMessages, type WayOut } from './finding.js';
import type { BlockerCode } from './findingCodes.js';
import { type Afterwards, FIX, type NextAction, remedyText, runningCommand } from './remedy.js';
import { person } from './ways.js';

/** The most findings that a person reads in one error. JSON has all. */
const SHOWN = 8;

/** An action has stopped because of these findings. The step around it undoes its own writes, and throws a StepError. */
export class Refusal extends Error {
  /** What happened and why, without advice. */
  readonly reason: string;
  /** What to do, in words for the running command. Undefined: the step's usual advice. */
  readonly advice: string | undefined;

  /** @param afterwards how the run continues after the ways out of the findings. Absent: these say everything. */
  constructor(
    readonly findings: readonly Finding[],
    readonly afterwards?: Afterwards,
  ) {
    const messages = findings.map(({ message }) => message);
    super(firstMessages(messages, SHOWN).join(' '));
    this.name = 'Refusal';
    this.reason = this.message;
    this.advice = this.adviceFor();
  }

  adviceFor(command = runningCommand(), node?: string): string | undefined {
    const fix = [...new Set(this.findings.flatMap(({ next }) => next?.text ?? []))].slice(0, SHOWN).join('\n');
    return this.afterwards ? remedyText({ ...this.afterwards, fix }, command, node) : fix || undefined;
  }

  /** For a refusal that no step wraps: its message then has the advice, too. */
  spelledOut(): this {
    this.message = withNext(this.reason, this.advice);
    return this;
  }

  /** This refusal if it has advice, and otherwise its findings with that remedy. */
  orAdvising(remedy: Remedy): Refusal {
    return this.advice === undefined ? new Refusal(...advised(this.findings, remedy)) : this;
  }
}

/** A way out that says everything, or a fix and how the run continues. Text is shown as it is, whichever command runs. */
export type Remedy = string | WayOut | NextAction<string | WayOut>;

/** Gives the findings their way out. What remains of the remedy is about the run. */
export function advised(findings: readonly Finding[], remedy?: Remedy): ConstructorParameters<typeof Refusal> {
  const [fix, afterwards] =
    typeof remedy === 'object' && !('text' in remedy) ? [remedy.fix, omit(remedy, ['fix'])] : [remedy];
  const next = fix && (typeof fix === 'string' ? person(fix) : fix);
  return [findings.map((finding) => (next ? { ...finding, next } : finding)), afterwards];
}

/** Without `remedy`, the step gives its usual advice. */
export type RefusalDetails = Omit<FindingDetails, 'next'> & { remedy?: Remedy | undefined };

/** A function that makes a refusal with one finding of this topic. */
export function refusalsAbout(topic: Finding['topic']): (code: BlockerCode, details: RefusalDetails) => Refusal {
  return (code, { remedy, ...details }) =>
    new Refusal(...advised([{ code, severity: 'blocker', topic, ...details }], remedy));
}

/** Stops a step at what blocks a plan. @throws Refusal if there are blockers. */
export function refuseBlockers(findings: readonly Finding[], afterwards?: Afterwards): void {
  const blockers = findings.filter(({ severity }) => severity === 'blocker');
  if (blockers.length > 0) throw new Refusal(blockers, afterwards);
}

/** The findings of anything thrown. An error that rewords a refusal passes them on in its own field `findings`. */
export function findingsOf(error: unknown): readonly Finding[] {
  return error instanceof Error && 'findings' in error ? (error.findings as readonly Finding[]) : [];
}

/** The text of anything thrown, with the advice of a refusal. */
export function withRemedy(error: unknown): string {
  return error instanceof Refusal ? withNext(error.reason, error.advice) : messageOf(error);
}

/** What it means for a node that a step has stopped, by the name of the step. */
function consequence(node: string, step: string): string {
  const byStep: Record<string, string> = {
    preflight: `The change of ${node} cannot begin.`,
    drain: `${node} could not be drained.`,
    evacuate: `The LINSTOR replicas of ${node} could not be moved.`,
    'etcd leave': `${node} could not leave etcd.`,
    'last check': `${node} did not pass the last check before its machine is deleted.`,
    join: `${node} could not join the cluster.`,
    'etcd restore': `etcd could not be restored on ${node}.`,
    // This step waits for etcd, and then for the API server. Each wait names itself.
    'etcd join': `${node} does not work as a control plane.`,
    restore: `The storage of ${node} did not come back.`,
    uncordon: `${node} could not be uncordoned.`,
    health: `The health checks for ${node} did not pass.`,
    remove: `${node} could not be removed from the cluster.`,
    orphan: `${node} could not be removed from the cluster.`,
    taints: `The taints of ${node} could not be changed.`,
    pull: `${node} could not download its new image.`,
    reboot: `${node} could not be rebooted.`,
    shutdown: `${node} could not be shut down.`,
    start: `${node} could not be started.`,
    'roll back': `${node} could not be rolled back.`,
    'take back': `${node} could not get its previous settings back.`,
  };
  return byStep[step] ?? `The change of ${node} has stopped.`;
}

/** The refusal that has stopped a step, with the state in which that leaves the node. */
export class StepError extends Error {
  /** The message without state and advice. */
  readonly reason: string;
  readonly advice: string;

  constructor(
    readonly node: string,
    readonly step: string,
    readonly refusal: Refusal,
    readonly state: string,
    readonly command = runningCommand(),
  ) {
    super();
    this.name = 'StepError';
    this.reason = `${consequence(node, step)} ${ended(refusal.reason)}`;
    this.advice = refusal.adviceFor(command, node) ?? remedyText({ fix: FIX }, command, node);
    this.message = withNext(`${this.reason} ${sentence(state)}`, this.advice);
  }

  /** Each has a node and a way out. */
  get findings(): Finding[] {
    return this.refusal.findings.map((finding) => ({ node: this.node, next: person(FIX), ...finding }));
  }

  /** The same error with another continuation, for a caller that knows what has happened since. */
  with(change: Afterwards): StepError {
    const { findings, afterwards } = this.refusal;
    const refusal = new Refusal(findings, afterwards && { ...afterwards, ...change });
    return new StepError(this.node, this.step, refusal, this.state, this.command);
  }
}
