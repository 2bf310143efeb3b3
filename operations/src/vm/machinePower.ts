import { ProxmoxError, type Proxmox } from '../clients/proxmox/client.js';
import { outwaitVmLock } from '../clients/proxmox/locks.js';
import type { Talos } from '../clients/talos.js';
import { forgetProof, proveMachine, type TalosWriter, writeTo } from '../clients/talosWrites.js';
import type { Clock, NodeTarget } from '../runtime/contract/contract.js';
import { LeaseLost, messageOf, onError } from '../runtime/errors.js';
import { refusalsAbout, type Refusal } from '../runtime/findings/refusal.js';
import { aboutNode, aboutVm } from '../runtime/findings/subject.js';
import { ended } from '../runtime/words.js';
import { whyNotOurs } from '../deletion/identity.js';
import type { Report } from '../runtime/contract/progress.js';

const refusal = refusalsAbout('proxmox');

/** Milliseconds between two checks. */
const LOOK_EVERY = 2_000;
/** Milliseconds for Proxmox to start or stop a VM. Its HA manager acts every 10 s. */
const SWITCHES_WITHIN = 60_000;
/** Milliseconds without any answer, after which a machine is given up: others wait for it. */
const ANSWERS_WITHIN = 30_000;
/** Milliseconds between the end of the Talos API and the end of the machine. */
const LAST_STAGE = 20_000;

/** What switches the machine of a node on and off. None of it needs Kubernetes. */
export interface Power {
  node: NodeTarget;
  /** Absent: there are no credentials for it. */
  talos: (Pick<Talos, 'machineStatus'> & TalosWriter<'shutdown'>) | undefined;
  proxmox: Proxmox | undefined;
  clock: Clock;
  report: Report;
  /** Checks the rollout lease before a request that changes something, if the caller holds it. */
  write: <T>(act: () => Promise<T>) => Promise<T>;
  /** Ends a wait for a lock on the VM. */
  signal?: AbortSignal;
  /** The host may lose its power at the deadline, so a shutdown waits for no lock. */
  isUrgent?: true;
}

/**
 * Starts the node's VM, unless it runs. Waits for a lock on it. Proxmox passes the start on to its HA manager.
 * @throws Refusal.
 */
export async function powerOn(power: Power, proxmox: Proxmox): Promise<void> {
  const { node, talos, clock, report, write } = power;
  const { host, path } = await ownVm(node, proxmox);
  if (talos) forgetProof(talos, node);
  if (!(await proxmox.isOff(node.vmId))) {
    const status = await talos?.machineStatus(node.address).catch(() => undefined);
    if (status?.stage === 'shutting down') await expectVm(node, proxmox, clock, 'stopped');
    // To back up a stopped VM, Proxmox runs it without booting it.
    else if (status || !(await outwaitVmLock(proxmox, node.vmId, power)) || !(await proxmox.isOff(node.vmId)))
      return report('its VM runs already');
  }
  await outwaitVmLock(proxmox, node.vmId, power);
  try {
    await write(() => proxmox.writer.task(host, 'POST', `${path}/status/start`));
  } catch (error) {
    // A host that has just booted starts its VMs, too.
    if (error instanceof LeaseLost || (await proxmox.isOff(node.vmId))) throw error;
  }
  await expectVm(node, proxmox, clock, 'running');
  report('VM started');
}

/**
 * Shuts the machine down without Talos' own drain, which waits for budgets and for an API that may be gone. Works with
 * only one of Talos and Proxmox. Safe to repeat.
 * @param deadline on `clock.elapsed()`. Then Proxmox cuts the power. A wait for a lock on the VM postpones it.
 * @throws Refusal if it may still run.
 */
export async function powerOff(given: Power, deadline: number): Promise<void> {
  const power = given.node.metal ? { ...given, proxmox: undefined } : given;
  const { clock, report } = power;
  const began = clock.elapsed();
  const end = (await waitedForLock(power)) ? deadline + clock.elapsed() - began : deadline;
  const machine = new StoppingMachine(power, end);
  while (!(await machine.look())) {
    if (machine.isUnreachable) throw machine.failure();
    // A backup that began during the shutdown keeps the VM running.
    if (clock.elapsed() >= end)
      return (await waitedForLock(power)) ? powerOff(power, clock.elapsed() + SWITCHES_WITHIN) : machine.cutPower();
    await clock.delay(LOOK_EVERY);
  }
  report('the machine is off');
}

/** False if Proxmox does not answer: Talos can stop the machine without it. */
async function waitedForLock(power: Power): Promise<boolean> {
  const { proxmox, node, isUrgent } = power;
  if (!proxmox || isUrgent) return false;
  return outwaitVmLock(proxmox, node.vmId, power).catch(onError([ProxmoxError], () => false));
}

class StoppingMachine {
  /** When Talos last showed that it shuts down. */
  private stoppingAt: number | undefined;
  /** Whether Proxmox was asked to shut the VM down, or need not be. */
  private isProxmoxAsked = false;
  /** Whether Proxmox will leave the VM off. */
  private isProxmoxDone = false;
  private answeredAt: number;
  private readonly troubles = new Map<string, string>();

  constructor(
    private readonly power: Power,
    private readonly deadline: number,
  ) {
    this.answeredAt = power.clock.elapsed();
  }

  get isUnreachable(): boolean {
    return this.power.clock.elapsed() - this.answeredAt >= ANSWERS_WITHIN;
  }

