import { ciliumValues, podFamilies } from '../addOns/ciliumRelease';
import { valueAt } from '../reading/values';
import type { Failure, Machine } from './machine';

type Advised = [path: string, value: string, harm: string];

const IPV6: Advised = ['ipv6.enabled', 'true', 'Pods may get no IPv6 address'];

/** Talos' guide asks for these, but no failure without them is certain. */
const ADVISED: Advised[] = [
  ['kubeProxyReplacement', 'true', 'Node ports may not work without kube-proxy'],
  ['cgroup.hostRoot', '/sys/fs/cgroup', "Cilium may not find Talos' control groups"],
];

/** The file only describes the first Cilium. @returns the rule, after reading the file once. */
export function advisedCiliumValues([first]: Machine[], directory: string, running?: object): () => Failure[] {
  const values = first && !running ? ciliumValues(first.config, directory) : undefined;
  const ofIpv6 = first && podFamilies(first.config.cluster).ipv6 ? [IPV6] : [];
  const failures = [...ADVISED, ...ofIpv6]
    .filter(([path, value]) => values && String(valueAt(values, path.split('.'))) !== value)
    .map(([path, value, harm]): Failure => ({
      certain: 'never',
      at: ['cilium', 'values'],
      expected: `${path}: ${value}`,
      found: 'another value, or none',
      message: () => `${harm}, because ${path} in its values is not ${value}.`,
      remedy: `Set it to ${value}.`,
    }));
  return () => failures;
}
