import { KubernetesError, type Kubernetes } from '../clients/kubernetes.js';
import type { Node } from '../clients/kubernetesObjects.js';
import type { LifecycleInputs } from '../runtime/contract/contract.js';
import { nodePath } from './cordon.js';
import { refuseHarmfulTaint } from '../storage/guard.js';
import { retry } from '../runtime/time/retry.js';

export interface Taint {
  key: string;
  value?: string;
  effect: string;
}

/** Only the step `gate` of a worker has taints. Absent: none. */
export type TaintedInputs = LifecycleInputs & { taints?: Taint[] };

/** The keys of the taints that came from the stack file. All others stay. */
const OURS = 'prox-ops.io/owned-taints';
/** Talos tries to remove these when they leave its configuration. On a worker that fails, and blocks the labels. */
const OF_TALOS = 'talos.dev/owned-taints';
/** Attempts to write a node that others change at the same time. */
const WRITE_TRIES = 10;

/**
 * Gives a worker the taints of the stack file. Its kubelet may set taints only when it creates the Node, and the Node
 * outlives a replacement.
 */
export async function setTaints(kubernetes: Kubernetes, name: string, wanted: Taint[]): Promise<void> {
  for (const taint of wanted) await refuseHarmfulTaint(kubernetes, name, taint);
  await retryOnConflict(async () => {
    const node = await kubernetes.get<Node>(nodePath(name));
    const patch = node && patchOf(node, wanted);
    if (patch) await kubernetes.patch(nodePath(name), patch);
  });
}

/** @param write reads a Node, and patches it with its resourceVersion, because a patch replaces all taints. */
export function retryOnConflict<T>(write: () => Promise<T>, attempts = WRITE_TRIES): Promise<T> {
  return retry(write, { attempts, ifError: isConflict });
}

export function isConflict(error: unknown): boolean {
  return error instanceof KubernetesError && error.status === 409;
}

function patchOf({ metadata: { annotations = {}, resourceVersion }, spec }: Node, wanted: Taint[]): object | undefined {
  const keys = wanted.map(({ key }) => key);
  const owned = [...keysIn(annotations[OURS]), ...keys];
  if (owned.length === 0) return undefined;
  const ofTalos = keysIn(annotations[OF_TALOS]).filter((key) => !owned.includes(key));
  return {
    metadata: { resourceVersion, annotations: { [OURS]: listOf(keys), [OF_TALOS]: listOf(ofTalos) } },
    spec: { taints: [...(spec?.taints ?? []).filter(({ key }) => !owned.includes(key)), ...wanted] },
  };
}

function keysIn(list = ''): string[] {
  return list.match(/[\w./-]+/g) ?? [];
}

function listOf(keys: string[]): string | null {
  return keys.length === 0 ? null : JSON.stringify(keys);
}
