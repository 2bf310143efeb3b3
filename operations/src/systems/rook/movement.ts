import { request } from 'node:http';
import { sumBy } from 'es-toolkit/math/sumBy';
import { exchange } from '../../clients/http.js';
import type { Kubernetes } from '../../clients/kubernetes.js';
import { type Budget, namespacedName, type Pod } from '../../clients/kubernetesObjects.js';
import { isServing } from '../../clients/podLife.js';
import type { RemainingWork } from '../../runtime/time/waiting.js';
import { counted } from '../../runtime/words.js';
import { namespaceOf } from '../../scheduler/scene.js';
import { type CephCluster, daemonsOf } from './daemons.js';

/*
 * Ceph is HEALTH_OK while it moves complete copies to other OSDs, for example back to one that has returned. Rook allows no
 * eviction until that is done, but its status does not show it. Only the metrics of Ceph's manager do.
 */

const MANAGER = 'rook-ceph-mgr';
const METRICS_PORT = 9283;
/** Milliseconds. */
const ANSWERS_WITHIN = 5_000;
/** For so many milliseconds, a movement that cannot be measured counts as advancing with each report of Rook. */
const TRUSTED_FOR = 6 * 3_600_000;

interface Movement {
  /** How much is left, as a clause. */
  text: string;
  left: RemainingWork;
}

/** Never throws. @param budget one with which Rook forbids evictions. */
export async function readMovement(
  kubernetes: Kubernetes,
  ceph: CephCluster,
  budget: Budget,
  pods: readonly Pod[],
): Promise<Movement> {
  for (const manager of daemonsOf(MANAGER, ceph, pods).filter(isServing)) {
    // The metrics may be turned off, and the role of a driver in the cluster has no port-forward to this pod.
    const found = measured(ceph, await metricsOf(kubernetes, manager).catch(() => ''));
    if (found) return found;
  }
  return unmeasured(ceph, budget);
}

async function metricsOf(kubernetes: Kubernetes, manager: Pod): Promise<string> {
  const stream = await kubernetes.openPort(namespaceOf(manager), manager.metadata.name, METRICS_PORT);
  const options = { host: MANAGER, path: '/metrics', createConnection: () => stream };
  return (await exchange(request, options, undefined, ANSWERS_WITHIN).finally(() => stream.destroy())).text;
}

/** @returns undefined for the answer of a standby manager, which is empty. */
function measured(ceph: CephCluster, metrics: string): Movement | undefined {
  const sum = (name: string): number => {
    const samples = [...metrics.matchAll(new RegExp(`^${name}(?:\\{.*\\})? ([\\d.e+]+)$`, 'gm'))];
    return sumBy(samples, ([, value]) => Number(value));
  };
  const [groups, objects] = [sum('ceph_pg_total'), sum('ceph_num_objects_misplaced')];
  if (!(groups > 0)) return undefined;
  const unclean = groups - sum('ceph_pg_clean');
  return {
    text: `${counted(objects, 'object')} in ${unclean} of ${counted(groups, 'placement group')} left`,
    left: {
      [`${namespacedName(ceph)} misplaced objects`]: objects,
      [`${namespacedName(ceph)} unclean groups`]: unclean,
    },
  };
}

/** A movement may take hours, and Ceph reports a code for most reasons why one stops. */
function unmeasured(ceph: CephCluster, { metadata }: Budget): Movement {
  const { lastChanged, lastChecked = '' } = ceph.status?.ceph ?? {};
  const began = Math.max(...[metadata.creationTimestamp, lastChanged].map((time) => Date.parse(time ?? '') || 0));
  const trusted = Math.max(0, began + TRUSTED_FOR - Date.parse(lastChecked)) || 0;
  return { text: 'ceph status shows how much is left', left: { [`${namespacedName(ceph)} time to move`]: trusted } };
}
