import { KubernetesUnreachable } from '../../clients/kubernetes.js';
import { writeTo } from '../../clients/talosWrites.js';
import { isOnlyControlPlane } from '../../etcd/onlyControlPlane.js';
import { checkBeforeStop } from '../inPlace/beforeStop.js';
import { plannedRebootMode, rebootMachine, whileTalosIsUnreachable } from '../../node/reboots.js';
import { refuseClosedGate, refuseUnstartableVm } from '../../guards/possibleVm.js';
import { requireLease } from '../../lease/rolloutLease.js';
import { expectWithin, type Step } from '../../step/step.js';
import { type Power, powerOff, powerOn } from '../../vm/machinePower.js';
import { refuseAbsentDevices } from '../../preflight/rules/proxmox/hostDevices.js';
import { protectDataDisks } from '../../storageSteps/dataDisks.js';
import { messageOf } from '../../runtime/errors.js';
import type { PollResult } from '../../runtime/time/waiting.js';
import { waitForVmLock } from '../../vm/vmLock.js';
import type { VmOptions } from '../../vmOptions/vmOptions.js';
import { requirePermitted } from '../../step/permitted.js';
import { ownMachine } from '../../node/ownMachine.js';

/** Milliseconds for a drained machine to shut down. Then Proxmox cuts its power. */
const SHUTS_DOWN_WITHIN = 180_000;
/** Milliseconds for a machine that is unreachable or booting to begin its work. */
const BOOTS_WITHIN = 60_000;

/** Whether the node is the only control plane, and its API server does not answer. */
export async function hasTakenApiDown({ inputs, session, node }: Step): Promise<boolean> {
  return isOnlyControlPlane(inputs) && (await session.apiServers.notReady(node.address)) !== undefined;
}

/**
 * Like `fenced`, for a change that may take the only API server down. Without an API, the lease cannot be read, and no
 * other run can take it.
 */
export async function whileHeld<T>(step: Step, write: () => Promise<T>): Promise<T> {
  try {
    if (!(await hasTakenApiDown(step))) await requireLease(step);
  } catch (error) {
    if (!(error instanceof KubernetesUnreachable && isOnlyControlPlane(step.inputs))) throw error;
  }
  return write();
}

/** Call after the drain. @param next the options of the changed VM. @throws Refusal if it must not be stopped. */
export async function checkBeforeRestart(step: Step, next: VmOptions | undefined): Promise<void> {
  if (await waitForVmLock(step)) await checkBeforeStop(step);
  await refuseClosedGate(step);
  await refuseAbsentDevices(step, next);
  await refuseUnstartableVm(step);
}

/** False while the VM is locked, and if a person has allowed Proxmox to change its memory or its CPUs while it runs. */
export async function takesPendingChanges({ session, node }: Step): Promise<boolean> {
  const { hotplug, lock } = (await session.proxmox.vm(node.vmId))?.config ?? {};
  return lock === undefined && !(typeof hotplug === 'string' && /memory|cpu/.test(hotplug));
}

interface Restart extends Pick<Power, 'write'> {
  /** No later run could read from the lease that the VM must be started. */
  startsAfterFailure: boolean;
}

/** Shuts the machine down, lets `change` work on its VM, and starts it again. */
export async function restartVm(
  step: Step,
  change: () => Promise<void>,
  { write, startsAfterFailure }: Restart = {
    write: (act) => whileHeld(step, act),
    startsAfterFailure: isOnlyControlPlane(step.inputs),
  },
): Promise<void> {
  const { node, session, ctx, report } = step;
  const { talos, proxmox } = session;
  const power = { node, talos, proxmox, clock: ctx.clock, report, write };
  requirePermitted(step, 'stop');
  await powerOff(power, ctx.clock.elapsed() + SHUTS_DOWN_WITHIN);
  try {
    await write(() => protectDataDisks(step));
    await write(change);
  } catch (error) {
    if (startsAfterFailure) await powerOn(power, proxmox).catch((cause: unknown) => report(messageOf(cause)));
    throw error;
  }
  await powerOn(power, proxmox);
}

/** Reboots the machine. @param configuration is in effect afterwards. */
export async function rebootWith(step: Step, configuration: string | undefined): Promise<void> {
  requirePermitted(step, 'stop');
  if (configuration !== undefined)
    await writeTo(ownMachine(step, whileHeld), 'applyConfiguration', configuration, 'staged');
  await rebootMachine(step, plannedRebootMode(step.settings), whileHeld);
}

/** The configuration that the machine runs, once its Talos API answers. @param timeout in seconds. */
export function awaitConfiguration(step: Step, timeout: number): Promise<string> {
  const look = (): Promise<PollResult<string>> =>
    step.session.talos.machineConfiguration(step.node.address).then((done) => ({ done }), whileTalosIsUnreachable);
  return expectWithin(step, { failure: 'The machine did not come back', timeout, look });
}

/** Whether the node serves. A new configuration cannot make a broken one worse, and may be the cure. */
export async function readMachineCondition({ session, node, ctx }: Step): Promise<'working' | 'broken' | 'silent'> {
  const began = ctx.clock.elapsed();
  let patience = 0;
  const look = async (): ReturnType<typeof readMachineCondition> => {
    const status = await session.talos.machineStatus(node.address).catch(() => undefined);
    if (status?.stage !== 'running') patience = BOOTS_WITHIN;
    if (!status) return 'silent';
    if (status.stage !== 'running' || status.unmet.some((one) => /^(nodeReady|services)/.test(one))) return 'broken';
    const isServing = node.role === 'worker' || (await session.apiServers.notReady(node.address)) === undefined;
    return isServing ? 'working' : 'broken';
  };
  // On a slow disk, a working API server fails a single check now and then.
  for (let tries = 1; ; tries++) {
    const condition = await look();
    if (condition === 'working' || (tries >= 3 && ctx.clock.elapsed() - began >= patience)) return condition;
    await ctx.clock.delay(2_000);
  }
}
