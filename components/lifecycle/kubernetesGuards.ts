import * as gitOps from '@prox-ops/operations/addOns/firstGitOps';
import { adminRequests, applyManifest, type ManifestObject } from '@prox-ops/operations/addOns/firstManifest';
import {
  alreadyInstalled,
  FIRST_CNI,
  helmRecords,
  prepareFirstRelease,
  type FirstRelease,
} from '@prox-ops/operations/addOns/firstRelease';
import { awaitApi, readinessOf } from '@prox-ops/operations/cluster/apiReady';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import { messageOf } from '@prox-ops/operations/runtime/errors';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import * as pulumi from '@pulumi/pulumi';
import { awaitOutput, resourceHook } from './hooks';

/** Hooks that run before the update uses the API of a new cluster. */
export interface KubernetesGuards {
  /** For the Kubernetes provider. */
  provider: pulumi.ResourceHookBinding;
  /** For the Helm release of the first CNI. */
  cni: pulumi.ResourceHookBinding;
  /** For the Helm release of the GitOps tool. */
  gitops: (tool: gitOps.GitOpsTool) => pulumi.ResourceHookBinding;
  /** For a chart of `prox-ops:bootstrap`. */
  chart: (id: string, release: FirstRelease) => pulumi.ResourceHookBinding;
  /** Applies a manifest of `prox-ops:bootstrap` before its resource is created. @param hide removes secrets from an error. */
  manifest: (id: string, objects: () => ManifestObject[], hide: (text: string) => string) => pulumi.ResourceHookBinding;
}

/**
 * The provider connects to the API server once, when it is created. If that fails, all its resources fail. So its creation
 * waits for the API. Later updates do not wait, and work while the API is down.
 * @param kubeconfig admin kubeconfig, secret. @param timeout in seconds.
 */
export function kubernetesGuards(kubeconfig: pulumi.Output<string>, timeout: number): KubernetesGuards {
  let isKnown = false;
  kubeconfig.apply(() => (isKnown = true));
  const report = (message: string): void => void pulumi.log.info(message);
  const isReady = resourceHook('kubernetes-api-is-ready', async () => {
    await awaitApi(readinessOf(await awaitOutput(kubeconfig), realClock), { clock: realClock, timeout, report });
  });
  /** Hooks for a release that is installed once. @param id prefix of their names. @param first runs before these. */
  const releaseGuards = (
    id: string,
    release: FirstRelease,
    ...first: pulumi.ResourceHook[]
  ): pulumi.ResourceHookBinding => {
    const isFree = resourceHook(`${id}-is-not-installed`, async () => {
      await prepareFirstRelease(release, helmRecords(release, await awaitOutput(kubeconfig)));
    });
    const refuse = (args: pulumi.ResourceHookArgs): void => {
      // The preview of a renewal does not know the kubeconfig, and shows an update of every object. None takes place.
      if (!pulumi.runtime.isDryRun() || isKnown) refuseUpdate(release, args);
    };
    const isKept = resourceHook(`${id}-is-kept`, refuse, { onDryRun: true });
    return { beforeCreate: [...first, isFree], beforeUpdate: [isKept] };
  };
  // The entry may be the CNI.
  let hasInstalledEntry = false;
  return {
    provider: { beforeCreate: [isReady] },
    cni: releaseGuards('cni', FIRST_CNI),
    gitops: (tool) => {
      const isNew = resourceHook('gitops-is-new', async () => {
        const contents = gitOps.clusterContents(await awaitOutput(kubeconfig));
        if (hasInstalledEntry) await gitOps.awaitReadyNode(contents, realClock, timeout);
        await gitOps.prepareFirstGitOps(tool, contents);
      });
      return releaseGuards('gitops', gitOps.FIRST_GITOPS[tool], isNew);
    },
    chart: (id, release) => {
      const begins = resourceHook(`${id}-begins`, () => {
        hasInstalledEntry = true;
        report(`installing the chart ${release.name}`);
      });
      return releaseGuards(id, release, begins);
    },
    manifest: (id, objects, hide) => {
      const apply = resourceHook(`${id}-is-applied`, async () => {
        const [all, send] = [objects(), await adminRequests(await awaitOutput(kubeconfig))];
        await applyManifest(send, all, { clock: realClock, timeout }).catch((error: unknown) => {
          throw new Error(`${hide(messageOf(error))}. Correct the manifest, then run the same command again.`);
        });
        hasInstalledEntry = true;
      });
      return { beforeCreate: [apply] };
    },
  };
}

/**
 * Refuses updates of a Helm release that is still due. After a refresh, the provider would revert the changes of others. After a
 * failed installation, the engine would repeat it with the old values, which is right only if they are always the same.
 */
function refuseUpdate(release: FirstRelease, { oldOutputs }: pulumi.ResourceHookArgs): void {
  const { status } = (oldOutputs as { status?: { status?: string } } | undefined) ?? {};
  if (status?.status === 'deployed') throw new Error(alreadyInstalled(release, 'changed since the first build'));
  if (release.retries === true) return;
  throw new Error(
    `The installation of ${release.product} failed before. Correct its chart or values in the stack file, then: ${proxOps('up')}`,
  );
}
