import type { VmLegacy } from '@muhlba91/pulumi-proxmoxve';
import type * as pulumi from '@pulumi/pulumi';
import type { machine, types } from '@pulumiverse/talos';

// The user's compiler reads this file and all that it imports, with the user's settings. So it imports only the SDKs.

export type VmResource = VmLegacy;
export type ConfigurationResource = machine.ConfigurationApply;

/**
 * The one option of Pulumi that a cluster takes. Others would reach its VMs and lifecycle steps: `protect` stops every upgrade,
 * and `retainOnDelete` skips the drain, which is the deletion of a step.
 */
export type ClusterOptions = Pick<pulumi.ComponentResourceOptions, 'dependsOn'>;

/** A summary of the stack file, without secrets. */
export interface ClusterFacts {
  name: string;
  /** URL of the Kubernetes API. */
  endpoint: string;
  /** The two release slots, and which one is active. */
  releases: { active: 'a' | 'b'; a?: ReleaseInSlot | undefined; b?: ReleaseInSlot | undefined };
  nodes: ClusterNode[];
}

interface ReleaseInSlot {
  talos: string;
  kubernetes: string;
  images?: Record<string, { installer: string; disk?: { url: string; sha256: string } | undefined }> | undefined;
}

/** The cluster's identity. */
export interface TalosSecrets extends pulumi.ComponentResource {
  /** Secret. The CAs, keys and tokens of the cluster. */
  readonly machineSecrets: pulumi.Output<types.output.machine.MachineSecrets>;
  /** Secret. The administrator's certificate for the Talos API. */
  readonly clientConfiguration: pulumi.Output<types.output.machine.ClientConfiguration>;
  /** Secret. It depends only on the Talos secrets, so it exists before the first node. `Cluster.talosconfig` waits. */
  readonly talosconfig: pulumi.Output<string>;
  /** The hash in the ownership tags of the VMs. It is no secret. Undefined in the first preview. */
  readonly owner: pulumi.Output<string | undefined>;
}

/** A node as the stack file describes it. */
export interface ClusterNode {
  /** Its name in Kubernetes. */
  name: string;
  role: 'controlplane' | 'worker';
  /** The machine has no VM. */
  metal?: true;
  /** Id of its VM in Proxmox; 0 if it has none. */
  vmId: number;
  /** The Proxmox host of its VM; empty if it has none. */
  host: string;
  /** Its IP address, without a prefix length. */
  address: string;
  /** The versions that it should run, like v1.13.9. */
  release: { talos: string; kubernetes: string };
}

/** The resources of a node, in the order in which they are created. A new VM replaces all of them. */
export interface ResourcesOfNode {
  /** Exists once the VM is started, which is before Talos answers. Undefined for a physical machine. */
  readonly vm: VmResource | undefined;
  /** Exists once the machine has accepted its configuration. `machineConfiguration` is the secret text. */
  readonly configuration: ConfigurationResource;
  /**
   * For `dependsOn`. Exists once the node has joined, and has passed the health checks. With `cni: none`, a first build does not
   * wait until it is Ready.
   */
  readonly joined: pulumi.Resource;
}

/** One node: plain values that are known before it exists, and its resources. */
export interface NodeMember extends Readonly<ClusterNode>, ResourcesOfNode {
  /**
   * The MAC address of the NIC that has `address`. A new VM gets the same. Undefined for a physical machine without `mac` in the
   * stack file.
   */
  readonly macAddress: string | undefined;
}

/** A template from which nodes are cloned. */
export interface TemplateMember {
  /** The release slot. */
  readonly slot: 'a' | 'b';
  /** The Proxmox host that has it. */
  readonly host: string;
  /** The variant of its image. */
  readonly variant: string;
  /** Its Talos release, like v1.13.9. */
  readonly talos: string;
  /** Its id in Proxmox. */
  readonly vmId: number;
  /** Exists once it can be cloned. Another release in the slot replaces it. */
  readonly vm: VmResource;
}
