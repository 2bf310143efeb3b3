import assert from 'node:assert/strict';
import {
  assertPermitted,
  PERMISSIONS,
  permissionFor,
  type KubernetesPermission,
} from '../../operations/src/clients/permissions';
import { driverRoles } from '../../operations/src/clients/roles';
import type { Kubernetes } from '../../operations/src/clients/kubernetes';

/** Never called. Each line must be a compiler error, so that no step can send such a request. */
export function refusedByTheCompiler(kubernetes: Kubernetes): unknown[] {
  return [
    // @ts-expect-error -- not in the table
    kubernetes.list('/api/v1/secrets'),
    // @ts-expect-error -- pods are evicted, never deleted
    kubernetes.delete('/api/v1/namespaces/a/pods/b'),
    // @ts-expect-error -- pods are listed, not read
    kubernetes.get('/api/v1/namespaces/a/pods/b'),
    // @ts-expect-error -- can only be listed, and only in kube-system
    kubernetes.get('/apis/apps/v1/namespaces/kube-system/deployments/coredns'),
    // @ts-expect-error -- nodes have no namespace
    kubernetes.list('/api/v1/namespaces/a/nodes'),
  ];
}

describe('the RBAC roles of the driver', () => {
  const suspended = [{ namespace: 'flux-system', name: 'apps' }];
  const settings = { leaseNamespace: 'rollouts', linstorNamespace: 'piraeus-datastore', suspended };

  it('have one rule for each entry of the table, and one role for each namespace', () => {
    const roles = driverRoles(settings);
    assert.deepEqual(
      roles.map(({ namespace }) => namespace),
      [undefined, 'flux-system', 'kube-system', 'rollouts', 'piraeus-datastore'],
    );
    assert.equal(roles.flatMap(({ rules }) => rules).length, PERMISSIONS.length);
  });

  it('are combined if the lease is in kube-system', () => {
    const roles = driverRoles({ ...settings, leaseNamespace: 'kube-system' });
    const namespaces = ['flux-system', 'kube-system', 'piraeus-datastore', undefined];
    assert.deepEqual(roles.map(({ namespace }) => namespace).sort(), namespaces);
  });

  it('allow only the rollout lease and network probes in the namespace of the lease', () => {
    const rules = driverRoles(settings).find(({ namespace }) => namespace === 'rollouts')?.rules;
    assert.deepEqual(rules, [
      { apiGroups: ['coordination.k8s.io'], resources: ['leases'], verbs: ['create'] },
      {
        apiGroups: ['coordination.k8s.io'],
        resources: ['leases'],
        resourceNames: ['prox-ops-rollout'],
        verbs: ['get', 'watch', 'update'],
      },
      { apiGroups: ['batch'], resources: ['jobs'], verbs: ['create', 'list', 'delete'] },
      { apiGroups: [''], resources: ['events'], verbs: ['list', 'watch'] },
    ]);
  });

  it('allow to change Jobs only in the namespace of the lease', () => {
    const namespaces = driverRoles(settings).flatMap(({ namespace, rules }) =>
      rules.some(({ resources, verbs }) => resources.includes('jobs') && verbs.join() !== 'list') ? [namespace] : [],
    );
    assert.deepEqual(namespaces, ['rollouts']);
  });

  it('allow changes only of the Kustomizations in the settings', () => {
    const both = [...suspended, { namespace: 'flux-system', name: 'db' }, { namespace: 'other', name: 'apps' }];
    const changes = (given: typeof suspended) =>
      driverRoles({ ...settings, suspended: given }).flatMap(({ namespace, rules }) =>
        rules
          .filter(({ resources, verbs }) => resources.includes('kustomizations') && verbs.includes('patch'))
          .map(({ resourceNames }) => [namespace, resourceNames]),
      );
    assert.deepEqual(changes(both), [
      ['flux-system', ['apps', 'db']],
      ['other', ['apps']],
    ]);
    assert.deepEqual(changes([]), []);
  });

  it('allow no port-forward if the LINSTOR controller has a URL', () => {
    const rules = driverRoles({ leaseNamespace: 'kube-system' }).flatMap((role) => role.rules);
    assert.equal(
      rules.some(({ resources }) => resources.includes('pods/portforward')),
      false,
    );
  });

  it('never allow to read secrets, start processes, delete pods or grant permissions', () => {
    const table: readonly KubernetesPermission[] = PERMISSIONS;
    const everything = table.flatMap(({ resource, subresource = '', verbs }) =>
      verbs.map((verb) => `${verb} ${resource}/${subresource}`),
    );
    for (const line of everything)
      assert.doesNotMatch(
        line,
        /secret|exec|attach\/|pods\/attach|role|binding|token|impersonate|\*|delete pods|proxy/,
      );
  });

  it('are also checked by the client before it sends a request', () => {
    const lease = '/apis/coordination.k8s.io/v1/namespaces/rollouts/leases';
    const allowed = [
      ['get', '/api/v1/nodes/w1'],
      ['list', '/api/v1/pods'],
      ['list', '/api/v1/namespaces/piraeus-datastore/pods'],
      ['create', '/api/v1/namespaces/a/pods/b/eviction'],
      ['watch', lease],
      ['update', `${lease}/prox-ops-rollout`],
      ['patch', '/api/v1/namespaces/prox-ops/status'],
      ['patch', '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/apps'],
    ] as const;
    for (const [verb, path] of allowed) assert.ok(permissionFor(verb, path), `${verb} ${path}`);
    const refused = [
      ['get', '/api/v1/nodes/w1/proxy'],
      ['update', `${lease}/other`],
      ['patch', '/api/v1/namespaces/kube-system/status'],
      ['patch', '/api/v1/namespaces/prox-ops'],
      ['delete', '/api/v1/nodes'],
      ['create', '/api/v1/namespaces/a/pods/b/exec'],
      ['get', '/apis/apps/v1/namespaces/default/deployments/web'],
      ['delete', '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/web'],
      ['get', '/healthz'],
    ] as const;
    for (const [verb, path] of refused)
      assert.throws(
        () => assertPermitted(verb, path),
        new RegExp(`The request ${verb} ${path} was not sent, because .* does not allow it`),
      );
  });
});
