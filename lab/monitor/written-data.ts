import type { V1PersistentVolume, V1Pod } from '@kubernetes/client-node';
import { at, isCache, localCopy } from './copies.js';
import type { VolumeCopy } from './kubernetes.js';

/** On Talos, only these directories keep what is written to them. Some belong to the system, or to a storage system. */
const PERSISTENT = /^\/(var|opt)\/(?!(run|log|cni|lib\/(kubelet|containerd|cni|longhorn|rook|linstor\.d))(\/|$))/;

/**
 * With this annotation, an application of a test says in which directories of its node it keeps data, separated by commas.
 * The product does not read it, so the monitor knows what the product has to find out.
 */
export const KEEPS_DATA_IN = 'lab.prox-ops.io/keeps-data-in';

/** Follows where pods have written. Their data stays on a node when they end or move, and no other node has a copy of it. */
export class WrittenData {
  /** Volumes whose affinity does not show their node: the directory of each claim. */
  private readonly paths = new Map<string, string>();
  /** The nodes on which each claim was mounted. */
  private readonly mounts = new Map<string, Set<string>>();
  /** The pod that has last written to each directory. */
  private readonly writers = new Map<string, string>();

  constructor(private readonly onCopy: (key: string, copy: VolumeCopy | undefined) => void) {}

  onVolume(volume: V1PersistentVolume, gone = false): void {
    const { claimRef, local, hostPath } = volume.spec ?? {};
    const claim = `${claimRef?.namespace}/${claimRef?.name}`;
    const path = (local ?? hostPath)?.path;
    if (gone) this.paths.delete(claim);
    else if (path !== undefined && volume.status?.phase === 'Bound' && !localCopy(volume) && !isCache(volume))
      this.paths.set(claim, path);
    for (const node of this.mounts.get(claim) ?? []) this.reportClaim(claim, node);
    if (gone) this.mounts.delete(claim);
  }

  onPod(pod: V1Pod): void {
    const { metadata: { namespace, name, deletionTimestamp } = {}, spec, status } = pod;
    const node = spec?.nodeName;
    if (node === undefined || deletionTimestamp || !['Running', 'Succeeded'].includes(status?.phase ?? '')) return;
    for (const { persistentVolumeClaim: source } of spec?.volumes ?? []) {
      if (!source) continue;
      const claim = `${namespace}/${source.claimName}`;
      this.mounts.set(claim, (this.mounts.get(claim) ?? new Set<string>()).add(node));
      if (this.paths.has(claim)) this.reportClaim(claim, node);
    }
    for (const path of writtenBy(pod)) {
      const volume = `${namespace}:${path}`;
      this.writers.set(keyOf(volume, node), `${namespace}/${name}`);
      this.onCopy(keyOf(volume, node), { volume, node, path, unique: true });
    }
  }

  /** A user who deletes a workload gives up its directories. @param workload NAMESPACE/NAME */
  workloadGone(workload: string): void {
    for (const [key, pod] of this.writers) {
      if (!pod.startsWith(`${workload}-`)) continue;
      this.writers.delete(key);
      this.onCopy(key, undefined);
    }
  }

  private reportClaim(volume: string, node: string): void {
    const path = this.paths.get(volume);
    this.onCopy(keyOf(volume, node), path === undefined ? undefined : { volume, node, ...at(path), unique: true });
  }
}

function keyOf(volume: string, node: string): string {
  return `written ${volume} ${node}`;
}

/** Without the annotation, a pod that runs on every node is taken for an agent, like those of Cilium and Piraeus. */
function writtenBy({ metadata, spec }: V1Pod): string[] {
  const declared = metadata?.annotations?.[KEEPS_DATA_IN];
  if (declared !== undefined) return declared.split(',').filter(Boolean);
  const isPerNode = metadata?.ownerReferences?.some(({ kind }) => kind === 'DaemonSet' || kind === 'Node');
  if (!spec || (isPerNode && spec.nodeSelector?.['kubernetes.io/hostname'] === undefined)) return [];
  const mounts = spec.containers.flatMap(({ volumeMounts = [] }) => volumeMounts).filter(({ readOnly }) => !readOnly);
  return (spec.volumes ?? [])
    .filter(({ name }) => mounts.some((mount) => mount.name === name))
    .flatMap(({ hostPath }) => hostPath?.path.replace(/\/+$/, '') ?? [])
    .filter((path) => PERSISTENT.test(path));
}
