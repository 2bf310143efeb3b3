import * as k8s from '@pulumi/kubernetes';
import type * as pulumi from '@pulumi/pulumi';
import { Component } from './component';

/** Field manager of server-side apply. Fields that other managers such as Flux own stay unchanged. */
const FIELD_MANAGER = 'prox-ops';

/** Metadata of objects that prox-ops applies. */
export function ownedBy(labels: Record<string, string> = {}): Record<'labels' | 'annotations', Record<string, string>> {
  return {
    labels: { 'app.kubernetes.io/managed-by': FIELD_MANAGER, ...labels },
    annotations: { 'pulumi.com/patchFieldManager': FIELD_MANAGER },
  };
}

/** A namespace whose labels Flux may change. @param level of the Pod Security Standards. */
export function ownedNamespace(
  resource: string,
  name: string,
  level: 'restricted' | 'privileged' | undefined,
  options: pulumi.CustomResourceOptions,
): k8s.core.v1.Namespace {
  const metadata = { ...ownedBy(level && { 'pod-security.kubernetes.io/enforce': level }), name };
  return new k8s.core.v1.Namespace(resource, { metadata }, { ...options, ignoreChanges: ['metadata.labels'] });
}

export interface OwnedArgs {
  /** For every object. */
  object: pulumi.CustomResourceOptions;
}

/** A component with objects in one namespace. Each `name` is the one in Kubernetes. */
export abstract class OwnedObjects<Args extends OwnedArgs> extends Component<Args> {
  protected abstract readonly namespace: string;

  protected metadata(name: string, labels?: Record<string, string>) {
    return { ...ownedBy(labels), name, namespace: this.namespace };
  }

  protected options(dependsOn: pulumi.Resource[] = []): pulumi.CustomResourceOptions {
    return { ...this.args.object, parent: this, dependsOn };
  }

  /** Pods that need the token request it. */
  protected account(name: string, after?: pulumi.Resource[]): pulumi.Resource {
    const args = { metadata: this.metadata(name), automountServiceAccountToken: false };
    return new k8s.core.v1.ServiceAccount(`${this.prefix}-account`, args, this.options(after));
  }

  /** Unhealthy pods can always be evicted. */
  protected budget(
    name: string,
    matchLabels: Record<string, string>,
    limit: { minAvailable: number } | { maxUnavailable: number },
    after?: pulumi.Resource[],
  ): void {
    const spec = { ...limit, unhealthyPodEvictionPolicy: 'AlwaysAllow', selector: { matchLabels } };
    new k8s.policy.v1.PodDisruptionBudget(
      `${this.prefix}-budget`,
      { metadata: this.metadata(name), spec },
      this.options(after),
    );
  }
}
