import { awaitHealthy, CHECKS, healthText, passedText, checkContextOf } from '../../checks/runner.js';
import { workloadsCheck } from '../../checks/workloads.js';
import { KubernetesUnreachable } from '../../clients/kubernetes.js';
import { TalosError } from '../../clients/talos.js';
import { writeTo } from '../../clients/talosWrites.js';
import { readNode } from '../../node/cordon.js';
import { NodeSteps, type InPlaceOptions } from '../../lifecycle/nodeSteps.js';
import { fenced, releaseLease } from '../../lease/rolloutLease.js';
import { readLeaseRecord, type RolloutLease } from '../../lease/leaseRecord.js';
import { nextBootFindings } from '../../node/bootGuard.js';
import { bootProblems, type BootReader } from '../../node/nextBoot.js';
import type { Finding } from '../../runtime/findings/finding.js';
import type { Clock, NodeTarget } from '../../runtime/contract/contract.js';
import { realDeps, type Step, type StepInputs } from '../../step/step.js';
import type { ChangeMethod } from '../../procedure/changeNodes.js';
import type { ChangeProgress } from '../../procedure/recovery.js';
import { messageOf, onError } from '../../runtime/errors.js';
import { until, type PollResult } from '../../runtime/time/waiting.js';
import { powerOff, powerOn, type Power } from '../../vm/machinePower.js';
import { stepsFor } from '../../runtime/contract/table.js';
import { named, ended, withNext } from '../../runtime/words.js';
import { howToAccept, proxOps } from '../../runtime/findings/remedy.js';
import { refusalsAbout } from '../../runtime/findings/refusal.js';
import { ownMachine } from '../../node/ownMachine.js';
import { withoutAccepted } from '../../workloads/served.js';
import { readUnreadyText } from '../../workloads/unready.js';
import { readShutdownRecord, removeShutdownRecord, writeShutdownRecord } from './shutdownRecord.js';

const refusal = refusalsAbout('health');

/** The part of the time that workers get. A control plane may need a minute to stop. */
const WORKERS_SHARE = 1 / 2;
/** Milliseconds. An unreachable Proxmox must not use up the battery. */
const ASKED_AGAIN_WITHIN = 3_000;
/** The part of the time in which the machines must say whether they can boot again. */
const CHECK_SHARE = 1 / 10;
/** Milliseconds in which Kubernetes must say which workloads run, if that part of the time is longer. */
const RECORDED_WITHIN = 10_000;

export interface ClusterPowerOptions extends Pick<Power, 'talos' | 'proxmox'> {
  nodes: NodeTarget[];
  /** The nodes that a run has left half replaced. Their VM may be half deleted or half made, and only `roll` repairs that. */
  halfReplaced?: string[];
  clock: Clock;
  report: (message: string, node?: string) => void;
  /** On `clock.elapsed()`: when all machines are off. */
  deadline: number;
  /** For the steps that wait for a node. */
  inputs: Omit<StepInputs, 'node'>;
  stepOptions: (node: string) => InPlaceOptions;
}

/**
 * Stops and starts all machines. It takes no lease and evicts no pod: a power cut waits for neither, and there is no
 * node left to take pods. So Kubernetes has nothing to undo, and a rollout that was in progress can continue afterwards.
 */
export class ClusterPower implements ChangeMethod {
  readonly name = 'cluster';
  /** After a start: names the workloads without a Ready pod that the shutdown has not taken away. */
  unreadyText: string | undefined;

  constructor(private readonly options: ClusterPowerOptions) {}

  /** The nodes that would not come back. One that does not answer in time is only reported: the power may be running out. */
  async nextBoots(talos: BootReader): Promise<Finding[]> {
    const { nodes, clock, deadline, inputs, report } = this.options;
    const share = new AbortController();
    const late = clock
      .delay(Math.max(0, deadline - clock.elapsed()) * CHECK_SHARE, share.signal)
      .catch(() => undefined);
    const findings = await Promise.all(
      nodes.map(async ({ name, address }) => {
        const problems = await Promise.race([bootProblems(talos, address).catch(() => undefined), late]);
        if (!problems) report('Talos did not say whether the machine can boot again', name);
        return nextBootFindings(name, problems ?? [], 'all disks', inputs.settings);
      }),
    );
    share.abort();
    return findings.flat();
  }

