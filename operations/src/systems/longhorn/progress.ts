import type { Kubernetes } from '../../clients/kubernetes.js';
import type { RemainingWork } from '../../runtime/time/waiting.js';
import {
  isHealthyReplica,
  isVolumeInUse,
  LONGHORN_API,
  volumeOf,
  type Engine,
  type LonghornObjects,
  type LonghornVolume,
  type Replica,
} from './objects.js';

/** Percent of the volume's rebuild, restore or clone that has progressed least. */
export function progressOf(engines: Engine[], volume: string): number | undefined {
  const running = engines
    .filter(({ spec }) => spec?.volumeName === volume)
    .flatMap(({ status }) => [status?.rebuildStatus, status?.restoreStatus, status?.cloneStatus])
    .flatMap((byReplica) => Object.values(byReplica ?? {}))
    .filter(({ isRebuilding, isRestoring, isCloning }) => [isRebuilding, isRestoring, isCloning].includes(true));
  return running.length > 0 ? Math.min(...running.map(({ progress = 0 }) => progress)) : undefined;
}

export function percent(progress: number | undefined): string {
  return progress === undefined ? '' : `: ${progress} %`;
}

/** The volume's key in `RemainingWork`. */
export function workOn(volume: string): string {
  return `Longhorn ${volume}`;
}

/** A volume that a pod uses, or a faulted one, which Longhorn detaches. */
export interface UsedVolume {
  name: string;
  /** Longhorn's word for its replicas: `healthy`, `degraded`, `faulted`, or `unknown` while it is being attached. */
  robustness: string;
  state: string;
  /** How many healthy replicas it lacks. */
  missing: number;
  /** Percent of its running rebuild; 0 without one. */
  rebuilt: number;
}

/** Percent of a replica that each volume lacks. */
export function leftToRebuild(volumes: UsedVolume[]): RemainingWork {
  const incomplete = volumes.filter(({ robustness }) => robustness !== 'healthy');
  return Object.fromEntries(incomplete.map(({ name, missing, rebuilt }) => [workOn(name), 100 * missing - rebuilt]));
}

/** @returns undefined without Longhorn. */
export async function usedVolumes(kubernetes: Kubernetes): Promise<UsedVolume[] | undefined> {
  const [volumes, engines = [], replicas = []] = await Promise.all([
    kubernetes.list<LonghornVolume>(`${LONGHORN_API}/volumes`),
    kubernetes.list<Engine>(`${LONGHORN_API}/engines`),
    kubernetes.list<Replica>(`${LONGHORN_API}/replicas`),
  ]);
  return volumes && usedIn({ volumes, engines, replicas });
}

export function usedIn(objects: Pick<LonghornObjects, 'volumes' | 'engines' | 'replicas'>): UsedVolume[] {
  const { volumes, engines, replicas } = objects;
  return volumes
    .filter((volume) => isVolumeInUse(volume) || volume.status?.robustness === 'faulted')
    .map(({ metadata: { name }, spec, status: { robustness = 'unknown', state } = {} }) => ({
      name,
      robustness,
      missing:
        (spec?.numberOfReplicas ?? 0) -
        replicas.filter((one) => volumeOf(one) === name && isHealthyReplica(one)).length,
      state: `${robustness === 'unknown' && state === 'attaching' ? 'still attaching' : robustness}${percent(progressOf(engines, name))}`,
      rebuilt: progressOf(engines, name) ?? 0,
    }));
}
