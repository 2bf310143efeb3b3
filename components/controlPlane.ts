import * as pulumi from '@pulumi/pulumi';
import * as talos from '@pulumiverse/talos';
import type { ClusterPlan } from '../config/plan';
import { Component } from './component';
import { EtcdBootstrap } from './etcdBootstrap';
import type { FirstBuild } from './lifecycle/firstBuild';
import type { TalosSecrets } from './talosSecrets';
import type { Dependencies } from './after';
import { unknownIfSkipped } from './usable';

type ControlPlaneArgs = { plan: ClusterPlan; secrets: TalosSecrets; provider: talos.Provider };

export interface BootstrapOutputs {
  /** Secret. */
  kubeconfig: pulumi.Output<string>;
  /** Created once, and deleted only with the cluster. */
  bootstrap: pulumi.Resource;
}

/** Bootstraps etcd once, and gets the kubeconfig. */
export class ControlPlane extends Component<ControlPlaneArgs> {
  constructor(name: string, args: ControlPlaneArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:cluster:ControlPlane', name, args, opts);
    this.registerOutputs({});
  }

  /** @param dependsOn the applied configurations that etcd needs. @param guard see `etcdGuard`. */
  bootstrap(dependsOn: Dependencies, guard: pulumi.ResourceHook, firstBuild?: FirstBuild): BootstrapOutputs {
    const { plan, secrets, provider } = this.args;
    const hooks = { beforeCreate: [guard, ...(firstBuild?.hooks.beforeCreate ?? [])] };
    const options = { parent: this, provider, dependsOn, hooks };
    const bootstrap = new EtcdBootstrap(`${this.prefix}-bootstrap`, plan.first.address, secrets, options);
    firstBuild?.follow(bootstrap);
    const kubeconfig = new talos.cluster.Kubeconfig(
      `${this.prefix}-kubeconfig`,
      { node: plan.first.address, clientConfiguration: secrets.clientConfiguration },
      { parent: this, provider, dependsOn: [bootstrap] },
    );
    return { bootstrap, kubeconfig: pulumi.secret(unknownIfSkipped(kubeconfig).kubeconfigRaw) };
  }
}
