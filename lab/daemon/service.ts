import { installWorkloads } from './workloads.js';
import type { KubernetesObserver } from './observed-kubernetes.js';
import { kubeconfigSecrets, pkiSecrets } from './secrets.js';
import type { KubernetesCluster } from '../kubernetes/index.js';
import type { LinstorController } from '../linstor/index.js';
import { LiveKubernetes, type PlannedNode, type SafetyMonitor, type Secret } from '../monitor/index.js';
import type { ClusterPki, Machine, World } from '../world/world.js';

export interface ServiceParts {
  world: World;
  monitor: SafetyMonitor;
  linstor: LinstorController;
  kubernetes: () => KubernetesCluster;
  machine: (node: string) => Machine | undefined;
  /** Names of the nodes that make the cluster complete. */
  nodes: readonly string[];
  /** The stack installs a GitOps tool (prox-ops:gitops). */
  ownGitOps: boolean;
}

/** In a cluster that was not built by prox-ops, VM names may differ from node names. */
export function plannedNode({ node, role, vmid, uuid, hardware }: Machine): PlannedNode {
  return { name: node, role, vmid, uuid, ...(hardware.name !== node && { vmName: hardware.name }) };
}

/**
 * Connects the monitor to each cluster that is bootstrapped. Once the cluster is complete, it adds the workloads and
 * arms the monitor.
 */
export class ServiceWatch implements KubernetesObserver {
  private current: AbortController | undefined;
  private resolveArmed: () => void = () => undefined;
  private rejectArmed: (error: unknown) => void = () => undefined;
  /** Resolves when the monitor is armed for the first time; rejects when adding the workloads failed. */
  readonly armed = new Promise<void>((resolve, reject) => {
    this.resolveArmed = resolve;
    this.rejectArmed = reject;
  });

  constructor(private readonly parts: ServiceParts) {
    // Callers may ignore this promise, so its rejection must not crash the process.
    this.armed.catch(() => undefined);
  }

  bootstrapped(pki: ClusterPki): void {
    this.registerSecrets(pkiSecrets(pki));
    this.current = new AbortController();
    const signal = AbortSignal.any([this.current.signal, this.parts.world.signal]);
    this.addWorkloads(signal).catch((error: unknown) => this.report(error, signal));
  }

  wiped(): void {
    this.current?.abort(new Error('the cluster was wiped'));
  }

  handedOut(kubeconfig: string): void {
    this.registerSecrets(kubeconfigSecrets(kubeconfig));
  }

  private async addWorkloads(signal: AbortSignal): Promise<void> {
    const { world, monitor, linstor, kubernetes, machine, nodes, ownGitOps } = this.parts;
    const kubeconfig = await kubernetes().observerKubeconfig();
    this.registerSecrets(kubeconfigSecrets(kubeconfig));
    monitor.connect(new LiveKubernetes(kubeconfig));
    const outside = { address: world.network.control, port: world.network.ports.ingress };
    const machines = await installWorkloads(
      kubeconfig,
      { nodes, machine, linstor, events: world.events, outside, ownGitOps },
      signal,
    );
    monitor.arm(machines.map(plannedNode));
    this.resolveArmed();
  }

  /** Ignores errors after the cluster was wiped. */
  private report(error: unknown, signal: AbortSignal): void {
    if (!signal.aborted) {
      const message = error instanceof Error ? error.message : String(error);
      this.parts.world.events.emit({ type: 'lab.failure', part: 'workloads', message });
      this.rejectArmed(error);
    } else if (this.parts.world.signal.aborted) this.rejectArmed(error);
  }

  private registerSecrets(secrets: Secret[]): void {
    for (const secret of secrets) this.parts.monitor.addSecret(secret);
  }
}
