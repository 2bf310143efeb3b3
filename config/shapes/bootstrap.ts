import { z } from 'zod';
import { dnsLabel, form, text } from './scalars';

const entry = z.strictObject({
  manifest: text
    .optional()
    .describe('File with objects of Kubernetes, a path from the stack file. sops may have encrypted it.'),
  chart: form(/^(oci:\/\/\S+\/\S+|https:\/\/\S+\.tgz)$/, 'a chart as oci://HOST/PATH or https://HOST/ARCHIVE.tgz')
    .optional()
    .describe('Helm chart: `oci://HOST/PATH`, or `https://` with the address of the archive.'),
  version: form(/^v?\d+\.\d+\.\d+([-+][\w.+-]+)?$/, 'a chart version like 1.2.3')
    .optional()
    .describe('Version of the chart.'),
  name: dnsLabel.optional().describe('Name of the Helm release, by which Flux or Argo CD finds it.'),
  namespace: dnsLabel.optional().describe('Namespace of the Helm release. It is created if it is missing.'),
  values: text.optional().describe('Values file of the chart, a path from the stack file. sops may have encrypted it.'),
  wait: z
    .boolean()
    .optional()
    .describe('Whether the next entry waits until the pods of the chart are ready. Default: true.'),
});

export const bootstrap = z
  .array(entry)
  .describe(
    'Manifests and Helm charts that a first build or a rebuild installs in this order, before Flux or Argo CD. An existing cluster gets none.',
  );

export type BootstrapEntry = z.infer<typeof entry>;
