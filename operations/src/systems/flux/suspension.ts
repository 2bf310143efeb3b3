import type { Kubernetes } from '../../clients/kubernetes.js';
import { namespacedName, type KubeObject, type Metadata } from '../../clients/kubernetesObjects.js';

export interface KustomizationName {
  namespace: string;
  name: string;
}

/** Annotation of a Kustomization that a rollout suspended: the run's id. A later run finds it after a crash. */
export const SUSPENDED_BY = 'prox-ops.io/suspended-by';

type Kustomization = KubeObject<{ suspend?: boolean }>;

const ALL_KUSTOMIZATIONS = '/apis/kustomize.toolkit.fluxcd.io/v1/kustomizations';

function pathOf({ namespace = '', name }: Metadata) {
  return `/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/${namespace}/kustomizations/${name}` as const;
}

export interface SuspendedKustomizations {
  /** Suspended now, or by another prox-ops run that may have crashed. */
  ours: string[];
  /** Suspended by someone else: prox-ops never resumes them. */
  others: string[];
}

/** @throws Error when a Kustomization does not exist. None is suspended then. */
export async function suspendKustomizations(
  kubernetes: Kubernetes,
  names: KustomizationName[],
  run: string,
): Promise<SuspendedKustomizations> {
  const found = await Promise.all(names.map((name) => kubernetes.get<Kustomization>(pathOf(name))));
  const missing = names.filter((_, index) => found[index] === undefined);
  if (missing.length > 0) {
    const list = missing.map(({ namespace, name }) => `${namespace}/${name}`).join(', ');
    throw new Error(`these Kustomizations should be suspended, but do not exist: ${list}`);
  }
  const suspended: SuspendedKustomizations = { ours: [], others: [] };
  for (const object of found as Kustomization[]) {
    const owner = object.metadata.annotations?.[SUSPENDED_BY];
    if (object.spec?.suspend === true && (owner === undefined || owner === run)) {
      if (owner === undefined) suspended.others.push(namespacedName(object));
      continue;
    }
    // One request: after a crash, no Kustomization is suspended without the annotation.
    const annotations = { [SUSPENDED_BY]: run };
    await kubernetes.patch(pathOf(object.metadata), { metadata: { annotations }, spec: { suspend: true } });
    suspended.ours.push(namespacedName(object));
  }
  return suspended;
}

/** Resumes every Kustomization that a rollout suspended, this one or one that crashed. @returns their names. */
export async function resumeKustomizations(kubernetes: Kubernetes): Promise<string[]> {
  const all = (await kubernetes.list<Kustomization>(ALL_KUSTOMIZATIONS)) ?? [];
  const ours = all.filter(({ metadata }) => metadata.annotations?.[SUSPENDED_BY] !== undefined);
  for (const { metadata } of ours) {
    const annotations = { [SUSPENDED_BY]: null };
    await kubernetes.patch(pathOf(metadata), { metadata: { annotations }, spec: { suspend: null } });
  }
  return ours.map(namespacedName);
}