  /** Records the workloads that the start must bring back. The shutdown continues without Kubernetes. */
  async recordWorkloads(): Promise<void> {
    const { clock, deadline, inputs, report, stepOptions } = this.options;
    const { connect } = { ...realDeps, ...stepOptions(this.name).deps };
    const over = new AbortController();
    const record = async (): Promise<undefined> => {
      const session = await connect({ ...inputs.access, down: true }, clock);
      await writeShutdownRecord({ ...inputs, session, clock }, over.signal);
    };
    const time = Math.min(RECORDED_WITHIN, Math.max(0, deadline - clock.elapsed()) * CHECK_SHARE);
    const late = clock.delay(time, over.signal).then(() => 'Kubernetes did not answer in time');
    const trouble = await Promise.race([record(), late]).catch(messageOf);
    over.abort();
    if (trouble !== undefined) report(`the next start will not know which workloads run now: ${trouble}`);
  }

  /** The same for all other nodes. */
  without(names: readonly string[]): ClusterPower {
    return new ClusterPower({ ...this.options, nodes: this.options.nodes.filter(({ name }) => !names.includes(name)) });
  }

  /** Shuts the cluster down: workers first, then control planes. */
  async change(): Promise<void> {
    const { clock, deadline } = this.options;
    const now = clock.elapsed();
    const [workers, controlPlanes] = [this.of('worker'), this.of('controlplane')];
    // A request that hangs must not use up the time of the control planes.
    const share = new AbortController();
    const late = clock.delay(Math.max(0, deadline - now) * WORKERS_SHARE, share.signal).catch(() => undefined);
    const stopping = this.stop(workers).then((problems) => (problems.length > 0 ? problems : this.stopAgain(workers)));
    await Promise.race([stopping, late]);
    share.abort();
    const problems = await Promise.all([stopping, this.stop(controlPlanes)]);
    refuse(problems.flat());
    refuse(await this.stopAgain(this.options.nodes));
  }

  /** Starts control planes, then workers, and does not wait for their nodes. @throws Error. */
  async startVms(except: readonly string[] = []): Promise<void> {
    const { proxmox, nodes, halfReplaced = [] } = this.options;
    if (!proxmox && nodes.some(({ metal }) => !metal))
      throw refusal('privileges-missing', {
        object: 'API token',
        message: 'The VMs cannot be started without a Proxmox token.',
      });
    const start = async (power: Power): Promise<void> => {
      if (except.includes(power.node.name)) return;
      if (proxmox && !power.node.metal)
        return powerOn(power, proxmox).catch((error: unknown) => {
          if (!halfReplaced.includes(power.node.name)) throw error;
          power.report(`its VM stays off until its replacement is finished: ${messageOf(error)}`);
        });
      power.report('it has no VM that prox-ops could start. If the machine is off, switch it on now');
    };
    const problems: string[] = [];
    for (const role of ['controlplane', 'worker'] as const) problems.push(...(await this.forAll(this.of(role), start)));
    refuse(problems);
  }

  /** Starts all VMs, and waits until the cluster is healthy. */
  async join(): Promise<void> {
    const { inputs, stepOptions } = this.options;
    await this.startVms();
    refuseUnfinished(await this.leaseOnceApiAnswers());
    const all = [...this.of('controlplane'), ...this.of('worker')].map(
      (node) => new NodeSteps({ ...inputs, node }, stepOptions(node.name)),
    );
    for (const steps of all)
      if (await steps.withoutLease('start', isUnregistered)) await steps.underLease('start', registerAgain);
    for (const steps of all) await steps.join(stepsFor('machine'));
    await all[0]?.withoutLease('health', (step) => this.expectHealthy(step));
  }

  restore(): Promise<void> {
    return this.join();
  }

  inspect(): Promise<ChangeProgress> {
    return Promise.resolve({ machine: 'off' });
  }

  private of(role: NodeTarget['role']): NodeTarget[] {
    return this.options.nodes.filter((node) => node.role === role);
  }

  private stop(nodes: NodeTarget[]): Promise<string[]> {
    return this.forAll(nodes, (power) => powerOff(power, this.options.deadline));
  }

  /** A VM that was off starts with its host when the power returns. Each was seen off, so only an answer counts. */
  private async stopAgain(nodes: NodeTarget[]): Promise<string[]> {
    const { proxmox, clock } = this.options;
    if (!proxmox) return [];
    const asked = new AbortController();
    const late = clock.delay(ASKED_AGAIN_WITHIN, asked.signal).catch(() => undefined);
    const vms = nodes.filter(({ metal }) => !metal);
    const areOff = await Promise.all(
      vms.map(({ vmId }) => Promise.race([proxmox.isOff(vmId).catch(() => undefined), late])),
    );
    asked.abort();
    return this.stop(vms.filter((_, index) => areOff[index] === false));
  }

