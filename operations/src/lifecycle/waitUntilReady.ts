import { startProbes } from '../checks/earlyProbes.js';
import { holds, type Node } from '../clients/kubernetesObjects.js';
import { KubernetesUnreachable } from '../clients/kubernetes.js';
import { isUuidOf } from '../clients/ownMachine.js';
import { TalosError } from '../clients/talos.js';
import { UnexpectedOutput } from '../clients/talosOutput.js';
import { NotAtItsAddress, writeTo } from '../clients/talosWrites.js';
import { onError } from '../runtime/errors.js';
import { refusalsAbout, Refusal } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { nodeInRun } from '../runtime/contract/runContext.js';
import { notResponding, WaitTimeout, type PollResult } from '../runtime/time/waiting.js';
import { Downloads } from '../node/downloads.js';
import { waitForNetworkPlugins } from '../node/networkPlugins.js';
import { ownMachine, refuseMovedMachine } from '../node/ownMachine.js';
import { isOwnInstaller } from '../node/ownInstaller.js';
import { reportedSchematic } from '../node/runningRelease.js';
import { secureRecreatedNode } from '../node/recreatedNode.js';
import { waitFor, watching, type Step } from '../step/step.js';
import { reportMissingVolumes } from '../storageSteps/dataDisks.js';
import { readNode } from '../node/cordon.js';
import { removeOutOfServiceTaint } from '../drain/outOfService.js';
import { mayBeLearner } from '../etcd/etcd.js';
import { blame } from '../node/ownFault.js';
import { fenced, requireLease } from '../lease/rolloutLease.js';
import { onOtherMachine } from '../vm/plannedVm.js';
import { counted, ended } from '../runtime/words.js';
import { servicesIn, serviceStates } from '../cluster/timeoutReasons.js';

const refusal = refusalsAbout('node');

/*
 * A node gets here in one of two ways:
 * - It is returning: a rollout has drained it, and the lease says so. It has no applications, and the cluster around it works.
 * - It is new, or was in service all along. No lease names it, so this step only watches, and writes nothing.
 */

/**
 * A machine stays in maintenance mode for a moment after it got its configuration. After this many milliseconds it will
 * not leave it.
 */
const LEAVES_MAINTENANCE = 10_000;
/** How a first build ends when the operator installs the CNI. */
export const AWAITS_CNI = 'waiting for your CNI';
/** Longest time between two checks, in milliseconds. A watch of the Talos API would break with every reboot. */
const LOOK_EVERY = 2_000;

/**
 * Waits until Talos runs the planned version and schematic, and the node is Ready with the planned kubelet. A machine
 * that stalls, and downloads nothing, is rebooted through Talos if it is returning.
 * @param isReturning a rollout has taken the node out of service, and must bring it back.
 * @throws Refusal with the last state.
 */
export async function joinReady(step: Step, isReturning: boolean): Promise<Record<string, string>> {
  try {
    const found = await awaitMachine(step, isReturning);
    await reportMissingVolumes(step);
    if (!isReturning) return found;
    // It is still cordoned. After the uncordon, a pod would start without the interface of a plugin like Multus.
    await waitForNetworkPlugins(step);
    await startProbes(step);
    return found;
  } catch (error) {
    // If another machine has taken the node's address, the release is not to blame.
    const mayBeRelease = isReturning && error instanceof Refusal && !(error instanceof NotAtItsAddress);
    throw mayBeRelease ? await blame(step, error) : error;
  }
}

async function awaitMachine(step: Step, isReturning: boolean): Promise<Record<string, string>> {
  const { nodeReadyTimeout, maxRemediations } = step.settings;
  // Only a drained node may be rebooted: any other one may run applications.
  const reboots = isReturning ? maxRemediations : 0;
  const machine = new JoiningMachine(step, isReturning);
  // The watched Node object does not show the state of Talos.
  const node = watching(step, '/api/v1/nodes', { fieldSelector: `metadata.name=${step.node.name}` });
  const options = { every: LOOK_EVERY, watch: [node], watchCoversAll: false };
  let rebooted = 0;
  for (let slice = 0; ; slice++) {
    try {
      // Each attempt, and the reboot after it, gets an equal share of the timeout.
      const timeout = nodeReadyTimeout / (reboots + 1);
      const downloads = new Downloads(step, timeout);
      return await waitFor(step, { ...options, timeout, look: async () => downloads.with(await machine.look()) });
    } catch (error) {
      if (error instanceof WaitTimeout || error instanceof Refusal) await refuseMovedMachine(step);
      if (!(error instanceof WaitTimeout)) throw error;
      if (slice === reboots) {
        // This computer may have been without a network. Once it reads the lease, it can also see the machine.
        if (isReturning) await requireLease(step);
        const last = isReturning ? await machine.look() : undefined;
        if (last && 'done' in last) return last.done;
        throw stalled(step, error.waiting, rebooted);
      }
      if (await mayBeLearner(step))
        step.report(`the node is stuck (${error.waiting}), but is not rebooted while its etcd member may be a learner`);
      else await remediate(step, machine, error.waiting, ++rebooted);
    }
  }
}

