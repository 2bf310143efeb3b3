import { FIRST_CNI } from '@prox-ops/operations/addOns/firstRelease';
import * as k8s from '@pulumi/kubernetes';
import * as pulumi from '@pulumi/pulumi';
import { ciliumRelease, type CiliumRelease } from '../config/addOns/ciliumRelease';
import { refusedCiliumValues } from '../config/failures/ciliumValues';
import { missingCrds } from '../config/failures/missingCrds';
import { withRunError } from '../config/load';
import { ConfigError } from '../config/problem';
import type { ClusterPlan } from '../config/plan';
import { forThisRun } from '../config/run/overrides';
import type { StackConfig } from '../config/schema';
import { taintsOf } from '../config/values/taints';
import { dependAfter, type Prerequisite } from './after';
import { Component } from './component';
import { Automation, driverAccounts } from './automation';
import { FirstAddOns } from './firstAddOns';
import { DriverAccess } from './driverAccess';
import { installOnce } from './firstRelease';
import { GitOps } from './gitops';
import { type DueInstallation, Installations } from './installations';
import type { FirstBuild } from './lifecycle/firstBuild';
import { kubernetesGuards, type KubernetesGuards } from './lifecycle/kubernetesGuards';
import { awaitOutput, resourceHook } from './lifecycle/hooks';
import { ownedBy } from './ownedObjects';
import { getsNvidiaSetup } from '../config/nodes/variants';

export { NO_CLUSTER } from './installations';

export interface AddOnsArgs {
  config: StackConfig;
  plan: ClusterPlan;
  /** Secret. */
  kubeconfig: pulumi.Output<string>;
  /** Default: the files that the stack file names, which are read only while Cilium is due. */
  cilium?: CiliumRelease | undefined;
  firstBuild: FirstBuild;
  /** Token for the repository of the GitOps tool. Secret. Undefined for a public one. */
  gitopsKey: pulumi.Output<string> | undefined;
  /** Deleted only with the whole cluster, so that the add-ons need not be deleted first. */
  cluster: pulumi.Resource;
}

/** Timeout in seconds of a request to the API server. */
const API_TIMEOUT = 30;

/** Objects in Kubernetes that the cluster needs before Flux takes over. */
export class AddOns extends Component<AddOnsArgs> {
  /** Undefined if prox-ops installs none. Without a CNI no node becomes Ready. */
  readonly cni: Prerequisite | undefined;
  private readonly provider: pulumi.ProviderResource;
  private readonly object: pulumi.CustomResourceOptions;
  private readonly guards: KubernetesGuards;
  private readonly installations: Installations;
  /** Seconds for each chart. */
  private readonly timeout: number;

  constructor(name: string, args: AddOnsArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:addons:AddOns', name, args, opts);
    const { config, plan, cluster, kubeconfig, firstBuild } = args;
    const { driverAccess, nvidiaRuntimeClass, linstorHostDevices, automation } = plan.addons;
    this.timeout = forThisRun(config).rollout.nodeReadyTimeout;
    this.guards = kubernetesGuards(kubeconfig, this.timeout);
    const guarded = { parent: this, hooks: this.guards.provider };
    const provider = kubernetesProvider(`${name}-kubernetes`, config.cluster.name, kubeconfig, guarded);
    this.provider = provider;
    this.object = { provider, deletedWith: cluster };
    this.installations = new Installations({ name, parent: this, firstBuild, kubeconfig, provider });
    if (plan.addons.cilium) {
      const due = this.installations.ifDue(`${name}-cilium`, { kind: 'cni', release: FIRST_CNI }, this);
      this.cni = { urn: pulumi.output(due.then((how) => (how && this.installCilium(how)?.urn) ?? '')) };
    }
    if (driverAccess) {
      const accounts = driverAccounts(config.automation);
      new DriverAccess(`${name}-driver`, { config, accounts, object: this.object }, { parent: this });
    }
    if (nvidiaRuntimeClass) this.createRuntimeClass(name);
    if (linstorHostDevices.length > 0) this.createHostDevices(name, linstorHostDevices);
    if (automation) new Automation(`${name}-automation`, { config, plan, object: this.object }, { parent: this });
    this.registerOutputs({});
  }

  /** @param nodes the tool is installed once they run, because it needs a network. */
  installGitOps(nodes: pulumi.Resource[]): void {
    const { config, plan, gitopsKey: key } = this.args;
    const { object, timeout } = this;
    const prepared = plan.addons.bootstrap ? this.createFirstAddOns(nodes).done : undefined;
    if (!plan.addons.gitops || !config.gitops) return;
    const { tool } = config.gitops;
    const name = `${this.prefix}-gitops`;
    let isAdded = false;
    const noteAdded = resourceHook('gitops-is-added', () => void (isAdded = true), { onDryRun: true });
    // The state gets the component only right before its record: a component without one counts as installed.
    const options = { parent: this, hooks: { beforeCreate: [noteAdded] }, dependsOn: dependAfter([this.provider], []) };
    const args = { config: config.gitops, key, object, hooks: this.guards.gitops(tool), nodes, prepared, timeout };
    const gitOps = new GitOps(name, args, options);
    const added = awaitOutput(gitOps.urn).then(() => isAdded);
    const due = this.installations.ifDue(name, { kind: 'gitops', tool }, this, added);
    void due.then((how) => how && gitOps.install(how.provider));
  }

