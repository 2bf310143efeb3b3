import * as k8s from '@pulumi/kubernetes';
import type * as pulumi from '@pulumi/pulumi';
import type { StackConfig } from '../config/schema';
import { ownedBy, type OwnedArgs, OwnedObjects } from './ownedObjects';
import { RunnerController } from './runnerController';
import { runnerSet } from './runnerSet';

/** Namespace of the runners. */
export const RUNNER_NAMESPACE = 'github-actions';
/** Service account of the runners, with only the driver's roles. */
export const RUNNER_ACCOUNT = 'prox-ops-runner';
/** Secret with the GitHub App's credentials. ARC defines its keys. */
const APP_SECRET = 'prox-ops-github-app';

export interface RunnersArgs extends OwnedArgs {
  config: NonNullable<StackConfig['automation']['runners']>;
  /** Image of ARC's controller. */
  controllerImage: string;
}

/** Self-hosted runners of GitHub Actions in the cluster, ephemeral and unprivileged. Rollouts can run on them. */
export class Runners extends OwnedObjects<RunnersArgs> {
  protected readonly namespace = RUNNER_NAMESPACE;

  constructor(name: string, args: RunnersArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:automation:Runners', name, args, opts);
    const home = this.createHome();
    const credentials = this.credentials(APP_SECRET, args.config, [home]);
    const account = this.account('account', RUNNER_ACCOUNT, [home]);
    this.createNetworkPolicies(home);
    const controller = this.createController(home);
    this.createSet([credentials, account, controller]);
    this.createBudget(home);
    this.registerOutputs({});
  }

  private createHome(): pulumi.Resource {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    const metadata = { ...ownedBy(labels), name: RUNNER_NAMESPACE };
    // Flux may change its labels.
    const options = { ...this.options(), ignoreChanges: ['metadata.labels'] };
    return new k8s.core.v1.Namespace(`${this.prefix}-namespace`, { metadata }, options);
  }

  private createNetworkPolicies(home: pulumi.Resource): void {
    for (const { name: policy, spec } of runnerPolicies())
      new k8s.networking.v1.NetworkPolicy(
        `${this.prefix}-${policy}`,
        { metadata: this.metadata(policy), spec },
        this.options([home]),
      );
  }

  private createController(home: pulumi.Resource): pulumi.Resource {
    const { controllerImage: image, object } = this.args;
    const args = { namespace: RUNNER_NAMESPACE, image, object };
    return new RunnerController(`${this.prefix}-controller`, args, { parent: this, dependsOn: [home] });
  }

  private createSet(dependsOn: pulumi.Resource[]): void {
    const { config, controllerImage } = this.args;
    const { scaleSet } = config;
    const { labels, spec } = runnerSet(config, {
      namespace: RUNNER_NAMESPACE,
      account: RUNNER_ACCOUNT,
      secret: APP_SECRET,
      controllerImage,
    });
    const type = { apiVersion: 'actions.github.com/v1alpha1', kind: 'AutoscalingRunnerSet' };
    this.custom('set', type, this.metadata(scaleSet, labels), spec, dependsOn);
  }

  /**
   * Keeps one runner. If a rollout runs on it, it hands over before it replaces that node, so the budget never blocks its
   * drains. `minAvailable` must be a number: for pods whose owner has no scale subresource, other forms allow no eviction.
   */
  private createBudget(home: pulumi.Resource): void {
    const matchLabels = {
      'actions.github.com/scale-set-name': this.args.config.scaleSet,
      'app.kubernetes.io/component': 'runner',
    };
    this.budget('prox-ops-runners', matchLabels, { minAvailable: 1 }, [home]);
  }
}

const DNS = {
  to: [
    {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'kube-system' } },
      podSelector: { matchLabels: { 'k8s-app': 'kube-dns' } },
    },
  ],
  ports: [
    { protocol: 'UDP', port: 53 },
    { protocol: 'TCP', port: 53 },
  ],
};

/**
 * Allows ports to any address. The API server, the nodes and Proxmox are no pods, and in Cilium an ipBlock matches only
 * addresses outside the cluster, so it would block the API server and the nodes.
 */
function toPorts(...ports: number[]): object {
  return { ports: ports.map((port) => ({ protocol: 'TCP', port })) };
}

const HTTPS = 443;
const KUBERNETES = 6443;
const TALOS = 50_000;
const PROXMOX = 8006;
const LINSTOR = [3370, 3371];

/** No ingress. Egress to DNS, GitHub and the API server; for runners also to Talos, Proxmox and LINSTOR. */
function runnerPolicies(): { name: string; spec: k8s.types.input.networking.v1.NetworkPolicySpec }[] {
  return [
    {
      name: 'default',
      spec: {
        podSelector: {},
        policyTypes: ['Ingress', 'Egress'],
        egress: [DNS, toPorts(HTTPS, KUBERNETES)],
      },
    },
    {
      name: 'runners',
      spec: {
        podSelector: { matchLabels: { 'app.kubernetes.io/component': 'runner' } },
        policyTypes: ['Egress'],
        egress: [toPorts(TALOS, PROXMOX, ...LINSTOR)],
      },
    },
  ];
}
