import { TalosError } from '../../clients/talos.js';
import { ownRecord, readRolloutLease } from '../../lease/rolloutLease.js';
import { checkDirectUpdate } from '../../guards/directUpdate.js';
import { onError } from '../../runtime/errors.js';
import { Refusal, findingsOf } from '../../runtime/findings/refusal.js';
import type { NextMachine, StepContext } from '../../runtime/contract/contract.js';
import { openStep, OWN_RUN, realDeps, waitFor, type Step, type StepDeps, type StepInputs } from '../../step/step.js';
import { changeNodes, type Ending } from '../../procedure/changeNodes.js';
import { unplugsNic } from '../../vmOptions/vmArguments.js';
import { riskyChanges, takesEffect } from './differences.js';
import { readMachineCondition } from './machine.js';
import { SettingsChange, type NewSettings } from './settingsChange.js';
import { watchTimes } from '../../runtime/time/watchTimes.js';
import { named } from '../../runtime/words.js';
import { proxOps } from '../../runtime/findings/remedy.js';

/** A node of an engine update, with the times of the stack file's section `rollout`, in seconds. */
export interface GuardedNode {
  inputs: StepInputs;
  /** Its role and variant. The first node of each is watched longer. */
  kind: string;
  times: { applyTimeout: number; watchTime: number; firstWatchTime: number };
}

/** Milliseconds for the engine to update a VM. It does not report to us when that fails. */
const UPDATED_WITHIN = 120_000;

/**
 * An engine update would change all nodes at once. Its hooks call this, which runs the procedure for one node after the
 * other, and refuses all further nodes after one has failed. One instance serves one update.
 */
export class OneByOne {
  private queue: Promise<unknown> = Promise.resolve();
  private failed: string | undefined;
  private watchOf: ((kind: string) => number) | undefined;
  /** By node whose VM the engine updates now: continues its change, and waits for the end. */
  private readonly updating = new Map<string, () => Promise<void>>();

  constructor(
    private readonly ctx: Partial<StepContext> = {},
    private readonly deps: Partial<StepDeps> = OWN_RUN,
  ) {}

  /**
   * Call before the engine applies a machine configuration. Afterwards the machine has it, and has passed the health gate.
   * @throws Error if the engine must not apply it.
   */
  async beforeConfiguration(node: GuardedNode, configuration: string): Promise<void> {
    const step = await this.open(node);
    const unknown = onError([TalosError], () => undefined);
    const live = await step.session.talos.machineConfiguration(step.node.address).catch(unknown);
    const changes = live === undefined ? undefined : riskyChanges(live, configuration);
    if (changes?.length === 0 || !(await this.needsGate(step))) return;
    const later = changes?.filter(takesEffect('new pods', 'unproven', 'next boot')).map(({ name }) => name) ?? [];
    if (later.length > 0)
      throw needsRollout(
        `${step.node.name} keeps its configuration, because a change of ${named(later)} needs a drain or a reboot.`,
      );
    await this.inTurn(node, { configuration, updateVm: () => Promise.resolve() });
  }

  /** Call first in a direct `pulumi up`. @param applied the configuration of the state. @throws Error if it must stop. */
  async beforeDirectUpdate(node: GuardedNode, applied: string, next: NextMachine): Promise<void> {
    await checkDirectUpdate(await this.open(node), applied, next).catch((error: unknown) => {
      throw error instanceof Refusal ? error.spelledOut() : error;
    });
  }

