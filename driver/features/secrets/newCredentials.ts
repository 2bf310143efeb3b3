import { KubernetesUnreachable } from '@prox-ops/operations/clients/kubernetes';
import { firstAnswer } from '@prox-ops/operations/clients/session';
import { until } from '@prox-ops/operations/runtime/time/waiting';
import { ended } from '@prox-ops/operations/runtime/words';
import { Blocked, messageOf } from '../../run/exit';
import { secrets } from '../../run/secretFilter';
import { bundleText, certificateOf, type SecretsBundle } from './bundle';
import { kubeconfigClient, talosClient } from '../../engine/state/stateEntries';
import type { Credentials } from '../../engine/repairs/credentials';
import { clusterPorts } from '../../engine/access/ports';
import type { ReadableStack } from '../../engine/state/directRead';

/**
 * Creates client credentials from the same CAs and tests them: a control plane must accept the talosconfig and create a
 * kubeconfig, and the Kubernetes API must accept that. Changes nothing.
 * @param patience how long the Kubernetes API may stay unreachable, in milliseconds.
 * @throws CommandError if one of them does not work.
 */
export async function newCredentials(
  stack: ReadableStack,
  bundle: SecretsBundle,
  controlPlanes: string[],
  patience = 0,
  signal?: AbortSignal,
): Promise<Credentials> {
  const ports = clusterPorts(stack);
  const talosconfig = await newTalosconfig(stack, bundle);
  const talos = ports.talos(talosconfig);
  const kubeconfig = await firstAnswer(controlPlanes, (address) => talos.kubeconfig(address)).catch(
    (error: unknown) => {
      throw new Blocked(ended(`No control plane accepts the new talosconfig: ${messageOf(error)}`));
    },
  );
  secrets.addDocument(kubeconfig);
  assertSignedBy(bundle.certs.k8s.crt, kubeconfigClient(kubeconfig).client.clientCertificate, 'kubeconfig');
  const client = ports.kubernetes(kubeconfig, 0);
  const refuse = (why: string): never => {
    throw new Blocked(ended(`The Kubernetes API does not accept the new kubeconfig: ${why}`));
  };
  await until({
    clock: ports.clock,
    timeout: patience,
    signal,
    every: 2_000,
    look: () =>
      client.list('/api/v1/nodes').then(
        () => ({ done: true }),
        (error: unknown) =>
          error instanceof KubernetesUnreachable ? { waiting: error.message } : refuse(messageOf(error)),
      ),
    onTimeout: ({ waiting }) => refuse(waiting),
  });
  return { talosconfig, kubeconfig };
}

/** It has no endpoints. */
export async function newTalosconfig(stack: ReadableStack, bundle: SecretsBundle): Promise<string> {
  const talosconfig = await clusterPorts(stack).talos('').clientOf(bundleText(bundle));
  secrets.addDocument(talosconfig);
  assertSignedBy(bundle.certs.os.crt, talosClient(talosconfig).clientCertificate, 'talosconfig');
  return talosconfig;
}

/** A certificate from another CA would belong to another cluster. */
function assertSignedBy(ca: string, certificate: string, what: string): void {
  if (certificateOf(certificate).verify(certificateOf(ca).publicKey)) return;
  throw new Blocked(`The new ${what} was signed by the CA of another cluster.`);
}
