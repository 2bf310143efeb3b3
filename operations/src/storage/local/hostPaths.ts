import { posix } from 'node:path';
import type { Pod } from '../../clients/kubernetesObjects.js';
import { hasEnded } from '../../clients/podLife.js';
import { BACK_UP, toSave, type LastCopy, type StorageSystem } from '../backend.js';
import {
  type ClusterObjects,
  isStatic,
  machineOf,
  podController,
  staysOnNode,
  withoutEndSlash,
  workloadOf,
} from '../../workloads/objects.js';
import { isStorageDirectory } from '../parts.js';
import { isAgentDirectory, isBelowSystemDirectory, isSystemDirectory } from './knownDirectories.js';
import { possibleWriters } from './writers.js';

/** An agent that reads one of these watches the machine. */
const WHOLE_DISK = /^\/(opt|var(\/lib|\/mnt)?)$/;

/**
 * Directories of the node's disk that pods mount directly. Each is a last copy, unless it is known to be dispensable.
 * @param systems the storage systems, which judge their own directories. @param idle see `readIdlePods`.
 */
export function hostPaths(
  systems: readonly StorageSystem[],
  cluster: ClusterObjects,
  idle: readonly Pod[],
): StorageSystem {
  const configured = new Map(systems.map((system) => [system.name, system.directories?.() ?? []]));
  const dataPathsOf = (pod: Pod): string[] => pathsOf(pod).filter((path) => !isStorageDirectory(pod, path, configured));
  const [pods, templates] = [cluster.pods.filter(mayKeepData), idle.filter(mayKeepData)];
  const lastCopies = (node: string): LastCopy[] => {
    const here = pods.filter(({ spec }) => spec?.nodeName === node);
    const copiesOf = (users: readonly Pod[]): LastCopy[] =>
      directoriesOf(users, dataPathsOf, node, machineOf(node, cluster));
    const known = copiesOf(here);
    const possible = copiesOf(possibleWriters(node, { ...cluster, pods }, templates)).filter(
      ({ name }) => !known.some((copy) => copy.name === name),
    );
    return [...known, ...possible.map(ofIdle)];
  };
  return {
    name: 'hostPath directories',
    lastCopies,
    // Logs below /var/log are worth a kept VM, but they do not bind their pod to the node.
    copies: (node) =>
      lastCopies(node)
        .filter(({ place }) => typeof place !== 'string' && !isBelowSystemDirectory(place.path))
        .map(({ name, place }) => ({ volume: name, bytes: 0, place })),
  };
}

function ofIdle(copy: LastCopy): LastCopy {
  const next = toSave(BACK_UP, 'if its data is on another node, bind its workload to that one (nodeSelector)');
  return { ...copy, why: `${copy.why}, if its workload has ever run there`, next };
}

function directoriesOf(
  pods: readonly Pod[],
  dataPathsOf: (pod: Pod) => string[],
  node: string,
  machine: string | undefined,
): LastCopy[] {
  const users = new Map<string, Pod[]>();
  for (const pod of pods)
    for (const path of dataPathsOf(pod)) {
      const name = `${pod.metadata.namespace ?? 'default'}:${path}`;
      users.set(name, [...(users.get(name) ?? []), pod]);
    }
  return [...users].map(([name, usedBy]) => {
    const path = name.slice(name.indexOf(':') + 1);
    return {
      name,
      uid: undefined,
      machine,
      object: `hostPath ${path}`,
      usedBy: [...new Set(usedBy.map(workloadOf))],
      why: `the directory is on the disk of ${node}`,
      next: toSave(BACK_UP),
      place: { path },
    };
  });
}

/** The static pods of a control plane get their files from its configuration. */
function mayKeepData(pod: Pod): boolean {
  const isControlPlane = isStatic(pod) && pod.metadata.labels?.['tier'] === 'control-plane';
  return !isControlPlane && (pod.spec?.volumes ?? []).some(({ hostPath }) => hostPath);
}

function pathsOf(pod: Pod): string[] {
  const containers = [...(pod.spec?.initContainers ?? []), ...(pod.spec?.containers ?? [])];
  const mounts = containers.flatMap(({ volumeMounts }) => volumeMounts ?? []);
  return (pod.spec?.volumes ?? []).flatMap(({ name, hostPath }) => {
    if (!hostPath || ['Socket', 'CharDevice'].includes(hostPath.type ?? '')) return [];
    const path = withoutEndSlash(hostPath.path);
    const writing = mounts.filter((mount) => mount.name === name && mount.readOnly !== true);
    if (writing.length === 0) return mayReadData(pod, name, path) ? [path] : [];
    if (mayWriteData(pod, name, path)) return [path];
    // A subPath can lead from a directory of the system to any other.
    return writing
      .map(({ subPath, subPathExpr }) => withoutEndSlash(posix.join(path, subPath ?? subPathExpr ?? '')))
      .filter((inner) => mayWriteData(pod, name, inner));
  });
}

/** The same program can be an agent on each node, or an application with data, like Vector. */
function mayWriteData(pod: Pod, volume: string, path: string): boolean {
  return !isSystemDirectory(path) && !(isAgentDirectory(pod, volume, path) && staysOnNode(pod));
}

/** What an application only reads may be its media library. A Job that only reads is a scanner, and a static pod reads its settings. */
function mayReadData(pod: Pod, volume: string, path: string): boolean {
  if (hasEnded(pod) || isStatic(pod) || ['Job', 'CronJob'].includes(podController(pod)?.kind ?? '')) return false;
  if (staysOnNode(pod) && WHOLE_DISK.test(path)) return false;
  return !isSystemDirectory(path) && !isBelowSystemDirectory(path) && !isAgentDirectory(pod, volume, path);
}
