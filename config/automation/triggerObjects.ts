import type { RoleRule } from '@prox-ops/operations/clients/roles';
import { SYNC_WAVE, TEMPLATE_LABEL } from './releaseTemplates';
import type { StackConfig } from '../schema';
import { type MaintenanceWindow, openingMinutes } from '../releases/windows';
import { EXTERNAL_SECRET, externalSecretSpec } from './externalSecret';
import { type Binding, CONTAINER_SECURITY, POD_SECURITY, containerResources, roleBinding } from './pods';
import { DRIVER_SECRET, argoRolloutWorkflow, SCHEDULED, type Trigger, UNATTENDED, WORKFLOW } from './rolloutWorkflow';

/** Service account of the workflow's pods, with the driver's roles and the permissions of Argo's executor. */
export const ROLLOUT_ACCOUNT = 'prox-ops-rollout';
/** Service account of the event source, which watches releases. */
const WATCHER = 'prox-ops-release-watcher';
/** Service account of the sensor, which submits rollouts. */
const SUBMITTER = 'prox-ops-rollout-submitter';

const EVENT_SOURCE = 'prox-ops-releases';
const ADDED = 'added';
const UPDATED = 'updated';

/** Spec of a Workflow that no person has started. */
const UNATTENDED_RUN = { workflowTemplateRef: { name: WORKFLOW }, entrypoint: UNATTENDED };

const RBAC = 'rbac.authorization.k8s.io/v1';

type Content =
  | { apiVersion: string; kind: string; spec: object }
  | { apiVersion: 'v1'; kind: 'ServiceAccount'; automountServiceAccountToken: boolean }
  | { apiVersion: typeof RBAC; kind: 'Role'; rules: RoleRule[] }
  | ({ apiVersion: typeof RBAC; kind: 'RoleBinding' } & Binding);

export interface TriggerObject {
  /** The end of its name in the stack. Another one would make Pulumi delete the object. */
  id: string;
  /** Its name in Kubernetes. */
  name: string;
  content: Content;
  /** Ids of objects that must exist first. */
  after?: string[];
}

/**
 * The objects that start a rollout when the desired control planes change, when a maintenance window opens, or manually with
 * `argo submit --from workflowtemplate/prox-ops-rollout`.
 */
export function triggerObjects(config: StackConfig, trigger: Trigger): TriggerObject[] {
  const { namespace } = trigger;
  // Environment variables of the driver.
  const spec = externalSecretSpec(DRIVER_SECRET, trigger);
  return [
    ...(spec ? [{ id: 'credentials', name: DRIVER_SECRET, content: { ...EXTERNAL_SECRET, spec } }] : []),
    ...identity(ROLLOUT_ACCOUNT, namespace, EXECUTOR_RULES),
    ...identity(WATCHER, namespace, WATCHER_RULES),
    ...identity(SUBMITTER, namespace, SUBMITTER_RULES),
    argo('workflow', 'WorkflowTemplate', WORKFLOW, argoRolloutWorkflow(config, trigger, ROLLOUT_ACCOUNT)),
    eventSource(namespace),
    sensor(),
    schedule(config.rollout.windows),
  ];
}

/** The same objects for the GitOps tool of a management cluster. They come before the ConfigMaps that start a rollout. */
export function triggerManifests(config: StackConfig, trigger: Trigger): object[] {
  return triggerObjects(config, trigger).map(({ name, content: { apiVersion, kind, ...rest } }) => {
    const metadata = { name, namespace: trigger.namespace, annotations: { [SYNC_WAVE]: '-3' } };
    return { apiVersion, kind, metadata, ...rest };
  });
}

/** A service account with a role of its name. Argo's controllers cannot request the token for a pod, so the account mounts it. */
function identity(name: string, namespace: string, rules: RoleRule[]): TriggerObject[] {
  return [
    { id: name, name, content: { apiVersion: 'v1', kind: 'ServiceAccount', automountServiceAccountToken: true } },
    { id: `${name}-role`, name, content: { apiVersion: RBAC, kind: 'Role', rules } },
    {
      id: `${name}-binding`,
      name,
      content: { apiVersion: RBAC, kind: 'RoleBinding', ...roleBinding('Role', name, [{ name, namespace }]) },
      after: [`${name}-role`, name],
    },
  ];
}

