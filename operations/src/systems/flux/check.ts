import { namespacedName, holds, type ObjectWithConditions } from '../../clients/kubernetesObjects.js';
import { KubernetesError, KubernetesUnreachable, type Kubernetes } from '../../clients/kubernetes.js';
import type { Clock } from '../../runtime/contract/contract.js';
import { until, type PollResult, type Watcher } from '../../runtime/time/waiting.js';
import { skipped, verdict, type Check, symptom } from '../../cluster/check.js';
import type { ClusterView } from '../../cluster/view.js';
import type { Finding } from '../../runtime/findings/finding.js';
import { readRolloutStatus } from '../../lease/rolloutStatus.js';
import { checksOurNamespace, fluxCondition, fluxStateOf, nextTryOf, type ReconciledObject } from './state.js';
import { onError } from '../../runtime/errors.js';
import { counted, ended } from '../../runtime/words.js';

const KUSTOMIZE = 'kustomize.toolkit.fluxcd.io/v1';
const HELM = 'helm.toolkit.fluxcd.io/v2';
const SOURCE = 'source.toolkit.fluxcd.io/v1';

/** Kinds that create workloads. A HelmRelease may depend on a Kustomization. */
const WORKLOADS = [
  { kind: 'Kustomization', path: `/apis/${KUSTOMIZE}/kustomizations` },
  { kind: 'HelmRelease', path: `/apis/${HELM}/helmreleases` },
] as const;

const SOURCES = [
  { kind: 'GitRepository', path: `/apis/${SOURCE}/gitrepositories` },
  { kind: 'OCIRepository', path: `/apis/${SOURCE}/ocirepositories` },
  { kind: 'HelmRepository', path: `/apis/${SOURCE}/helmrepositories` },
  { kind: 'Bucket', path: `/apis/${SOURCE}/buckets` },
] as const;

export const FLUX_KINDS = [...SOURCES, ...WORKLOADS] as const;

type Kind = (typeof FLUX_KINDS)[number];

/** A Kustomization, a HelmRelease or a source, with the state that Flux reports. */
export interface FluxObject {
  kind: string;
  /** namespace/name */
  name: string;
  ready: boolean;
  /** A user has suspended its reconciliation. */
  suspended: boolean;
  /** Message of its condition Ready: what it waits for. */
  message: string;
}

/** Kustomizations and HelmReleases. */
export async function fluxObjects(kubernetes: Kubernetes): Promise<FluxObject[]> {
  return (await Promise.all(WORKLOADS.map((kind) => objectsOf(kubernetes, kind)))).flatMap((objects) => objects ?? []);
}

/** @returns undefined if the cluster does not have this kind. */
async function objectsOf(kubernetes: Kubernetes, { kind, path }: Kind): Promise<FluxObject[] | undefined> {
  const objects = await kubernetes.list<ObjectWithConditions>(path);
  return objects?.map((object) => ({
    kind,
    name: namespacedName(object),
    ready: holds(object, 'Ready') || isStatic(kind, object),
    suspended: object.spec?.suspend === true,
    message: reason(object),
  }));
}

/** A HelmRepository of type oci is only an address: Flux writes no status for it. */
function isStatic(kind: string, { spec }: ObjectWithConditions & { spec?: { type?: string } }): boolean {
  return kind === 'HelmRepository' && spec?.type === 'oci';
}

/** Longest time between two reads, in milliseconds, and until a missing kind is looked for again. */
const LOOK_EVERY = 15_000;

/**
 * Watches Flux sources, Kustomizations and HelmReleases. Reports all of them at the start and after each change, until
 * the signal ends it. An API that does not answer for a while is not reported.
 */
