import { KubernetesUnreachable } from '../clients/kubernetes.js';
import { ProxmoxError } from '../clients/proxmox/client.js';
import { TalosError } from '../clients/talos.js';
import { messageOf, PreconditionFailed } from '../runtime/errors.js';
import { LinstorError } from '../clients/linstor/client.js';
import { StepError } from '../runtime/contract.js';
import type { Step } from './step.js';

/**
 * Describes any error of a step: what was expected, what was found, and the next command. Secrets are redacted.
 * @param state after the undo.
 * @param usual the next command, if the error names none.
 */
export function stepError(step: Step, error: unknown, state: string, usual: string): StepError {
  const stop = error instanceof PreconditionFailed ? error : undefined;
  // A step uses the API token of the last update.
  const isOldToken = error instanceof ProxmoxError && error.status === 401;
  const details = {
    expected: stop?.expected ?? expectedOf(error),
    found: stop?.found ?? messageOf(error),
    state,
    next: stop?.next ?? (isOldToken ? `npx prox-ops up, which stores the current API token; then ${usual}` : usual),
  };
  if (step.ctx.host !== undefined) details.next = nextForHost(details.next);
  const clean = Object.entries(details).map(([key, text]) => [key, step.redact(text)]);
  return new StepError(step.node.name, step.name, Object.fromEntries(clean) as typeof details);
}

/** The advice for a node whose new release may be at fault. */
export function orRollBack(node: string): string {
  return `; or npx prox-ops rollback ${node}, which gives it the previous release`;
}

/** The steps name the commands of a rollout, which are all refused while a host is drained. */
function nextForHost(next: string): string {
  return next
    .replace(/; (or )?npx prox-ops (abort|rollback)[^.;]*/g, '')
    .replace(/(npx )?prox-ops roll(?= --set)/g, 'the same command with')
    .replace(/(?<=[Tt]hen )(npx )?prox-ops roll(?! --|back| \()/g, 'run the same command again');
}

function expectedOf(error: unknown): string {
  if (error instanceof KubernetesUnreachable) return 'an answer from the Kubernetes API';
  if (error instanceof ProxmoxError) return 'an answer from Proxmox';
  if (error instanceof TalosError) return 'an answer from the Talos API';
  if (error instanceof LinstorError) return 'LINSTOR to accept the request';
  return 'the step to finish';
}
