import type { V1Container, V1PodSpec } from '@kubernetes/client-node';
import { containerOfStep, type WorkflowSpec } from '../../support/argo';
import type { RealLab } from '../harness';
import { CHECKOUT, IMAGES } from './images';

/* What ARC and Argo would make of the objects that prox-ops has created. */

export const RUNNERS = 'github-actions';
export const ARGO = 'argo';
export const SECRET = 'prox-ops-driver';

/** Definitions that accept every field. test/e2e/automation.test.ts has the real ones. */
export const DEFINITIONS = [
  ['actions.github.com', 'AutoscalingRunnerSet'],
  ...['WorkflowTemplate', 'EventSource', 'Sensor'].map((kind) => ['argoproj.io', kind]),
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
  const image = IMAGES.runner;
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

/** A Job for one step of an unattended run. */
export async function workflowStep(lab: RealLab, name: string): Promise<object> {
  type Template = { spec: WorkflowSpec & V1PodSpec & { podSpecPatch: string } };
  const { spec } = await lab.get<Template>('workflowtemplate/prox-ops-rollout', '-n', ARGO);
  const { serviceAccountName, automountServiceAccountToken, securityContext, affinity, volumes } = spec;
  const main: V1Container = { ...containerOfStep(spec, name, 'unattended'), name: 'main', image: IMAGES.driver };
  const pod = {
    ...{ serviceAccountName, automountServiceAccountToken, securityContext, affinity, volumes },
    ...(JSON.parse(spec.podSpecPatch) as object),
    restartPolicy: 'Never',
    initContainers: [{ ...main, name: 'checkout', command: ['cp', '-R', CHECKOUT, '/work/checkout'], args: [] }],
    containers: [main],
  };
  const metadata = { name, namespace: ARGO };
  return { apiVersion: 'batch/v1', kind: 'Job', metadata, spec: { backoffLimit: 0, template: { spec: pod } } };
}
