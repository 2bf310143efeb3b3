import { awaitApiServer, handOverApi } from '../apiServer/apiServer.js';
import { kubeletRuns, staticPodsRun } from './kubernetesRuns.js';
import { readEtcd } from '../checks/etcdView.js';
import { StepError, type LifecycleInputs } from '../lifecycle/contract.js';
import { InPlaceRun, reasonOf, type InPlaceOptions, type InPlaceResult } from './inPlace.js';
import type { Step } from '../lifecycle/step.js';

/** Kubernetes is upgraded in two parts, as `talosctl upgrade-k8s` does it: all API servers first, then the kubelets. */
export const KUBERNETES_PARTS = ['control plane', 'kubelet'] as const;
export type KubernetesPart = (typeof KUBERNETES_PARTS)[number];

export interface KubernetesChange {
  part: KubernetesPart;
  /** Applies the configuration to the machine. Throws when the machine rejects it. */
  apply: () => Promise<void>;
}

/**
 * Upgrades one part of Kubernetes on a running machine. Nothing is drained, because containers keep running while their
 * kubelet restarts, and no etcd member leaves. Runs under the rollout lease, with preflight before and health checks
 * after it.
 * @param inputs their release is the new version. @throws StepError; the lease is then still held for the node.
 */
export async function changeKubernetes(
  inputs: LifecycleInputs,
  change: KubernetesChange,
  options: InPlaceOptions = {},
): Promise<InPlaceResult> {
  return new KubernetesUpdate(inputs, change, options).run();
}

class KubernetesUpdate extends InPlaceRun {
  protected override readonly next = 'fix the problem, then npx prox-ops roll, which resumes here';

  constructor(
    inputs: LifecycleInputs,
    private readonly change: KubernetesChange,
    options: InPlaceOptions,
  ) {
    super(inputs, options);
  }

  async run(): Promise<InPlaceResult> {
    try {
      await this.phase('preflight', () => this.leave('turn', { keepsVm: true, keepsRunning: true }));
    } catch (error) {
      if (error instanceof StepError) return { outcome: 'restored', why: error.message };
      throw error;
    }
    // One step for both: while a control plane's own API server restarts, no further lease could be taken.
    const refused = await this.step('kubernetes', (step) => this.applied(step));
    await this.phase('health', () => this.join('turn'));
    return refused === undefined ? { outcome: 'changed' } : { outcome: 'restored', why: refused };
  }

  /** @returns why the machine rejected its configuration; it is unchanged then. */
  private async applied(step: Step): Promise<string | undefined> {
    try {
      await this.phase('change', async () => {
        if (this.change.part === 'control plane')
          await handOverApi(step, await readEtcd(step.session.talos, this.inputs.access.controlPlanes));
        await this.change.apply();
      });
    } catch (error) {
      return reasonOf(error);
    }
    const runs = this.change.part === 'kubelet' ? kubeletRuns : staticPodsRun;
    await this.phase('join', async () => {
      await runs(step, this.inputs.release.kubernetes);
      await awaitApiServer(step, true);
    });
    return undefined;
  }
}
