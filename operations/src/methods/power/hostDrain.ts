import { readEtcd } from '../../cluster/etcdView.js';
import { cordonedByUs } from '../../cluster/nodes.js';
import { holds } from '../../clients/kubernetesObjects.js';
import { cordonIfRegistered, readNode, uncordon } from '../../node/cordon.js';
import { checkBeforeStop } from '../inPlace/beforeStop.js';
import { NodeSteps, type InPlaceOptions } from '../../lifecycle/nodeSteps.js';
import { fenced, readRolloutLease, releaseLease } from '../../lease/rolloutLease.js';
import type { Step, StepInputs } from '../../step/step.js';
import { majorityFindings } from '../../preflight/rules/etcd/etcd.js';
import { refuseWeakCeph } from '../../preflight/rules/storage/hostCeph.js';
import { refuseBlockers } from '../../runtime/findings/refusal.js';
import type { ChangeMethod } from '../../procedure/changeNodes.js';
import type { ChangeProgress } from '../../procedure/recovery.js';
import { restoreSettings } from '../../storageSteps/storageSettings.js';
import { waitForVmLock } from '../../vm/vmLock.js';
import { powerOff, powerOn, type Power } from '../../vm/machinePower.js';
import { stepsFor } from '../../runtime/contract/table.js';
import { proxOps } from '../../runtime/findings/remedy.js';

/** Milliseconds for a drained machine to shut down. */
const STOPS_WITHIN = 300_000;

/**
 * Takes all nodes of a Proxmox host out of service and shuts them down. They keep their VMs, disks and etcd members.
 * The host is one unit of the procedure: each phase is done for all nodes before the next begins, because the health
 * checks of one node fail while another one is drained.
 */
export class HostDrain implements ChangeMethod {
  private readonly nodes: NodeSteps[];
  /** Those that an earlier run has not shut down. */
  private running: NodeSteps[] = [];
  private machine: ChangeProgress['machine'] = 'untouched';

  /** @param nodes in the order in which they leave. */
  constructor(
    readonly name: string,
    nodes: { inputs: StepInputs; options: InPlaceOptions }[],
  ) {
    const batch = nodes.map(({ inputs }) => inputs.node.name);
    const own = { host: name, batch, change: { action: 'restart' } } as const;
    this.nodes = nodes.map(
      ({ inputs, options }) => new NodeSteps(inputs, { ...options, ctx: { ...options.ctx, ...own } }),
    );
  }

  async leave(): Promise<void> {
    const off = await this.alreadyOff();
    this.running = this.nodes.filter((node) => !off.includes(node));
    for (const node of this.running) {
      await node.leave(stepsFor('lease'));
      this.machine = off.length > 0 ? 'off' : 'old';
    }
    // First all, so that no pod moves to another node of this host.
    await this.untilStopped((node) => node.underLease('drain', cordonIfRegistered));
    await this.untilStopped((node) => node.leave(stepsFor('drain')));
    await this.untilStopped((node) => node.phase('etcd quorum', () => node.underLease('etcd', checkBeforeStop)));
    await this.untilStopped((node) =>
      node.underLease('etcd', async (step) => {
        await this.assertMajority(step);
        // The drains may have taken minutes.
        if (node === this.running.at(-1)) await refuseWeakCeph(step);
      }),
    );
  }

  /** Also those that are off: Proxmox HA may not know yet that they must stay off. */
  async change(): Promise<void> {
    this.machine = 'off';
    const stop = async (step: Step): Promise<void> => {
      await waitForVmLock(step);
      // That and the workers may have taken minutes.
      await this.assertMajority(step);
      await powerOff(powerOf(step), step.ctx.clock.elapsed() + STOPS_WITHIN);
    };
    for (const role of ['worker', 'controlplane'])
      await forAll(
        this.nodes.filter(({ inputs }) => inputs.node.role === role),
        (node) => node.phase('change', () => node.underLease('shutdown', stop)),
      );
  }

