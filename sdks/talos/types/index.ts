import type * as pulumi from '@pulumi/pulumi';
import type * as machine from './machine.js';

export * as output from './output.js';

export type ClientConfigurationArgs = {
  [K in keyof machine.ClientConfiguration]: pulumi.Input<machine.ClientConfiguration[K]>;
};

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
