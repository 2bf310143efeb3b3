import assert from 'node:assert/strict';
import { KubernetesObjectApi, NodeV1Api, PatchStrategy } from '@kubernetes/client-node';
import { defineKind } from '../../support/customKinds';
import { adminConfig } from '../../support/driver-identity';
import { setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertNoChange } from '../../support/lab-suite';

interface SatelliteConfiguration {
  nodeAffinity: { nodeSelectorTerms: { matchExpressions: { values: string[] }[] }[] };
  storagePools: { name: string; source: { hostDevices: string[] } }[];
}

/** Needs a healthy cluster with a GPU worker. Leaves `addons.linstorHostDevices` set. */
export function testAddOns(engine: EngineLab, nodes: string[]): void {
  describe('its add-ons', () => {
    it('schedule pods of the RuntimeClass on the GPU node', async () => {
      const api = (await adminConfig(engine)).makeApiClient(NodeV1Api);
      const { handler, scheduling } = await api.readRuntimeClass({ name: 'nvidia' });
      assert.deepEqual([handler, scheduling?.nodeSelector], ['nvidia', { 'nvidia.com/gpu.present': 'true' }]);
    });

    it('set the host devices of the satellites once Piraeus has defined their kind', async () => {
      const kind = 'LinstorSatelliteConfiguration';
      await defineKind(engine, {
        plural: 'linstorsatelliteconfigurations',
        kind,
        group: 'piraeus.io',
        scope: 'Cluster',
      });
      setKey(engine, 'addons', { linstorHostDevices: ['/dev/sdb'] });
      await engine.exits(0, 'up');
      const objects = KubernetesObjectApi.makeApiClient(await adminConfig(engine));
      const found = await objects.read({
        apiVersion: 'piraeus.io/v1',
        kind,
        metadata: { name: 'prox-ops-host-devices' },
      });
      const { spec } = found as unknown as { spec: SatelliteConfiguration };
      const [pool] = spec.storagePools;
      assert.deepEqual([pool?.name, pool?.source.hostDevices], ['lvm-thick', ['/dev/sdb']]);
      const [term] = spec.nodeAffinity.nodeSelectorTerms;
      assert.deepEqual(
        term?.matchExpressions.flatMap(({ values }) => values).sort(),
        nodes.filter((name) => name.startsWith('k8s-work')),
      );
    });

    it('show no difference after a refresh, not even for a field that Flux owns', async () => {
      const objects = KubernetesObjectApi.makeApiClient(await adminConfig(engine));
      const body = {
        apiVersion: 'node.k8s.io/v1',
        kind: 'RuntimeClass',
        metadata: { name: 'nvidia', labels: { 'kustomize.toolkit.fluxcd.io/name': 'apps' } },
        handler: 'nvidia',
        scheduling: { nodeSelector: { 'nvidia.com/gpu.present': 'true', 'example.com/pool': 'ai' } },
      };
      await objects.patch(body, undefined, undefined, 'flux', true, PatchStrategy.ServerSideApply);
      await assertNoChange(engine, '--refresh');
    });
  });
}
