import { driverRoles, type DriverRole, type RoleRule } from '@prox-ops/operations/clients/roles';
import * as k8s from '@pulumi/kubernetes';
import type * as pulumi from '@pulumi/pulumi';
import { kustomizations } from '../config/values/kustomizations';
import type { StackConfig } from '../config/schema';
import { Component } from './component';
import { type OwnedArgs, ownedBy } from './ownedObjects';

/** Name of the driver's namespace, service account and roles. */
export const DRIVER = 'prox-ops';

export interface DriverAccessArgs extends OwnedArgs {
  config: Pick<StackConfig, 'rollout' | 'linstor'>;
  /** Further service accounts that the driver runs under. */
  accounts?: { name: string; namespace: string }[];
}

/**
 * Service account and roles for the driver inside the cluster. They allow only what the lifecycle steps call, as listed in
 * operations/src/clients/permissions.ts.
 */
export class DriverAccess extends Component<DriverAccessArgs> {
  constructor(name: string, args: DriverAccessArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:addons:DriverAccess', name, args, opts);
    const home = this.createHome(name);
    const account = this.createAccount(name, home);
    for (const role of this.roles()) {
      if (role.namespace === undefined) this.createClusterRole(name, role.rules, account);
      else this.createRole(name, role.namespace, role.rules, account);
    }
    this.registerOutputs({});
  }

  private get subjects() {
    const { accounts = [] } = this.args;
    return [{ name: DRIVER, namespace: DRIVER }, ...accounts].map((account) => ({
      kind: 'ServiceAccount',
      ...account,
    }));
  }

  private roles(): DriverRole[] {
    const { rollout, linstor } = this.args.config;
    // With a URL, the driver does not connect to the controller through the API server.
    const forwarded = linstor !== undefined && linstor.url === undefined;
    const { leaseNamespace, suspendFlux } = rollout;
    const suspended = kustomizations(suspendFlux);
    const secret = linstor?.clientSecret;
    return driverRoles({
      leaseNamespace,
      suspended,
      checks: rollout.checks,
      ...(forwarded && { linstorNamespace: linstor.namespace }),
      ...(secret !== undefined && { linstorSecret: { namespace: linstor!.namespace, name: secret } }),
    });
  }

  private createHome(name: string): k8s.core.v1.Namespace {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    const metadata = { ...ownedBy(labels), name: DRIVER };
    // Flux may change its labels.
    const options = { ...this.args.object, parent: this, ignoreChanges: ['metadata.labels'] };
    return new k8s.core.v1.Namespace(`${name}-namespace`, { metadata }, options);
  }

  private createAccount(name: string, home: pulumi.Resource): k8s.core.v1.ServiceAccount {
    const metadata = { ...ownedBy(), name: DRIVER, namespace: DRIVER };
    const options = { ...this.args.object, parent: this, dependsOn: [home] };
    // Pods that need the token request it.
    return new k8s.core.v1.ServiceAccount(
      `${name}-account`,
      { metadata, automountServiceAccountToken: false },
      options,
    );
  }

  private createClusterRole(name: string, rules: RoleRule[], account: pulumi.Resource): void {
    const metadata = { ...ownedBy(), name: DRIVER };
    const options = { ...this.args.object, parent: this };
    const role = new k8s.rbac.v1.ClusterRole(`${name}-cluster-role`, { metadata, rules }, options);
    new k8s.rbac.v1.ClusterRoleBinding(
      `${name}-cluster-binding`,
      { metadata, roleRef: roleRef('ClusterRole'), subjects: this.subjects },
      { ...options, dependsOn: [role, account] },
    );
  }

  private createRole(name: string, namespace: string, rules: RoleRule[], account: pulumi.Resource): void {
    const metadata = { ...ownedBy(), name: DRIVER, namespace };
    const options = { ...this.args.object, parent: this, dependsOn: this.createNamespace(name, namespace) };
    const role = new k8s.rbac.v1.Role(`${name}-role-${namespace}`, { metadata, rules }, options);
    new k8s.rbac.v1.RoleBinding(
      `${name}-binding-${namespace}`,
      { metadata, roleRef: roleRef('Role'), subjects: this.subjects },
      { ...options, dependsOn: [role, account] },
    );
  }

  /**
   * The role needs its namespace, which does not exist before Flux has installed LINSTOR. It is never deleted with the role,
   * because it holds the storage controller and its data.
   */
  private createNamespace(name: string, namespace: string): pulumi.Resource[] {
    if (namespace === 'kube-system' || namespace === DRIVER) return [];
    const privileged = namespace === this.args.config.linstor?.namespace;
    // DRBD's satellites load modules and use host devices.
    const labels = privileged ? { 'pod-security.kubernetes.io/enforce': 'privileged' } : {};
    const metadata = { ...ownedBy(labels), name: namespace };
    const options = { ...this.args.object, parent: this, ignoreChanges: ['metadata.labels'], retainOnDelete: true };
    return [new k8s.core.v1.Namespace(`${name}-namespace-${namespace}`, { metadata }, options)];
  }
}

function roleRef(kind: 'Role' | 'ClusterRole'): { apiGroup: string; kind: string; name: string } {
  return { apiGroup: 'rbac.authorization.k8s.io', kind, name: DRIVER };
}