  /** Call before the engine changes the NICs of a running VM. @throws Error if it must not. */
  async beforeVm(node: GuardedNode, networkDevices: unknown, next: unknown): Promise<void> {
    // A restart has stopped the VM. If that is the only control plane, no step can be opened.
    const { proxmox = realDeps.proxmox } = this.deps;
    if (await proxmox(node.inputs.access).isOff(node.inputs.node.vmId)) return;
    const step = await this.open(node);
    if (!(await this.needsGate(step))) return;
    if (unplugsNic(networkDevices, next))
      throw needsRollout(`${step.node.name} keeps its NICs, because Proxmox would unplug one under running pods.`);
    await new Promise<void>((letEngineWork, refuse) => {
      const updateVm = (kept?: object): Promise<void> => {
        if (kept) return Promise.reject(new Error('A Pulumi update cannot revert a change of the VM.'));
        return new Promise((updated, giveUp) => {
          const timer = new AbortController();
          this.updating.set(step.node.name, () => {
            timer.abort();
            updated();
            return changed;
          });
          step.ctx.clock.delay(UPDATED_WITHIN, timer.signal).then(
            () => giveUp(new Error('Pulumi did not update its VM.')),
            () => undefined,
          );
          letEngineWork();
        });
      };
      const changed = this.inTurn(node, { previousVm: { networkDevices }, updateVm });
      changed.catch(refuse);
    });
  }

  /** Call when the engine has changed the VM. @throws Error if the node fails the health gate. */
  async afterVm(name: string): Promise<void> {
    await this.updating.get(name)?.();
  }

  private open({ inputs }: GuardedNode): Promise<Step> {
    return openStep('apply', inputs, this.ctx, this.deps);
  }

  /** A node in progress is checked by the run that holds the lease for it. */
  private async needsGate(step: Step): Promise<boolean> {
    return (await readMachineCondition(step)) === 'working' && !(await ownRecord(step));
  }

  private inTurn(node: GuardedNode, change: Omit<NewSettings, 'method' | 'timeout'>): Promise<void> {
    const { name } = node.inputs.node;
    const turn = this.queue.then(async () => {
      if (this.failed !== undefined)
        throw new Error(`${name} keeps its settings, because the change has failed on ${this.failed}.`);
      this.failed = name;
      await this.change(node, change);
      this.failed = undefined;
    });
    this.queue = turn.catch(() => undefined);
    return turn;
  }

  private async change(node: GuardedNode, change: Omit<NewSettings, 'method' | 'timeout'>): Promise<void> {
    const { inputs, kind, times } = node;
    const step = await this.open(node);
    await awaitReplacement(step);
    const watch = (this.watchOf ??= watchTimes(times))(kind);
    const options = { ctx: this.ctx, deps: this.deps, watch };
    const method = new SettingsChange(inputs, options, { ...change, method: 'apply', timeout: times.applyTimeout });
    let failure: { message: string; error?: unknown } = { message: '' };
    const ending = await changeNodes([method], {
      report: (line) => step.report(line),
      ended: (_node, _ending, message = '', error) => (failure = { message, error }),
    });
    if (ending === 'changed') return;
    const message = [failure.message, ...afterwards(ending)].join('\n');
    throw Object.assign(new Error(message), { findings: findingsOf(failure.error) });
  }
}

function needsRollout(why: string): Error {
  return new Error(`${why}\nTo change the nodes one by one, run ${proxOps('roll')}`);
}

function afterwards(ending: Ending): string[] {
  if (ending === 'restored')
    return ['The node has its previous settings again. Fix the cause, then run the same command again.'];
  return ending === 'unfinished' ? [`The node still has the new settings. To revert them: ${proxOps('abort')}`] : [];
}

/** The same update may replace another node, whose steps run in another process. After the timeout, the lease refuses. */
async function awaitReplacement(step: Step): Promise<void> {
  const { settings, deps } = step;
  await waitFor(step, {
    timeout: settings.drainTimeout + settings.nodeReadyTimeout + settings.healthTimeout,
    onTimeout: () => undefined,
    look: async () => {
      const { process, inProgress: [other] = [] } = (await readRolloutLease(step)) ?? {};
      const isOfEngine = process !== undefined && (process.engine?.length ?? 0) > 0;
      const isAtWork = other !== undefined && isOfEngine && deps.processes.gone(process) === false;
      return isAtWork ? { waiting: `${other.node} is still being replaced` } : { done: undefined };
    },
  });
}
