import type { RoleRule } from '@prox-ops/operations/clients/roles';
import type * as pulumi from '@pulumi/pulumi';
import { TEMPLATE_LABEL } from '../config/releaseTemplates';
import type { StackConfig } from '../config/schema';
import type { MaintenanceWindow } from '../config/windows';
import { type OwnedArgs, OwnedObjects } from './ownedObjects';
import { CONTAINER_SECURITY, POD_SECURITY, resources } from './pods';
import { DRIVER_SECRET, rolloutWorkflow, UNATTENDED, WORKFLOW } from './rolloutWorkflow';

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

export interface RolloutTriggerArgs extends OwnedArgs {
  config: StackConfig;
  trigger: NonNullable<StackConfig['automation']['trigger']>;
}

/**
 * Starts a rollout in the cluster when the desired control planes change, when a maintenance window opens, or by hand with
 * `argo submit --from workflowtemplate/prox-ops-rollout`. Requires the namespace, Argo's controllers and an EventBus.
 */
export class RolloutTrigger extends OwnedObjects<RolloutTriggerArgs> {
  protected readonly namespace = this.args.trigger.namespace;

  constructor(name: string, args: RolloutTriggerArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:automation:RolloutTrigger', name, args, opts);
    // Environment variables of the driver.
    this.credentials(DRIVER_SECRET, args.trigger);
    this.createIdentity(ROLLOUT_ACCOUNT, EXECUTOR_RULES);
    this.createIdentity(WATCHER, WATCHER_RULES);
    this.createIdentity(SUBMITTER, SUBMITTER_RULES);
    const workflow = this.createWorkflow();
    const source = this.createEventSource();
    this.createSensor([workflow, source]);
    this.createSchedules(workflow);
    this.registerOutputs({});
  }

  private createIdentity(name: string, rules: RoleRule[]): void {
    this.allow(`${name}-`, this.account(name, name), name, rules);
  }

  private argo(resource: string, kind: string, name: string, spec: object, after?: pulumi.Resource[]): pulumi.Resource {
    return this.custom(resource, { apiVersion: ARGO, kind }, this.metadata(name), spec, after);
  }

  private createWorkflow(): pulumi.Resource {
    const { config, trigger } = this.args;
    const spec = rolloutWorkflow(config, trigger, ROLLOUT_ACCOUNT);
    return this.argo('workflow', 'WorkflowTemplate', WORKFLOW, spec);
  }

  /** A change usually arrives outside the maintenance windows, where its run ends at once. */
  private createSchedules(workflow: pulumi.Resource): void {
    for (const [index, window] of this.args.config.rollout.windows.entries()) {
      const name = `window-${index + 1}`;
      const spec = { ...scheduleOf(window), workflowSpec: UNATTENDED_RUN };
      this.argo(name, 'CronWorkflow', `${WORKFLOW}-${name}`, spec, [workflow]);
    }
  }

  private createEventSource(): pulumi.Resource {
    const labels = [{ key: TEMPLATE_LABEL, operation: '==', value: 'controlplane' }];
    const configMaps = { namespace: this.args.trigger.namespace, group: '', version: 'v1', resource: 'configmaps' };
    return this.argo('releases', 'EventSource', EVENT_SOURCE, {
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
  private createSensor(after: pulumi.Resource[]): void {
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
    this.argo('sensor', 'Sensor', WORKFLOW, spec, after);
  }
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
      resources: resources('20m', '64Mi', { cpu: '200m', memory: '256Mi' }),
    },
  };
}

/** Argo's cron has no last or nearest day, no nth weekday, and no 7 for Sunday. */
const DAYS_OF_ARGO = /^[\d*?,/-]+ \S+ ([0-6*?,/-]|SUN|MON|TUE|WED|THU|FRI|SAT)+$/i;

/** The schedule of a CronWorkflow that starts a run whenever the window opens. */
function scheduleOf({ cron, duration, timeZone }: MaintenanceWindow): object {
  const [minute, hour, ...days] = cron.trim().split(/\s+/);
  const isKnown = hour === undefined || DAYS_OF_ARGO.test(days.join(' '));
  return {
    // On the other days, the run finds no open window and ends.
    schedules: [isKnown ? cron.trim() : `${minute} ${hour} * * *`],
    timezone: timeZone,
    concurrencyPolicy: 'Forbid',
    startingDeadlineSeconds: duration,
  };
}
