import { z } from 'zod';
import { dnsLabel, flag, form, oneOf, text, url, whole } from './scalars';

/** Pinned by digest, so that the driver does not change during a rollout. */
const pinnedImage = form(
  /^[a-z0-9][a-z0-9.:-]*(\/[a-z0-9._-]+)+(:[\w][\w.-]*)?@sha256:[0-9a-f]{64}$/,
  'an image pinned by digest, like registry.example.net/prox-ops:v1.2.3@sha256:...',
);

const secretStore = z
  .strictObject({
    name: dnsLabel.describe('Name of the store.'),
    kind: oneOf('ClusterSecretStore', 'SecretStore').default('ClusterSecretStore').describe('Kind of the store.'),
  })
  .optional()
  .describe('Store of External Secrets 0.16.2 or later that holds the credentials. Absent: you create the Secret.');

export const runners = z
  .strictObject({
    configUrl: url('https').describe('Repository or organisation that the runners serve.'),
    image: pinnedImage.describe("The driver's image with GitHub's runner in it (target runner of the Containerfile)."),
    scaleSet: dnsLabel.max(45).default('prox-ops').describe('Name of the scale set, for `runs-on` of a job.'),
    minimum: whole(2, 5)
      .default(2)
      .describe(
        'Idle runners. At least two, because their PodDisruptionBudget keeps one running while a node is drained.',
      ),
    maximum: whole(2, 5).default(5).describe('Most runners at the same time.'),
    ports: z
      .array(whole(1, 65_535))
      .default([])
      .describe('Further TCP ports that runners may connect to, like that of your S3 server. 443 is always open.'),
    secretStore,
    secretKey: text
      .optional()
      .describe(
        "Key of the GitHub App's credentials in the store: github_app_id, github_app_installation_id, github_app_private_key.",
      ),
  })
  .describe('Self-hosted runners in the cluster (ARC). Needs the CustomResourceDefinitions of ARC.');

export const trigger = z
  .strictObject({
    namespace: dnsLabel.default('argo').describe('Namespace of the workflows. It must exist.'),
    image: pinnedImage.describe("The driver's image (target driver of the Containerfile)."),
    repository: url('https', 'ssh').describe('Git repository with the stack file.'),
    revision: text.default('main').describe('Branch or commit of the repository.'),
    path: form(/^(?!\/|(.*\/)?\.\.(\/|$))[\w./-]+$/, 'a folder in the repository, like clusters/home')
      .optional()
      .describe('Folder of the project in the repository. Absent: its top.'),
    managementCluster: flag
      .optional()
      .describe(
        'True if Argo runs in another cluster. `prox-ops templates` then prints the objects, and `up` creates none.',
      ),
    privateRepository: flag
      .default(false)
      .describe('Whether https needs GIT_USERNAME and GIT_PASSWORD of the Secret. ssh always needs its GIT_SSH_KEY.'),
    stack: dnsLabel.describe('Name of the stack: its file is Pulumi.NAME.yaml.'),
    secretStore,
    secretKey: text
      .optional()
      .describe(
        'Key in the store with environment variables of the driver: PULUMI_BACKEND_URL, PULUMI_CONFIG_PASSPHRASE, ' +
          'PROXMOX_VE_API_TOKEN and credentials of the state bucket.',
      ),
  })
  .describe('Rollouts that Argo starts. Needs Argo Workflows, Argo Events and an EventBus.');

export const flux = z
  .strictObject({
    namespace: dnsLabel.default('flux-system').describe('Namespace of Flux. It must exist.'),
    facts: flag.default(true).describe('ConfigMap with the facts of the cluster, for substitutions.'),
  })
  .describe('Facts about the cluster for Flux.');

export const automation = z
  .strictObject({ runners: runners.optional(), trigger: trigger.optional(), flux: flux.optional() })
  .describe('Rollouts that start automatically. See docs/automation.md.');
