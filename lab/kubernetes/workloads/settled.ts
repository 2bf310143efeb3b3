import type { KubernetesObject, ListWatch, V1DaemonSet, V1Deployment, V1StatefulSet } from '@kubernetes/client-node';
import { Connection } from '../connection.js';

/** A Deployment, StatefulSet or DaemonSet. */
type Controller = V1Deployment & V1StatefulSet & V1DaemonSet;

const PATHS = ['deployments', 'statefulsets', 'daemonsets'].map((plural) => `/apis/apps/v1/${plural}`);

/**
 * Waits until every Deployment, StatefulSet and DaemonSet has all its pods ready, and there is at least one of each.
 * @throws Error with the missing pods if `signal` is aborted first.
 */
export async function workloadsSettled(kubeconfig: string, signal: AbortSignal): Promise<void> {
  const connection = new Connection(kubeconfig);
  try {
    await waitUntilReady(connection, signal);
  } finally {
    connection.close();
  }
}

async function waitUntilReady(connection: Connection, signal: AbortSignal): Promise<void> {
  let check: () => void = () => undefined;
  // The list is updated only after this callback.
  const checkSoon = (): void => void setImmediate(() => check());
  const watched = await Promise.all(
    PATHS.map((path) => connection.follow<KubernetesObject>(path, { changed: checkSoon, deleted: checkSoon })),
  );
  await new Promise<void>((resolve, reject) => {
    const abort = (): void => reject(new Error(`expected all workloads ready, found: ${missing(watched).join('; ')}`));
    check = () => {
      if (watched.every((list) => list.list().length > 0) && missing(watched).length === 0) resolve();
    };
    if (signal.aborted) return abort();
    signal.addEventListener('abort', abort, { once: true });
    check();
  });
}

function missing(watched: ListWatch<KubernetesObject>[]): string[] {
  return watched.flatMap((list) => list.list().flatMap((object) => problem(object)));
}

function problem({ metadata, spec, status }: Controller): string[] {
  const wanted = status?.desiredNumberScheduled ?? spec?.replicas ?? 0;
  const ready = status?.numberReady ?? status?.readyReplicas ?? 0;
  const seen = (status?.observedGeneration ?? 0) >= (metadata?.generation ?? 0);
  return seen && ready >= wanted ? [] : [`${metadata?.namespace}/${metadata?.name} ${ready} of ${wanted}`];
}
