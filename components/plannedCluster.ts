import * as proxmox from '@muhlba91/pulumi-proxmoxve';
import type { LifecycleInputs } from '@prox-ops/operations/runtime/contract';
import { runContext } from '@prox-ops/operations/runtime/runContext';
import * as pulumi from '@pulumi/pulumi';
import * as talos from '@pulumiverse/talos';
import type { CiliumRelease } from '../config/addOns/ciliumRelease';
import { linstorAccess } from '../config/addOns/linstorAccess';
import { targetOf, wantsAddOns, type ClusterPlan } from '../config/plan';
import { forThisRun } from '../config/run/overrides';
import type { StackConfig } from '../config/schema';
import { Component } from './component';
import type { AddOns } from './addOns';
import { FirstBuild } from './lifecycle/firstBuild';
import { vmGuards, type VmGuards } from './lifecycle/vmGuards';
import { ControlPlane, type BootstrapOutputs } from './controlPlane';
import { NodeTemplates } from './nodeTemplates';
import { TalosNode } from './talosNode';
import { TalosSecrets } from './talosSecrets';
import { hasProxmox } from '../config/nodes/metal';
import { after } from './after';
import { etcdGuard } from './lifecycle/etcdGuard';
import { ownerGuards, type OwnerGuards } from './lifecycle/ownerGuards';
import { guardedNode } from './nodeVm';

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

/** The whole cluster: templates, secrets, nodes with their lifecycle, control plane. */
export class PlannedCluster extends Component<ClusterArgs> {
  /** Secret. Undefined in an update that ends before etcd is bootstrapped. */
  readonly kubeconfig: pulumi.Output<string> | undefined;
  readonly secrets: TalosSecrets;
  /** The bootstrap of etcd, and the last join step of each node. Undefined like `kubeconfig`. */
  protected running: { bootstrap: pulumi.Resource; joined: pulumi.Resource[] } | undefined;
  private readonly proxmox: proxmox.Provider;
  private readonly talos: talos.Provider;
  private readonly guards: VmGuards;
  private readonly ownerGuards: OwnerGuards;

  constructor(name: string, args: ClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:cluster:Cluster', name, args, opts);
    this.proxmox = this.createProxmoxProvider();
    const { config, plan, proxmoxToken } = args;
    const below = { parent: this };
    this.talos = new talos.Provider('talos', { imageFactoryUrl: config.talos.imageFactory }, below);
    this.guards = vmGuards(config.proxmox.endpoint, proxmoxToken, config.releases, async (access, inputs) =>
      (await import('./replacementWarning.js')).replacementWarning(forThisRun(config), access, inputs),
    );
    this.secrets = new TalosSecrets(name, { config, plan, provider: this.talos }, below);
    const vms = plan.nodes.filter(({ metal }) => !metal).map((node) => ({ ...guardedNode(node), vmId: node.vmId }));
    this.ownerGuards = ownerGuards(this.access(), vms);
    const templates = this.createTemplates(name);
    const nodes = this.createNodes(templates);
    const controlPlane = new ControlPlane(name, { plan, secrets: this.secrets, provider: this.talos }, below);
    this.kubeconfig = args.beforeKubernetes === true ? undefined : this.bootstrap(name, controlPlane, nodes);
    this.registerOutputs({});
  }

  private createProxmoxProvider(): proxmox.Provider {
    const { config, proxmoxToken } = this.args;
    // A provider would connect to Proxmox. No resource of such a cluster uses it.
    if (!hasProxmox(config)) return undefined as never;
    return new proxmox.Provider(
      'proxmox',
      { endpoint: runContext().proxmoxStandIn ?? config.proxmox.endpoint, apiToken: proxmoxToken, insecure: false },
      { parent: this },
    );
  }

  private createTemplates(name: string): NodeTemplates {
    const { config, plan } = this.args;
    const { guards, ownerGuards, proxmox, talos } = this;
    const ownership = { owner: this.secrets.owner, access: this.access(), ownerGuards };
    const args = { config, templates: plan.templates, guards, proxmox, talos, ...ownership };
    return new NodeTemplates(`${name}-templates`, args, { parent: this });
  }

  private createNodes(templates: NodeTemplates): Map<string, TalosNode> {
    const { config, plan } = this.args;
    const { secrets, guards, ownerGuards, proxmox, talos } = this;
    const common = {
      config,
      endpoint: plan.endpoint,
      templates,
      secrets,
      access: this.access(),
      guards,
      ownerGuards,
      proxmox,
      talos,
    };
    return new Map(plan.nodes.map((node) => [node.name, new TalosNode({ ...common, node }, { parent: this })]));
  }

  /** Bootstraps the cluster and adds the lifecycle steps to its nodes. @returns the kubeconfig. */
  private bootstrap(name: string, controlPlane: ControlPlane, nodes: Map<string, TalosNode>): pulumi.Output<string> {
    const { config, plan } = this.args;
    const first = nodes.get(plan.first.name);
    if (!first)
      throw new Error(`the plan names ${plan.first.name} as the first control plane, and no such node exists`);
    const firstBuild = wantsAddOns(plan) ? new FirstBuild() : undefined;
    const awaited = (runContext().beforeBootstrap ?? []).flatMap((node) => nodes.get(node)?.configured ?? []);
    const asked = { first: targetOf(plan.first), controlPlanes: plan.controlPlanes.map(targetOf) };
    const guard = etcdGuard(asked, this.access(), forThisRun(config).rollout.nodeReadyTimeout);
    const bootstrapped = controlPlane.bootstrap(after(awaited, [first.configured]), guard, firstBuild);
    const addOns = firstBuild && this.createAddOns(name, bootstrapped, firstBuild);
    const joined = [...nodes.values()].map((node) => node.guard(controlPlane, addOns?.cni));
    addOns?.installGitOps(joined);
    this.running = { bootstrap: bootstrapped.bootstrap, joined };
    return bootstrapped.kubeconfig;
  }

  /** Loaded only when needed: an update of one node has no add-ons, and the Kubernetes SDK is large. */
  private createAddOns(name: string, { kubeconfig, bootstrap }: BootstrapOutputs, firstBuild: FirstBuild): AddOns {
    const { config, plan, cilium, gitopsKey } = this.args;
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded late, on purpose
    const { AddOns } = require('./addOns') as typeof import('./addOns');
    const args = { config, plan, kubeconfig, cilium, gitopsKey, firstBuild, cluster: bootstrap };
    return new AddOns(`${name}-add-ons`, args, { parent: this });
  }

  /**
   * Without a kubeconfig: the lifecycle steps request one from a control plane. A node's identity is created before the
   * first kubeconfig, and a copy in each lifecycle resource would make the state several times larger.
   */
  private access(): pulumi.Output<LifecycleInputs['access']> {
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
