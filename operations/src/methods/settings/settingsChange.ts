import { saveAndHandOver } from '../../etcd/beforeChange.js';
import { writeTo } from '../../clients/talosWrites.js';
import { awaitApiServer } from '../../node/apiServer.js';
import { readEtcd } from '../../cluster/etcdView.js';
import { renewDnsPods } from '../../drain/stayingPods.js';
import { checkBeforeStop } from '../inPlace/beforeStop.js';
import { InPlace } from '../inPlace/inPlace.js';
import { NodeSteps, type InPlaceOptions } from '../../lifecycle/nodeSteps.js';
import type { Undo } from '../../lease/leaseRecord.js';
import { acquireLease, ownRecord, recordProgress, releaseLease, requireLease } from '../../lease/rolloutLease.js';
import type { WhenPassed } from '../../runtime/contract/contract.js';
import type { Step, StepInputs } from '../../step/step.js';
import { LeaseLost, messageOf } from '../../runtime/errors.js';
import { refusalsAbout, refuseBlockers, StepError, findingsOf } from '../../runtime/findings/refusal.js';
import { aboutNode } from '../../runtime/findings/subject.js';
import type { VmOptions } from '../../vmOptions/vmOptions.js';
import { ClusterChecks } from './clusterChecks.js';
import { takesEffect, type SettingChange } from './differences.js';
import { changesOn, settingRefusals } from './permanent.js';
import { checkBeforeRestart, rebootWith, restartVm, takesPendingChanges, whileHeld } from './machine.js';
import { MachineChecks } from './machineChecks.js';
import { APPLY_STEP, revertSettings } from './revert.js';
import { NewFailures } from './talosLogs.js';
import { restartsApiServer, tryConfiguration, type TrialBaseline } from './trial.js';
import { stepsFor } from '../../runtime/contract/table.js';
import { proxOps } from '../../runtime/findings/remedy.js';
import { named, withNext } from '../../runtime/words.js';
import { afterFailure } from '../../runtime/contract/permission.js';
import { requirePermitted } from '../../step/permitted.js';
import { ownMachine } from '../../node/ownMachine.js';

const refusal = refusalsAbout('node');

/** From the gentlest on. apply: the node keeps its pods. All others drain it first. A restart also stops its VM. */
export type SettingsMethod = 'apply' | 'drain' | 'reboot' | 'restart';

export interface NewSettings {
  method: SettingsMethod;
  /** The new machine configuration, a secret. Undefined: it stays. */
  configuration?: string | undefined;
  /** The machine has settings that no trial would remove: harmless ones, or those that were staged for its next boot. */
  savesAgain?: boolean;
  /** The arguments of the VM that change, with their old values. Undefined: the VM stays as it is. */
  previousVm?: Record<string, unknown> | undefined;
  /** The options that the VM has after the change. */
  nextVm?: VmOptions;
  /** Proxmox keeps all changes of the VM pending until its next start, unless it has hotplug for them. */
  staysPending?: boolean;
  /** `updateVm` also grows a disk. */
  grows?: boolean;
  /** @param kept arguments that replace those of the stack file. */
  updateVm: (kept?: Record<string, unknown>) => Promise<void>;
  /** Seconds: `rollout.applyTimeout`. */
  timeout: number;
}

/** What the node had and could do before the change. */
interface Before extends TrialBaseline {
  changes: SettingChange[];
  /** Only without a drain. */
  cluster?: ClusterChecks;
}

/** Gives a node new settings, and keeps its VM. Until the node has passed the health gate, any failure reverts them. */
export class SettingsChange extends InPlace {
  isReversible = true;
  private before: Before | undefined;
  /** Undefined while the machine is unchanged. */
  private undo: Undo | undefined;
  /** Its VM has the new settings as pending changes. */
  private isPending = false;

  constructor(
    inputs: StepInputs,
    private readonly stepOptions: InPlaceOptions,
    private readonly settings: NewSettings,
  ) {
    const { method: action, configuration } = settings;
    super(inputs, stepOptions, action === 'reboot' ? { action, newSettings: { configuration } } : { action });
  }

  get keepsLogs(): boolean {
    return !this.isDrained;
  }

  private get isDrained(): boolean {
    return this.settings.method !== 'apply';
  }

