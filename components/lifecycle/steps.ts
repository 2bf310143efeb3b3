import { FORMAT_1_TYPES } from '@prox-ops/operations/migrations/state';
import type { LifecycleInputs } from '@prox-ops/operations/runtime/contract/contract';
import { type LifecycleStep, entryOf, STEP } from '@prox-ops/operations/runtime/contract/table';
import type { Taint } from '@prox-ops/operations/node/taints';
import * as pulumi from '@pulumi/pulumi';
import { OwnResource } from './ownResource';

/** Inputs of a lifecycle resource. Some are unknown in a preview. */
export interface LifecycleArgs {
  /** Name of the node. */
  name: string;
  node: pulumi.Input<LifecycleInputs['node']>;
  access: pulumi.Output<LifecycleInputs['access']>;
  settings: LifecycleInputs['settings'];
  release: { [K in keyof LifecycleInputs['release']]: pulumi.Input<string> };
  /** Id of the VM. It is unknown when the VM is replaced, which replaces this resource too. */
  vm: pulumi.Input<string>;
  /** Only for HealthGate: recorded once Proxmox deletes only the VM, and no other disks (`DELETES_ONLY_ITSELF`). */
  deletesOnlyItself?: true;
  /** Only for HealthGate. It is never compared, like `hardware`. */
  configurationDigest?: pulumi.Input<string>;
  /** Only for NodeReady: the user installs the network, so a first build does not wait until nodes are Ready. */
  ownCni?: boolean;
  /** Only for NodeReady of a worker. */
  taints?: Taint[];
  /** Only for NodeReady, see `recordedHardware`. It is never compared: the engine also stores the inputs of an unchanged resource. */
  hardware?: pulumi.Inputs;
}

/** One step of a node's replacement (operations/src/runtime/contract/table.ts), as a resource that is replaced with the node's VM. */
class LifecycleResource extends OwnResource {
  constructor(step: LifecycleStep, { name, ...args }: LifecycleArgs, opts: pulumi.CustomResourceOptions) {
    const { resource } = entryOf(step);
    const earlier = FORMAT_1_TYPES.get(step);
    const aliases = earlier === undefined ? [] : [{ type: earlier }];
    // `found` is what the join found.
    const inputs = { ...args, access: pulumi.secret(args.access), found: undefined };
    const options = { ...opts, deleteBeforeReplace: true, aliases };
    super(`lifecycleProvider("${step}")`, resource, `${name}-${step}`, inputs, options);
  }
}

/*
 * The dynamic resources around a node's VM, outermost first. When the VM is replaced, Pulumi deletes them from the top down, and
 * creates them again from the bottom up. A delete that fails stops the update before the VM is touched. What they do is in
 * operations/src/lifecycle/steps.ts.
 */

/**
 * Delete takes the rollout lease, and checks that the cluster can do without the node. Create waits until everything works
 * that worked before, and releases the lease.
 */
export class HealthGate extends LifecycleResource {
  constructor(args: LifecycleArgs, opts: pulumi.CustomResourceOptions) {
    super(STEP.HealthGate, args, opts);
  }
}

/** Delete cordons the node, and evicts its pods within their disruption budgets. Create uncordons it. */
export class NodeDrain extends LifecycleResource {
  constructor(args: LifecycleArgs, opts: pulumi.CustomResourceOptions) {
    super(STEP.NodeDrain, args, opts);
  }
}

/**
 * Delete moves the node's LINSTOR replicas to other nodes, unless its data disk is kept. Create gives the node back to LINSTOR,
 * and waits until its replicas are up to date. Both also guard the other storage systems.
 */
export class LinstorEvacuation extends LifecycleResource {
  constructor(args: LifecycleArgs, opts: pulumi.CustomResourceOptions) {
    super(STEP.LinstorEvacuation, args, opts);
  }
}

/** Only for a control plane. Delete saves a snapshot, and lets it leave etcd. Create waits until it votes again. */
export class EtcdMembership extends LifecycleResource {
  constructor(args: LifecycleArgs, opts: pulumi.CustomResourceOptions) {
    super(STEP.EtcdMembership, args, opts);
  }
}

/** Delete checks that the VM is the planned one, and has no last copy of a volume. Create waits until the node is Ready. */
export class NodeReady extends LifecycleResource {
  constructor(args: LifecycleArgs, opts: pulumi.CustomResourceOptions) {
    super(STEP.NodeReady, args, opts);
  }
}

export const RESOURCE_OF: Record<LifecycleStep, typeof HealthGate> = {
  [STEP.HealthGate]: HealthGate,
  [STEP.NodeDrain]: NodeDrain,
  [STEP.LinstorEvacuation]: LinstorEvacuation,
  [STEP.EtcdMembership]: EtcdMembership,
  [STEP.NodeReady]: NodeReady,
};