  /** @returns whether it is off. */
  async look(): Promise<boolean> {
    const { node, proxmox, clock } = this.power;
    // At the same time: one that does not answer must not delay the other.
    const [answers, isOff] = await Promise.all([
      this.attempt('Talos', () => this.askTalos()),
      this.attempt('Proxmox', async () => proxmox?.isOff(node.vmId)),
    ]);
    if (proxmox && isOff !== undefined) await this.attempt('Proxmox', () => this.askProxmox(proxmox, isOff));
    if (answers === true || isOff !== undefined) this.answeredAt = clock.elapsed();
    if (isOff !== undefined) return isOff && this.isProxmoxDone;
    return answers !== true && this.stoppingAt !== undefined && clock.elapsed() - this.stoppingAt >= LAST_STAGE;
  }

  async cutPower(): Promise<void> {
    const { node, proxmox, clock, write, report } = this.power;
    const stop = async (): Promise<boolean> => {
      if (!proxmox) return false;
      const { path } = await ownVm(node, proxmox);
      await write(() => proxmox.writer.call('POST', `${path}/status/stop`));
      await expectVm(node, proxmox, clock, 'stopped');
      return true;
    };
    if (await this.attempt('Proxmox', stop)) return report('it did not shut down in time: Proxmox has cut its power');
    throw this.failure();
  }

  failure(): Refusal {
    const troubles = [...this.troubles.values()].join('; ');
    return refusal('machine-still-runs', {
      ...aboutNode(this.power.node.name),
      message: troubles ? `Its machine may still run: ${ended(troubles)}` : 'Its machine still runs.',
    });
  }

  /** Talos accepts the request while it boots, but ignores it. So it is repeated. @returns whether Talos answers. */
  private async askTalos(): Promise<boolean> {
    const { node, talos, clock, write, report } = this.power;
    if (!talos) return false;
    // That another machine shuts down must not count for this one.
    if (this.stoppingAt === undefined) await proveMachine(talos, node);
    if ((await talos.machineStatus(node.address)).stage !== 'shutting down')
      await writeTo({ talos, node, fence: write }, 'shutdown');
    if (this.stoppingAt === undefined) report('Talos shuts down');
    this.stoppingAt = clock.elapsed();
    return true;
  }

  /** The HA manager would restart a VM that Talos has stopped. A machine without a Talos API needs the request, too. */
  private async askProxmox(proxmox: Proxmox, isOff: boolean): Promise<void> {
    if (this.isProxmoxDone) return;
    if (!this.isProxmoxAsked) await this.orderShutdown(proxmox, isOff);
    this.isProxmoxAsked = true;
    this.isProxmoxDone = !(await proxmox.memberships.isKeptRunning(this.power.node.vmId));
  }

  private async orderShutdown(proxmox: Proxmox, isOff: boolean): Promise<void> {
    const { node, clock, write, report } = this.power;
    const isUnreachable = !isOff && this.stoppingAt === undefined;
    if (!isUnreachable && !(await proxmox.memberships.isManaged(node.vmId))) return;
    const { path } = await ownVm(node, proxmox);
    const timeout = Math.max(1, Math.round((this.deadline - clock.elapsed()) / 1000));
    await write(() => proxmox.writer.call('POST', `${path}/status/shutdown?timeout=${timeout}&forceStop=1`));
    report(isUnreachable ? 'no answer from Talos: Proxmox shuts the VM down' : 'Proxmox HA keeps the VM stopped');
  }

  /** @returns undefined after an error. */
  private async attempt<T>(system: string, act: () => Promise<T>): Promise<T | undefined> {
    try {
      return await act();
    } catch (error) {
      if (error instanceof LeaseLost) throw error;
      this.troubles.set(system, messageOf(error));
      return undefined;
    }
  }
}

/** The node's VM, on whatever host it is now. @throws Refusal if another machine has its id. */
async function ownVm({ name, vmId, uuid }: NodeTarget, proxmox: Proxmox): Promise<{ host: string; path: string }> {
  const vm = await proxmox.vm(vmId);
  if (!vm) throw refusal('vm-missing-in-place', { ...aboutVm(vmId), message: `VM ${vmId} of ${name} does not exist.` });
  // A VM that was renamed is still the node's machine, and must stop when the power fails.
  const [stranger] = whyNotOurs({ kind: 'node', vmId, uuid }, { smbios1: `uuid=${vm.uuid}` });
  if (!stranger) return { host: vm.host, path: `/nodes/${vm.host}/qemu/${vmId}` };
  throw refusal('vm-id-reused', {
    ...aboutVm(vmId),
    message: `VM ${vmId} (${vm.name}) is another machine than ${name}: ${stranger.because}.`,
  });
}

async function expectVm(
  { vmId }: NodeTarget,
  proxmox: Proxmox,
  clock: Clock,
  state: 'running' | 'stopped',
): Promise<void> {
  const end = clock.elapsed() + SWITCHES_WITHIN;
  while ((await proxmox.isOff(vmId)) !== (state === 'stopped')) {
    if (clock.elapsed() >= end)
      throw refusal('step-timed-out', {
        ...aboutVm(vmId),
        message: `VM ${vmId} was not ${state} within ${SWITCHES_WITHIN / 1000} s.`,
      });
    await clock.delay(LOOK_EVERY);
  }
}
