import { EtcdCluster } from '../../lab/talos/etcd/cluster';
import { takeSnapshot } from '../../lab/talos/etcd/snapshot';
import { EventLog } from '../../lab/world/events';
import type { KeyValue } from '../../lab/world/world';

interface Content {
  /** PEM of the cluster's CA; without it, the snapshot has no root CA ConfigMap. */
  authority?: string;
  /** Kubelet versions by node. */
  kubelets: Record<string, string>;
  /** Minor version. */
  etcd?: string;
}

/** A complete etcd snapshot of another cluster, with its CA and its nodes' kubelet versions. */
export function snapshotOf({ authority, kubelets, etcd = '3.6' }: Content): Buffer {
  const cluster = new EtcdCluster(new EventLog(() => 0), { now: () => 0, delay: () => Promise.resolve() });
  cluster.bootstrap({ name: 'other-1', address: '10.0.0.1', version: etcd });
  const contents: KeyValue[] = Object.entries(kubelets).map(([name, kubelet]) =>
    entry(`/registry/minions/${name}`, node(kubelet)),
  );
  if (authority !== undefined)
    contents.push(entry('/registry/configmaps/kube-system/kube-root-ca.crt', `k8s\0 ${authority}`));
  return takeSnapshot(cluster, contents);
}

function entry(key: string, value: string | Buffer): KeyValue {
  return { key: Buffer.from(key), value: Buffer.from(value) };
}

/** NodeSystemInfo in protobuf, with only field 7, the kubelet version. */
function node(kubelet: string): Buffer {
  return Buffer.concat([Buffer.from([(7 << 3) | 2, kubelet.length]), Buffer.from(kubelet)]);
}
