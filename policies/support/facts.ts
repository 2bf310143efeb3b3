import { configSource, loadConfig } from '../../config/load';
import type { StackConfig } from '../../config/schema';

let known: { source: string; facts: StackConfig | undefined } | undefined;

/**
 * The stack's configuration, which the engine passes to a policy pack too. Cached: validating it for each policy and
 * resource would take time that grows with the square of the cluster.
 * @returns undefined for a stack without a cluster (that of the state bucket).
 */
export function stackFacts(): StackConfig | undefined {
  const source = configSource();
  if (known?.source !== source) known = { source, facts: loadConfig() };
  return known.facts;
}

/** Whether the update leaves a property as it is. A policy then sees what the VM has, which no key could correct. */
export function isLeftAlone({ opts }: { opts: { ignoreChanges?: string[] } }, property: string): boolean {
  return opts.ignoreChanges?.includes(property) === true;
}