function argo(id: string, kind: string, name: string, spec: object, after: string[] = []): TriggerObject {
  return { id, name, content: { apiVersion: ARGO, kind, spec }, after };
}

/**
 * Starts a run every hour, which reads the windows from the stack file that it has checked out. A copy of them here would
 * miss a window that was moved or added since. Only their minutes are copied, so that a run starts when a window opens.
 */
function schedule(windows: readonly MaintenanceWindow[]): TriggerObject {
  const timezone = windows[0]?.timeZone ?? 'UTC';
  const minutes = windows.flatMap((window) => openingMinutes(window, timezone));
  const spec = {
    schedules: [...new Set(minutes.length > 0 ? minutes : [0])].map((minute) => `${minute} * * * *`),
    timezone,
    concurrencyPolicy: 'Forbid',
    startingDeadlineSeconds: 1800,
    workflowSpec: { ...UNATTENDED_RUN, entrypoint: SCHEDULED },
  };
  // With another name, a schedule that the user has suspended would run again.
  return argo('window-1', 'CronWorkflow', `${WORKFLOW}-window-1`, spec, ['workflow']);
}

function eventSource(namespace: string): TriggerObject {
  const labels = [{ key: TEMPLATE_LABEL, operation: '==', value: 'controlplane' }];
  const configMaps = { namespace, group: '', version: 'v1', resource: 'configmaps' };
  return argo('releases', 'EventSource', EVENT_SOURCE, {
    template: podTemplate(WATCHER),
    resource: {
      // Without afterStart, each restart of the event source would start a rollout for the existing ConfigMap.
      [ADDED]: { ...configMaps, eventTypes: ['ADD'], filter: { afterStart: true, labels } },
      // With it, a server-side apply, as by Flux, would count as old as the ConfigMap.
      [UPDATED]: { ...configMaps, eventTypes: ['UPDATE'], filter: { labels } },
    },
  });
}

/** Only a change of the control planes' ConfigMap starts a rollout, not one of the workers'. */
function sensor(): TriggerObject {
  const workflow = {
    apiVersion: ARGO,
    kind: 'Workflow',
    metadata: { generateName: `${WORKFLOW}-` },
    spec: UNATTENDED_RUN,
  };
  const spec = {
    template: podTemplate(SUBMITTER),
    dependencies: [ADDED, UPDATED].map((name) => ({ name, eventSourceName: EVENT_SOURCE, eventName: name })),
    triggers: [
      {
        template: {
          name: 'rollout',
          conditions: `${ADDED} || ${UPDATED}`,
          k8s: { operation: 'create', source: { resource: workflow } },
        },
      },
    ],
  };
  return argo('sensor', 'Sensor', WORKFLOW, spec, ['workflow', 'releases']);
}

const ARGO = 'argoproj.io/v1alpha1';

const EXECUTOR_RULES: RoleRule[] = [
  { apiGroups: ['argoproj.io'], resources: ['workflowtaskresults'], verbs: ['create', 'patch'] },
];
const WATCHER_RULES: RoleRule[] = [{ apiGroups: [''], resources: ['configmaps'], verbs: ['get', 'list', 'watch'] }];
const SUBMITTER_RULES: RoleRule[] = [
  { apiGroups: ['argoproj.io'], resources: ['workflows'], verbs: ['create'] },
  { apiGroups: ['argoproj.io'], resources: ['workflowtemplates'], resourceNames: [WORKFLOW], verbs: ['get'] },
];

/** Template of the pods that Argo Events creates. */
function podTemplate(serviceAccountName: string) {
  return {
    serviceAccountName,
    securityContext: POD_SECURITY,
    container: {
      securityContext: CONTAINER_SECURITY,
      resources: containerResources('20m', '64Mi', { cpu: '200m', memory: '256Mi' }),
    },
  };
}
