import { parseApiPath, type ApiTarget } from './apiPath.js';

/**
 * Every request that prox-ops may send to the Kubernetes API. The driver's RBAC roles are generated from this table.
 * The client's methods accept only paths in it: others do not compile, and are refused at run time.
 * test/e2e/cases/permissions.ts compares the table with the API server's audit log, so it has no unused permissions.
 */

/** The RBAC verbs that we use. `update` is a PUT request. */
export type Verb = 'get' | 'list' | 'watch' | 'create' | 'update' | 'patch' | 'delete';

/**
 * cluster: a kind without namespaces. everywhere: a kind with namespaces, in all of them. kube-system, lease, linstor:
 * only in one namespace; the last two are settings. suspended: only the objects of a list in the settings.
 */
export type PermissionScope = 'cluster' | 'everywhere' | 'kube-system' | 'lease' | 'linstor' | 'suspended';

export interface KubernetesPermission {
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  readonly subresource?: string;
  readonly where: PermissionScope;
  /** Limits the permission to one object. RBAC cannot do this for `create`. */
  readonly name?: string;
  readonly verbs: readonly Verb[];
}

/** Name of the lease that allows only one rollout per cluster. */
export const LEASE_NAME = 'prox-ops-rollout';

/** Name of the lease that allows one edit of the state at a time, on a backend that the driver cannot lock. */
export const STATE_LEASE_NAME = 'prox-ops-state';

/** The driver's namespace. A condition in its status shows whether a rollout is in progress. */
export const STATUS_NAMESPACE = 'prox-ops';

/** `resource` may have a subresource, and `verbs` are separated by spaces. */
type Row = readonly [where: PermissionScope, api: `/api${string}`, resource: string, verbs: string, name?: string];

