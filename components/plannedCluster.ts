import * as proxmox from '@muhlba91/pulumi-proxmoxve';
import type { LifecycleInputs } from '@prox-ops/operations/runtime/contract/contract';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import * as pulumi from '@pulumi/pulumi';
import * as talos from '@pulumiverse/talos';
import type { CiliumRelease } from '../config/addOns/ciliumRelease';
import { linstorAccess } from '../config/addOns/linstorAccess';
import { targetOf, wantsAddOns, type ClusterPlan, type NodePlan, type TemplatePlan } from '../config/plan';
import { forThisRun } from '../config/run/overrides';
import type { StackConfig } from '../config/schema';
import type { AddOns } from './addOns';
import { FirstBuild } from './lifecycle/firstBuild';
import { vmGuards } from './lifecycle/vmGuards';
import { ControlPlane, type BootstrapOutputs } from './controlPlane';
import { NodeTemplates, type SharedArgs } from './nodeTemplates';
import { TalosNode, type JoinSteps } from './talosNode';
import { TalosSecrets } from './talosSecrets';
import { hasProxmox } from '../config/nodes/metal';
import { dependAfter, type Prerequisite } from './after';
import { refuseUnfinishedRebuild } from '../config/run/rebuildRecord';
import { etcdGuard } from './lifecycle/etcdGuard';
import { ownerGuards } from './lifecycle/ownerGuards';
import { guardedNode } from './nodeVm';
import type { ResourcesOfNode } from './publicTypes';
import { afterApi, afterResource, unknownIfSkipped, unknownOutput } from './usable';

export interface ClusterArgs {
  config: StackConfig;
  plan: ClusterPlan;
  /** Secret: USER@REALM!ID=UUID */
  proxmoxToken: pulumi.Output<string>;
  /** Default: the chart and the values that the stack file names. */
  cilium?: CiliumRelease | undefined;
  /** Token for the repository of the GitOps tool. Secret. */
  gitopsKey?: pulumi.Output<string> | undefined;
  /** Create only the machines, and do not bootstrap etcd. */
  beforeKubernetes?: boolean | undefined;
}

interface Running extends BootstrapOutputs {
  /** NodeReady of the first control plane. */
  firstReady: pulumi.Resource;
  joined: pulumi.Resource[];
}

/** Creates the parts below a `Cluster`: templates, secrets, nodes with their lifecycle, control plane. */
export class PlannedCluster {
  readonly kubeconfig: pulumi.Output<string>;
  readonly talosconfig: pulumi.Output<string>;
  readonly secrets: TalosSecrets;
  readonly bootstrap: pulumi.Resource;
  readonly proxmox: proxmox.Provider;
  /** The bootstrap of etcd, and the last join step of each node. Undefined in an update that ends before the bootstrap. */
  readonly running: Running | undefined;
  private readonly nodeTemplates: NodeTemplates;
  private readonly talosNodes = new Map<string, TalosNode>();
  private readonly joinSteps = new Map<string, JoinSteps>();
  private readonly controlPlane: ControlPlane;
  /** What the templates and all nodes share. */
  private readonly shared: SharedArgs;

  constructor(
    private readonly args: ClusterArgs,
    private readonly below: { parent: pulumi.Resource },
  ) {
    this.proxmox = this.createProxmoxProvider();
    const { config, plan, proxmoxToken } = args;
    const { name } = config.cluster;
    const provider = new talos.Provider('talos', { imageFactoryUrl: config.talos.imageFactory }, below);
    const guards = vmGuards(config.proxmox.endpoint, proxmoxToken, config.releases, async (access, inputs) =>
      (await import('./replacementWarning.js')).replacementWarning(forThisRun(config), access, inputs),
    );
    const secrets = (this.secrets = new TalosSecrets(name, { config, plan, provider }, below));
    const access = this.accessOfSteps();
    const vms = plan.nodes.filter(({ metal }) => !metal).map((node) => ({ ...guardedNode(node), vmId: node.vmId }));
    const providers = { proxmox: this.proxmox, talos: provider };
    this.shared = { config, secrets, access, guards, ownerGuards: ownerGuards(access, vms), ...providers };
    this.nodeTemplates = new NodeTemplates(`${name}-templates`, { ...this.shared, templates: plan.templates }, below);
    for (const node of plan.nodes) this.describeNode(node);
    this.controlPlane = new ControlPlane(name, { plan, secrets, provider }, below);
    this.running = args.beforeKubernetes === true ? undefined : this.startKubernetes(name);
    // Without the bootstrap, that component is empty. So whatever depends on it has no dependency.
    this.bootstrap = this.running?.bootstrap ?? this.controlPlane;
    this.kubeconfig = this.usableKubeconfig();
    const accepted = this.running?.bootstrap ?? this.describeNode(plan.first).configured;
    this.talosconfig = afterResource(secrets.talosconfig, accepted);
  }

