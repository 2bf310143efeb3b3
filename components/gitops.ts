import * as k8s from '@pulumi/kubernetes';
import { FIRST_GITOPS } from '@prox-ops/operations/addOns/firstGitOps';
import type * as pulumi from '@pulumi/pulumi';
import { mapValues } from 'es-toolkit/object/mapValues';
import { pinnedChart } from '../config/shapes/pins';
import type { StackConfig } from '../config/schema';
import { dependAfter, resolved } from './after';
import { installOnce, type Chart } from './firstRelease';
import { type OwnedArgs, ownedBy, OwnedObjects } from './ownedObjects';

type GitOpsConfig = NonNullable<StackConfig['gitops']>;

export interface GitOpsArgs extends OwnedArgs {
  config: GitOpsConfig;
  /** Token for the repository. Secret. Undefined for a public one. */
  key: pulumi.Output<string> | undefined;
  hooks: pulumi.ResourceHookBinding;
  /** The installation waits for them. */
  nodes: pulumi.Resource[];
  /** It also waits for this: the entries of `prox-ops:bootstrap`. */
  prepared?: pulumi.Output<unknown> | undefined;
  /** Seconds for the chart. */
  timeout: number;
}

/** What a tool needs to install a repository. */
interface Installation {
  chart: Chart;
  /** A Secret with the key of the repository. */
  credentials: { name: string; labels?: Record<string, string>; values: (key: string) => Record<string, string> };
  /** Which folder of which repository the tool installs. */
  source: { apiVersion: string; kind: string; name: string; spec: object };
}

/**
 * Installs Flux or Argo CD once, and your repository with it. From then on they belong to you: the repository can contain
 * them, too. So later changes here have no effect in the cluster, and nothing is deleted.
 */
export class GitOps extends OwnedObjects<GitOpsArgs> {
  protected readonly namespace = FIRST_GITOPS[this.args.config.tool].namespace;

  constructor(name: string, args: GitOpsArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:addons:GitOps', name, args, opts);
    this.registerOutputs({});
  }

  /** Call it only while the installation is due. @param provider for the Helm release. */
  install(provider: pulumi.ProviderResource): void {
    const { config, key, object, hooks, nodes, prepared, timeout } = this.args;
    const name = this.prefix;
    // Facts about the cluster (automation.flux) may be in the same namespace, so it does not wait for the nodes.
    const metadata = { ...ownedBy(), name: this.namespace };
    const home = new k8s.core.v1.Namespace(`${name}-namespace`, { metadata }, this.options());
    const dependsOn = dependAfter(nodes, prepared ? [home, resolved(prepared)] : [home]);
    const { chart, credentials, source } = INSTALLATIONS[config.tool](config, key !== undefined);
    const options = { ...object, provider, parent: this, hooks, dependsOn };
    const tool = installOnce(`${name}-tool`, FIRST_GITOPS[config.tool], chart, options, { timeout });
    const secret = key && this.createSecret(credentials, key, tool);
    this.createSource(source, secret ? [tool, secret] : [tool]);
  }

  private createSecret(
    { name, labels, values }: Installation['credentials'],
    key: pulumi.Output<string>,
    tool: pulumi.Resource,
  ): pulumi.Resource {
    const data = key.apply((text) => mapValues(values(text), (value) => Buffer.from(value).toString('base64')));
    const metadata = this.metadata(name, labels);
    return new k8s.core.v1.Secret(`${this.prefix}-key`, { metadata, data }, this.options([tool]));
  }

  private createSource({ name, ...content }: Installation['source'], dependsOn: pulumi.Resource[]): void {
    const source = { ...content, metadata: this.metadata(name) };
    new k8s.apiextensions.CustomResource(`${this.prefix}-source`, source, this.options(dependsOn));
  }

  protected override options(dependsOn?: pulumi.Resource[]): pulumi.CustomResourceOptions {
    const ignoreChanges = ['data', 'spec', 'metadata.labels', 'metadata.annotations'];
    return { ...super.options(dependsOn), retainOnDelete: true, ignoreChanges };
  }
}

const INSTALLATIONS: Record<GitOpsConfig['tool'], (config: GitOpsConfig, hasKey: boolean) => Installation> = {
  /** The operator creates a GitRepository and a Kustomization `flux-system`, as `flux bootstrap` does. */
  flux: ({ repository: url, branch, path, username, knownHosts }, hasKey) => ({
    chart: pinnedChart('flux-operator'),
    credentials: {
      name: 'flux-system',
      values: (key) =>
        knownHosts === undefined ? { username, password: key } : { identity: `${key}\n`, known_hosts: knownHosts },
    },
    source: {
      apiVersion: 'fluxcd.controlplane.io/v1',
      kind: 'FluxInstance',
      // The only name that the operator accepts.
      name: 'flux',
      spec: {
        // The newest one in the image of the operator, whose version is pinned.
        distribution: { version: '2.x', registry: 'ghcr.io/fluxcd' },
        sync: {
          kind: 'GitRepository',
          url,
          ref: `refs/heads/${branch}`,
          path,
          ...(hasKey && { pullSecret: 'flux-system' }),
        },
      },
    },
  }),
  argocd: ({ repository: url, branch, path, username, knownHosts }) => ({
    chart: {
      ...pinnedChart('argo-cd'),
      ...(knownHosts !== undefined && { values: { configs: { ssh: { extraHosts: knownHosts } } } }),
    },
    credentials: {
      name: 'applications-repository',
      labels: { 'argocd.argoproj.io/secret-type': 'repository' },
      values: (key) => ({
        ...{ type: 'git', url },
        ...(knownHosts === undefined ? { username, password: key } : { sshPrivateKey: `${key}\n` }),
      }),
    },
    source: {
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'Application',
      name: 'applications',
      spec: {
        project: 'default',
        source: { repoURL: url, targetRevision: branch, path },
        destination: { server: 'https://kubernetes.default.svc', namespace: 'argocd' },
        // By default, Argo CD gives up a commit after five tries. A first build may need more.
        syncPolicy: { automated: { prune: true, selfHeal: true }, retry: { limit: -1 } },
      },
    },
  }),
};