const TABLE = [
  // Health; cordon and uncordon; delete removed nodes.
  ['cluster', '/api/v1', 'nodes', 'get list watch patch delete'],
  // Health; pods that a drain must evict; the LINSTOR controller.
  ['everywhere', '/api/v1', 'pods', 'list watch'],
  // Drain: evictions respect PodDisruptionBudgets, deletions do not.
  ['everywhere', '/api/v1', 'pods/eviction', 'create'],
  // Drain: volumes that cannot move to another node. Plan: where pods can run.
  ['everywhere', '/api/v1', 'persistentvolumeclaims', 'list'],
  // Plan: on which nodes volumes can be used; volumes that would be lost with a node.
  ['cluster', '/api/v1', 'persistentvolumes', 'list'],
  // Whether the cluster has LINSTOR data that the stack file does not mention.
  ['cluster', '/apis/piraeus.io/v1', 'linstorclusters', 'list'],
  ['cluster', '/apis/piraeus.io/v1', 'linstorsatellites', 'list'],
  // Plan: pod affinity that selects namespaces by label. Rebuild: progress.
  ['cluster', '/api/v1', 'namespaces', 'list'],
  // Shows that a rollout is in progress.
  ['cluster', '/api/v1', 'namespaces/status', 'patch', STATUS_NAMESPACE],
  // Plan: where volumes can be created, and how many can be attached to a node.
  ['cluster', '/apis/storage.k8s.io/v1', 'storageclasses', 'list'],
  ['cluster', '/apis/storage.k8s.io/v1', 'csinodes', 'list'],
  // Drain: volumes that must be detached first.
  ['cluster', '/apis/storage.k8s.io/v1', 'volumeattachments', 'list watch'],
  // Plan: evictions that a budget never allows. Drain: when the next eviction is allowed.
  ['everywhere', '/apis/policy/v1', 'poddisruptionbudgets', 'list watch'],
  // Plan: webhooks that a drain takes down.
  ['cluster', '/apis/admissionregistration.k8s.io/v1', 'validatingwebhookconfigurations', 'list'],
  ['cluster', '/apis/admissionregistration.k8s.io/v1', 'mutatingwebhookconfigurations', 'list'],
  // Health of Flux; which ones a rollout suspended. Rebuild: progress.
  ['everywhere', '/apis/kustomize.toolkit.fluxcd.io/v1', 'kustomizations', 'list watch'],
  // Suspends them during a rollout.
  ['suspended', '/apis/kustomize.toolkit.fluxcd.io/v1', 'kustomizations', 'get patch'],
  // Health of Flux. Rebuild: progress.
  ['everywhere', '/apis/helm.toolkit.fluxcd.io/v2', 'helmreleases', 'list watch'],
  // Rebuild: whether Argo CD has installed the applications.
  ['everywhere', '/apis/argoproj.io/v1alpha1', 'applications', 'list'],
  // Rebuild: state of the Flux sources.
  ['everywhere', '/apis/source.toolkit.fluxcd.io/v1', 'gitrepositories', 'list watch'],
  ['everywhere', '/apis/source.toolkit.fluxcd.io/v1', 'ocirepositories', 'list watch'],
  ['everywhere', '/apis/source.toolkit.fluxcd.io/v1', 'helmrepositories', 'list watch'],
  ['everywhere', '/apis/source.toolkit.fluxcd.io/v1', 'buckets', 'list watch'],
  // Health of Ceph; volumes that would be lost with a node, as in pools with one copy.
  ['everywhere', '/apis/ceph.rook.io/v1', 'cephclusters', 'list'],
  ['everywhere', '/apis/ceph.rook.io/v1', 'cephblockpools', 'list'],
  ['everywhere', '/apis/ceph.rook.io/v1', 'cephfilesystems', 'list'],
  ['everywhere', '/apis/ceph.rook.io/v1', 'cephobjectstores', 'list'],
  // Volumes that would be lost with a node: which node has a good replica. Removes those on deleted disks.
  ['everywhere', '/apis/longhorn.io/v1beta2', 'replicas', 'list delete'],
  // Which disks still have their replicas; use the disks of a new machine.
  ['everywhere', '/apis/longhorn.io/v1beta2', 'nodes', 'list patch'],
  // Keeps failed replicas (staleReplicaTimeout) while a node with a kept data disk is replaced.
  ['everywhere', '/apis/longhorn.io/v1beta2', 'volumes', 'get list patch'],
  // Why volumes are attached, and whether a drain detaches them.
  ['everywhere', '/apis/longhorn.io/v1beta2', 'volumeattachments', 'list'],
  // Progress of rebuilds.
  ['everywhere', '/apis/longhorn.io/v1beta2', 'engines', 'list'],
  // Creates no new replicas (replica-replenishment-wait-interval) while such a node is replaced.
  ['everywhere', '/apis/longhorn.io/v1beta2', 'settings', 'get list patch'],
  // Plan: settings that Longhorn's chart restores while they are held.
  ['everywhere', '/api/v1', 'configmaps', 'list', 'longhorn-default-setting'],
  // Verify: age of the last copy of a volume; restored volumes; usable snapshots.
  ['everywhere', '/apis/volsync.backube/v1alpha1', 'replicationsources', 'list'],
  ['everywhere', '/apis/volsync.backube/v1alpha1', 'replicationdestinations', 'list'],
  ['everywhere', '/apis/snapshot.storage.k8s.io/v1', 'volumesnapshots', 'list'],
  // Verify: addresses that must be reachable from outside.
  ['everywhere', '/apis/networking.k8s.io/v1', 'ingresses', 'list'],
  ['everywhere', '/apis/gateway.networking.k8s.io/v1', 'gateways', 'list'],
  // Plan: servers in the cluster that a machine needs to boot; addresses that Cilium or MetalLB announces.
  ['everywhere', '/api/v1', 'services', 'list'],
  ['everywhere', '/apis/gateway.networking.k8s.io/v1', 'httproutes', 'list'],
  ['cluster', '/apis/cilium.io/v2alpha1', 'ciliuml2announcementpolicies', 'list'],
  ['everywhere', '/apis/metallb.io/v1beta1', 'ipaddresspools', 'list'],
  ['everywhere', '/apis/metallb.io/v1beta1', 'l2advertisements', 'list'],
  ['everywhere', '/apis/metallb.io/v1beta1', 'bgpadvertisements', 'list'],
  // Health: whether a new kubelet has its serving certificate.
  ['cluster', '/apis/certificates.k8s.io/v1', 'certificatesigningrequests', 'list'],
  // Health: devices that nodes offer through resource claims. Before Kubernetes 1.34, the API is beta.
  ['cluster', '/apis/resource.k8s.io/v1', 'resourceslices', 'list'],
  ['cluster', '/apis/resource.k8s.io/v1beta1', 'resourceslices', 'list'],
  // Health, verify: network links that pods use (Multus).
  ['everywhere', '/apis/k8s.cni.cncf.io/v1', 'network-attachment-definitions', 'list'],
  // Plan: objects that Kubernetes 1.32 and 1.37 no longer serve.
  ['everywhere', '/apis/resource.k8s.io/v1alpha3', 'podschedulingcontexts', 'list'],
  ['everywhere', '/apis/scheduling.k8s.io/v1alpha2', 'workloads', 'list'],
  ['everywhere', '/apis/scheduling.k8s.io/v1alpha2', 'podgroups', 'list'],
  // Plan: whether tuppr or the system-upgrade-controller would undo an upgrade.
  ['cluster', '/apis/tuppr.home-operations.com/v1alpha1', 'talosupgrades', 'list'],
  ['cluster', '/apis/tuppr.home-operations.com/v1alpha1', 'kubernetesupgrades', 'list'],
  ['everywhere', '/apis/upgrade.cattle.io/v1', 'plans', 'list'],
  // Health of CoreDNS; directories of workloads that are scaled to zero, which would be lost with a node.
  ['everywhere', '/apis/apps/v1', 'deployments', 'list'],
  ['everywhere', '/apis/apps/v1', 'statefulsets', 'list'],
  ['everywhere', '/apis/argoproj.io/v1alpha1', 'rollouts', 'list'],
  // Whether a database of CloudNativePG has its instances again.
  ['everywhere', '/apis/postgresql.cnpg.io/v1', 'clusters', 'list'],
  // Versions of kube-proxy and flannel.
  ['kube-system', '/apis/apps/v1', 'daemonsets', 'list'],
  // Whether flannel has the settings of Talos' manifest.
  ['kube-system', '/api/v1', 'configmaps', 'list', 'kube-flannel-cfg'],
  // Plan: whether the running Cilium keeps CoreDNS from Talos' resolver.
  ['kube-system', '/api/v1', 'configmaps', 'list', 'cilium-config'],
  // Health of CoreDNS.
  ['kube-system', '/apis/discovery.k8s.io/v1', 'endpointslices', 'list'],
  // `orphans`: names that lead to a machine that no longer exists. Plan: the pods of webhooks.
  ['everywhere', '/apis/discovery.k8s.io/v1', 'endpointslices', 'list'],
  ['everywhere', '/apis/externaldns.k8s.io/v1alpha1', 'dnsendpoints', 'list'],
  // Only one rollout at a time: the first one creates the lease, and every write checks it.
  ['lease', '/apis/coordination.k8s.io/v1', 'leases', 'create'],
  ['lease', '/apis/coordination.k8s.io/v1', 'leases', 'get watch update', LEASE_NAME],
  // Health of the network: a probe on the replaced node, leftovers of killed runs, and why a probe has no pod.
  ['lease', '/apis/batch/v1', 'jobs', 'create list delete'],
  ['lease', '/api/v1', 'events', 'list watch'],
  // Why a pod is stuck when a wait has timed out; the warnings about a broken node.
  ['everywhere', '/api/v1', 'events', 'list'],
  // Directories of jobs without pods, which would be lost with a node.
  ['everywhere', '/apis/batch/v1', 'cronjobs', 'list'],
  ['everywhere', '/apis/batch/v1', 'jobs', 'list'],
  // The LINSTOR controller, if no URL is configured. A WebSocket starts with a GET request. Since Kubernetes 1.35, that
  // also needs `create`. Alertmanager is reached this way only from outside the cluster, as the administrator.
  ['linstor', '/api/v1', 'pods/portforward', 'get create'],
] as const satisfies readonly Row[];

