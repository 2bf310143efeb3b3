import { KubernetesError, KubernetesUnreachable } from '../clients/kubernetes.js';
import { ProxmoxError } from '../clients/proxmox/client.js';
import { TalosError } from '../clients/talos.js';
import { LeaseLost, messageOf } from '../runtime/errors.js';
import { type StepError, Refusal, refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { LinstorError } from '../systems/linstor/client/index.js';
import type { Step } from './step.js';
import { type NextAction, proxOps, runningCommand } from '../runtime/findings/remedy.js';
import { fromData, type StepErrorData } from '../runtime/findings/throughEngine.js';
import { ended } from '../runtime/words.js';

/**
 * Describes any error of a step. Secrets are redacted.
 * @param state after the undo. @param usual the remedy, if the error has none.
 */
export function stepError(step: Step, error: unknown, state: string, usual: NextAction): StepError {
  const { ctx, node } = step;
  const name = ctx.host === undefined ? ctx.command : 'host drain';
  const command = { ...runningCommand(step.deps.env), ...(name && { name }) };
  // A step uses the API token of the last update.
  if (error instanceof ProxmoxError && error.status === 401)
    usual = { ...usual, fix: `store the current API token: ${proxOps('up', command)}` };
  const { findings, afterwards } = refusalIn(error, node.name).orAdvising(usual);
  const clean = (_key: string, value: unknown): unknown => (typeof value === 'string' ? step.redact(value) : value);
  const data: StepErrorData = { node: node.name, step: step.name, findings, afterwards, state, command };
  return fromData(JSON.parse(JSON.stringify(data), clean) as StepErrorData);
}

/** A request that has failed is a finding, too. */
function refusalIn(error: unknown, node: string): Refusal {
  if (error instanceof Refusal) return error;
  const details = { ...aboutNode(node), message: sentenceOf(error) };
  if (error instanceof LeaseLost) return refusalsAbout('lock')('lease-held', details);
  const isUnanswered =
    error instanceof KubernetesUnreachable || (error instanceof ProxmoxError && error.status === undefined);
  return isUnanswered
    ? refusalsAbout('reachability')('unreachable', details)
    : refusalsAbout('node')('step-failed', details);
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
