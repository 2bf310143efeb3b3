import { awaitReadyNode, type GitOpsTool } from '@prox-ops/operations/addOns/firstGitOps';
import { adminRequests, applyManifest, type ManifestObject } from '@prox-ops/operations/addOns/firstManifest';
import type { FirstRelease } from '@prox-ops/operations/addOns/firstRelease';
import { messageOf } from '@prox-ops/operations/runtime/errors';
import * as pulumi from '@pulumi/pulumi';
import { proxOps } from '@prox-ops/operations/runtime/remedy';

/** Hooks that run before the update uses the API of a new cluster. */
export interface KubernetesGuards {
  /** For the Kubernetes provider. */
  provider: pulumi.ResourceHookBinding;
  /** For the Helm release of the first CNI. */
  cni: pulumi.ResourceHookBinding;
  /** For the Helm release of the GitOps tool. */
  gitops: (tool: GitOpsTool) => pulumi.ResourceHookBinding;
  /** For a chart of `prox-ops:bootstrap`. @param check throws if it must not be installed. */
  chart: (id: string, release: FirstRelease, check: () => void) => pulumi.ResourceHookBinding;
  /** Applies a manifest of `prox-ops:bootstrap` before its resource is created. @param hide removes secrets from an error. */
  manifest: (id: string, objects: () => ManifestObject[], hide: (text: string) => string) => pulumi.ResourceHookBinding;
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
  // The entry may be the CNI.
  let hasInstalledEntry = false;
  return {
    provider: { beforeCreate: [isReady] },
    cni: releaseGuards('cni', ({ FIRST_CNI }) => FIRST_CNI, plain, isKnown),
    gitops: (tool) => {
      const isNew = new pulumi.ResourceHook('gitops-is-new', async () => {
        const { clusterContents, prepareFirstGitOps, realClock } = operations();
        const contents = clusterContents(await plain());
        if (hasInstalledEntry) await awaitReadyNode(contents, realClock, timeout);
        await prepareFirstGitOps(tool, contents);
      });
      const { beforeCreate = [], ...others } = releaseGuards(
        'gitops',
        ({ FIRST_GITOPS }) => FIRST_GITOPS[tool],
        plain,
        isKnown,
      );
      return { beforeCreate: [isNew, ...beforeCreate], ...others };
    },
    chart: (id, release, check) => {
      const isUsable = new pulumi.ResourceHook(`${id}-is-usable`, () => {
        check();
        hasInstalledEntry = true;
        report(`installing the chart ${release.name}`);
      });
      const { beforeCreate = [], ...others } = releaseGuards(id, () => release, plain, isKnown);
      return { beforeCreate: [isUsable, ...beforeCreate], ...others };
    },
    manifest: (id, objects, hide) => {
      const apply = new pulumi.ResourceHook(`${id}-is-applied`, async () => {
        const [all, send] = [objects(), await adminRequests(await plain())];
        await applyManifest(send, all, { clock: operations().realClock, timeout }).catch((error: unknown) => {
          throw new Error(`${hide(messageOf(error))}. Correct the manifest, then run the same command again.`);
        });
        hasInstalledEntry = true;
      });
      return { beforeCreate: [apply] };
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
    `The installation of ${release.product} failed before. Correct its chart or values in the stack file, then: ${proxOps('up')}`,
  );
}

type Operations = typeof import('@prox-ops/operations');

/** Loaded only when a hook runs. */
function operations(): Operations {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded late, on purpose
  return require('@prox-ops/operations') as Operations;
}
