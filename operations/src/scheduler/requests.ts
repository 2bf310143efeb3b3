import type { Node, Pod } from '../clients/kubernetesObjects.js';
import { onceForEach } from '../runtime/onceForEach.js';

/** Amounts by resource: CPU in thousandths of a core, everything else in whole units. */
export type Amounts = Record<string, number>;

/** Resources that can be requested for the whole pod instead of for each container. */
const POD_LEVEL = /^(cpu|memory|hugepages-.*)$/;

/**
 * The requests of a pod: the sum of its containers, or more if an init container needs more during the start. Sidecars
 * (init containers that keep running) count in both cases. Source: k8s.io/component-helpers/resource PodRequests.
 */
export const requestsOf = onceForEach(({ spec = {} }: Pod): Amounts => {
  const running: Amounts = {};
  for (const container of spec.containers ?? []) addAmounts(running, amounts(container.resources?.requests));
  const sidecars: Amounts = {};
  const starting: Amounts = {};
  for (const container of spec.initContainers ?? []) {
    const own = amounts(container.resources?.requests);
    if (container.restartPolicy === 'Always') {
      addAmounts(running, own);
      addAmounts(sidecars, own);
      raise(starting, sidecars);
    } else {
      raise(starting, addAmounts({ ...sidecars }, own));
    }
  }
  raise(running, starting);
  for (const [resource, text] of Object.entries(spec.resources?.requests ?? {}))
    if (POD_LEVEL.test(resource)) running[resource] = quantity(resource, text);
  return addAmounts(running, amounts(spec.overhead));
});

export const allocatableOf = onceForEach(({ status }: Node): Amounts => amounts(status?.allocatable));

export function amounts(texts: Record<string, string> = {}): Amounts {
  return Object.fromEntries(Object.entries(texts).map(([resource, text]) => [resource, quantity(resource, text)]));
}

export function addAmounts(sum: Amounts, more: Amounts): Amounts {
  for (const resource in more) sum[resource] = (sum[resource] ?? 0) + (more[resource] ?? 0);
  return sum;
}

function raise(sum: Amounts, other: Amounts): void {
  for (const [resource, amount] of Object.entries(other)) sum[resource] = Math.max(sum[resource] ?? 0, amount);
}

const SCALE: Record<string, number> = {
  n: 1e-9,
  u: 1e-6,
  m: 1e-3,
  '': 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  E: 1e18,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
  Ei: 2 ** 60,
};

/**
 * Converts a Kubernetes quantity (`500m`, `1.5Gi`, `1e3`) like the scheduler: CPU in thousandths of a core, everything
 * else in whole units, both rounded up. @throws RangeError if the text is not a quantity.
 */
export function quantity(resource: string, text: string | number): number {
  const match = /^([+-]?[\d.]+)(?:[eE]([+-]?\d+)|(n|u|m|k|[KMGTPE]i?)?)$/.exec(String(text));
  const scale = match?.[2] === undefined ? SCALE[match?.[3] ?? ''] : 10 ** Number(match[2]);
  const value = Number(match?.[1]) * (scale ?? NaN) * (resource === 'cpu' ? 1000 : 1);
  if (Number.isNaN(value)) throw new RangeError(`expected a quantity for ${resource}, found ${text}`);
  // Removes floating-point errors (0.1 + 0.2), which would round a whole number up to the next.
  return Math.ceil(Number(value.toPrecision(15)));
}