/** Client certificate for the LINSTOR controller: only if the stack file sets `linstor.clientSecret`. */
const SECRET = ['linstor', '/api/v1', 'secrets', 'get'] as const satisfies Row;

/** These are sent with the administrator's kubeconfig, so no role needs them. */
const AS_ADMINISTRATOR = [
  ['lease', '/apis/coordination.k8s.io/v1', 'leases', 'get update', STATE_LEASE_NAME],
  // `secrets accept`: the CA that new pods get.
  ['everywhere', '/api/v1', 'configmaps', 'list', 'kube-root-ca.crt'],
] as const satisfies readonly Row[];

export const PERMISSIONS: readonly KubernetesPermission[] = TABLE.map(permissionOf);
export const CLIENT_SECRET = permissionOf(SECRET);

function permissionOf([where, api, kind, verbs, name]: Row): KubernetesPermission {
  const [version = '', group = ''] = api.split('/').slice(2).reverse();
  const [resource = '', subresource] = kind.split('/');
  return {
    group,
    version,
    resource,
    where,
    verbs: verbs.split(' ') as Verb[],
    ...(subresource !== undefined && { subresource }),
    ...(name !== undefined && { name }),
  };
}

type Words<Text> = Text extends `${infer First} ${infer Rest}` ? First | Words<Rest> : Text;
type Scope<W extends PermissionScope> = W extends 'cluster'
  ? ''
  : W extends 'everywhere'
    ? '' | `/namespaces/${string}`
    : `/namespaces/${string}`;
