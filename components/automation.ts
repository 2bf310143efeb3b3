import * as k8s from '@pulumi/kubernetes';
import * as pulumi from '@pulumi/pulumi';
import { installedAutomation } from '../config/addOns/installed';
import type { Account } from '../config/automation/pods';
import { ROLLOUT_ACCOUNT } from '../config/automation/triggerObjects';
import { clusterFacts } from '../config/machines/clusterFacts';
import type { ClusterPlan } from '../config/plan';
import type { StackConfig } from '../config/schema';
import { type OwnedArgs, ownedBy } from './ownedObjects';
import { RolloutTrigger } from './rolloutTrigger';
import { Runners } from './runners';

export interface AutomationArgs extends OwnedArgs {
  config: StackConfig;
  plan: ClusterPlan;
}

/** Rollouts that start in the cluster, and facts about the cluster for Flux. */
export class Automation extends pulumi.ComponentResource {
  constructor(name: string, { config, plan, object }: AutomationArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:automation:Automation', name, {}, opts);
    const { runners, trigger, flux } = installedAutomation(config.automation);
    const below = { parent: this };
    if (runners) new Runners(`${name}-runners`, { config, runners, object }, below);
    if (trigger) new RolloutTrigger(`${name}-trigger`, { config, trigger, object }, below);
    if (flux?.facts === true) new FluxFacts(`${name}-flux`, { config, plan, namespace: flux.namespace, object }, below);
    this.registerOutputs({});
  }
}

/** Service accounts that get the driver's roles. Not that of the runners, which also run jobs of pull requests. */
export function driverAccounts(automation: StackConfig['automation']): Account[] {
  const { trigger } = installedAutomation(automation);
  return trigger ? [{ name: ROLLOUT_ACCOUNT, namespace: trigger.namespace }] : [];
}

/** Name of the ConfigMap, for `postBuild.substituteFrom` of a Kustomization. */
const FACTS = 'prox-ops-cluster';

interface FluxFactsArgs extends AutomationArgs {
  namespace: string;
}

/**
 * Facts about the cluster for Flux substitutions. The targeted updates of a rollout do not change them, so they show a new
 * release only after every node runs it.
 */
class FluxFacts extends pulumi.ComponentResource {
  constructor(name: string, args: FluxFactsArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:automation:FluxFacts', name, {}, opts);
    const metadata = { ...ownedBy(), name: FACTS, namespace: args.namespace };
    const data = clusterFacts(args.config, args.plan);
    new k8s.core.v1.ConfigMap(`${name}-facts`, { metadata, data }, { ...args.object, parent: this });
    this.registerOutputs({});
  }
}
