import * as k8s from '@pulumi/kubernetes';
import { type FirstRelease, UNCHANGED } from '@prox-ops/operations/addOns/firstRelease';
import type * as pulumi from '@pulumi/pulumi';

/** A chart for Helm, with its values. */
export interface Chart {
  chart: string;
  version?: string;
  values?: pulumi.Input<Record<string, unknown>>;
}

/**
 * The Helm release of an add-on that is due (see `Installations`), for example Cilium, because Flux and Argo CD cannot run before
 * the cluster has a network. They find the release by its name and manage it from then on.
 * @param settings `timeout` also limits the Jobs that Helm runs as hooks, for which it waits despite `skipAwait`.
 */
export function installOnce(
  name: string,
  { name: release, namespace }: FirstRelease,
  chart: Chart,
  options: pulumi.CustomResourceOptions,
  settings: Pick<k8s.helm.v3.ReleaseArgs, 'createNamespace' | 'skipAwait'> & { timeout: number },
): k8s.helm.v3.Release {
  return new k8s.helm.v3.Release(
    name,
    // The nodes are not Ready before Cilium runs, so Helm would wait for its pods in vain.
    { ...chart, name: release, namespace, description: UNCHANGED, skipAwait: true, ...settings },
    { ...options, retainOnDelete: true, ignoreChanges: ['chart', 'version', 'values', ...Object.keys(settings)] },
  );
}
