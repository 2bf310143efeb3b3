import type * as proxmox from '@muhlba91/pulumi-proxmoxve';
import { VERSION_OUTPUTS } from '@prox-ops/operations/migrations/state';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { teardownLeftBehind } from '@prox-ops/operations/runtime/contract/teardown';
import { removeKubeconfigsAfterEngine } from '@prox-ops/operations/runtime/processes/pluginKubeconfigs';
import * as pulumi from '@pulumi/pulumi';
import { named } from '@prox-ops/operations/runtime/words';
import { load, loadForUnitTest } from '../config/load';
import { requestToAdopt } from '../config/migrations/adopted';
import { refusalOfCopy } from '../config/run/copies';
import { withRunChoices } from '../config/run/nodeChoices';
import { narrowToTargets } from '../config/run/narrowing';
import { guardDirectUpdate } from '../config/run/state/directUpdate';
import { outdatedSdk } from '../config/run/projectPackages';
import { planCluster, type ClusterPlan, type NodePlan } from '../config/plan';
import type { StackConfig } from '../config/schema';
import { dependAfter } from './after';
import { clusterNodeOf, nodeMember, templateMember } from './members';
import { hasMocks } from './lifecycle/hooks';
import { PlannedCluster } from './plannedCluster';
import type {
  ClusterFacts,
  ClusterNode,
  ClusterOptions,
  NodeMember,
  TalosSecrets,
  TemplateMember,
} from './publicTypes';

/**
 * The Talos cluster that the stack file describes. A stack has one. The program must export `kubeconfig` and
 * `talosconfig`, because the `prox-ops` command reads them from the stack.
 *
 * @example
 * const cluster = new Cluster('home');
 * export const { kubeconfig, talosconfig } = cluster;
 */
export class Cluster extends pulumi.ComponentResource {
  /**
   * Admin kubeconfig. Secret. It has its value once the Kubernetes API answers, which is before the nodes are Ready. It has none
   * while a restore has not started etcd; that update skips your resources.
   */
  readonly kubeconfig: pulumi.Output<string>;
  /** Admin talosconfig. Secret. It has its value once the first control plane has accepted it. */
  readonly talosconfig: pulumi.Output<string>;
  /** The cluster's CAs, keys and tokens. They exist before the first node. */
  readonly secrets: TalosSecrets;
  /** For `dependsOn`. Exists once Talos has accepted the request to start etcd, which is before the Kubernetes API answers. */
  readonly bootstrap: pulumi.Resource;
  /** Has the endpoint and the token of the stack. Undefined if the stack file has no Proxmox. */
  readonly proxmoxProvider: proxmox.Provider | undefined;
  /**
   * All nodes as the stack file describes them, also while a rollout updates only one of them. It waits for no machine, because a
   * DHCP server or a load balancer needs it first.
   */
  readonly nodes: pulumi.Output<ClusterNode[]>;
  /** Plain values, to create a resource for each node. */
  readonly facts: ClusterFacts;
  /** The templates of both release slots. Empty if all nodes are physical machines. */
  readonly templates: readonly TemplateMember[];
  private readonly planned: PlannedCluster;
  private readonly members: ReadonlyMap<string, NodeMember>;
  private inKubernetes: pulumi.CustomResourceOptions | undefined;

  /**
   * @param name must be `prox-ops:cluster.name` of the stack file. Leave it out in a program that serves several stacks.
   * @param args none: all settings are in the stack file, where the `prox-ops` command reads them, too.
   * @throws RunError with all problems of the stack file.
   */
  constructor(name?: string, args: Record<string, never> = {}, opts?: ClusterOptions) {
    // With PROX_OPS_TEARDOWN, an update would skip the lifecycle steps, and delete nodes without draining them.
    const teardown = teardownLeftBehind();
    if (teardown !== undefined) throw new pulumi.RunError(teardown);
    const loaded = hasMocks() ? loadForUnitTest() : load();
    const { config } = loaded;
    checkArguments(config.cluster.name, name, args, opts);
    const run = runContext();
    if (Object.keys(run).length === 0 && !hasMocks()) refuseDirectUpdate(config);
    const plan = withRunChoices(planCluster(config), run);
    super('prox-ops:cluster:Cluster', config.cluster.name, {}, opts);
    const { onlyNodes, beforeKubernetes } = run.scope ?? {};
    const ofRun = { plan: narrowToTargets(plan, onlyNodes), beforeKubernetes };
    const planned = (this.planned = new PlannedCluster({ ...loaded, ...ofRun }, { parent: this }));
    this.registerOutputs({ ...VERSION_OUTPUTS });
    this.kubeconfig = planned.kubeconfig;
    this.talosconfig = planned.talosconfig;
    this.secrets = planned.secrets;
    this.bootstrap = planned.bootstrap;
    this.proxmoxProvider = planned.proxmox;
    this.facts = factsOf(config, plan);
    this.nodes = pulumi.output(this.facts.nodes);
    this.templates = plan.templates.map((template) => templateMember(template, () => planned.vmOf(template)));
    const templateOf = (node: NodePlan) => plan.templates.find(({ key }) => key === node.template);
    this.members = new Map(
      plan.nodes.map((node) => [node.name, nodeMember(node, () => planned.resourcesOf(node, templateOf(node)))]),
    );
  }

