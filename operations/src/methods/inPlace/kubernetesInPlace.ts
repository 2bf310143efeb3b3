import { saveAndHandOver, saveIfEtcdAnswers } from '../../etcd/beforeChange.js';
import { awaitApiServer } from '../../node/apiServer.js';
import type { KubernetesPart } from '../../runtime/contract/nodeChange.js';
import { kubeletRuns, staticPodsRun } from './kubernetesRuns.js';
import { readEtcd } from '../../cluster/etcdView.js';
import type { LifecycleInputs } from '../../runtime/contract/contract.js';
import { messageOf } from '../../runtime/errors.js';
import { InPlace } from './inPlace.js';
import type { InPlaceOptions } from '../../lifecycle/nodeSteps.js';
import type { Step } from '../../step/step.js';
import { stepsFor } from '../../runtime/contract/table.js';

export interface KubernetesChange {
  part: KubernetesPart;
  /** Applies the configuration to the machine. Throws when the machine rejects it. */
  apply: () => Promise<void>;
}

/**
 * Upgrades one part of Kubernetes on a running machine. Nothing is drained, because containers keep running while their
 * kubelet restarts.
 */
export class KubernetesUpdate extends InPlace {
  private readonly withoutApi: boolean;

  /** @param inputs their release is the new version. @param back only for a rollback. `withoutApi`: see `isWithoutApi`. */
  constructor(
    private readonly inputs: LifecycleInputs,
    options: InPlaceOptions,
    private readonly update: KubernetesChange,
    private readonly back?: { withoutApi: boolean },
  ) {
    super(inputs, options, { action: 'kubernetes' });
    this.withoutApi = back?.withoutApi === true;
  }

  override async leave(): Promise<void> {
    if (!this.withoutApi) await this.preflight();
  }

  /** One step for both phases: while a control plane's own API server restarts, no further lease could be taken. */
  async change(): Promise<void> {
    const { steps, update, withoutApi } = this;
    const refusal = await steps[withoutApi ? 'withoutLease' : 'underLease']('kubernetes', async (step) => {
      try {
        await steps.phase('change', async () => {
          if (update.part === 'control plane') await this.beforeApiServerStops(step);
          await update.apply();
        });
      } catch (error) {
        return step.redact(messageOf(error));
      }
      this.machine = 'changed';
      await this.awaitVersion(step);
      return undefined;
    });
    if (refusal !== undefined) throw new Error(refusal);
  }

  override async join(): Promise<void> {
    if (this.steps.failed === 'join') await this.steps.underLease('kubernetes', (step) => this.awaitVersion(step));
    await this.steps.finish(stepsFor('lease'), this.whenPassed);
  }

  override restore(): Promise<void> {
    return this.steps.join(stepsFor('lease'));
  }

  private async beforeApiServerStops(step: Step): Promise<void> {
    const saving = { isRecovery: this.back !== undefined };
    if (this.withoutApi) return saveIfEtcdAnswers(step, saving);
    await saveAndHandOver(step, await readEtcd(step.session.talos, this.inputs.access.controlPlanes), saving);
  }

  private awaitVersion(step: Step): Promise<void> {
    const runs = this.update.part === 'kubelet' ? kubeletRuns : staticPodsRun;
    return this.steps.phase('join', async () => {
      await runs(step, this.inputs.release.kubernetes);
      await awaitApiServer(step, !this.withoutApi);
    });
  }
}
