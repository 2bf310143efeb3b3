import { resolve } from 'node:path';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import * as pulumi from '@pulumi/pulumi';
import * as talos from '@pulumiverse/talos';
import type { ClusterPlan } from '../config/plan';
import { isSopsFile } from '../config/reading/sops';

export interface TalosSecretsArgs {
  clusterName: string;
  plan: ClusterPlan;
  /** Talos version the cluster was first built with. */
  talosVersion: string;
  /** Path of an existing secrets.yaml to import. It is read only once. */
  importFrom?: string;
  provider: talos.Provider;
}

/** The cluster's identity. Protected and retained: without it the cluster must be rebuilt, even if all disks are intact. */
export class TalosSecrets extends pulumi.ComponentResource {
  readonly machineSecrets: pulumi.Output<talos.types.MachineSecrets>;
  readonly clientConfiguration: pulumi.Output<talos.types.ClientConfiguration>;
  /** Secret. It depends only on the Talos secrets, so it exists before the first node. */
  readonly talosconfig: pulumi.Output<string>;

  constructor(name: string, args: TalosSecretsArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:talos:TalosSecrets', name, {}, opts);
    const secrets = new talos.machine.Secrets(
      `${name}-secrets`,
      { talosVersion: args.talosVersion },
      // Keeps the version of the first build: with a lower one, the provider would regenerate every CA.
      {
        parent: this,
        provider: args.provider,
        protect: true,
        retainOnDelete: true,
        ignoreChanges: ['talosVersion'],
        ...(args.importFrom !== undefined && importOptions(args.importFrom)),
      },
    );
    this.machineSecrets = pulumi.secret(secrets.machineSecrets);
    this.clientConfiguration = pulumi.secret(secrets.clientConfiguration);
    this.talosconfig = this.createTalosconfig(args);
    this.registerOutputs({});
  }

  private createTalosconfig(args: TalosSecretsArgs): pulumi.Output<string> {
    const rendered = talos.client.getConfigurationOutput(
      {
        clusterName: args.clusterName,
        clientConfiguration: this.clientConfiguration,
        endpoints: args.plan.controlPlanes.map((node) => node.address),
        nodes: [args.plan.first.address],
      },
      { parent: this, provider: args.provider },
    );
    return pulumi.secret(rendered.talosConfig);
  }
}

/** The provider cannot read a file of sops, so `prox-ops` imports it. New secrets must never take its place. */
function importOptions(file: string): pulumi.CustomResourceOptions {
  if (!isSopsFile(resolve(pulumi.getRootDirectory(), file))) return { import: file };
  const refuse = new pulumi.ResourceHook('secrets-are-imported', () => {
    throw new Error(
      `The Talos secrets in ${file} are not imported yet, because Pulumi cannot decrypt that file. ` +
        `Run ${proxOps(`secrets import ${file}`)} first.`,
    );
  });
  return { hooks: { beforeCreate: [refuse] } };
}