  /**
   * The resources of a node for the owner's program. If a targeted update has left the node out of the plan, this adds it. It
   * is no target, so the engine only returns what the state has.
   */
  resourcesOf(node: NodePlan, template: TemplatePlan | undefined): ResourcesOfNode {
    if (template) this.nodeTemplates.describe(template);
    const { vm, configured } = this.describeNode(node);
    const joined = this.running ? this.join(node).joined : this.controlPlane;
    return { vm: vm && unknownIfSkipped(vm), configuration: unknownIfSkipped(configured), joined };
  }

  /** The same for a template. */
  vmOf(template: TemplatePlan): proxmox.VmLegacy {
    return unknownIfSkipped(this.nodeTemplates.describe(template));
  }

  private createProxmoxProvider(): proxmox.Provider {
    const { config, proxmoxToken } = this.args;
    // A provider would connect to Proxmox. No resource of such a cluster uses it.
    if (!hasProxmox(config)) return undefined as never;
    return new proxmox.Provider(
      'proxmox',
      {
        endpoint: runContext().instead?.proxmoxStandIn ?? config.proxmox.endpoint,
        apiToken: proxmoxToken,
        insecure: false,
      },
      this.below,
    );
  }

  /** The first call adds the node to the program, without its join steps. */
  private describeNode(node: NodePlan): TalosNode {
    const known = this.talosNodes.get(node.name);
    if (known) return known;
    const args = { ...this.shared, endpoint: this.args.plan.endpoint, node, templates: this.nodeTemplates };
    const created = new TalosNode(args, this.below);
    this.talosNodes.set(node.name, created);
    return created;
  }

  /** The first call adds the node's join steps to the program. */
  private join(node: NodePlan, cni?: Prerequisite): JoinSteps {
    const steps = this.joinSteps.get(node.name) ?? this.describeNode(node).guard(this.controlPlane, cni);
    this.joinSteps.set(node.name, steps);
    return steps;
  }

  /** Bootstraps the cluster and adds the lifecycle steps to its nodes. */
  private startKubernetes(name: string): Running {
    const { config, plan } = this.args;
    const firstBuild = wantsAddOns(plan) ? new FirstBuild() : undefined;
    const awaited = (runContext().scope?.beforeBootstrap ?? []).flatMap(
      (node) => this.talosNodes.get(node)?.configured ?? [],
    );
    const asked = { first: targetOf(plan.first), controlPlanes: plan.controlPlanes.map(targetOf) };
    const guard = etcdGuard(asked, this.shared.access, forThisRun(config).rollout.nodeReadyTimeout, () =>
      refuseUnfinishedRebuild(pulumi.getRootDirectory(), pulumi.getStack()),
    );
    const bootstrapped = this.controlPlane.bootstrap(
      dependAfter(awaited, [this.describeNode(plan.first).configured]),
      guard,
      firstBuild,
    );
    const addOns = firstBuild && this.createAddOns(name, bootstrapped, firstBuild);
    const joined = plan.nodes.map((node) => this.join(node, addOns?.cni).joined);
    addOns?.installGitOps(joined);
    return { ...bootstrapped, firstReady: this.join(plan.first).ready, joined };
  }

  private usableKubeconfig(): pulumi.Output<string> {
    if (!this.running) return unknownOutput();
    const { kubeconfig, firstReady } = this.running;
    return afterApi(kubeconfig, firstReady, forThisRun(this.args.config).rollout.nodeReadyTimeout);
  }

  /** Loaded only when needed: an update of one node has no add-ons, and the Kubernetes SDK is large. */
  private createAddOns(name: string, { kubeconfig, bootstrap }: BootstrapOutputs, firstBuild: FirstBuild): AddOns {
    const { config, plan, cilium, gitopsKey } = this.args;
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded late, on purpose
    const { AddOns } = require('./addOns') as typeof import('./addOns');
    const args = { config, plan, kubeconfig, cilium, gitopsKey, firstBuild, cluster: bootstrap };
    return new AddOns(`${name}-add-ons`, args, this.below);
  }

  /**
   * Without a kubeconfig: the lifecycle steps request one from a control plane. A node's identity is created before the
   * first kubeconfig, and a copy in each lifecycle resource would make the state several times larger.
   */
  private accessOfSteps(): pulumi.Output<LifecycleInputs['access']> {
    const { config, plan, proxmoxToken } = this.args;
    const { talosconfig, owner } = this.secrets;
    return pulumi.all([talosconfig, proxmoxToken, owner]).apply(([machines, token, hash]) => ({
      clusterName: config.cluster.name,
      ...(hash !== undefined && { owner: hash }),
      kubeconfig: '',
      talosconfig: machines,
      controlPlanes: plan.controlPlanes.map((node) => targetOf(node).address),
      proxmoxEndpoint: config.proxmox.endpoint,
      proxmoxToken: token,
      ...(config.linstor && { linstor: linstorAccess(config.linstor) }),
    }));
  }
}
