import { hash } from 'node:crypto';
import type { Kubernetes } from '../clients/kubernetes.js';
import type { KubeObject } from '../clients/kubernetesObjects.js';
import type { StepContext } from '../runtime/contract/contract.js';
import { until, type PollResult } from '../runtime/time/waiting.js';
import { flannelSettingsIn, readWorkloads, SETTINGS_DIGEST, type ManifestComponent, type Workload } from './compare.js';
import { withoutForeignFields } from './ownership.js';
import { counted } from '../runtime/words.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';

const refusal = refusalsAbout('pod');

/** Objects of any kind. */
export interface Objects {
  read(object: KubeObject): Promise<KubeObject | undefined>;
  /** Server-side apply, in the name of Talos. @returns the object as it is afterwards. */
  apply(object: KubeObject, dryRun: boolean): Promise<KubeObject>;
}

export interface ManifestUpdate extends Pick<StepContext, 'clock' | 'signal'> {
  report: (message: string) => void;
  kubernetes: Kubernetes;
  objects: Objects;
  /** Seconds in which no further pod is replaced. */
  timeout: number;
}

/** Talos adds it when it creates an object. `talosctl upgrade-k8s` prunes only objects that have it. */
const INVENTORY = 'config.k8s.io/owning-inventory';
const LOOK_EVERY = 2_000;
/** Seconds. These pods have no probe, so one that crashes on a new flag is Ready for a moment, and the next one would follow. */
const MUST_RUN_FOR = 10;

/** Applies the manifest, and waits until all pods are replaced. Deletes nothing. @throws Refusal. */
export async function updateComponent(component: ManifestComponent, updating: ManifestUpdate): Promise<void> {
  const { kubernetes, objects, clock, signal, report, timeout } = updating;
  const { name, workload } = component;
  const own = await Promise.all(
    objectsToApply(component).map(async (object) => ownPart(object, await objects.read(object))),
  );
  for (const dryRun of [true, false]) for (const object of own) await objects.apply(object, dryRun);
  const live = async (): Promise<Workload> => (await readWorkloads(kubernetes))(workload) ?? workload;
  await until({
    clock,
    signal,
    timeout: 1000 * timeout,
    every: LOOK_EVERY,
    look: async () => progressOf(await live()),
    onWaiting: (text) => report(`${name}: ${text}`),
    onTimeout: ({ waiting, seconds }) => {
      const fix = `find the cause, and fix it: kubectl -n kube-system describe ${workload.kind?.toLowerCase()} ${name}`;
      const message = `The new pods of ${name} were not ready within ${seconds} s (rollout.healthTimeout): ${waiting}.`;
      throw refusal('step-timed-out', { object: name, message, remedy: { fix } });
    },
  });
}

/** The workload comes last: it shows the next run whether this one has finished. */
function objectsToApply({ runs, wanted, workload, others }: ManifestComponent): KubeObject[] {
  const spec = { ...workload.spec, ...(runs === wanted && { minReadySeconds: MUST_RUN_FOR }) };
  const settings = flannelSettingsIn(others);
  if (!settings) return [...others, { ...workload, spec }];
  const digest = hash('sha256', JSON.stringify(settings.data ?? {})).slice(0, 12);
  const stamped = <T extends { annotations?: Record<string, string> }>(metadata: T): T => ({
    ...metadata,
    annotations: { ...metadata.annotations, [SETTINGS_DIGEST]: digest },
  });
  const template = { ...spec.template, metadata: stamped(spec.template?.metadata ?? {}) };
  return [
    ...others.map((one) => (one === settings ? { ...one, metadata: stamped(one.metadata) } : one)),
    { ...workload, spec: { ...spec, template } },
  ];
}

function ownPart(wanted: KubeObject, live: KubeObject | undefined): KubeObject {
  const inventory = live?.metadata.annotations?.[INVENTORY];
  const kept = inventory !== undefined && { annotations: { ...wanted.metadata.annotations, [INVENTORY]: inventory } };
  return withoutForeignFields({ ...wanted, metadata: { ...wanted.metadata, ...kept } }, live);
}

function podsOf({ spec, status }: Workload): number {
  return status?.desiredNumberScheduled ?? spec?.replicas ?? 0;
}

function progressOf(live: Workload): PollResult<void> {
  const { metadata, status = {} } = live;
  if ((status.observedGeneration ?? 0) < (metadata.generation ?? 1))
    return { waiting: 'its controller has not begun yet', left: { controller: 1 } };
  const pods = Math.max(podsOf(live), status.replicas ?? 0);
  const updated = status.updatedNumberScheduled ?? status.updatedReplicas ?? 0;
  const ready = status.numberAvailable ?? status.availableReplicas ?? 0;
  if (Math.min(updated, ready) >= pods) return { done: undefined };
  return {
    waiting: `${updated} of ${counted(pods, 'pod')} new, ${ready} ready`,
    left: { old: podsOf(live) - updated },
  };
}

/** @param kubeconfig of the administrator: the driver's own roles cannot change roles. */
export function objectsOf(kubeconfig: string): Objects {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- slow to load, and rarely needed
  const library = require('@kubernetes/client-node') as typeof import('@kubernetes/client-node');
  const config = new library.KubeConfig();
  config.loadFromString(kubeconfig);
  const api = library.KubernetesObjectApi.makeApiClient(config);
  type Given = { apiVersion: string; kind: string; metadata: { name: string } };
  return {
    read: (object) =>
      api.read<Given>(object as Given).catch((error: unknown) => {
        if (error instanceof library.ApiException && error.code === 404) return undefined;
        throw error;
      }),
    // Forced, because Kubernetes counts what older releases of Talos have created as another manager's.
    apply: (object, dryRun) => {
      const strategy = library.PatchStrategy.ServerSideApply;
      return api.patch(object as Given, undefined, dryRun ? 'All' : undefined, 'talos', true, strategy);
    },
  };
}
