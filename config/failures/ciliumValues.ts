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

const IPAM_MODES = 'kubernetes cluster-pool multi-pool crd delegated-plugin eni azure alibabacloud'.split(' ');

export function* advisedCiliumValues({ cluster, cilium }: StackConfig, values: Mapping): Generator<Failure> {
  const [version] = /^1\.19\.\d+|(?<=cilium-)1\.19\.\d+(?=\.tgz$)/.exec(cilium?.version ?? cilium?.chart ?? '') ?? [];
  if (version !== undefined)
    yield {
      certain: 'never',
      at: ['cilium', cilium?.version === undefined ? 'chart' : 'version'],
      expected: 'another release than Cilium 1.19',
      found: version,
      message: () => `The nodes may lose their own network, because Cilium ${version} has that fault on Talos.`,
      remedy: 'Use Cilium 1.20 or newer.',
    };
  const mode = valueAt(values, ['ipam', 'mode']);
  if (typeof mode === 'string' && !IPAM_MODES.includes(mode))
    yield {
      certain: 'never',
      at: ['cilium', 'values'],
      expected: `one of ${IPAM_MODES.join(', ')} in ipam.mode`,
      found: mode,
      message: () =>
        `Cilium may not start, because ipam.mode in its values is "${mode}", which prox-ops does not know.`,
      remedy: 'Check its spelling. With kubernetes, pods get their addresses from cluster.podSubnets.',
    };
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
