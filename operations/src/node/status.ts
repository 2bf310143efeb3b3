import { holds, type Node } from '../clients/kubernetesObjects.js';
import type { RolloutLease } from '../lease/leaseRecord.js';

/** The current state of a node. */
export interface NodeState {
  name: string;
  ready: boolean;
  schedulable: boolean;
  kubelet: string;
  /** v1.12.4; empty when the node does not report it. */
  talos: string;
}

export interface ClusterState {
  /** The rollout lease; absent before the first rollout. */
  lease?: RolloutLease;
  nodes: NodeState[];
  /** What is faulty in LINSTOR; absent when the cluster has none. */
  faulty?: string[];
}

export function nodeState(node: Node): NodeState {
  const info = node.status?.nodeInfo;
  return {
    name: node.metadata.name,
    ready: holds(node, 'Ready'),
    schedulable: node.spec?.unschedulable !== true,
    kubelet: info?.kubeletVersion ?? '',
    talos: /\((v[^)]+)\)/.exec(info?.osImage ?? '')?.[1] ?? '',
  };
}
