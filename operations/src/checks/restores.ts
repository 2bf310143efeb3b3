import { sum } from 'es-toolkit/math/sum';
import { KubernetesError, KubernetesUnreachable } from '../clients/kubernetes.js';
import { talosAddress, namespacedName, type KubeObject, type Pod, type Volume } from '../clients/kubernetesObjects.js';
import { TalosError, type TalosCli } from '../clients/talos.js';
import { UnexpectedOutput } from '../clients/talosOutput.js';
import { skipped, verdict, type Check, type CheckContext, symptom } from '../cluster/check.js';
import { onError } from '../runtime/errors.js';
import type { RemainingWork } from '../runtime/time/waiting.js';
import { installedByArgo } from './applications.js';
import { fluxObjects } from '../systems/flux/index.js';
import type { Writer } from './retries.js';
import { awaitHealthy, CHECKS, type HealthReport } from './runner.js';
import { MIB } from '../runtime/sizes.js';
import { ClusterView } from '../cluster/view.js';

type Destination = KubeObject<{ paused?: boolean; trigger?: { manual?: string } }, { lastManualSync?: string }>;

/** Milliseconds. Talos reads the size of every file in the volume. */
const MEASURE_EVERY = 60_000;
/** The Job that VolSync starts to fill a volume. */
const MOVER = /^volsync-(\w+-)?dst-/;

interface RestoreWait {
  signal: AbortSignal;
  report: (message: string) => void;
  talos: Pick<TalosCli, 'usedBytes'>;
  checks?: readonly Check[];
  /** Allows requests to Flux to try again. */
  write?: Writer;
}

/** Waits until a cluster is healthy and VolSync has restored its volumes, for as long as anything advances. */
export function awaitRestored(ctx: CheckContext, options: RestoreWait): Promise<HealthReport> {
  const { talos, checks = CHECKS, ...wait } = options;
  const restores = new Restores(ctx, talos);
  return awaitHealthy(ctx, {
    ...wait,
    checks: [...checks, restoresCheck],
    left: () => restores.left(),
    isRecovering: () => restores.isCopying,
  });
}

const restoresCheck: Check = {
  id: 'restores',
  describe: 'VolSync has finished every restore',
  how: 'Kubernetes: lastManualSync of every ReplicationDestination with a manual trigger',
  run: async (ctx) => {
    const all = await restoresIn(ctx);
    if (all.length === 0) return skipped('no restore of VolSync');
    const problems = all
      .filter((one) => !isDone(one))
      .map((one) =>
        symptom(`${namespacedName(one)} is not restored yet`, `VolSync has not restored ${namespacedName(one)} yet.`),
      );
    return verdict(problems, 'all volumes restored', `${all.length} restored`);
  },
};

/** A destination without a manual trigger is a replica that is copied again and again. */
async function restoresIn({ session }: CheckContext): Promise<Destination[]> {
  const all = await session.kubernetes.list<Destination>('/apis/volsync.backube/v1alpha1/replicationdestinations');
  return (all ?? []).filter(({ spec }) => spec?.trigger?.manual !== undefined && spec.paused !== true);
}

function isDone({ spec, status }: Destination): boolean {
  return status?.lastManualSync === spec?.trigger?.manual;
}

/** Measures the restores. VolSync reports nothing between the start and the end of one, which can take an hour. */
class Restores {
  /** Whether VolSync runs a pod that fills a volume. */
  isCopying = false;
  /** The largest size of each volume so far. A restore that starts again advances only once it gets further. */
  private readonly sizes = new Map<string, number>();
  private totals: RemainingWork = { restores: 0, 'restored data': 0, 'Flux objects': 0, applications: 0 };
  private due = 0;

  constructor(
    private readonly ctx: CheckContext,
    private readonly talos: RestoreWait['talos'],
  ) {}

  /** Negative totals of what is done, because the work is not known: Flux creates the restores one after the other. */
  async left(): Promise<RemainingWork> {
    this.totals = await this.measure().catch(onError([KubernetesError, KubernetesUnreachable], () => this.totals));
    return this.totals;
  }

  private async measure(): Promise<RemainingWork> {
    const { session, clock } = this.ctx;
    const [restores, flux] = await Promise.all([restoresIn(this.ctx), fluxObjects(session.kubernetes)]);
    if (restores.every(isDone)) this.isCopying = false;
    else if (clock.elapsed() >= this.due) {
      await this.measureVolumes();
      this.due = clock.elapsed() + MEASURE_EVERY;
    }
    return {
      restores: -restores.filter(isDone).length,
      'restored data': -Math.floor(sum([...this.sizes.values()]) / MIB),
      'Flux objects': -flux.filter(({ ready }) => ready).length,
      applications: -(await installedByArgo(session.kubernetes)),
    };
  }

  private async measureVolumes(): Promise<void> {
    const view = new ClusterView(this.ctx.session, this.ctx.access.controlPlanes);
    const [pods, volumes, nodes] = await Promise.all([view.pods(), view.volumes(), view.nodes()]);
    const movers = pods.filter(({ metadata, status }) => MOVER.test(metadata.name) && status?.phase === 'Running');
    this.isCopying = movers.length > 0;
    const measured = movers.map(async (pod) => {
      const node = nodes.find(({ metadata }) => metadata.name === pod.spec?.nodeName);
      const address = node && talosAddress(node);
      const volume = volumeOf(pod, volumes);
      const path = volume && pathOf(volume, pod);
      if (!volume || address === undefined || path === undefined) return;
      const size = await this.talos.usedBytes(address, path).catch(onError([TalosError, UnexpectedOutput], () => 0));
      const claim = `${pod.metadata.namespace ?? ''}/${volume.spec?.claimRef?.name ?? ''}`;
      this.sizes.set(claim, Math.max(size, this.sizes.get(claim) ?? 0));
    });
    await Promise.all(measured);
  }
}

/** The pod's other volumes are its cache and the repository. */
function volumeOf({ metadata, spec }: Pod, volumes: Volume[]): Volume | undefined {
  const claim = spec?.volumes?.find(({ name }) => name === 'data')?.persistentVolumeClaim?.claimName;
  return volumes.find(({ spec: { claimRef } = {}, status }) => {
    return status?.phase === 'Bound' && claimRef?.namespace === metadata.namespace && claimRef?.name === claim;
  });
}

/** Where the files of a volume are on the node of its pod. */
function pathOf({ metadata: { name }, spec }: Volume, pod: Pod): string | undefined {
  const plugin = spec?.csi ? 'csi' : spec?.nfs ? 'nfs' : undefined;
  if (plugin === undefined) return (spec?.hostPath ?? spec?.local)?.path;
  return `/var/lib/kubelet/pods/${pod.metadata.uid ?? ''}/volumes/kubernetes.io~${plugin}/${name}`;
}
