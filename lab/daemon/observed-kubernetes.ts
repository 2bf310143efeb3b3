import type { ClusterPki, KeyValue, Kubernetes, Machine } from '../world/world.js';

export interface KubernetesObserver {
  /** Called once per cluster, when its control plane runs. */
  bootstrapped(pki: ClusterPki): void;
  wiped(): void;
  handedOut(kubeconfig: string): void;
}

/** Reports the start and end of each cluster to an observer. */
export class ObservedKubernetes implements Kubernetes {
  private alive = false;

  constructor(
    private readonly cluster: Kubernetes,
    private readonly observer: KubernetesObserver,
  ) {}

  async bootstrap(pki: ClusterPki, contents?: KeyValue[]): Promise<void> {
    await this.cluster.bootstrap(pki, contents);
    if (this.alive) return;
    this.alive = true;
    this.observer.bootstrapped(pki);
  }

  contents(): Promise<KeyValue[]> {
    return this.cluster.contents();
  }

  async wipe(): Promise<void> {
    this.alive = false;
    this.observer.wiped();
    await this.cluster.wipe();
  }

  async adminKubeconfig(pki?: ClusterPki): Promise<string> {
    const kubeconfig = await this.cluster.adminKubeconfig(pki);
    this.observer.handedOut(kubeconfig);
    return kubeconfig;
  }

  kubeletUp(machine: Machine): void {
    this.cluster.kubeletUp(machine);
  }

  kubeletDown(node: string): void {
    this.cluster.kubeletDown(node);
  }

  nodeDeleted(node: string): boolean {
    return this.cluster.nodeDeleted?.(node) === true;
  }

  nodeReady(node: string): boolean {
    return this.cluster.nodeReady(node);
  }
}