  override async leave(): Promise<void> {
    const { steps } = this;
    if (!this.isDrained) return steps.phase('preflight', () => this.takeLease());
    await this.preflight();
    if (!steps.isStopped && this.settings.staysPending)
      await this.explained(() => this.step((step) => this.updateEarly(step)));
    await this.drain();
    if (!steps.isStopped && this.settings.method === 'restart')
      await steps.underLease('change', (step) => checkBeforeRestart(step, this.settings.nextVm));
    if (!steps.isStopped) await steps.underLease('change', (step) => this.prepare(step));
  }

  change(): Promise<void> {
    const { steps, settings, before } = this;
    if (!before) throw new Error(`${this.name} has not left`);
    const { method, configuration, previousVm, grows = false, timeout } = settings;
    const restarts = method === 'restart';
    const changesVm = previousVm !== undefined || grows;
    const { changes } = before;
    const reboots =
      method === 'reboot' || changes.some(restarts ? takesEffect('next boot', 'unproven') : takesEffect('next boot'));
    return this.explained(async () => {
      await steps.phase('change', async () => {
        await this.begin({
          ...(this.isDrained && { drained: true }),
          ...(configuration !== undefined && { configured: true }),
          ...(previousVm && { vm: previousVm }),
          ...(restarts && { restarts }),
          ...(grows && { grown: true }),
        });
        if (settings.savesAgain) await this.step((step) => this.saveAgain(step, before));
        const update = (): Promise<void> => (this.isPending ? Promise.resolve() : settings.updateVm());
        if (changesVm) await this.step((step) => (restarts ? restartVm : whileHeld)(step, update));
      });
      // The only API server must be back before a step can read the lease.
      if (restarts) await steps.phase('join', () => this.step((step) => awaitApiServer(step, false)));
      if (restarts && changes.length > 0) await this.awaitBoot(before);
      if (configuration !== undefined && changes.length > 0)
        await steps.phase('configure', () =>
          this.step((step) => tryConfiguration(step, before, configuration, timeout)),
        );
      if (reboots)
        await steps.phase('change', async () => {
          // The trial may have taken minutes.
          if (changes.some(({ staged }) => !staged)) await steps.underLease('etcd', checkBeforeStop);
          await this.step((step) => rebootWith(step, configuration));
        });
      else if (method === 'drain' || changes.some(takesEffect('new pods')))
        await steps.phase('configure', () => this.step(renewDnsPods));
    });
  }

  override async join(): Promise<void> {
    const { steps, before, settings } = this;
    const awaitMachine = (): Promise<void> =>
      this.step(async (step) => before?.machine.awaitWorking(step, settings.timeout));
    const whenPassed: WhenPassed = async (isHeld) => {
      // Once the state may have the new settings, the old ones would count as a manual change.
      this.isReversible = !this.whenPassed;
      await this.whenPassed?.(isHeld);
    };
    await this.explained(async () => {
      if (this.isDrained) {
        await steps.join(stepsFor('machine'));
        await steps.phase('join', awaitMachine);
        return steps.finish(stepsFor('lease', 'drain'), whenPassed);
      }
      await steps.phase('health', async () => {
        if (settings.configuration === undefined) await awaitMachine();
        await this.step(async (step) => {
          await before?.cluster?.awaitHealthy(step, steps.watch);
          await whenPassed(() => requireLease(step));
          await releaseLease(step);
        });
      });
    });
    this.isReversible = false;
  }

  override async restore(): Promise<void> {
    const { undo, before, settings } = this;
    const permission = this.stepOptions.ctx?.permission && afterFailure(this.stepOptions.ctx.permission);
    // Ctrl-C must not skip a step of the way back.
    const ctx = { ...this.stepOptions.ctx, permission, signal: new AbortController().signal };
    const steps = new NodeSteps(this.steps.inputs, { ...this.stepOptions, ctx });
    if (!undo) return this.isDrained ? steps.undoDrain() : this.step(releaseLease);
    const previous = {
      configuration: settings.configuration && before?.configuration,
      updateVm: settings.updateVm,
    };
    await revertSettings(steps, undo, previous, (step) => this.reportHealth(step));
  }

  /** The node is as it was. So whatever still fails is no reason to hold the lease. */
  private async reportHealth(step: Step): Promise<void> {
    try {
      await this.before?.cluster?.awaitHealthy(step);
    } catch (error) {
      if (error instanceof LeaseLost) throw error;
      step.report(`the cluster is not healthy with the previous settings either: ${messageOf(error)}`);
    }
  }

