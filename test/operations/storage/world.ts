import type { LastCopy } from '../../../operations/src/storage/backend';
import { World } from '../support/world';
import { storageOf } from '../support/view';

/** A cluster with node labels and the objects of storage systems. */
export class StorageWorld extends World {
  constructor() {
    super();
    for (const name of ['c1', 'c2', 'c3', 'w1', 'w2', 'w3']) this.label(name, { 'kubernetes.io/hostname': name });
  }

  label(node: string, labels: Record<string, string>): void {
    const path = `/api/v1/nodes/${node}`;
    const found = this.kubernetes.at(path);
    this.kubernetes.put(path, {
      ...found,
      metadata: { ...found.metadata, labels: { ...found.metadata.labels, ...labels } },
    });
  }

  /** Adds a PersistentVolume that is bound to the claim data/NAME. */
  volume(name: string, spec: object, { phase = 'Bound', claim = {} }: { phase?: string; claim?: object } = {}): void {
    this.kubernetes.put(`/api/v1/persistentvolumes/pv-${name}`, {
      spec: { claimRef: { namespace: 'data', name }, persistentVolumeReclaimPolicy: 'Retain', ...spec },
      status: { phase },
    });
    this.kubernetes.put(`/api/v1/namespaces/data/persistentvolumeclaims/${name}`, {
      metadata: { namespace: 'data', ...claim },
      spec: { volumeName: `pv-${name}` },
    });
  }

  async lastCopies(node: string, away: string[] = []): Promise<LastCopy[]> {
    return (await storageOf({ kubernetes: this.kubernetes })).lastCopies(node, away);
  }

  /** The names of the last copies. */
  async lost(node: string, away: string[] = []): Promise<string[]> {
    return (await this.lastCopies(node, away)).map(({ name }) => name);
  }
}

export function onlyOn(value: string, key = 'kubernetes.io/hostname'): object {
  const matchExpressions = [{ key, operator: 'In', values: [value] }];
  return { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } };
}