  /** At the same time. @returns what has failed. */
  private async forAll(nodes: NodeTarget[], act: (power: Power) => Promise<void>): Promise<string[]> {
    const { talos, proxmox, clock, report } = this.options;
    const shared = { talos, proxmox, clock, write: <T>(send: () => Promise<T>) => send(), isUrgent: true as const };
    const results = nodes.map((node) =>
      act({ ...shared, node, report: (text) => report(text, node.name) }).then(
        () => [],
        (error: unknown) => [`${node.name}: ${messageOf(error)}`],
      ),
    );
    return (await Promise.all(results)).flat();
  }

  /** An API server that starts answers with all kinds of errors. Without a state, the kubeconfig comes from Talos. */
  private leaseOnceApiAnswers(): Promise<RolloutLease | undefined> {
    const { inputs, clock, report, stepOptions } = this.options;
    const { nodeReadyTimeout, leaseNamespace } = inputs.settings;
    const { connect } = { ...realDeps, ...stepOptions(this.name).deps };
    const look = async (): Promise<PollResult<RolloutLease | undefined>> => {
      try {
        return { done: await readLeaseRecord((await connect(inputs.access, clock)).kubernetes, leaseNamespace) };
      } catch (error) {
        return { waiting: messageOf(error) };
      }
    };
    report('waiting for the Kubernetes API');
    return until({
      clock,
      timeout: nodeReadyTimeout * 1000,
      every: 2_000,
      look,
      onTimeout: ({ waiting }) => {
        const message = `The Kubernetes API did not answer within ${nodeReadyTimeout} s (rollout.nodeReadyTimeout): ${ended(waiting)}`;
        throw refusal('step-timed-out', {
          object: 'cluster',
          message: `${message}\nTo find out why: ${proxOps('status')}`,
        });
      },
    });
  }

  private async expectHealthy(step: Step): Promise<void> {
    const { session, settings, ctx } = step;
    const { report } = this.options;
    const context = checkContextOf(step);
    const record = await readShutdownRecord(session.kubernetes);
    const checks = [...CHECKS, ...(record ? [workloadsCheck([withoutAccepted(record.served, settings)])] : [])];
    const health = await awaitHealthy(context, { signal: ctx.signal, report, checks, baseline: record?.baseline });
    if (health.ok) {
      if (record) await removeShutdownRecord(session.kubernetes, record);
      this.unreadyText = await readUnreadyText(session.kubernetes);
      return report(passedText(health));
    }
    const { result } = health.checks.find(({ id }) => id === 'workloads') ?? {};
    const missing =
      result?.outcome === 'fail' ? (result.problems ?? []).flatMap(({ acceptedAs }) => acceptedAs ?? []) : [];
    const accept =
      missing.length > 0 ? `\nTo start without these workloads: ${howToAccept(missing, { name: 'start' })}` : '';
    throw refusal('health-check-fails', {
      object: 'cluster',
      message: `All nodes run, but the cluster was still not healthy after ${settings.healthTimeout} s (rollout.healthTimeout). ${healthText(health)}`,
      remedy: `fix the problem, then run ${proxOps('start')}${accept}`,
    });
  }
}

/** The wait for the node follows, and reports what does not answer. */
function isUnregistered(step: Step): Promise<boolean> {
  return readNode(step).then(
    (node) => !node,
    onError([KubernetesUnreachable], () => false),
  );
}

/** A kubelet creates its Node only when it starts. The lease keeps away a run that would remove this node meanwhile. */
async function registerAgain(step: Step): Promise<void> {
  step.report('Kubernetes does not know the node: restarting its kubelet');
  await writeTo(ownMachine(step, fenced), 'restartKubelet').catch(
    onError([TalosError], ({ message }) => step.report(`its kubelet was not restarted: ${message}`)),
  );
  await releaseLease(step);
}

function refuse(problems: string[]): void {
  if (problems.length > 0) throw new Error(withNext(problems.join('\n'), 'fix this, then run the same command again'));
}

/** The health checks cannot pass before these nodes are back, and only their own command may restore them. */
function refuseUnfinished(lease: RolloutLease | undefined): void {
  if (!lease?.inProgress.length) return;
  const names = named(lease.inProgress.map(({ node }) => node));
  const next = lease.host === undefined ? 'roll' : `host resume ${lease.host}`;
  throw new Error(withNext(`The cluster runs, but an earlier run has left ${names} out of service.`, proxOps(next)));
}
