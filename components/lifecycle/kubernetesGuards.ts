import type { GitOpsTool } from '@prox-ops/operations/addOns/firstGitOps';
import type { FirstRelease } from '@prox-ops/operations/addOns/firstRelease';
import * as pulumi from '@pulumi/pulumi';

/** Hooks that run before the update uses the API of a new cluster. */
export interface KubernetesGuards {
  /** For the Kubernetes provider. */
  provider: pulumi.ResourceHookBinding;
  /** For the Helm release of the first CNI. */
  cni: pulumi.ResourceHookBinding;
  /** For the Helm release of the GitOps tool. */
  gitops: (tool: GitOpsTool) => pulumi.ResourceHookBinding;
}

/**
 * The provider connects to the API server once, when it is created. If that fails, all its resources fail. So its creation
 * waits for the API. Later updates do not wait, and work while the API is down.
 * @param kubeconfig admin kubeconfig, secret. @param timeout in seconds.
 */
export function kubernetesGuards(kubeconfig: pulumi.Output<string>, timeout: number): KubernetesGuards {
  const plain = (): Promise<string> => new Promise((resolve) => kubeconfig.apply(resolve));
  let known = false;
  kubeconfig.apply(() => (known = true));
  const isKnown = (): boolean => known;
  const report = (message: string): void => void pulumi.log.info(message);
  const isReady = new pulumi.ResourceHook('kubernetes-api-is-ready', async () => {
    const { awaitApi, readinessOf, realClock } = operations();
    await awaitApi(readinessOf(await plain(), realClock), { clock: realClock, timeout, report });
  });
  return {
    provider: { beforeCreate: [isReady] },
    cni: releaseGuards('cni', ({ FIRST_CNI }) => FIRST_CNI, plain, isKnown),
    gitops: (tool) => {
      const isNew = new pulumi.ResourceHook('gitops-is-new', async () => {
        const { clusterContents, prepareFirstGitOps } = operations();
        await prepareFirstGitOps(tool, clusterContents(await plain()));
      });
      const { beforeCreate = [], ...others } = releaseGuards(
        'gitops',
        ({ FIRST_GITOPS }) => FIRST_GITOPS[tool],
        plain,
        isKnown,
      );
      return { beforeCreate: [isNew, ...beforeCreate], ...others };
    },
  };
}

/** Hooks for a release that is installed once. @param id prefix of their names. */
function releaseGuards(
  id: string,
  releaseIn: (library: Operations) => FirstRelease,
  kubeconfig: () => Promise<string>,
  isKubeconfigKnown: () => boolean,
): pulumi.ResourceHookBinding {
  const isFree = new pulumi.ResourceHook(`${id}-is-not-installed`, async () => {
    const { helmRecords, prepareFirstRelease } = operations();
    const release = releaseIn(operations());
    await prepareFirstRelease(release, helmRecords(release, await kubeconfig()));
  });
  const refuse = (args: pulumi.ResourceHookArgs): void => {
    // The preview of a renewal does not know the kubeconfig, and shows an update of every object. None takes place.
    if (!pulumi.runtime.isDryRun() || isKubeconfigKnown()) refuseUpdate(releaseIn(operations()), args);
  };
  const isKept = new pulumi.ResourceHook(`${id}-is-kept`, refuse, { onDryRun: true });
  return { beforeCreate: [isFree], beforeUpdate: [isKept] };
}

/**
 * Refuses updates of the Helm release. After a refresh, the provider would revert the changes of Flux or Argo CD. After a
 * failed installation, the engine would repeat it with the old values, which is right only if they are always the same.
 */
function refuseUpdate(release: FirstRelease, { oldOutputs }: pulumi.ResourceHookArgs): void {
  const { status } = (oldOutputs as { status?: { status?: string } } | undefined) ?? {};
  if (status?.status === 'deployed')
    throw new Error(operations().alreadyInstalled(release, 'changed since the first build'));
  if (release.retries === true) return;
  throw new Error(
    `The installation of ${release.product} failed before. Correct its chart or values in the stack file, then: npx prox-ops up`,
  );
}

type Operations = typeof import('@prox-ops/operations');

/** Loaded only when a hook runs. */
function operations(): Operations {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded late, on purpose
  return require('@prox-ops/operations') as Operations;
}
