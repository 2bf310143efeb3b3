import type { PolicyResource } from '@pulumi/policy';
import { OWN_CODE, resourcePolicy, stackPolicy } from './support/define';
import { isControlPlane, nodeNameOf, nodeResources } from './support/nodes';
import { ETCD, IDENTITY, LIFECYCLE_TYPES, MACHINE_CONFIG, shortType, VM } from './support/types';

/** The resources of a node in the order in which they are created. They are deleted in reverse. */
const ORDER = [IDENTITY, VM, MACHINE_CONFIG, ...LIFECYCLE_TYPES];

export const nodeLifecycleComplete = stackPolicy(
  'node-lifecycle-complete',
  'A lifecycle step that is missing does not run before the node’s VM is deleted.',
  ({ stack, unknowns, report }) => {
    unknowns.each(nodeResources(stack), (node) => {
      const hasEtcd = node.vm ? isControlPlane(node.vm) : node.metal === 'controlplane';
      const expected = [
        ...ORDER.filter((type) => type !== ETCD && (type !== VM || !node.metal)),
        ...(hasEtcd ? [ETCD] : []),
      ];
      const missing = expected.filter((type) => !node.resources.some((resource) => resource.type === type));
      if (missing.length === 0) return;
      const names = missing.map(shortType).join(', ');
      report(
        `${node.name}: A replacement would skip a step, because the program creates no ${names} for this ` +
          `node. ${OWN_CODE}`,
        node.urn,
      );
    });
  },
);

export const nodeLifecycleOrder = stackPolicy(
  'node-lifecycle-order',
  'Pulumi deletes in reverse order of dependencies. With a wrong one, a VM stops before it is drained.',
  ({ stack, unknowns, report }) => {
    unknowns.each(nodeResources(stack), (node) => {
      const chain = ORDER.flatMap((type) => node.resources.filter((resource) => resource.type === type));
      for (const [index, outer] of chain.entries()) {
        const inner = chain[index - 1];
        if (inner && !outer.dependencies.some(({ urn }) => urn === inner.urn))
          report(
            `${node.name}: A replacement could run its steps in the wrong order, because ` +
              `${shortType(outer.type)} does not depend on ${shortType(inner.type)}. ${OWN_CODE}`,
            outer.urn,
          );
        const problem = node.vm && cascadeProblem(outer, node.vm.resource);
        if (problem !== undefined) report(`${node.name}: ${problem}. ${OWN_CODE}`, outer.urn);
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
  return `A replacement would skip a step, because ${shortType(resource.type)}.${property} does not come from the VM`;
}

export const nodeDeleteBeforeReplace = resourcePolicy(
  'node-delete-before-replace',
  'Without it, Pulumi creates the new VM while the old one still has its id and address.',
  [VM, MACHINE_CONFIG, ...LIFECYCLE_TYPES],
  ({ resource, report }) => {
    if (resource.opts.deleteBeforeReplace === true) return;
    const name = nodeNameOf(resource);
    report(
      `${name}: A replacement would create the new ${shortType(resource.type)} while the old one exists, ` +
        `because deleteBeforeReplace is not set. ${OWN_CODE}`,
    );
  },
);
