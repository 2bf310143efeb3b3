import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { say } from '../../../tools/print';
import { confirmed, secretFrom } from '../ask';
import { Blocked, ExitCode } from '../../run/exit';
import { inSession, reconcileFirst } from '../inSession';
import { agesOf, rotationText } from '../../features/secrets/ages';
import { checkToken, tokenName } from '../../features/secrets/proxmoxToken';
import { refusePendingChanges, rotateClientCredentials, wasInterrupted } from '../../features/secrets/rotate';
import { openWithConfig, type RunOptions } from './options';
import { requireSecrets } from './secrets';

export interface RotateOptions extends RunOptions {
  /** File with a new Proxmox API token; `-`: standard input. */
  proxmoxToken?: string;
}

/** `prox-ops secrets rotate`: renews the client certificates or the Proxmox token. Restarts no machine. */
export async function secretsRotateCommand(options: RotateOptions): Promise<ExitCode> {
  const { project, stack, config } = await openWithConfig(options);
  const held = await requireSecrets(stack);
  if (held.kubeconfigCertificate === undefined)
    throw new Blocked(
      `There is nothing to renew, because the stack has no kubeconfig yet. To finish the cluster: ${proxOps('up')}`,
    );
  const file = options.proxmoxToken;
  const token =
    file === undefined
      ? undefined
      : await checkToken(stack, config.proxmox.endpoint, secretFrom(file, '--proxmox-token'));
  const { name } = config.cluster;
  const what = ['the client certificates in talosconfig and kubeconfig', ...(token ? ['the Proxmox API token'] : [])];
  if (!(await confirmed(`Rotate ${what.join(' and ')} of ${name}?`, name, options.yes))) return ExitCode.interrupted;
  return inSession({ project, stack, command: 'secrets rotate', options: redacted(options) }, async (session) => {
    await reconcileFirst(stack, session, options.yes);
    const interrupted = await wasInterrupted(stack);
    await refusePendingChanges(stack, interrupted);
    await rotateClientCredentials({ stack, config, held, token }, interrupted, session);
    const after = await requireSecrets(stack);
    const former = token && token.from !== token.to ? tokenName(token.from) : undefined;
    const now = new Date();
    const { table, facts } = rotationText(agesOf(held, now), agesOf(after, now), former);
    for (const fact of facts) session.log.progress(fact);
    if (options.json !== true) await session.aside(() => Promise.resolve(say(table)));
    return ExitCode.ok;
  });
}

/** The event log records the options. It must not show where the token is. */
function redacted({ proxmoxToken, ...rest }: RotateOptions): RotateOptions {
  return { ...rest, ...(proxmoxToken !== undefined && { proxmoxToken: 'given' }) };
}
