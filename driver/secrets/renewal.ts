import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../config/plan';
import type { Deployment } from '../engine/deployment';
import { nearExpiry } from '../engine/expiry';
import { decryptedOutputs, forgetOutputs } from '../engine/stackSecrets';
import { changeState } from '../engine/stateChange';
import { kubeconfigClient, talosClient } from '../engine/stateEntries';
import { messageOf } from '../run/exit';
import type { Session } from '../run/session';
import { stackConfig } from '../stack/stackFile';
import { heldSecrets } from './held';
import { newCredentials } from './newCredentials';
import type { Credentials } from './stateCredentials';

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
    await changeState(stack, { report: log.progress, signal }, (state) => withRenewed(state, old, renewed));
    forgetOutputs(stack);
    notice('renewed. Update your copies: prox-ops kubeconfig --merge, prox-ops talosconfig --merge');
  } catch (error) {
    notice(`not renewed: ${messageOf(error)}`);
  }
}

/**
 * The decrypted state with other client certificates and keys in every resource and output, so that no update is left to
 * do. They are in base64, which is the same text in YAML and in nested JSON.
 */
export function withRenewed(state: Deployment, old: Credentials, renewed: Credentials): Deployment {
  const next = partsOf(renewed);
  const text = partsOf(old).reduce(
    (all, part, index) => all.replaceAll(part, next[index] ?? part),
    JSON.stringify(state),
  );
  return JSON.parse(text) as Deployment;
}

function partsOf({ talosconfig, kubeconfig }: Credentials): string[] {
  const clients = [talosClient(talosconfig), kubeconfigClient(kubeconfig).client];
  const parts = clients.flatMap(({ clientCertificate, clientKey }) => [clientCertificate, clientKey]);
  if (parts.every((part) => /^[A-Za-z0-9+/=]{64,}$/.test(part))) return parts;
  throw new Error('expected client certificates and keys in base64, found another form');
}
