import type { Node, Pod } from '../../../clients/kubernetesObjects.js';
import { nodeState } from '../../../node/status.js';
import { isStatic } from '../../../workloads/objects.js';
import type { NodeChange } from '../../request.js';
import type { KubernetesPart } from '../../../runtime/contract/nodeChange.js';

export type Versioned = Pick<NodeChange, 'name' | 'role' | 'release'> &
  Partial<Pick<NodeChange, 'from'>> & { part?: KubernetesPart };

export interface Version {
  major: number;
  minor: number;
}

/** The versions in the cluster during the rollout. `apply` updates them after each node. */
export class Fleet {
  readonly talos = new Map<string, string>();
  readonly kubelets = new Map<string, string>();
  readonly apiServers = new Map<string, string>();

  constructor(
    nodes: Node[],
    pods: Pod[],
    readonly unfinished: string[],
  ) {
    for (const { name, kubelet, talos } of nodes.map(nodeState)) {
      this.kubelets.set(name, kubelet);
      this.talos.set(name, talos);
    }
    for (const { spec } of pods.filter(isStatic)) {
      const version = /kube-apiserver:(v[\d.]+)/.exec(spec?.containers?.[0]?.image ?? '')?.[1];
      if (version && spec?.nodeName) this.apiServers.set(spec.nodeName, version);
    }
  }

  apply({ name, role, release, part }: Versioned): void {
    if (!release) {
      this.kubelets.delete(name);
      this.apiServers.delete(name);
    } else if (part !== undefined) {
      (part === 'kubelet' ? this.kubelets : this.apiServers).set(name, release.kubernetes);
    } else {
      this.talos.set(name, release.talos);
      this.kubelets.set(name, release.kubernetes);
      if (role === 'controlplane') this.apiServers.set(name, release.kubernetes);
    }
  }

  oldest(versions: Map<string, string>): { name: string; text: string; minor: number } | undefined {
    const known = [...versions].flatMap(([name, text]) => {
      const version = parse(text);
      return version ? [{ name, text, minor: version.minor }] : [];
    });
    return known.sort((a, b) => a.minor - b.minor)[0];
  }
}

export function parse(text: string | undefined): Version | undefined {
  const match = /^v(\d+)\.(\d+)\./.exec(text ?? '');
  return match ? { major: Number(match[1]), minor: Number(match[2]) } : undefined;
}