function stalled(step: Step, waiting: string, reboots: number): Refusal {
  const limit = `${step.settings.nodeReadyTimeout} s (rollout.nodeReadyTimeout)`;
  const tried = reboots === 0 ? '' : `, also after ${counted(reboots, 'reboot')}`;
  const hint = /\bext-\S+ not running/.test(waiting)
    ? ' An extension may be waiting for its ExtensionServiceConfig.'
    : '';
  return refusal('node-unhealthy', {
    ...aboutNode(step.node.name),
    message: `The node was not Ready within ${limit}${tried}: ${ended(waiting)}${hint}`,
  });
}

async function remediate(step: Step, machine: JoiningMachine, waiting: string, count: number): Promise<void> {
  const { rebootMode, maxRemediations } = step.settings;
  if (!machine.reachable) return step.report(`the node is stuck, and cannot be rebooted through Talos: ${waiting}`);
  step.report(
    `the node is stuck (${waiting}), so Talos reboots it (reboot ${count} of ${maxRemediations}, mode ${rebootMode})`,
  );
  const refused = onError([TalosError], ({ message }) => step.report(`Talos refused the reboot: ${message}`));
  await writeTo(ownMachine(step, fenced), 'reboot', rebootMode).catch(refused);
}

class JoiningMachine {
  /** Whether the Talos API answered at the last check. */
  reachable = false;
  private maintenanceSince: number | undefined;
  private verified = false;

  constructor(
    private readonly step: Step,
    private readonly isReturning: boolean,
  ) {}

  async look(): Promise<PollResult<Record<string, string>>> {
    try {
      const booting = await this.talos();
      if (booting) {
        // The only control plane has no API while it boots. What Talos waits for then says more.
        await this.keepPodsAway().catch(onError([KubernetesUnreachable], () => undefined));
        return booting;
      }
      await this.keepPodsAway();
      await this.verifyTalos();
      return await this.kubernetes();
    } catch (error) {
      // Expected while the machine boots, and while a control plane joins and the API address moves.
      if (error instanceof TalosError || error instanceof UnexpectedOutput)
        return notResponding('its Talos API', error);
      if (error instanceof KubernetesUnreachable) return notResponding('the Kubernetes API', error);
      throw error;
    }
  }

  /**
   * A cloud controller may have deleted the Node of a returning machine, which then registers without its cordon and taints.
   * This cannot wait for Talos: it is ready only after its Node is, and by then pods may have started.
   */
  private async keepPodsAway(): Promise<void> {
    if (this.isReturning) await secureRecreatedNode(this.step);
  }

  /** @returns why Talos is not ready yet; undefined when it runs. */
  private async talos(): Promise<PollResult<never> | undefined> {
    const { talos } = this.step.session;
    try {
      const { stage, ready, unmet } = await talos.machineStatus(this.step.node.address);
      this.reachable = true;
      if (stage === 'maintenance') return this.inMaintenance();
      this.maintenanceSince = undefined;
      if (stage === 'running' && (ready || this.lacksOnlyNetwork(unmet))) return undefined;
      const waiting = stage === 'running' ? unmetConditionText(unmet) : `Talos is ${stage}`;
      const explain = (): Promise<string[]> => serviceStates(talos, this.step.node.address, servicesIn(unmet));
      return unmet.length > 0 ? { waiting, error: unmet.join('; '), explain } : { waiting };
    } catch (error) {
      if (!(error instanceof TalosError)) throw error;
      this.reachable = false;
      return error.trouble === 'foreign' ? this.asksForConfiguration(error) : notResponding('its Talos API', error);
    }
  }

  /** A machine in maintenance mode has a self-signed certificate and accepts clients without one. */
  private async asksForConfiguration(error: TalosError): Promise<PollResult<never>> {
    try {
      const { stage } = await this.step.session.talos.maintenanceStatus(this.step.node.address);
      return stage === 'maintenance' ? this.inMaintenance() : { waiting: `Talos is ${stage}` };
    } catch (trouble) {
      if (!(trouble instanceof TalosError)) throw trouble;
      this.maintenanceSince = undefined;
      return notResponding('its Talos API', error);
    }
  }

  private inMaintenance(): PollResult<never> {
    const now = this.step.ctx.clock.elapsed();
    this.maintenanceSince ??= now;
    if (now - this.maintenanceSince < LEAVES_MAINTENANCE) return { waiting: 'Talos is in maintenance mode' };
    throw refusal('configuration-refused', {
      ...aboutNode(this.step.node.name),
      message:
        'Talos stays in maintenance mode: it has no configuration, or has rejected it. The console of its VM shows why.',
    });
  }

