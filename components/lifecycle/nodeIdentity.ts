import type { LifecycleInputs, NextMachine, NodeTarget, VmNeeds } from '@prox-ops/operations/runtime/contract/contract';
import type { VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import * as pulumi from '@pulumi/pulumi';
import { OwnResource } from './ownResource';

export interface NodeIdentityArgs {
  node: pulumi.Input<NodeTarget>;
  /** In the order of the NICs. */
  macs: string[];
  /** A replacement checks that the next VM loses no device. */
  devices?: VmOptions;
  /** A replacement checks that Proxmox has all of it. */
  needs?: pulumi.Input<VmNeeds>;
  /** Why it cannot get a new VM. A replacement stops with that before the drain. */
  noNewVm?: string;
  /** Only in a direct `pulumi up`: a replacement checks that it is supported, and loses no manual change. It is not stored. */
  nextMachine?: pulumi.Output<NextMachine>;
  access: pulumi.Output<LifecycleInputs['access']>;
  settings: LifecycleInputs['settings'];
}

/**
 * The SMBIOS UUID and MACs of a node, which never change. The VM depends on this resource, but is replaced without it. So its
 * delete runs only when the node is removed from the stack, after its VM is deleted. It removes the node's entries in
 * Kubernetes, LINSTOR and etcd.
 */
export class NodeIdentity extends OwnResource {
  constructor(name: string, args: NodeIdentityArgs, opts: pulumi.CustomResourceOptions) {
    super('identityProvider()', 'NodeIdentity', name, { ...args, access: pulumi.secret(args.access) }, opts);
  }
}
