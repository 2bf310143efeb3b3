import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { counted } from '@prox-ops/operations/runtime/words';
import { missingOfSnapshot } from '@prox-ops/operations/etcd/afterSnapshotRestore';
import { messageOf } from '../../run/exit';
import { kubeconfigClient, talosClient } from '../../engine/state/stateEntries';
import { clusterPorts } from '../../engine/access/ports';
import { planCluster } from '../../../config/plan';
import type { RunSession } from '../../run/session';
import type { ChosenSnapshot } from './snapshot';
import type { RebuildOptions } from './options';
import type { OldAccess } from './record';

/** The result of one check that the rebuilt cluster has the old identity. */
interface IdentityCheck {
  what: string;
  ok: boolean;
  found: string;
}

/** Checks that a rebuilt cluster has the old CAs and endpoint, and accepts the old credentials. Logs each result. */
export async function checkIdentity(
  { stack, config, held: { bundle }, snapshot }: RebuildOptions,
  now: ClusterAccess,
  old: OldAccess,
  { log }: RunSession,
): Promise<boolean> {
  const { endpoint, first } = planCluster(config);
  const { kubernetes, talos } = clusterPorts(stack);
  const { kubeconfig, talosconfig } = old;
  const { host, caCertificate } = kubeconfigClient(now.kubeconfig).client;
  const checks = [
    compared('Kubernetes CA', caCertificate, bundle.certs.k8s.crt),
    compared('Talos CA', talosClient(now.talosconfig).caCertificate, bundle.certs.os.crt),
    { what: 'endpoint', ok: host === endpoint, found: host },
  ];
  if (kubeconfig !== undefined) checks.push(await attempt('old kubeconfig', () => countNodes(kubernetes(kubeconfig))));
  if (talosconfig !== undefined)
    checks.push(await attempt('old talosconfig', () => talos(talosconfig).version(first.address)));
  if (snapshot) checks.push(await checkRestored(kubernetes(now.kubeconfig), snapshot));
  for (const { what, ok, found } of checks)
    log.emit({ type: ok ? 'progress' : 'notice', subject: 'identity', message: `${what}: ${found}` });
  for (const missing of ['kubeconfig', 'talosconfig'] as const)
    if (old[missing] === undefined) log.progress(`the old ${missing} is not available, so it was not tested`);
  return checks.every(({ ok }) => ok);
}

/** Compares two certificates. The result does not repeat them. */
function compared(what: string, found: string | undefined, expected: string): IdentityCheck {
  const ok = found?.trim() === expected.trim();
  return { what, ok, found: ok ? 'matches the secrets' : 'differs from the secrets' };
}

async function countNodes(kubernetes: Kubernetes): Promise<string> {
  const nodes = await kubernetes.list('/api/v1/nodes');
  return counted(nodes?.length ?? 0, 'node');
}

async function attempt(what: string, use: () => Promise<string>): Promise<IdentityCheck> {
  try {
    return { what, ok: true, found: `works: ${await use()}` };
  } catch (error) {
    return { what, ok: false, found: messageOf(error) };
  }
}

/** Checks that objects of the snapshot exist again. */
async function checkRestored(kubernetes: Kubernetes, { contents }: ChosenSnapshot): Promise<IdentityCheck> {
  const missing = await missingOfSnapshot(kubernetes, contents);
  if (missing.length > 0) return { what: 'snapshot', ok: false, found: `missing: ${missing.join(', ')}` };
  const found = `restored: kube-system has its old UID, and all ${contents.namespaces.length} namespaces exist`;
  return { what: 'snapshot', ok: true, found };
}
