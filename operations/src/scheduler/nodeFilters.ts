import type { Pod, Node } from '../clients/kubernetesObjects.js';
import type { V1Taint, V1Toleration } from '@kubernetes/client-node';
import { allocatableOf, requestsOf } from './requests.js';
import { CORDON, type Scene } from './scene.js';
import { matchesTerms, selects } from './selectors.js';

/** A filter of the scheduler. @returns why the pod cannot run on the node. */
export type Filter = (pod: Pod, node: Node, scene: Scene) => string | undefined;

/** Effects that prevent scheduling. PreferNoSchedule is only a preference. */
const KEEPS_OUT = ['NoSchedule', 'NoExecute'];

/** NodeUnschedulable */
export function cordoned(pod: Pod, node: Node): string | undefined {
  return node.spec?.unschedulable === true && !tolerates(pod, CORDON) ? 'cordoned' : undefined;
}

/** TaintToleration */
export function tainted(pod: Pod, node: Node): string | undefined {
  const taint = untolerated(pod, node);
  if (!taint) return undefined;
  return `taint ${taint.key}${taint.value ? `=${taint.value}` : ''}:${taint.effect}`;
}

export function untolerated(pod: Pod, node: Node): V1Taint | undefined {
  return node.spec?.taints?.find((taint) => KEEPS_OUT.includes(taint.effect) && !tolerates(pod, taint));
}

export function tolerates({ spec }: Pod, taint: V1Taint): boolean {
  return (spec?.tolerations ?? []).some((toleration) => covers(toleration, taint));
}

/** With `tolerationSeconds`, a NoExecute taint still evicts the pod after that time. Kubernetes uses the first toleration that fits. */
export function toleratesForever({ spec }: Pod, taint: V1Taint): boolean {
  const used = spec?.tolerations?.find((toleration) => covers(toleration, taint));
  return used !== undefined && used.tolerationSeconds === undefined;
}

function covers({ key = '', operator = 'Equal', value = '', effect = '' }: V1Toleration, taint: V1Taint): boolean {
  if (effect !== '' && effect !== taint.effect) return false;
  if (key !== '' && key !== taint.key) return false;
  if (operator === 'Exists') return true;
  return key !== '' && value === (taint.value ?? '');
}

/** NodeAffinity, including nodeSelector. */
export function selectedAway(pod: Pod, node: Node): string | undefined {
  return isSelected(pod, node) ? undefined : 'node selector or node affinity';
}

export function isSelected({ spec }: Pod, node: Node): boolean {
  const simple = selects({ matchLabels: spec?.nodeSelector ?? {} }, node.metadata.labels);
  const required = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return simple && (!required || matchesTerms(required.nodeSelectorTerms, node));
}

/** NodeResourcesFit */
export function tooSmall(pod: Pod, node: Node, scene: Scene): string | undefined {
  const { name } = node.metadata;
  const allocatable = allocatableOf(node);
  if (scene.podsOn(name).length + 1 > (allocatable['pods'] ?? 0)) return 'too many pods';
  const used = scene.requestsOn(name);
  const short = Object.entries(requestsOf(pod))
    .filter(([resource, amount]) => amount > 0 && amount > (allocatable[resource] ?? 0) - (used[resource] ?? 0))
    .map(([resource]) => resource);
  return short.length > 0 ? `not enough ${short.sort().join(', ')}` : undefined;
}

interface Port {
  port: number;
  ip: string;
  protocol: string;
}

/** NodePorts */
export function portTaken(pod: Pod, node: Node, scene: Scene): string | undefined {
  const wanted = portsOf(pod);
  if (wanted.length === 0) return undefined;
  const used = scene.podsOn(node.metadata.name).flatMap(portsOf);
  const clash = wanted.find((port) => used.some((other) => collide(port, other)));
  return clash && `host port ${clash.port}/${clash.protocol} is in use`;
}

function portsOf({ spec }: Pod): Port[] {
  const sidecars = (spec?.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
  const ports = [...(spec?.containers ?? []), ...sidecars].flatMap((container) => container.ports ?? []);
  return ports.flatMap(({ hostPort = 0, hostIP, protocol }) =>
    hostPort > 0 ? [{ port: hostPort, ip: hostIP || '0.0.0.0', protocol: protocol || 'TCP' }] : [],
  );
}

function collide(a: Port, b: Port): boolean {
  const sameAddress = a.ip === b.ip || a.ip === '0.0.0.0' || b.ip === '0.0.0.0';
  return a.port === b.port && a.protocol === b.protocol && sameAddress;
}
