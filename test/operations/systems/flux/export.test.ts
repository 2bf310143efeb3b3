import assert from 'node:assert/strict';
import { exportFlux } from '../../../../operations/src/systems/flux/export';
import { resumeKustomizations, suspendKustomizations } from '../../../../operations/src/systems/flux/suspension';
import { World } from '../../support/world';

describe('the export of Flux', () => {
  const namespace = 'flux-system';
  const object = (apiVersion: string, kind: string, name: string, spec: object) => ({
    apiVersion,
    kind,
    metadata: { name, namespace, labels: { team: 'home' } },
    spec,
  });
  const source = object('source.toolkit.fluxcd.io/v1', 'GitRepository', 'home', {
    url: 'https://git.example.net/home',
  });
  const apps = object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', 'apps', { path: 'apps' });
  const paused = object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', 'paused', { suspend: true });
  let kubernetes: World['kubernetes'];

  const exported = async (): Promise<unknown> => JSON.parse(JSON.stringify(await exportFlux(kubernetes)));

  beforeEach(() => {
    kubernetes = new World().kubernetes;
  });

  it('is empty without Flux', async () => {
    assert.deepEqual(await exported(), []);
  });

  it('has what the user applied, sources first, also while a rollout suspends it', async () => {
    for (const one of [apps, paused, source]) {
      const plural = `${one.kind.toLowerCase().replace(/y$/, 'ie')}s`;
      const metadata = { ...one.metadata, uid: '1', finalizers: ['finalizers.fluxcd.io'] };
      const path = `/apis/${one.apiVersion}/namespaces/${namespace}/${plural}/${metadata.name}`;
      kubernetes.put(path, { ...one, metadata, status: { observedGeneration: 1 } });
    }
    await suspendKustomizations(kubernetes, [apps.metadata, paused.metadata], 'run-1');
    assert.deepEqual(await exported(), [source, apps, paused]);
    assert.deepEqual(await resumeKustomizations(kubernetes), ['flux-system/apps']);
  });
});
