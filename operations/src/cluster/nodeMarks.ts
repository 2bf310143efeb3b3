import type { Node } from '../clients/kubernetesObjects.js';
import { PRESSURES } from './nodes.js';

/** Other checks report what these stand for. The role of a node follows the stack file. */
const OF_KUBERNETES = /^node\.kubernetes\.io\/|^node-role\.kubernetes\.io\/control-plane$/;
/** They list the keys of the taints that the stack file asks for. */
const OWNED_TAINTS = ['prox-ops.io/owned-taints', 'talos.dev/owned-taints'];

/** The taints that keep pods away, and that neither Kubernetes nor the stack file has set, as KEY:EFFECT. */
export function taintsOf({ metadata: { annotations = {} }, spec }: Node): string[] {
  const isOwned = (key: string): boolean => OWNED_TAINTS.some((list) => annotations[list]?.includes(`"${key}"`));
  return (spec?.taints ?? [])
    .filter(({ key, effect }) => effect !== 'PreferNoSchedule' && !OF_KUBERNETES.test(key) && !isOwned(key))
    .map(({ key, effect }) => `${key}:${effect}`);
}

/** By convention, any other condition of a node names a problem, like KernelDeadlock of the node problem detector. */
const GOOD_IF_TRUE = /(?<!Not)(Ready|Healthy|Available)$/;

/** The conditions that report a problem, as TYPE=STATUS. Those of the kubelet are left out, because they always fail the checks. */
export function conditionsOf({ status }: Node): string[] {
  return (status?.conditions ?? [])
    .filter(({ type }) => type !== 'Ready' && !PRESSURES.includes(type))
    .filter((one) => one.status === (GOOD_IF_TRUE.test(one.type) ? 'False' : 'True'))
    .map((one) => `${one.type}=${one.status}`);
}
