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

/**
 * Whether a VM was adopted and not replaced since. Its name, tags and description, and a template's id, were chosen before
 * prox-ops managed it.
 * @param resource name of the VM's resource.
 */
export function isAsFound(resource: string): boolean {
  const { nodes = {}, templates = {} } = stackFacts()?.adopted ?? {};
  const isNode = Object.keys(nodes).some((name) => resource === `${name}-vm`);
  return isNode || Object.keys(templates).some((key) => resource === `template-${key}`);
}
