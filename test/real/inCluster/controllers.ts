import type { V1PodSpec } from '@kubernetes/client-node';
import type { RealLab } from '../harness';
import { RUNNER_IMAGE } from './images';

/* Stand-ins for ARC and Argo Events. */

export const RUNNERS = 'github-actions';
export const SECRET = 'prox-ops-driver';

/** Definitions that accept every field. test/e2e/cases/automation.ts has the real ones. */
export const DEFINITIONS = [
  ['actions.github.com', 'AutoscalingRunnerSet'],
  ...['EventSource', 'Sensor'].map((kind) => ['argoproj.io', kind]),
].map(([group, kind = '']) => {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = [{ name: 'v1alpha1', served: true, storage: true, schema }];
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  };
});

/** Keeps the idle runners of the set. Their environment has the secrets that GitHub would give to a job. */
export async function runners(lab: RealLab): Promise<object> {
  type Set = { spec: { minRunners: number; template: { spec: V1PodSpec } } };
  const { minRunners, template } = (await lab.get<Set>('autoscalingrunnerset/prox-ops', '-n', RUNNERS)).spec;
  const labels = { 'actions.github.com/scale-set-name': 'prox-ops', 'app.kubernetes.io/component': 'runner' };
  const image = RUNNER_IMAGE;
  const spec = {
    ...template.spec,
    restartPolicy: 'Always',
    initContainers: template.spec.initContainers?.map((one) => ({ ...one, image })),
    containers: template.spec.containers.map((one) => ({ ...one, image, envFrom: [{ secretRef: { name: SECRET } }] })),
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'runner', namespace: RUNNERS },
    spec: { replicas: minRunners, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}
