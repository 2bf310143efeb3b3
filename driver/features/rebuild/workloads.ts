import { probeOnRequest } from '@prox-ops/operations/checks/network';
import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { applicationsCheck } from '@prox-ops/operations/checks/applications';
import { reportBuilt } from '@prox-ops/operations/lease/rolloutStatus';
import { followFlux } from '@prox-ops/operations/systems/flux/index';
import { awaitRestored } from '@prox-ops/operations/checks/restores';
import { storageReport, type NewDisks, type StorageReport } from '@prox-ops/operations/systems/linstor/commands';
import type { Talos } from '@prox-ops/operations/clients/talos';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { stepSettings } from '@prox-ops/operations/runtime/contract/settings';
import { readKeptPlaces } from '@prox-ops/operations/storage/dataDisk';
import { counted } from '@prox-ops/operations/runtime/words';
import { CHECKS, healthText } from '@prox-ops/operations/checks/runner';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import type { RunSession } from '../../run/session';
import { messageOf } from '../../run/exit';
import type { RebuildRecord } from './record';
import type { ClusterPorts } from '../../engine/access/ports';

/**
 * Waits until the GitOps tool and the operators have restored the workloads. Runs the same health checks as after a replacement,
 * follows the restores of VolSync, and logs the progress of Flux. @returns whether all checks pass.
 */
export async function awaitWorkloads(
  { clock, deps, talos }: ClusterPorts,
  access: ClusterAccess,
  config: StackConfig,
  session: RunSession,
): Promise<boolean> {
  const { log, signal } = session;
  const cluster = await deps.connect(access, clock);
  const finished = new AbortController();
  const stop = AbortSignal.any([signal, finished.signal]);
  const progress = followFlux(cluster.kubernetes, { clock, signal: stop }, (objects) => {
    log.emit({ type: 'flux', objects });
  }).catch((error: unknown) => {
    log.emit({ type: 'notice', subject: 'Flux', message: messageOf(error) });
  });
  const probe = probeOnRequest(cluster, access, signal);
  const context = { session: cluster, access, settings: stepSettings(config), clock, probe };
  try {
    await reportBuilt(cluster.kubernetes);
    const health = await awaitRestored(context, {
      signal,
      report: log.progress,
      talos: talos(access.talosconfig),
      checks: [applicationsCheck(config.gitops?.tool), ...CHECKS],
      write: (act) => act(),
    });
    log.emit({ type: health.ok ? 'progress' : 'notice', subject: 'health', message: healthText(health) });
    return health.ok;
  } finally {
    finished.abort();
    await progress;
  }
}

/** Logs LINSTOR volumes that are lost or degraded. @returns true if there are none. */
export async function reportStorage(
  { clock, deps }: ClusterPorts,
  access: ClusterAccess,
  config: StackConfig,
  rebuilt: RebuildRecord,
  { log }: RunSession,
): Promise<boolean> {
  const { kubernetes, linstor, talos } = await deps.connect(access, clock);
  if (!linstor) return true;
  const report = await newDisks(talos, config, rebuilt)
    .then((disks) => storageReport(kubernetes, linstor, disks))
    .catch(messageOf);
  const lines =
    typeof report === 'string' ? [`The volumes could not be checked: ${report}`] : storageProblemLines(report);
  for (const message of lines) log.emit({ type: 'notice', subject: 'LINSTOR', message });
  if (typeof report === 'string') return false;
  log.progress(`LINSTOR: all replicas are present for ${counted(report.adopted.length, 'volume')}`);
  return lines.length === 0;
}

async function newDisks(talos: Talos, config: StackConfig, { made, since, kept }: RebuildRecord): Promise<NewDisks> {
  const withData = planCluster(config).nodes.filter(({ name }) => kept.includes(name));
  const all = await fewAtOnce(withData, async (node) => ({ node, ...(await readKeptPlaces(talos, node.address)) }));
  const byNode = (key: 'paths' | 'deletedDevices'): Record<string, string[]> =>
    Object.fromEntries(all.map((places) => [places.node.name, places[key] ?? []]));
  return { nodes: made, since, kept: byNode('paths'), deletedDevices: byNode('deletedDevices') };
}

/** One line for each problem that needs attention. */
export function storageProblemLines({ degraded, stranded = [], lost, unknown, nodes }: StorageReport): string[] {
  return [
    ...lost.map((what) => `LOST: ${what}. ${RESTORE}`),
    ...unknown.map((what) => `LOST: ${what} is a PersistentVolume that LINSTOR does not know. ${RESTORE}`),
    ...degraded.map((what) => `${what}. ${stranded.includes(what) ? KEEP : WAIT}`),
    ...nodes.map(
      (what) => `${what}. Nothing to do once it is online. If it is flagged EVACUATE: linstor node restore NODE`,
    ),
  ];
}

const MANUAL = `${packagePath('docs/backup.md')}, 'Volumes that are lost'`;
const RESTORE = `Restore it from a backup: ${MANUAL}`;
const KEEP = `Do not delete this volume, because an old disk may still have its data: ${MANUAL}`;
const WAIT = 'It synchronises automatically. If it does not: linstor resource list --faulty';
