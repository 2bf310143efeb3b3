import * as k8s from '@pulumi/kubernetes';
import type * as pulumi from '@pulumi/pulumi';
import type { StackConfig } from '../config/schema';
import { ownedBy, type OwnedArgs, OwnedObjects } from './ownedObjects';
import { RunnerController } from './runnerController';
import { runnerPolicies } from './runnerNetwork';
import { runnerSet } from './runnerSet';

/** Namespace of the runners. */
const RUNNER_NAMESPACE = 'github-actions';
/** Service account of the runners, without any role. */
const RUNNER_ACCOUNT = 'prox-ops-runner';
/** Secret with the GitHub App's credentials. ARC defines its keys. */
const APP_SECRET = 'prox-ops-github-app';

export interface RunnersArgs extends OwnedArgs {
  config: NonNullable<StackConfig['automation']['runners']>;
  /** Image of ARC's controller. */
  controllerImage: string;
  /** Of the runners' pods. */
  affinity: object;
  /** TCP ports that runners may connect to, besides those of GitHub and the API server. */
  ports: number[];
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
    this.createSet([...credentials, account, controller]);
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
    for (const { name: policy, spec } of runnerPolicies(this.args.ports))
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
    const { config, controllerImage, affinity } = this.args;
    const { scaleSet } = config;
    const { labels, spec } = runnerSet(config, {
      namespace: RUNNER_NAMESPACE,
      account: RUNNER_ACCOUNT,
      secret: APP_SECRET,
      controllerImage,
      affinity,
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
