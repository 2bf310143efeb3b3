import { Problem } from '../problem';

export const NAME = /^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/;
const PREFIX = /^(?=.{1,253}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;

/** Labels in Kubernetes' own domains that the NodeRestriction plugin lets a worker set on itself. */
const ALLOWED = [
  'kubernetes.io/hostname',
  'kubernetes.io/arch',
  'kubernetes.io/os',
  'topology.kubernetes.io/zone',
  'topology.kubernetes.io/region',
  'failure-domain.beta.kubernetes.io/zone',
  'failure-domain.beta.kubernetes.io/region',
  'beta.kubernetes.io/arch',
  'beta.kubernetes.io/os',
  'beta.kubernetes.io/instance-type',
];
const ALLOWED_PREFIX = /^([a-z0-9.-]+\.)?(node|kubelet)\.kubernetes\.io\//;
const RESERVED_PREFIX = /^([a-z0-9.-]+\.)?(kubernetes|k8s)\.io\//;

export const KEY = 'a Kubernetes name (letters, digits, -_. up to 63, after an optional domain and /)';
export const VALUE = 'a Kubernetes label value (letters, digits, -_. up to 63)';

/** Why Kubernetes would refuse this label from a node. */
export function labelProblems(at: PropertyKey[], role: string, key: string, value: string): Problem[] {
  if (!isQualifiedName(key)) return [new Problem(at, KEY, key)];
  if (value !== '' && !NAME.test(value)) return [new Problem(at, VALUE, `"${value}"`)];
  if (role !== 'worker' || !RESERVED_PREFIX.test(key) || ALLOWED.includes(key) || ALLOWED_PREFIX.test(key)) return [];
  const sentence =
    `Kubernetes lets no worker give itself the label ${key} (NodeRestriction). ` +
    'Use a label with another prefix, like example.org/.';
  return [new Problem(at, 'a label that a worker may set on itself (NodeRestriction)', key, sentence)];
}

export function isQualifiedName(key: string): boolean {
  const parts = key.split('/');
  if (parts.length > 2) return false;
  const [name = '', prefix] = parts.reverse();
  return NAME.test(name) && (prefix === undefined || PREFIX.test(prefix));
}