export async function followFlux(
  kubernetes: Kubernetes,
  { clock, signal }: { clock: Clock; signal: AbortSignal },
  report: (objects: FluxObject[]) => void,
): Promise<void> {
  const served = new Set<string>();
  const watcher =
    ({ path }: Kind): Watcher =>
    (onChange, stop) =>
      // A watch of a missing kind ends immediately, and would be restarted in a busy loop.
      served.has(path) ? kubernetes.watch(path, {}, onChange, stop) : clock.delay(LOOK_EVERY, stop);
  let reported = '';
  const look = async (): Promise<PollResult<never>> => {
    const lists = await Promise.all(FLUX_KINDS.map((kind) => objectsOf(kubernetes, kind)));
    FLUX_KINDS.forEach(({ path }, index) => (lists[index] ? served.add(path) : served.delete(path)));
    const objects = lists.flatMap((objects) => objects ?? []);
    const text = JSON.stringify(objects);
    if (text !== reported) report(objects);
    reported = text;
    return { waiting: '' };
  };
  const retryLater = onError([KubernetesError, KubernetesUnreachable], () => ({ waiting: '' }));
  await until<void>({
    ...{ clock, signal, timeout: Infinity, every: LOOK_EVERY },
    look: () => look().catch(retryLater),
    watch: FLUX_KINDS.map(watcher),
  }).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
}

export type FluxFinding = Finding & { acceptedAs: string; atWork: boolean };

/** The Kustomizations and HelmReleases that have failed or are at work, and the number of all. */
export async function fluxProblems(
  view: ClusterView,
  now: number,
): Promise<{ problems: FluxFinding[]; count: number }> {
  const { kubernetes } = view.session;
  const lists = WORKLOADS.map(async ({ kind, path }) =>
    (await view.list<ReconciledObject>(path)).map((object) => ({ ...object, kind })),
  );
  const all = (await Promise.all(lists)).flat();
  const rollout = all.some(checksOurNamespace) ? await readRolloutStatus(kubernetes) : undefined;
  const problems = all.flatMap((object): FluxFinding[] => {
    const state = fluxStateOf(object, { all, now, rollout });
    if (state !== 'failed' && state !== 'at work') return [];
    const subject = namespacedName(object);
    const key = `${object.kind} ${subject}`;
    const message = `The ${key} ${state === 'failed' ? 'has failed' : 'is not Ready yet'}: ${ended(reason(object))}`;
    const at = state === 'failed' && object.kind === 'Kustomization' ? nextTryOf(object) : undefined;
    const retry = at === undefined ? {} : { retry: { at, ask: () => askToRetry(kubernetes, object, now) } };
    return [
      {
        ...symptom(`${key}: ${reason(object)}`, { object: key, message, ...retry }),
        acceptedAs: subject,
        atWork: state === 'at work',
      },
    ];
  });
  return { problems, count: all.length };
}

/** As `flux reconcile` does. A driver in the cluster may not: with that permission, it would control the cluster. */
async function askToRetry(kubernetes: Kubernetes, { metadata }: ReconciledObject, now: number): Promise<boolean> {
  const annotations = { 'reconcile.fluxcd.io/requestedAt': new Date(now).toISOString() };
  const path = `/apis/${KUSTOMIZE}/namespaces/${metadata.namespace ?? ''}/kustomizations/${metadata.name}` as const;
  const refused = onError([KubernetesError, KubernetesUnreachable], () => false);
  return kubernetes.patch(path, { metadata: { annotations } }).then(() => true, refused);
}

export const fluxCheck = fluxCheckOf(() => true);

/** An object that is at work is no old failure. @param failed the keys of those that had failed before this attempt. */
export function fluxBeforeCheck(failed: ReadonlySet<string> = new Set()): Check {
  return fluxCheckOf(({ object, atWork }) => !atWork || failed.has(object));
}

function fluxCheckOf(counts: (problem: FluxFinding) => boolean): Check {
  return {
    id: 'flux',
    describe: 'every Flux Kustomization and HelmRelease is Ready',
    how: 'Kubernetes: condition Ready of every Kustomization and HelmRelease',
    excusable: true,
    run: async ({ view, clock }) => {
      const { problems, count } = await fluxProblems(view, clock.now());
      if (count === 0) return skipped('no Flux objects');
      return verdict(problems.filter(counts), 'all Flux objects Ready', counted(count, 'Flux object'));
    },
  };
}

function reason(object: ObjectWithConditions): string {
  const ready = fluxCondition(object, 'Ready');
  return ready?.message ?? ready?.reason ?? 'no Ready condition';
}
