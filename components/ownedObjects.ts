import type { RoleRule } from '@prox-ops/operations/clients/roles';
import * as k8s from '@pulumi/kubernetes';
import type * as pulumi from '@pulumi/pulumi';
import { EXTERNAL_SECRET, externalSecretSpec, type StoredSecret } from '../config/automation/externalSecret';
import { Component } from './component';

/** Field manager of server-side apply. Fields that other managers such as Flux own stay unchanged. */
export const FIELD_MANAGER = 'prox-ops';

/** Metadata of objects that prox-ops applies. */
export function ownedBy(labels: Record<string, string> = {}): {
  labels: Record<string, string>;
  annotations: Record<string, string>;
} {
  return {
    labels: { 'app.kubernetes.io/managed-by': FIELD_MANAGER, ...labels },
    annotations: { 'pulumi.com/patchFieldManager': FIELD_MANAGER },
  };
}

export interface OwnedArgs {
  /** For every object. */
  object: pulumi.CustomResourceOptions;
}

/** A component with objects in one namespace. `resource` is the end of the name in the stack, `name` the one in Kubernetes. */
export abstract class OwnedObjects<Args extends OwnedArgs> extends Component<Args> {
  protected abstract readonly namespace: string;

  protected metadata(name: string, labels?: Record<string, string>) {
    return { ...ownedBy(labels), name, namespace: this.namespace };
  }

  protected options(dependsOn: pulumi.Resource[] = []): pulumi.CustomResourceOptions {
    return { ...this.args.object, parent: this, dependsOn };
  }

  protected custom(
    resource: string,
    type: { apiVersion: string; kind: string },
    metadata: { name: string },
    spec: object,
    after?: pulumi.Resource[],
  ): pulumi.Resource {
    const args = { ...type, metadata, spec };
    return new k8s.apiextensions.CustomResource(`${this.prefix}-${resource}`, args, this.options(after));
  }

  /** Nothing without a store. */
  protected credentials(name: string, stored: StoredSecret, after?: pulumi.Resource[]): pulumi.Resource[] {
    const spec = externalSecretSpec(name, stored);
    return spec ? [this.custom('credentials', EXTERNAL_SECRET, this.metadata(name), spec, after)] : [];
  }

  /** Pods that need the token request it. */
  protected account(resource: string, name: string, after?: pulumi.Resource[]): pulumi.Resource {
    const args = { metadata: this.metadata(name), automountServiceAccountToken: false };
    return new k8s.core.v1.ServiceAccount(`${this.prefix}-${resource}`, args, this.options(after));
  }

  /** Gives a service account a role of its name. */
  protected allow(resource: string, account: pulumi.Resource, name: string, rules: RoleRule[]): void {
    const metadata = this.metadata(name);
    const role = new k8s.rbac.v1.Role(`${this.prefix}-${resource}role`, { metadata, rules }, this.options());
    new k8s.rbac.v1.RoleBinding(
      `${this.prefix}-${resource}binding`,
      {
        metadata,
        roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name },
        subjects: [{ kind: 'ServiceAccount', name, namespace: this.namespace }],
      },
      this.options([role, account]),
    );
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
