import { patchesOf } from '../nodes/bootConfiguration';
import type { StackConfig } from '../schema';
import { defaultEtcd } from './versions';

/** The minor version of etcd, like `3.6`, that a node runs with a Talos release. Undefined for a worker. */
export function etcdOf(config: Pick<StackConfig, 'talos' | 'nodes'>, name: string, talos: string): string | undefined {
  const node = config.nodes[name];
  if (node?.role !== 'controlplane') return undefined;
  const image = patchesOf(config, node)
    .map((patch) => (patch as { cluster?: { etcd?: { image?: unknown } } }).cluster?.etcd?.image)
    .findLast((found) => typeof found === 'string');
  return /:v?(\d+\.\d+)[^/]*$/.exec(image ?? '')?.[1] ?? defaultEtcd(talos);
}