  private installCilium({ provider, isNewCluster }: DueInstallation): pulumi.Resource | undefined {
    const { config, cilium } = this.args;
    const directory = pulumi.getRootDirectory();
    const chart = withRunError(() => {
      const problems = isNewCluster
        ? missingCrds(config, directory).filter(({ certain }) => certain === 'in a new cluster')
        : [];
      if (!cilium) problems.push(...refusedCiliumValues(config, directory));
      if (problems.length > 0) throw new ConfigError(problems);
      return cilium ?? ciliumRelease(config, directory);
    });
    const options = { ...this.object, provider, parent: this, hooks: this.guards.cni };
    return chart && installOnce(`${this.prefix}-cilium`, FIRST_CNI, chart, options, { timeout: this.timeout });
  }

  private createFirstAddOns(nodes: pulumi.Resource[]): FirstAddOns {
    const { guards, object, installations, timeout } = this;
    const { config, firstBuild } = this.args;
    const args = { entries: config.bootstrap ?? [], firstBuild, installations, nodes, guards, object, timeout };
    return new FirstAddOns(`${this.prefix}-bootstrap`, args, { parent: this });
  }

  /** Gives containers access to the GPU. `nvidia` is the handler that the Talos toolkit extension adds to containerd. */
  private createRuntimeClass(name: string): void {
    const args = {
      metadata: { ...ownedBy(), name: 'nvidia' },
      handler: 'nvidia',
      ...runtimeClassScheduling(this.args.config),
    };
    // Flux may change where its pods are scheduled.
    const options = { ...this.object, parent: this, ignoreChanges: ['scheduling', 'overhead'] };
    new k8s.node.v1.RuntimeClass(`${name}-runtime-class`, args, options);
  }

  /**
   * Lets Piraeus create a satellite's storage pool on these devices. A rebuilt node has empty devices, without a
   * volume group for the pool. Requires the CRDs of Piraeus, so set it after Flux has installed them.
   */
  private createHostDevices(name: string, hostDevices: string[]): void {
    const { config, plan } = this.args;
    const { linstor } = config;
    if (!linstor) return;
    const values = plan.nodes.filter((node) => node.satellite).map((node) => node.name);
    const hosts = { key: 'kubernetes.io/hostname', operator: 'In', values };
    new k8s.apiextensions.CustomResource(
      `${name}-host-devices`,
      {
        apiVersion: 'piraeus.io/v1',
        kind: 'LinstorSatelliteConfiguration',
        metadata: { ...ownedBy(), name: 'prox-ops-host-devices' },
        spec: {
          nodeAffinity: { nodeSelectorTerms: [{ matchExpressions: [hosts] }] },
          storagePools: [{ name: linstor.storagePool, lvmPool: {}, source: { hostDevices } }],
        },
      },
      { ...this.object, parent: this },
    );
  }
}

export function kubernetesProvider(
  name: string,
  cluster: string,
  kubeconfig: pulumi.Input<string>,
  opts: pulumi.ResourceOptions,
): k8s.Provider {
  return new k8s.Provider(
    name,
    {
      kubeconfig,
      // Without it, a renewed kubeconfig would look like another cluster, and all objects would be recreated.
      clusterIdentifier: cluster,
      enableServerSideApply: true,
      // Without it, objects that exist already (from Flux, or in an adopted cluster) would cause an error.
      upsertExistingObjects: true,
      // Without it, a changed ConfigMap is replaced by one of the same name, which the provider then deletes.
      enableConfigMapMutable: true,
      // Nodes can still be fixed while the API is down. The add-ons are updated next time.
      skipUpdateUnreachable: true,
      kubeClientSettings: { timeout: API_TIMEOUT },
    },
    opts,
  );
}

/** Set by NVIDIA's feature discovery, or in the stack file. */
const GPU_LABEL = 'nvidia.com/gpu.present';

/**
 * Pods of the class tolerate the taints of GPU nodes. They are restricted to nodes with the GPU label only if all GPU nodes
 * have it in the stack file; otherwise some GPU nodes would get no pods.
 */
export function runtimeClassScheduling({ nodes, talos }: Pick<StackConfig, 'nodes' | 'talos'>) {
  const withGpu = Object.values(nodes).filter((node) => node.variant === 'gpu' || getsNvidiaSetup({ talos }, node));
  const labelled = withGpu.length > 0 && withGpu.every(({ labels }) => labels[GPU_LABEL] === 'true');
  const taints = withGpu.flatMap((node) => taintsOf(node.taints));
  const byText = new Map(taints.map(({ key, effect }) => [`${key} ${effect}`, { key, operator: 'Exists', effect }]));
  const tolerations = [...byText.keys()].sort().flatMap((text) => byText.get(text) ?? []);
  const scheduling = {
    ...(labelled && { nodeSelector: { [GPU_LABEL]: 'true' } }),
    ...(tolerations.length > 0 && { tolerations }),
  };
  return Object.keys(scheduling).length > 0 ? { scheduling } : {};
}
