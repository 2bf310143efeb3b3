import type { PolicyResource } from '@pulumi/policy';
import { resourcePolicy, stackPolicy } from './support/define';
import { isControlPlane, nodeNameOf, nodes, nodeVms } from './support/nodes';
import {
  DRAIN,
  ETCD,
  EVACUATION,
  NODE_READY,
  IDENTITY,
  LIFECYCLE_TYPES,
  MACHINE_CONFIG,
  NODE,
  shortType,
  HEALTH_GATE,
  VM,
} from './support/types';

const WHERE = 'Create nodes with components/talosNode.ts.';

const EVERYWHERE = [IDENTITY, VM, MACHINE_CONFIG, NODE_READY, EVACUATION, DRAIN, HEALTH_GATE];
export const nodeLifecycleComplete = stackPolicy(
  'node-lifecycle-complete',
  'A lifecycle step that is missing does not run before the node’s VM is deleted.',
  ({ stack, unknowns, report }) => {
    unknowns.each(nodeVms(stack), ({ resource, name }) => {
      if (resource.parent?.type !== NODE)
        report(
          `${name}: expected a TalosNode as the VM's parent, found none, so no lifecycle step protects it. ${WHERE}`,
          resource.urn,
        );
    });
    unknowns.each(nodes(stack), (node) => {
      const hasEtcd = node.vm ? isControlPlane(node.vm) : node.metal === 'controlplane';
      const expected = [...EVERYWHERE.filter((type) => type !== VM || !node.metal), ...(hasEtcd ? [ETCD] : [])];
      const missing = expected.filter((type) => !node.resources.some((resource) => resource.type === type));
      if (missing.length === 0) return;
      const names = missing.map(shortType).join(', ');
      report(`${node.name}: expected every lifecycle resource, found no ${names}. ${WHERE}`, node.urn);
    });
  },
);

/** The order in which they are created. They are deleted in reverse. */
const ORDER = [IDENTITY, VM, MACHINE_CONFIG, ...LIFECYCLE_TYPES];

export const nodeLifecycleOrder = stackPolicy(
  'node-lifecycle-order',
  'Pulumi deletes in reverse order of dependencies. With a wrong one, a VM stops before it is drained.',
  ({ stack, unknowns, report }) => {
    unknowns.each(nodes(stack), (node) => {
      const chain = ORDER.flatMap((type) => node.resources.filter((resource) => resource.type === type));
      for (const [index, outer] of chain.entries()) {
        const inner = chain[index - 1];
        if (inner && !outer.dependencies.some(({ urn }) => urn === inner.urn))
          report(
            `${node.name}: expected ${shortType(outer.type)} to depend on ${shortType(inner.type)}, found no such ` +
              `dependency. ${WHERE}`,
            outer.urn,
          );
        const problem = node.vm && cascadeProblem(outer, node.vm.resource);
        if (problem !== undefined) report(`${node.name}: ${problem}. ${WHERE}`, outer.urn);
      }
    });
  },
);

/** The input that comes from the VM. When it changes, the resource is replaced together with the VM. */
const VM_INPUT: Record<string, string> = {
  [MACHINE_CONFIG]: 'node',
  ...Object.fromEntries(LIFECYCLE_TYPES.map((type) => [type, 'vm'])),
};

function cascadeProblem(resource: PolicyResource, vm: PolicyResource): string | undefined {
  const property = VM_INPUT[resource.type];
  if (property === undefined) return undefined;
  if (resource.propertyDependencies[property]?.some(({ urn }) => urn === vm.urn)) return undefined;
  return `expected ${shortType(resource.type)}.${property} to come from the VM, so that both are replaced together, found another value`;
}

export const nodeDeleteBeforeReplace = resourcePolicy(
  'node-delete-before-replace',
  'Without it, Pulumi creates the new VM while the old one still has its id and address.',
  [VM, MACHINE_CONFIG, ...LIFECYCLE_TYPES],
  ({ resource, report }) => {
    if (resource.opts.deleteBeforeReplace === true) return;
    const name = nodeNameOf(resource);
    report(`${name}: expected deleteBeforeReplace: true on ${shortType(resource.type)}, found false. ${WHERE}`);
  },
);
