import { KubernetesError, KubernetesUnreachable } from '../clients/kubernetes.js';
import { ProxmoxError } from '../clients/proxmox/client.js';
import { TalosError } from '../clients/talos.js';
import { messageOf, PreconditionFailed, StepError } from '../runtime/errors.js';
import { LinstorError } from '../systems/linstor/client/client.js';
import type { Step } from './step.js';
import { type NextAction, proxOps, runningCommand } from '../runtime/findings/remedy.js';
import { ended } from '../runtime/words.js';

/**
 * Describes any error of a step. Secrets are redacted.
 * @param state after the undo. @param usual the remedy, if the error has none.
 */
export function stepError(step: Step, error: unknown, state: string, usual: NextAction): StepError {
  const stop = error instanceof PreconditionFailed ? error : undefined;
  const { ctx, node } = step;
  const name = ctx.host === undefined ? ctx.command : 'host drain';
  const command = { ...runningCommand(step.deps.env), ...(name && { name }) };
  // A step uses the API token of the last update.
  if (error instanceof ProxmoxError && error.status === 401)
    usual = { ...usual, fix: `store the current API token: ${proxOps('up', command)}` };
  const { expected = expectedOf(error), found = messageOf(error), remedy: next = usual } = stop ?? {};
  const message = stop?.reason ?? sentenceOf(error);
  const clean = (_key: string, value: unknown): unknown => (typeof value === 'string' ? step.redact(value) : value);
  const facts = JSON.parse(JSON.stringify({ expected, found, message, state, next }), clean) as StepError['facts'];
  return new StepError(node.name, step.name, facts, command);
}

const DATA = '\nprox-ops-error ';

/** The engine passes on only the message of an error. For the driver, its last line has the error as JSON. */
export function messageWithData({ message, node, step, facts, command }: StepError): string {
  return command.name === undefined ? message : message + DATA + JSON.stringify([node, step, facts, command]);
}

/** The reverse, for any error message of the engine. */
export function splitData(text: string): { message: string; stopped?: StepError } {
  const [message = '', data = ''] = text.split(DATA);
  try {
    return { message, stopped: new StepError(...(JSON.parse(data) as ConstructorParameters<typeof StepError>)) };
  } catch {
    return { message };
  }
}

/** Clients name only the request and its answer. */
function sentenceOf(error: unknown): string {
  const text = messageOf(error);
  if (error instanceof KubernetesUnreachable) return `The Kubernetes API did not answer (${text}).`;
  if (error instanceof KubernetesError) return `Kubernetes refused a request (${text}).`;
  if (error instanceof ProxmoxError && error.status !== undefined) return `A request was refused (${text}).`;
  if (error instanceof TalosError) return `A request to Talos failed (${text}).`;
  if (error instanceof LinstorError) return `LINSTOR refused a request (${text}).`;
  return ended(text);
}

function expectedOf(error: unknown): string {
  if (error instanceof KubernetesUnreachable) return 'an answer from the Kubernetes API';
  if (error instanceof ProxmoxError) return 'an answer from Proxmox';
  if (error instanceof TalosError) return 'an answer from the Talos API';
  if (error instanceof LinstorError) return 'LINSTOR to accept the request';
  return 'the step to finish';
}
