import { type Format, migrate } from './format.js';

/** What the migrations read of a node in progress. */
interface StoredNode {
  step: string;
  before?: Record<string, number>;
}

export const LEASE: Format<StoredNode[]> = {
  name: 'The rollout lease',
  version: 1,
  migrations: [
    {
      done: 'named the phase in place of the lifecycle step',
      apply: ofEach((node) => (node.step === 'gate' ? { ...node, step: 'last check' } : node)),
    },
    { done: 'gave known failures their current keys', apply: ofEach(addCurrentKeys) },
  ],
};

/** Every write replaces the whole record, so a lease with today's version has no earlier form. @throws NewerFormat */
export function migrateLease<Node extends StoredNode>(nodes: Node[], version: string | undefined): Node[] {
  return version === String(LEASE.version) ? nodes : (migrate(LEASE, nodes, version).data as Node[]);
}

/** The baseline of a lease that has none. Each node in progress had a list of its taints, and nothing else was compared. */
export function baselineOfNodes(
  nodes: { node: string; served?: { machine?: object } }[],
):
  | { run: string; taints: Record<string, string[]>; conditions: Record<string, never>; restarting: []; changed: [] }
  | undefined {
  const taints = nodes.flatMap(({ node, served: { machine = {} } = {} }): [string, string[]][] =>
    'taints' in machine ? [[node, machine.taints as string[]]] : [],
  );
  if (taints.length === 0) return undefined;
  return { run: '', taints: Object.fromEntries(taints), conditions: {}, restarting: [], changed: [] };
}

function ofEach(edit: (node: StoredNode) => StoredNode): (nodes: StoredNode[]) => StoredNode[] {
  return (nodes) => (nodes.some((node) => edit(node) !== node) ? nodes.map(edit) : nodes);
}

/** A baseline named the ReplicaSet of a pod, and had one key for a Longhorn volume, whatever its robustness was. */
function addCurrentKeys(node: StoredNode): StoredNode {
  const { before = {} } = node;
  const added: Record<string, number> = {};
  for (const [key, count] of Object.entries(before)) {
    const [, namespace, name] = /^pods (\S+) ReplicaSet\/(\S+)-\w+$/.exec(key) ?? [];
    const keys = name ? ['Deployment', 'Rollout'].map((kind) => `pods ${kind} ${namespace}/${name}`) : [];
    if (/^longhorn (?!disks of |.* (unknown|lacks \d+)$)/.test(key)) keys.push(`${key} unknown`);
    for (const one of keys) if (!(one in before)) added[one] = (added[one] ?? 0) + count;
  }
  return Object.keys(added).length === 0 ? node : { ...node, before: { ...before, ...added } };
}
