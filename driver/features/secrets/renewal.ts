import type { Stack } from '@pulumi/pulumi/automation';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { planCluster } from '../../../config/plan';
import { nearExpiry } from '../../engine/expiry';
import { decryptedOutputs, forgetOutputs } from '../../engine/stackSecrets';
import { renewCertificates } from '../../engine/repairs/repairs';
import { messageOf } from '../../run/exit';
import type { Session } from '../../run/session';
import { stackConfig } from '../../stack/stackFile';
import { heldSecrets } from './held';
import { newCredentials } from './newCredentials';

/**
 * Renews client certificates that expire soon or have expired. The provider's renewal is not enough: it reaches the nodes'
 * resources only in an update of the whole stack, and a node leaves with the credentials that it has in the state.
 * A failure is only reported, because the command may be the one that repairs the cluster.
 */
export async function renewIfDue(stack: Stack, { log, signal }: Session): Promise<void> {
  const outputs = await decryptedOutputs(stack);
  if (!nearExpiry(outputs)) return;
  const notice = (message: string): void => void log.emit({ type: 'notice', subject: 'client certificates', message });
  try {
    const held = await heldSecrets(stack);
    if (!held) return;
    const addresses = planCluster(await stackConfig(stack)).controlPlanes.map(({ address }) => address);
    const renewed = await newCredentials(held.bundle, addresses);
    const old = { talosconfig: String(outputs.talosconfig), kubeconfig: String(outputs.kubeconfig) };
    await renewCertificates(stack, old, renewed, { report: log.progress, signal });
    forgetOutputs(stack);
    notice(`renewed. Update your copies: ${proxOps('kubeconfig --merge')} && ${proxOps('talosconfig --merge')}`);
  } catch (error) {
    notice(`not renewed: ${messageOf(error)}`);
  }
}
