import { nodeInRun } from '@prox-ops/operations/runtime/contract/runContext';
import type { VmLegacyArgs } from '@muhlba91/pulumi-proxmoxve';
import type * as pulumi from '@pulumi/pulumi';
import type { PolicyResource, StackValidationArgs } from '@pulumi/policy';
import { parse } from 'yaml';
import { duplicates } from '../../config/nodes/conditions';
import { readDescription } from '../../config/plan';
import { NODE, VM, isUsers, SCHEMATIC } from './types';
import { isLeftAlone, stackFacts } from './facts';
import type { Unknowns } from './unknowns';
import { imageKeyOf, ownImageOf } from '../../config/nodes/images';

/** The inputs of a VM that policies read. In a preview any of them may be unknown, and reading it then throws. */
export type VmProps = Partial<pulumi.Unwrap<VmLegacyArgs>>;

export interface Vm {
  resource: PolicyResource;
  props: VmProps;
  /** Name of the node that the VM belongs to, or else of the resource. */
  name: string;
}

/** A TalosNode component and its children. */
export interface NodeResources {
  name: string;
  urn: string;
  resources: PolicyResource[];
  vm: Vm | undefined;
  /** Its role, if the stack file says that it has no VM. */
  metal: 'controlplane' | 'worker' | undefined;
}

/** Sorted, because the engine lists resources in another order each time. */
function vmsIn(resources: PolicyResource[]): Vm[] {
  return resources
    .filter((resource) => resource.type === VM)
    .map((resource) => ({ resource, props: resource.props as VmProps, name: ownerName(resource) }))
    .sort((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true }));
}

/** The VMs of the cluster, with its templates. */
export function allVms(stack: StackValidationArgs): Vm[] {
  return vmsIn(stack.resources.filter((resource) => resource.type === VM && !isUsers(resource)));
}

/** The user's own VMs on the hosts of the stack file. One on another host may be in another Proxmox cluster or network. */
export function neighbours(stack: StackValidationArgs, unknowns: Unknowns): Vm[] {
  const hosts = stackFacts()?.proxmox.hosts ?? [];
  return vmsIn(stack.resources.filter((resource) => resource.type === VM && isUsers(resource))).filter(({ props }) =>
    unknowns.attempt(() => hosts.some(({ name }) => name === props.nodeName)),
  );
}

/** VMs that are no templates. */
export function nodeVms(stack: StackValidationArgs): Vm[] {
  return allVms(stack).filter(({ props }) => props.template !== true);
}

/** The host that the stack file gives a VM. A rollout must not be refused because Proxmox has migrated it. */
export function plannedHost({ name, props: { nodeName = '' } }: Vm): string {
  const { host, home = nodeName } = nodeInRun(name).found?.migrated ?? {};
  return host === nodeName && stackFacts()?.nodes[name]?.host === home ? home : nodeName;
}

export function templateVms(stack: StackValidationArgs): Vm[] {
  return allVms(stack).filter(({ props }) => props.template === true);
}

export function nodeResources(stack: StackValidationArgs): NodeResources[] {
  const vms = new Map(allVms(stack).map((vm) => [vm.resource.parent?.urn, vm]));
  const children = stack.resources.filter((resource) => resource.parent?.type === NODE && !isUsers(resource));
  const below = Map.groupBy(children, ({ parent }) => parent?.urn);
  return stack.resources
    .filter((resource) => resource.type === NODE)
    .map(({ urn, name }) => ({ urn, name, resources: below.get(urn) ?? [], vm: vms.get(urn), metal: metalRole(name) }));
}

function metalRole(name: string): NodeResources['metal'] {
  const node = stackFacts()?.nodes[name];
  return node?.metal && node.role;
}

function ownerName(resource: PolicyResource): string {
  return resource.parent?.type === NODE && !isUsers(resource) ? resource.parent.name : resource.name;
}

/** Name of the node that a resource belongs to, or else of the resource. */
export function nodeNameOf(resource: { name: string; opts: { parent?: string } }): string {
  const [types = '', ...name] = (resource.opts.parent ?? '').split('::').slice(2);
  return types.split('$').at(-1) === NODE ? name.join('::') : resource.name;
}

export function isControlPlane({ name, props, resource }: Vm): boolean {
  if (isLeftAlone(resource, 'tags')) return stackFacts()?.nodes[name]?.role === 'controlplane';
  return props.tags?.includes('controlplane') === true;
}

/** Talos release and schematic id in a VM's description. */
export function imageOf(description: string | undefined): { talos: string; schematic: string } | undefined {
  const { talos, schematic } = readDescription(description);
  return talos === undefined || schematic === undefined ? undefined : { talos, schematic };
}

/** Values that more than one owner has, with the owners' names. @param ofUser count only if the cluster has that value, too. */
export function sharedValues<T>(pairs: Owned<T>[], ofUser: Owned<T>[]): [T, string[]][] {
  const values = new Set(pairs.map(([value]) => value));
  const shared = [...duplicates([...pairs, ...ofUser.filter(([value]) => values.has(value))], ([value]) => value)];
  // Sorted, because the engine passes the resources in a different order each time.
  return shared.map(([value, group]) => [value, group.map(([, owner]) => owner).sort()]);
}

export type Owned<T> = readonly [value: T, owner: string];

/**
 * System extensions in the schematic that a VM's description depends on; undefined without a schematic. For an own image,
 * those that the stack file lists.
 */
export function vmExtensions({ name, resource }: Vm): string[] | undefined {
  const config = stackFacts();
  const node = config?.nodes[name];
  if (config && node && ownImageOf(config, imageKeyOf(config, node))) return config.talos.extensions[node.variant];
  const source = resource.propertyDependencies.description?.find(({ type }) => type === SCHEMATIC);
  if (!source) return undefined;
  const schematic = parse(source.props.schematic as string) as {
    customization?: { systemExtensions?: { officialExtensions?: string[] } };
  } | null;
  return schematic?.customization?.systemExtensions?.officialExtensions ?? [];
}
