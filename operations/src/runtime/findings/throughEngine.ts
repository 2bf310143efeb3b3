import type { Environment } from '../contract/runContext.js';
import { orUndefined } from '../errors.js';
import { runningCommand } from './remedy.js';
import { StepError, Refusal, withRemedy, findingsOf } from './refusal.js';
import type { Finding } from './finding.js';

export type StepErrorData = Pick<StepError, 'node' | 'step' | 'state' | 'command'> &
  Pick<Refusal, 'findings' | 'afterwards'>;

export function fromData({ node, step, findings, afterwards, state, command }: StepErrorData): StepError {
  return new StepError(node, step, new Refusal(findings, afterwards), state, command);
}

const DATA = '\nprox-ops-error ';

/** What the driver learns of an error that was thrown in a provider or a hook. */
interface ErrorData {
  findings: readonly Finding[];
  stopped?: StepErrorData;
}

/**
 * The engine passes on only the message of an error. For the driver, its last line has the findings as JSON. A direct
 * `pulumi up` gets only the sentences.
 */
function messageWithData(error: Error, env?: Environment): string {
  const [message, findings] = [withRemedy(error), findingsOf(error)];
  const { name } = error instanceof StepError ? error.command : runningCommand(env);
  if (name === undefined || findings.length === 0) return message;
  const data: ErrorData = { findings, ...(error instanceof StepError && { stopped: toData(error) }) };
  return message + DATA + JSON.stringify(data);
}

function toData({ node, step, refusal: { findings, afterwards }, state, command }: StepError): StepErrorData {
  return { node, step, findings, afterwards, state, command };
}

/** The reverse, for any error message of the engine. */
export function splitData(text: string): { message: string; findings: readonly Finding[]; stopped?: StepError } {
  const [message = '', data = ''] = text.split(DATA);
  const { findings = [], stopped } = orUndefined(() => JSON.parse(data) as ErrorData) ?? {};
  return { message, findings, ...(stopped && { stopped: fromData(stopped) }) };
}

/** Gives an error with findings the message that the engine should pass on. */
export function prepareForEngine(error: unknown, env?: Environment): void {
  if (error instanceof Error && findingsOf(error).length > 0) error.message = messageWithData(error, env);
}