  /** @throws Refusal at once for another version or schematic, because waiting does not change it. */
  private async verifyTalos(): Promise<void> {
    const { release } = this.step.inputs;
    if (this.verified || !release) return;
    const { talos } = this.step.session;
    const { address } = this.step.node;
    const [version, extensions] = await Promise.all([talos.version(address), talos.extensions(address)]);
    if (version !== release.talos)
      throw refusal('release-does-not-boot', {
        ...aboutNode(this.step.node.name),
        message: `The machine runs Talos ${version} instead of ${release.talos}.`,
      });
    const schematic = reportedSchematic(extensions) ?? '(none)';
    // A node that returns with its old VM has got no image. If it was adopted, its schematic is not that of its next VM.
    const { restored, change } = nodeInRun(this.step.node.name, this.step.deps.env);
    const hasOldVm = restored !== undefined || (change?.action === 'finish' && change.hasOldVm);
    if (schematic !== release.schematic && !isOwnInstaller(release.schematic) && !hasOldVm)
      throw refusal('release-does-not-boot', {
        ...aboutNode(this.step.node.name),
        message: `The machine runs an image with the schematic ${schematic} instead of ${release.schematic}.`,
      });
    this.verified = true;
    this.step.report(`Talos ${version} runs`, 'routine');
  }

  private async kubernetes(): Promise<PollResult<Record<string, string>>> {
    const { node, inputs, session } = this.step;
    const found = await readNode(this.step);
    if (!found) return { waiting: 'its kubelet has not registered the node yet' };
    // The Node object still shows the old machine until the new kubelet has updated it.
    const bootId = await session.talos.bootId(node.address);
    const info = found.status?.nodeInfo;
    if (info === undefined || info.bootID !== bootId) return { waiting: 'its new kubelet has not reported yet' };
    if (!isUuidOf(node, info.systemUUID)) throw onOtherMachine(node, info.systemUUID);
    // A node that was dead got the out-of-service taint for its drain. That also keeps DaemonSets like LINSTOR's satellite away.
    if (this.isReturning) await removeOutOfServiceTaint(this.step, found);
    const { change } = this.step.ctx;
    // A plain reboot starts the kubelet that is configured. The Node of a kubelet that hung in an update reports the one before.
    const wanted = change.action === 'reboot' && !change.newSettings ? undefined : inputs.release?.kubernetes;
    if (wanted !== undefined && info.kubeletVersion !== wanted)
      throw refusal('release-does-not-boot', {
        ...aboutNode(this.step.node.name),
        message: `The node runs kubelet ${info.kubeletVersion} instead of ${wanted}.`,
      });
    const versions = { talos: inputs.release?.talos ?? '', kubelet: info.kubeletVersion };
    if (!holds(found, 'Ready')) {
      if (!(await this.awaitsFirstCni(found))) return { waiting: `the node is not Ready yet${notReady(found)}` };
      this.step.report(`kubelet ${info.kubeletVersion}, ${AWAITS_CNI}`);
      return { done: { ...versions, network: AWAITS_CNI } };
    }
    this.step.report(`the node is Ready with kubelet ${info.kubeletVersion}`);
    return { done: versions };
  }

  /** Talos reports itself not ready until the node is Ready. */
  private lacksOnlyNetwork(unmet: string[]): boolean {
    return this.mayLackCni && unmet.length > 0 && unmet.every((condition) => condition.startsWith('nodeReady:'));
  }

  /** Only while no node is Ready. Once one is, a CNI is installed, and every other node must become Ready, too. */
  private async awaitsFirstCni(node: Node): Promise<boolean> {
    if (!this.mayLackCni || !notReady(node).includes('NetworkPluginNotReady')) return false;
    const nodes = (await this.step.session.kubernetes.list<Node>('/api/v1/nodes')) ?? [];
    return !nodes.some((other) => holds(other, 'Ready'));
  }

  /** The user installs their own CNI after the first build. A returning node had a network, and must have one again. */
  private get mayLackCni(): boolean {
    return !this.isReturning && this.step.inputs.ownCni === true;
  }
}

function notReady(node: Node): string {
  const message = node.status?.conditions?.find(({ type }) => type === 'Ready')?.message;
  return message ? ` (${message})` : '';
}

/** By the conditions of Talos' machine status, in the order of a boot. */
const UNMET = {
  network: 'its network is not up yet',
  time: 'its clock is not synchronised yet',
  services: 'not all services of Talos are healthy yet',
  staticPods: 'its static pods are not ready yet',
  nodeReady: 'the node is not Ready yet',
};

/** The first unmet condition of Talos, in words. */
export function unmetConditionText(unmet: string[]): string {
  const first = Object.entries(UNMET).find(([name]) => unmet.some((one) => one.startsWith(`${name}:`)));
  return first?.[1] ?? 'Talos is not ready yet';
}
