import { resolve } from 'node:path';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import * as pulumi from '@pulumi/pulumi';
import * as talos from '@pulumiverse/talos';
import type { ClusterPlan } from '../config/plan';
import { isSopsFile } from '../config/reading/sops';
import type { StackConfig } from '../config/schema';
import { ownerHash } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { resourceHook } from './lifecycle/hooks';

export interface TalosSecretsArgs {
  config: StackConfig;
  plan: ClusterPlan;
  provider: talos.Provider;
}

/** The cluster's identity. Protected and retained: without it the cluster must be rebuilt, even if all disks are intact. */
export class TalosSecrets extends pulumi.ComponentResource {
  readonly machineSecrets: pulumi.Output<talos.types.output.machine.MachineSecrets>;
  readonly clientConfiguration: pulumi.Output<talos.types.output.machine.ClientConfiguration>;
  readonly talosconfig: pulumi.Output<string>;
  /** Undefined in the first preview, and not unknown: for one unknown tag, the provider would hide all tags of a VM from the policies. */
  readonly owner: pulumi.Output<string | undefined>;

  constructor(name: string, { config, plan, provider }: TalosSecretsArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:talos:TalosSecrets', name, {}, opts);
    const { importSecrets } = config.talos;
    const secrets = new talos.machine.Secrets(
      `${name}-secrets`,
      { talosVersion: plan.first.release.talos },
      // Keeps the version of the first build: with a lower one, the provider would regenerate every CA.
      {
        parent: this,
        provider,
        protect: true,
        retainOnDelete: true,
        ignoreChanges: ['talosVersion'],
        ...(importSecrets !== undefined && importOptions(importSecrets)),
      },
    );
    this.machineSecrets = pulumi.secret(secrets.machineSecrets);
    this.owner = ifKnown(pulumi.unsecret(secrets.machineSecrets.cluster.id.apply(ownerHash)));
    this.clientConfiguration = pulumi.secret(secrets.clientConfiguration);
    const rendered = talos.client.getConfigurationOutput(
      {
        clusterName: config.cluster.name,
        clientConfiguration: this.clientConfiguration,
        endpoints: plan.controlPlanes.map((node) => node.address),
        nodes: [plan.first.address],
      },
      { parent: this, provider },
    );
    this.talosconfig = pulumi.secret(rendered.talosConfig);
    this.registerOutputs({});
  }
}

/** The provider cannot read a file of sops, so `prox-ops` imports it. New secrets must never take its place. */
function importOptions(file: string): pulumi.CustomResourceOptions {
  // The path to import is not resolved, because the engine treats another path as another import.
  if (!isSopsFile(resolve(pulumi.getRootDirectory(), file))) return { import: file };
  const refuse = resourceHook('secrets-are-imported', () => {
    throw new Error(
      `The Talos secrets in ${file} are not imported yet, because Pulumi cannot decrypt that file. ` +
        `Run ${proxOps(`secrets import ${file}`)} first.`,
    );
  });
  return { hooks: { beforeCreate: [refuse] } };
}

function ifKnown(output: pulumi.Output<string>): pulumi.Output<string | undefined> {
  const sent = pulumi.runtime.serializeProperty('owner', output, new Set()) as Promise<string>;
  return pulumi.output(sent.then((value) => (value === pulumi.runtime.unknownValue ? undefined : value)));
}
