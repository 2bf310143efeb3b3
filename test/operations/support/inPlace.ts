import type { RebootMode } from '../../../operations/src/clients/talos';
import { refusePendingInstallation } from '../../../operations/src/methods/inPlace/bootEntry';
import { Reboot, Upgrade, UpgradeRollback, type Installer } from '../../../operations/src/methods/inPlace/inPlace';
import { KubernetesUpdate, type KubernetesChange } from '../../../operations/src/methods/inPlace/kubernetesInPlace';
import { NodeSteps, type InPlaceOptions } from '../../../operations/src/lifecycle/nodeSteps';
import { requireLease } from '../../../operations/src/lease/rolloutLease';
import type { LifecycleInputs } from '../../../operations/src/runtime/contract/contract';
import { realReport } from '../../../operations/src/step/step';
import { changeNodes, type ChangeMethod, type Run } from '../../../operations/src/procedure/changeNodes';
import { recordedFailure } from '../../../operations/src/node/ownFault';

// Runs one method through the procedure, without the driver. These functions throw if the node stays out of service.

export type InPlaceChange =
  { kind: 'reboot'; mode: RebootMode } | { kind: 'upgrade'; image: string; previous: Installer };

export interface InPlaceResult {
  outcome: 'changed' | 'restored' | 'rolled back';
  why?: string;
}

export function changeInPlace(
  inputs: LifecycleInputs,
  change: InPlaceChange,
  options: InPlaceOptions,
): Promise<InPlaceResult> {
  return resultOf(options, (run) => {
    if (change.kind === 'reboot') return new Reboot(inputs, options, change.mode);
    const upgrade = new Upgrade(inputs, options, change.image);
    const unstoppable = { ...options, ctx: { ...options.ctx, signal: new AbortController().signal } };
    const planRollback: ChangeMethod['planRollback'] = async () => ({
      evidence: recordedFailure((await upgrade.steps.withoutLease('upgrade', requireLease)).progress),
      manual: false,
      run: () => changeNodes([new UpgradeRollback(inputs, unstoppable, change.previous)], run),
    });
    return Object.assign(upgrade, { planRollback });
  });
}

export function changeKubernetes(
  inputs: LifecycleInputs,
  change: KubernetesChange,
  options: InPlaceOptions,
): Promise<InPlaceResult> {
  return resultOf(options, () => new KubernetesUpdate(inputs, options, change));
}

export async function abortInPlace(inputs: LifecycleInputs, options: InPlaceOptions): Promise<void> {
  const steps = new NodeSteps(inputs, options);
  await steps.withoutLease('upgrade', refusePendingInstallation);
  await steps.undoDrain();
}

async function resultOf({ ctx }: InPlaceOptions, methodOf: (run: Run) => ChangeMethod): Promise<InPlaceResult> {
  let why: string | undefined;
  let last = new Error();
  const run: Run = {
    report: (text, node) => (ctx?.report ?? realReport)({ node, text }),
    ended: (_node, _ending, message, error) => {
      why ??= message;
      last = error instanceof Error ? error : new Error(message);
    },
  };
  const ending = await changeNodes([methodOf(run)], { ...run, signal: ctx?.signal });
  if (ending === 'unfinished') throw last;
  const outcome = ending === 'refused' || ending === 'locked' ? 'restored' : ending;
  return { outcome, ...(why !== undefined && { why }) };
}
