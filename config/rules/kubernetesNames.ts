import { Problem } from '../problem';
import { taintsOf } from '../values/taints';
import { nodesOf, rule, type Rule } from './rule';

const NAME = /^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/;
const PREFIX = /^(?=.{1,253}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const EFFECTS = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'];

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

/** Valid labels and taints. Kubernetes refuses others only when the node joins. */
export const LABEL_RULES: Rule[] = [
  rule(['nodes'], function* (config) {
    for (const [name, { role, labels }] of nodesOf(config))
      for (const [key, value] of Object.entries(labels))
        yield* labelProblems(['nodes', name, 'labels', key], role, key, value);
  }),

  rule(['nodes'], function* (config) {
    for (const [name, { taints }] of nodesOf(config))
      for (const { key, value, effect } of taintsOf(taints)) {
        const at = ['nodes', name, 'taints', key];
        if (!isQualifiedName(key)) yield new Problem(at, KEY, key);
        else if (!EFFECTS.includes(effect))
          yield new Problem(at, `value:Effect with one of ${EFFECTS.join(', ')}`, taints[key] ?? '');
        else if (value !== undefined && !NAME.test(value)) yield new Problem(at, VALUE, `"${value}"`);
      }
  }),
];

const KEY = 'a Kubernetes name (letters, digits, -_. up to 63, after an optional domain and /)';
const VALUE = 'a Kubernetes label value (letters, digits, -_. up to 63)';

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

function isQualifiedName(key: string): boolean {
  const parts = key.split('/');
  if (parts.length > 2) return false;
  const [name = '', prefix] = parts.reverse();
  return NAME.test(name) && (prefix === undefined || PREFIX.test(prefix));
}
