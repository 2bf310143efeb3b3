import assert from 'node:assert/strict';
import type { KubernetesState } from '@prox-ops/operations/preflight/snapshot';
import { nfsClientFindings } from '../../../driver/plan/rules/nfsClient';
import { production } from '../../support/stack-files';

const [CONTROL_PLANE, WORKER] = ['k8s-ctrl-1', 'k8s-work-1'];
const NFS = { csi: { driver: 'nfs.csi.k8s.io' } };

/** The nodes that are blocked, if a pod on another worker has this volume. */
function blocked(volume: object, { from = 'v1.15.0', to = 'v1.16.0', patches = [] as object[] } = {}): unknown[] {
  const config = structuredClone(production());
  config.talos.patches.cluster.push(...(patches as typeof config.talos.patches.cluster));
  const metadata = { namespace: 'media', name: 'photos' };
  const taints = [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }];
  const cluster = {
    nodes: [{ metadata: { name: CONTROL_PLANE }, spec: { taints } }, { metadata: { name: WORKER } }],
    pods: [
      { metadata, spec: { nodeName: 'k8s-work-2', volumes: [{ persistentVolumeClaim: { claimName: 'photos' } }] } },
    ],
    claims: [{ metadata, spec: { volumeName: 'pv' }, status: { phase: 'Bound' } }],
    volumes: [{ metadata: { name: 'pv' }, spec: volume }],
  } as unknown as KubernetesState;
  const nodes = [CONTROL_PLANE, WORKER].map((name) => ({ name, from, to }));
  return nfsClientFindings(config, nodes, cluster).map(({ severity, code, node }) => `${severity} ${code} ${node}`);
}

describe('an upgrade to the Talos whose NFS client is a module', () => {
  it('is blocked on each node that may get a pod with an NFS volume', () => {
    const shared = { csi: { driver: 'driver.longhorn.io' }, accessModes: ['ReadWriteMany'] };
    for (const volume of [NFS, { nfs: { server: 'nas', path: '/' } }, shared])
      assert.deepEqual(blocked(volume), [`blocker kernel-module-missing ${WORKER}`]);
  });

  it('passes with the module in either form, or with a volume for which Talos loads it', () => {
    for (const patch of [
      { machine: { kernel: { modules: [{ name: 'nfs' }] } } },
      { apiVersion: 'v1alpha1', kind: 'KernelModuleConfig', name: 'nfs' },
      { apiVersion: 'v1alpha1', kind: 'ExternalVolumeConfig', name: 'nas', filesystemType: 'nfs' },
    ])
      assert.deepEqual(blocked(NFS, { patches: [patch] }), []);
  });

  it('concerns no other volume, and no other upgrade', () => {
    assert.deepEqual(blocked({ csi: { driver: 'driver.longhorn.io' }, accessModes: ['ReadWriteOnce'] }), []);
    assert.deepEqual(blocked(NFS, { from: 'v1.14.8', to: 'v1.15.0' }), []);
    assert.deepEqual(blocked(NFS, { from: 'v1.16.0', to: 'v1.16.1' }), []);
  });
});
