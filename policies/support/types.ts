// Only the table: the whole package would cost every update its loading time.
import { lifecycleType, STEP, STEP_TYPES } from '@prox-ops/operations/runtime/contract/table';
import { isUsersResource } from '@prox-ops/operations/runtime/contract/ownResources';

/** Type tokens of the resources that policies check. Importing the providers' SDKs would slow each update by a second. */
export const VM = 'proxmoxve:index/vmLegacy:VmLegacy';
export const TALOS_SECRETS = 'talos:machine/secrets:Secrets';
export const MACHINE_CONFIG = 'talos:machine/configurationApply:ConfigurationApply';
export const SCHEMATIC = 'talos:imageFactory/schematic:Schematic';
export const NODE = 'prox-ops:node:TalosNode';
export const IDENTITY = 'pulumi-nodejs:dynamic/prox-ops:NodeIdentity';
export const NODE_READY = lifecycleType(STEP.NodeReady);
export const ETCD = lifecycleType(STEP.EtcdMembership);
export const EVACUATION = lifecycleType(STEP.LinstorEvacuation);
export const HEALTH_GATE = lifecycleType(STEP.HealthGate);

/** The user's program may have these, too. A policy that names one of them is only about those of the cluster. */
export const SHARED_TYPES = [VM, TALOS_SECRETS, MACHINE_CONFIG];

/** The lifecycle steps of a node, in the order in which they are created. */
export const LIFECYCLE_TYPES = STEP_TYPES.toReversed();

/** The last part of a type token, for messages: `NodeReady`. */
export function shortType(type: string): string {
  return type.split(':').at(-1) ?? type;
}

/** Whether the user's program has added a resource, and not the `Cluster`. */
export function isUsers({ urn, opts }: { urn: string; opts: { parent?: string } }): boolean {
  return isUsersResource(urn, opts.parent);
}