  /**
   * One node with its VM, its machine configuration and its join.
   *
   * @example
   * new Backup('photos', {}, { dependsOn: cluster.node('home-work-1').joined });
   * @throws RunError if the stack file has no such node.
   */
  node(name: string): NodeMember {
    const member = this.members.get(name);
    if (member) return member;
    throw new pulumi.RunError(
      `cluster.node(${JSON.stringify(name)}): The stack file has no such node. It has ${named([...this.members.keys()])}.`,
    );
  }

  /**
   * Options for your own Kubernetes resources. These are then created after the nodes have joined, and survive a renewed
   * kubeconfig. `destroy` does not delete them one by one, which would wipe their volumes on the data disks.
   */
  get kubernetesOptions(): pulumi.CustomResourceOptions {
    if (this.inKubernetes) return this.inKubernetes;
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded late, because the Kubernetes SDK is large
    const { kubernetesProvider, NO_CLUSTER } = require('./addOns') as typeof import('./addOns');
    const { running } = this.planned;
    const { name } = this.facts;
    const kubeconfig = running?.kubeconfig ?? NO_CLUSTER;
    const options = { parent: this, dependsOn: dependAfter(running?.joined ?? [], []) };
    const provider = kubernetesProvider(`${name}-applications`, name, kubeconfig, options);
    this.inKubernetes = { provider, ...(running && { deletedWith: running.bootstrap }) };
    return this.inKubernetes;
  }
}

/** The driver checks these itself, and first finishes the nodes of an earlier run. */
function refuseDirectUpdate(config: StackConfig): void {
  const directory = pulumi.getRootDirectory();
  const [project, stack] = [pulumi.getProject(), pulumi.getStack()];
  removeKubeconfigsAfterEngine();
  const refusal =
    outdatedSdk(directory) ??
    refusalOfCopy(directory, stack) ??
    guardDirectUpdate({ directory, organization: pulumi.getOrganization(), project, stack }) ??
    requestToAdopt(config);
  if (refusal !== undefined) throw new pulumi.RunError(refusal);
}

/** Pulumi does not check the types of the program, and another name or parent would give every machine another URN. */
function checkArguments(
  wanted: string,
  name: string | undefined,
  args: object,
  opts: pulumi.ComponentResourceOptions = {},
): void {
  const refuse = (problem: string): never => {
    throw new pulumi.RunError(`new Cluster(): ${problem}`);
  };
  if (name !== undefined && name !== wanted)
    refuse(
      `The name ${JSON.stringify(name)} differs from "${wanted}" in prox-ops:cluster.name. ` +
        'Use that name, or none.',
    );
  const keys = Object.keys(args);
  if (keys.length > 0) refuse(`It takes no settings from the program. Put ${named(keys)} into the stack file.`);
  if (opts.parent) refuse('It cannot have a parent. Create the cluster at the top of the program.');
  const others = Object.entries(opts).flatMap(([key, value]) => (key === 'dependsOn' || isUnset(value) ? [] : key));
  if (others.length > 0)
    refuse(
      `Remove ${named(others)} from its options. It takes only dependsOn, because other options can stop an upgrade or skip a drain. ` +
        'The Talos secrets are protected already, data disks outlive their VMs, and a plain `pulumi destroy` is refused. ' +
        `If an earlier update has stored such an option in the state, this clears it afterwards: ${proxOps('up')}`,
    );
}

/** `pulumi.mergeOptions` and wrappers fill in such values. */
function isUnset(value: unknown): boolean {
  return !value || (Array.isArray(value) && value.length === 0);
}

function factsOf({ cluster, releases }: StackConfig, { endpoint, nodes }: ClusterPlan): ClusterFacts {
  return { name: cluster.name, endpoint, releases, nodes: nodes.map(clusterNodeOf) };
}