  async join(): Promise<void> {
    this.machine = 'off';
    const out = await this.outOfService();
    const start = (step: Step): Promise<void> => powerOn(powerOf(step), step.session.proxmox);
    const failures = new Map<NodeSteps, unknown>();
    // A node that does not return must not keep the others from serving.
    const forEach = async (act: (node: NodeSteps) => Promise<void>): Promise<void> => {
      for (const node of out.filter((one) => !failures.has(one)))
        await act(node).catch((error: unknown) => failures.set(node, error));
    };
    await forEach((node) => node.phase('change', () => node.underLease('start', start)));
    await forEach((node) => node.join(stepsFor('machine')));
    await forEach((node) => node.join(stepsFor('drain')));
    if (failures.size > 0) throw [...failures.values()][0];
    for (const node of out) await node.join(stepsFor('lease'));
  }

  async restore(): Promise<void> {
    const out = await this.outOfService();
    for (const node of out) await node.join(stepsFor('drain'));
    for (const node of out) await node.join(stepsFor('lease'));
  }

  /**
   * Ends the drain without the nodes, so that they can be replaced. Storage may rebuild their copies again. One that is
   * Ready stays cordoned: it may lack its data disk.
   */
  async giveUp(): Promise<void> {
    for (const node of await this.outOfService())
      await node.underLease('give up', async (step) => {
        const found = await readNode(step);
        if (found && !holds(found, 'Ready')) step.report(await uncordon(step));
        else if (found && cordonedByUs(found))
          step.report(`the node is still cordoned. To uncordon it: ${proxOps(`abort ${step.node.name}`)}`);
        await restoreSettings(step);
        await releaseLease(step);
      });
  }

  inspect(): Promise<ChangeProgress> {
    const failed = this.nodes.map((node) => node.failed).find((phase) => phase !== undefined);
    return Promise.resolve({ machine: this.machine, failed });
  }

  private async assertMajority(step: Step): Promise<void> {
    if (step.node.role !== 'controlplane') return;
    const etcd = await readEtcd(step.session.talos, step.inputs.access.controlPlanes);
    refuseBlockers(majorityFindings(etcd, this.name, step.ctx.batch ?? []));
  }

  private async untilStopped(act: (node: NodeSteps) => Promise<void>): Promise<void> {
    for (const node of this.running) if (!node.isStopped) await act(node);
  }

  /** The last one first: the first one holds the settings of whole storage systems, which must stay until the end. */
  private async outOfService(): Promise<NodeSteps[]> {
    const lease = await this.nodes[0]?.withoutLease('lease', readRolloutLease);
    const names = lease?.host === this.name ? lease.inProgress.map(({ node }) => node) : [];
    return names.flatMap((name) => this.nodes.filter(({ inputs }) => inputs.node.name === name)).reverse();
  }

  /** A machine that a run has begun to shut down may run again, because its host has booted. It is checked again. */
  private async alreadyOff(): Promise<NodeSteps[]> {
    const isOff = async (step: Step): Promise<boolean> => {
      const lease = await readRolloutLease(step);
      const own = lease?.inProgress.find(({ node }) => node === step.node.name);
      if (lease?.host !== this.name || !own) return false;
      if (await step.session.proxmox.isOff(step.node.vmId)) return (await readNode(step))?.spec?.unschedulable === true;
      const status = await step.session.talos.machineStatus(step.node.address).catch(() => undefined);
      return own.step === 'shutdown' && (status?.stage ?? 'shutting down') === 'shutting down';
    };
    const off: NodeSteps[] = [];
    for (const node of this.nodes) if (await node.withoutLease('preflight', isOff)) off.push(node);
    return off;
  }
}

function powerOf(step: Step): Power {
  const { node, session, ctx, report } = step;
  const { talos, proxmox } = session;
  return { node, talos, proxmox, clock: ctx.clock, signal: ctx.signal, report, write: (act) => fenced(step, act) };
}

/** At the same time. @throws the first error, when all have ended. */
async function forAll(nodes: NodeSteps[], act: (node: NodeSteps) => Promise<void>): Promise<void> {
  const failed = (await Promise.allSettled(nodes.map(act))).find((result) => result.status === 'rejected');
  if (failed) throw failed.reason;
}
