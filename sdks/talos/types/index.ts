import type * as pulumi from '@pulumi/pulumi';
import type * as machine from './machine.js';

export * as output from './output.js';

/** @deprecated Use `output.machine.ClientConfiguration`. */
export type ClientConfiguration = machine.ClientConfiguration;
/** @deprecated Use `output.machine.Certificate`. */
export type Certificate = machine.Certificate;
/** @deprecated Use `output.machine.MachineSecrets`. */
export type MachineSecrets = machine.MachineSecrets;

export type ClientConfigurationArgs = { [K in keyof ClientConfiguration]: pulumi.Input<ClientConfiguration[K]> };

export interface KubernetesClientConfiguration {
  host: string;
  caCertificate: string;
  clientCertificate: string;
  /** Secret. */
  clientKey: string;
}

/** Durations as Go writes them, e.g. "10m". */
export interface TimeoutsArgs {
  create?: pulumi.Input<string>;
  update?: pulumi.Input<string>;
  delete?: pulumi.Input<string>;
}
