import * as k8s from '@pulumi/kubernetes';
import type * as pulumi from '@pulumi/pulumi';
import { EXTERNAL_SECRET, externalSecretSpec } from '../config/automation/externalSecret';
import type { StackConfig } from '../config/schema';
import { pinnedImage } from '../config/shapes/pins';
import { type OwnedArgs, ownedNamespace, OwnedObjects } from './ownedObjects';
import { RunnerController } from './runnerController';
import { runnerPolicies, runnerPorts } from './runnerNetwork';
import { APP_SECRET, RUNNER_ACCOUNT, RUNNER_NAMESPACE, runnerSet, type RunnersConfig } from './runnerSet';

export interface RunnersArgs extends OwnedArgs {
  config: StackConfig;
  runners: RunnersConfig;
}

/** Self-hosted runners of GitHub Actions in the cluster, ephemeral and unprivileged. Rollouts can run on them. */
export class Runners extends OwnedObjects<RunnersArgs> {
  protected readonly namespace = RUNNER_NAMESPACE;

  constructor(name: string, args: RunnersArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:automation:Runners', name, args, opts);
    const { config, runners, object } = args;
    const { namespace } = this;
    const home = ownedNamespace(`${name}-namespace`, namespace, 'restricted', this.options());
    const credentials = this.createCredentials(home);
    const account = this.account(RUNNER_ACCOUNT, [home]);
    this.createNetworkPolicies(home);
    const image = pinnedImage('arc-controller');
    const below = { parent: this, dependsOn: [home] };
    const controller = new RunnerController(`${name}-controller`, { namespace, image, object }, below);
    const { labels, ...content } = runnerSet(config, runners, image);
    const set = { ...content, metadata: this.metadata(runners.scaleSet, labels) };
    new k8s.apiextensions.CustomResource(`${name}-set`, set, this.options([...credentials, account, controller]));
    this.createBudget(home);
    this.registerOutputs({});
  }

  /** Nothing without a store. */
  private createCredentials(home: pulumi.Resource): pulumi.Resource[] {
    const spec = externalSecretSpec(APP_SECRET, this.args.runners);
    if (!spec) return [];
    const secret = { ...EXTERNAL_SECRET, metadata: this.metadata(APP_SECRET), spec };
    return [new k8s.apiextensions.CustomResource(`${this.prefix}-credentials`, secret, this.options([home]))];
  }

  private createNetworkPolicies(home: pulumi.Resource): void {
    for (const [name, spec] of Object.entries(runnerPolicies(runnerPorts(this.args.config)))) {
      const policy = { metadata: this.metadata(name), spec };
      new k8s.networking.v1.NetworkPolicy(`${this.prefix}-${name}`, policy, this.options([home]));
    }
  }

  /**
   * Keeps one runner. If a rollout runs on it, it hands over before it replaces that node, so the budget never blocks its
   * drains. `minAvailable` must be a number: for pods whose owner has no scale subresource, other forms allow no eviction.
   */
  private createBudget(home: pulumi.Resource): void {
    const matchLabels = {
      'actions.github.com/scale-set-name': this.args.runners.scaleSet,
      'app.kubernetes.io/component': 'runner',
    };
    this.budget('prox-ops-runners', matchLabels, { minAvailable: 1 }, [home]);
  }
}
