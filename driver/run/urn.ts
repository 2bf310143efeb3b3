const CLUSTER_COMPONENT = 'prox-ops:cluster:Cluster';
const NODE_COMPONENT = 'prox-ops:node:TalosNode';

/** Splits a URN. `types` are those of the resource's parents and its own. */
export function splitUrn(urn: string): { types: string[]; type: string; name: string } {
  const [, , types = '', ...name] = urn.split('::');
  const chain = types.split('$');
  return { types: chain, type: chain.at(-1) ?? '', name: name.join('::') };
}

/** Name of the node that a resource belongs to. Undefined for resources of the cluster. */
export function nodeOf(urn: string, parent: string | undefined): string | undefined {
  const own = splitUrn(urn);
  if (own.type === NODE_COMPONENT) return own.name;
  if (parent === undefined || parent === '') return undefined;
  const above = splitUrn(parent);
  return above.type === NODE_COMPONENT ? above.name : undefined;
}

/** Targets for an update of the whole cluster that skips the user's own resources. */
export const CLUSTER_TARGETS = [
  `**::${CLUSTER_COMPONENT}::**`,
  `**::${CLUSTER_COMPONENT}$prox-ops:**`,
  `**::${CLUSTER_COMPONENT}$pulumi:providers:**`,
];

/** Whether the user's program has added the resource, next to the cluster or as its child. */
export function isUsersResource(urn: string): boolean {
  const [top, below] = splitUrn(urn).types;
  return top !== CLUSTER_COMPONENT || (below !== undefined && !/^(prox-ops|pulumi:providers):/.test(below));
}

/** The URN of another child of the same component. */
export function siblingUrn(urn: string, type: string, name: string): string {
  return `${urn.slice(0, urn.lastIndexOf('$'))}$${type}::${name}`;
}
