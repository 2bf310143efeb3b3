import { namespacedName, holds, type Condition, type KubeObject } from '../../clients/kubernetesObjects.js';
import { STATUS_NAMESPACE } from '../../clients/permissions.js';
import { secondsOf } from '../../runtime/values.js';
import { STARTS_WITHIN } from '../../workloads/podState.js';

interface Reference {
  kind?: string;
  namespace?: string;
  name: string;
}

interface Spec {
  suspend?: boolean;
  interval?: string;
  /** After a failure; by default `interval`. */
  retryInterval?: string;
  dependsOn?: Reference[];
  /** Whether the health checks cover everything that the Kustomization applies. */
  wait?: boolean;
  healthChecks?: Reference[];
}

/** A Kustomization or a HelmRelease. */
export type ReconciledObject = KubeObject<Spec, { conditions?: Condition[] }> & { kind: string };

/** paused: it waits for the end of the rollout, or for an object that is suspended. No wait of ours would end that. */
export type FluxState = 'ready' | 'suspended' | 'paused' | 'at work' | 'failed';

const APPLIED_BY = 'kustomize.toolkit.fluxcd.io';

/** What the state of an object depends on. */
export interface Surroundings {
  /** The objects that it may wait for. */
  all: ReconciledObject[];
  now: number;
  /** The condition with which rollouts close the gate. Absent: none has ever closed it. */
  rollout: Condition | undefined;
}

/** @param path the objects that wait for it, to end a circle. */
export function fluxStateOf(object: ReconciledObject, around: Surroundings, path: ReconciledObject[] = []): FluxState {
  const { all, now, rollout } = around;
  if (object.spec?.suspend === true) return 'suspended';
  if (holds(object, 'Ready')) return 'ready';
  if (path.includes(object)) return 'failed';
  const stateOf = (other: ReconciledObject | undefined): FluxState =>
    other ? fluxStateOf(other, around, [...path, object]) : 'failed';
  const { reason, message = '' } = fluxCondition(object, 'Ready') ?? {};
  if (reason === 'DependencyNotReady') {
    const states = (object.spec?.dependsOn ?? []).map((one) =>
      stateOf(all.find((other) => isNamed(other, { ...one, kind: object.kind }, object))),
    );
    if (states.includes('suspended') || states.includes('paused')) return 'paused';
    return states.length === 0 || states.includes('failed') ? 'failed' : 'at work';
  }
  const own = isAtWork(object, now) ? 'at work' : 'failed';
  if (own === 'failed' && reason !== 'HealthCheckFailed') return own;
  const paused = [
    ...(checksOurNamespace(object) && metClosedGate(object, rollout) ? [`Namespace/${STATUS_NAMESPACE} `] : []),
    ...all
      .filter((other) => checksHealthOf(object, other) && stateOf(other) === 'paused')
      .map((other) => `${other.kind}/${namespacedName(other)} `),
  ];
  // A failed health check lists what it has waited for, as `KIND/NAME status: …`.
  const late = message.match(/\w+\/[^\s,[]+ (?=status:)/g) ?? [];
  return paused.length > 0 && late.every((name) => paused.includes(name)) ? 'paused' : own;
}

export function fluxCondition({ status }: Pick<ReconciledObject, 'status'>, type: string): Condition | undefined {
  return status?.conditions?.find((condition) => condition.type === type);
}

function isAtWork(object: ReconciledObject, now: number): boolean {
  if (holds(object, 'Stalled')) return false;
  const { reason, message = '' } = fluxCondition(object, 'Reconciling') ?? {};
  // Flux keeps this condition between two attempts, and while a HelmRelease lacks its chart or its values.
  const isIdle = reason === 'ProgressingWithRetry' || message.includes('prerequisites');
  if (holds(object, 'Reconciling') && !isIdle) return true;
  const ready = fluxCondition(object, 'Ready');
  // An old object without a status has no controller.
  return ready ? ready.status === 'Unknown' : now - Date.parse(object.metadata.creationTimestamp ?? '') < STARTS_WITHIN;
}

/** After the end of a rollout, an object stays as it is until its next try. */
function metClosedGate(object: ReconciledObject, rollout: Condition | undefined): boolean {
  if (!rollout) return false;
  const since = fluxCondition(object, 'Ready')?.lastTransitionTime;
  return rollout.status === 'True' || Date.parse(since ?? '') <= Date.parse(rollout.lastTransitionTime ?? '');
}

/** When Flux tries a failed object again, in milliseconds since the epoch; undefined if it has no such plan. */
export function nextTryOf(object: ReconciledObject): number | undefined {
  const { reason, lastTransitionTime = '' } = fluxCondition(object, 'Ready') ?? {};
  if (reason === 'DependencyNotReady' || holds(object, 'Stalled')) return undefined;
  const seconds = secondsOf(object.spec?.retryInterval ?? object.spec?.interval ?? '');
  const at = Date.parse(lastTransitionTime) + (seconds ?? NaN) * 1000;
  return Number.isNaN(at) ? undefined : at;
}

export function checksOurNamespace({ spec }: ReconciledObject): boolean {
  return spec?.healthChecks?.some(({ kind, name }) => kind === 'Namespace' && name === STATUS_NAMESPACE) === true;
}

function checksHealthOf(object: ReconciledObject, other: ReconciledObject): boolean {
  if (object.kind !== 'Kustomization') return false;
  if (object.spec?.wait !== true) return object.spec?.healthChecks?.some((one) => isNamed(other, one, object)) === true;
  const { labels = {} } = other.metadata;
  return `${labels[`${APPLIED_BY}/namespace`]}/${labels[`${APPLIED_BY}/name`]}` === namespacedName(object);
}

function isNamed({ kind, metadata }: ReconciledObject, reference: Reference, from: ReconciledObject): boolean {
  const { name, namespace = from.metadata.namespace } = reference;
  return kind === reference.kind && metadata.name === name && metadata.namespace === namespace;
}