type Objects<Kind extends string, V extends Verb> = Kind extends `${infer Resource}/${infer Subresource}`
  ? `${Resource}/${string}/${Subresource}`
  : V extends 'list' | 'watch' | 'create'
    ? Kind
    : `${Kind}/${string}`;
type PathTo<P extends Row, V extends Verb> = P extends Row
  ? V extends Words<P[3]>
    ? `${P[1]}${Scope<P[0]>}/${Objects<P[2], V>}`
    : never
  : never;

/** An API path, starting with /api or /apis, that the table allows for this verb. */
export type ApiPath<V extends Verb> = PathTo<(typeof TABLE | typeof AS_ADMINISTRATOR)[number] | typeof SECRET, V>;

const ALL = [...PERMISSIONS, CLIENT_SECRET, ...AS_ADMINISTRATOR.map(permissionOf)];

/** The permission for a request; undefined if the table has none. */
export function permissionFor(verb: Verb, path: string): KubernetesPermission | undefined {
  const target = parseApiPath(path);
  return target && ALL.find((permission) => covers(permission, verb, target));
}

/** @throws Error if the table does not allow the request. The API server would refuse it with the driver's role. */
export function assertPermitted(verb: Verb, path: string): void {
  if (permissionFor(verb, path)) return;
  throw new Error(
    `The request ${verb} ${path} was not sent, because operations/src/clients/permissions.ts does not allow it.`,
  );
}

function ofCollections({ subresource }: KubernetesPermission, verb: Verb): boolean {
  return subresource === undefined && (verb === 'list' || verb === 'watch' || verb === 'create');
}

function covers(permission: KubernetesPermission, verb: Verb, target: ApiTarget): boolean {
  const { group, version, resource, subresource, where, name, verbs } = permission;
  const same = group === target.group && version === target.version && resource === target.resource;
  if (!same || subresource !== target.subresource || !verbs.includes(verb)) return false;
  // A delete without a name would be the verb `deletecollection`.
  if ((target.name === undefined) !== ofCollections(permission, verb)) return false;
  if (where === 'cluster' && target.namespace !== undefined) return false;
  if (where === 'kube-system' && target.namespace !== where) return false;
  const inOne = where === 'lease' || where === 'linstor' || where === 'suspended';
  if (inOne && target.namespace === undefined) return false;
  return name === undefined || target.name === undefined || target.name === name;
}
