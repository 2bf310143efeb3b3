import { podFamilies } from '../addOns/ciliumRelease';
import { valueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import type { Failure } from './machine';

type Advised = [path: string, value: string, harm: string];

const IPV6: Advised = ['ipv6.enabled', 'true', 'Pods may get no IPv6 address'];

/** Talos' guide asks for these, but no failure without them is certain. */
const ADVISED: Advised[] = [
  ['kubeProxyReplacement', 'true', 'Node ports may not work without kube-proxy'],
  ['cgroup.hostRoot', '/sys/fs/cgroup', "Cilium may not find Talos' control groups"],
];

export function* advisedCiliumValues({ cluster }: StackConfig, values: Mapping): Generator<Failure> {
  for (const [path, value, harm] of podFamilies(cluster).ipv6 ? [...ADVISED, IPV6] : ADVISED)
    if (String(valueAt(values, path.split('.'))) !== value)
      yield {
        certain: 'never',
        at: ['cilium', 'values'],
        expected: `${path}: ${value}`,
        found: 'another value, or none',
        message: () => `${harm}, because ${path} in its values is not ${value}.`,
        remedy: `Set it to ${value}.`,
      };
}
