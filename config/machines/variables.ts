import type { NodePlan } from '../plan';
import type { Mapping } from '../reading/values';
import type { StackConfig } from '../schema';

/** What patches and labels can name, so that nodes can share a setting that has a value of each. */
export const VARIABLES = [
  '${node.name}',
  '${node.host}',
  '${node.address}',
  '${node.ipv6}',
  '${node.mac}',
  '${cluster.vip}',
  '${cluster.gateway}',
] as const;

export type Variable = (typeof VARIABLES)[number];

/** A variable without a value stays as it is written. */
export type VariableValues = Partial<Record<Variable, string | undefined>>;

/** A variable, with a further `$` if it is meant as text. */
const WRITTEN = new RegExp(`(\\$?)(${VARIABLES.map(RegExp.escape).join('|')})`, 'g');

export function variablesOf(
  { vip, gateway }: Partial<Pick<StackConfig['cluster'], 'vip' | 'gateway'>>,
  { name, host, address, nics: [nic] }: Pick<NodePlan, 'name' | 'host' | 'address' | 'nics'>,
): VariableValues {
  return {
    '${node.name}': name,
    // A node without a VM has none.
    '${node.host}': host || undefined,
    '${node.address}': address,
    '${node.ipv6}': nic?.ipv6?.split('/')[0],
    '${node.mac}': nic?.mac.toLowerCase(),
    '${cluster.vip}': vip,
    '${cluster.gateway}': gateway,
  };
}

export function filledIn(text: string, values: VariableValues): string {
  return text.replace(WRITTEN, (_, escape: string, name: Variable) => (escape ? name : (values[name] ?? name)));
}

/** What must be written so that a node gets exactly this text. */
export function asLiteral(text: string): string {
  return text.replace(WRITTEN, (written) => `$${written}`);
}

/** A patch with the values of a node in place of its variables. */
export function withNodeValues(cluster: StackConfig['cluster'], node: NodePlan, patch: Mapping): Mapping {
  const text = JSON.stringify(patch);
  // No value has a character that JSON escapes.
  return text.includes('${') ? (JSON.parse(filledIn(text, variablesOf(cluster, node))) as Mapping) : patch;
}