  private async takeLease(): Promise<void> {
    await this.steps.withoutLease(APPLY_STEP, async (step) => {
      if (await ownRecord(step))
        throw refusal('not-planned', {
          ...aboutNode(this.name),
          message: 'Another change of it is not finished.',
          remedy: { text: proxOps('roll'), command: ['prox-ops', 'roll'] },
        });
      await acquireLease(step);
      this.machine = 'old';
      try {
        await this.prepare(step);
      } catch (error) {
        await releaseLease(step);
        this.machine = 'untouched';
        throw error;
      }
    });
  }

  private async prepare(step: Step): Promise<void> {
    const { session, node, inputs, settings } = step;
    const configuration = await session.talos.machineConfiguration(node.address);
    const next = this.settings.configuration ?? configuration;
    const { controlPlanes } = inputs.access;
    const { talos } = session;
    const changes = await changesOn({ talos, address: node.address, controlPlanes }, configuration, next);
    refuseBlockers(settingRefusals(node.name, changes, node.metal ? 'never' : 'possible'));
    const later = changes.filter(takesEffect('new pods', 'next boot')).map(({ name }) => name);
    if (!this.isDrained && later.length > 0)
      throw refusal('not-planned', {
        ...aboutNode(this.name),
        message: `A change of ${named(later)} needs a drain, which this run has not planned.`,
        remedy: { fix: 'if the machine was changed with talosctl, add that change to the stack file' },
      });
    requirePermitted(step, changes.some(takesEffect('next boot')) ? 'stop' : 'configure');
    // A drain ends with the same.
    if (!this.isDrained && restartsApiServer(step, configuration, next)) {
      const etcd = await readEtcd(session.talos, controlPlanes);
      await saveAndHandOver(step, etcd, { timeout: settings.healthTimeout });
    }
    const pullsImage = changes.some(({ name }) => /registr[yi]/i.test(name));
    const [machine, failures, cluster] = await Promise.all([
      MachineChecks.record(step),
      NewFailures.fromNow(step),
      this.isDrained ? undefined : ClusterChecks.record(step, pullsImage),
    ]);
    this.before = { configuration, changes, machine, failures, ...(cluster && { cluster }) };
  }

  /** Comes first, because a restart would boot with what was staged. */
  private saveAgain(step: Step, { configuration: active, changes }: Before): Promise<void> {
    const text = changes.length > 0 ? active : (this.settings.configuration ?? active);
    return writeTo(ownMachine(step, whileHeld), 'applyConfiguration', text, 'no-reboot');
  }

  /** Pulumi takes many seconds for an update, so that runs while the node still serves. */
  private async updateEarly(step: Step): Promise<void> {
    const { previousVm: vm, updateVm } = this.settings;
    if (!vm || !(await takesPendingChanges(step))) return;
    step.report('its VM gets the new settings, which take effect when it is restarted');
    await this.begin({ drained: true, vm });
    await whileHeld(step, () => updateVm());
    this.isPending = true;
  }

  /** The lease has the way back before anything changes, for a run that is killed. */
  private async begin(undo: Undo): Promise<void> {
    await this.step((step) => recordProgress(step, { undo }));
    this.undo = undo;
    this.machine = 'changed';
  }

  /** The failures of a boot are not those of the configuration that is tried next. */
  private async awaitBoot(before: Before): Promise<void> {
    await this.steps.join(stepsFor('machine'));
    before.failures = await this.step((step) => NewFailures.fromNow(step));
  }

  /** Its writes check the lease themselves: while the only API server is down, no step could take it. */
  private step<T>(act: (step: Step) => Promise<T>): Promise<T> {
    return this.steps.withoutLease(this.settings.method, act);
  }

  /** Adds what Talos has logged. Advice on how to continue is left out, because the settings are reverted next. */
  private async explained(act: () => Promise<void>): Promise<void> {
    try {
      await act();
    } catch (error) {
      const { reason: why = messageOf(error), advice, afterwards } = error instanceof StepError ? error.refusal : {};
      const quotes = await this.step(async (step) => this.before?.failures.quotes(step)).catch(() => undefined);
      const logged = quotes?.length ? ['Talos logged:', ...quotes.map((line) => `  ${line}`)] : [];
      const message = [`The settings of ${this.name} could not be changed. ${why}`, ...logged].join('\n');
      throw Object.assign(new Error(withNext(message, afterwards ? undefined : advice)), {
        findings: findingsOf(error),
      });
    }
  }
}
