import { onlyWithoutApi } from '../../lifecycle/withoutApi.js';
import type { RebootMode } from '../../clients/talos.js';
import { pullImage } from '../../node/downloads.js';
import { saveIfEtcdAnswers } from '../../etcd/beforeChange.js';
import { assertOlderEtcdStarts } from '../../etcd/olderEtcd.js';
import { fenced } from '../../lease/rolloutLease.js';
import type { LifecycleInputs, ReleaseTarget, WhenPassed, StepChange } from '../../runtime/contract/contract.js';
import type { Step, StepInputs } from '../../step/step.js';
import { reportedSchematic } from '../../node/runningRelease.js';
import type { ChangeMethod } from '../../procedure/changeNodes.js';
import type { ChangeProgress } from '../../procedure/recovery.js';
import { NodeSteps, type InPlaceOptions } from '../../lifecycle/nodeSteps.js';
import { wayToPreviousTalos } from '../../diagnosis/previousTalos.js';
import { isOnlyControlPlane } from '../../etcd/onlyControlPlane.js';
import { Refusal } from '../../runtime/findings/refusal.js';
import { rebootMachine } from '../../node/reboots.js';
import { stepsFor } from '../../runtime/contract/table.js';
import { checkBeforeStop } from './beforeStop.js';
import { hasPendingInstallation, noteBooted, prepareNotes, refusePendingInstallation } from './bootEntry.js';
import { addNewParts, installRelease, lacksNewParts, readableBy } from './otherForm.js';
import { forPlatform } from './platform.js';
import { askedMachineOfStep, unlessDown } from '../../node/unlessDown.js';

/** A method that keeps the node's VM, disks and etcd member, with every other guard of a replacement. */
export abstract class InPlace implements ChangeMethod {
  readonly name: string;
  readonly steps: NodeSteps;
  /** May write the change to the state. If the run is killed before that, the lease still names the node. */
  whenPassed?: WhenPassed;
  protected machine: ChangeProgress['machine'] = 'untouched';

  constructor(inputs: StepInputs, options: InPlaceOptions, change: StepChange) {
    this.name = inputs.node.name;
    this.steps = new NodeSteps(inputs, { ...options, ctx: { ...options.ctx, change } });
  }

  async leave(): Promise<void> {
    await this.preflight();
    await this.drain();
  }

  /** Sets `machine` to `changed` as soon as it may be. */
  abstract change(): Promise<void>;

  async join(): Promise<void> {
    this.machine = 'changed';
    await this.joinMachine();
    await this.steps.finish(stepsFor('lease', 'drain'), this.whenPassed);
  }

  restore(): Promise<void> {
    return this.steps.undoDrain();
  }

  inspect(): Promise<ChangeProgress> {
    return Promise.resolve({ machine: this.machine, failed: this.steps.failed });
  }

  protected joinMachine(): Promise<void> {
    return this.steps.join(stepsFor('machine'));
  }

  protected checkNextBoot(): Promise<void> {
    return this.steps.withoutLease('preflight', refusePendingInstallation);
  }

  protected async preflight(): Promise<void> {
    await this.checkNextBoot();
    await this.steps.leave(stepsFor('lease'));
    this.machine = 'old';
  }

  protected async drain(): Promise<void> {
    const { steps } = this;
    await steps.leave(stepsFor('drain'));
    if (!steps.isStopped) await steps.phase('etcd quorum', () => steps.underLease('etcd', checkBeforeStop));
  }
}

export class Reboot extends InPlace {
  constructor(
    inputs: StepInputs,
    options: InPlaceOptions,
    private readonly mode: RebootMode,
  ) {
    super(inputs, options, { action: 'reboot' });
  }

  change(): Promise<void> {
    this.machine = 'changed';
    return this.steps.phase('change', () => this.steps.underLease('reboot', (step) => rebootMachine(step, this.mode)));
  }
}

/** Installs a Talos release. It releases the lease only if the machine boots the release that it runs. */
abstract class Installation extends InPlace {
  /** The release that this run has installed and booted, if only that shows which one the next boot starts. */
  protected booted: ReleaseTarget | undefined;

  override async restore(): Promise<void> {
    await this.steps.withoutLease('upgrade', refusePendingInstallation);
    await super.restore();
  }

  /** An installation replaces the default that an earlier one has left. */
  protected override checkNextBoot(): Promise<void> {
    return Promise.resolve();
  }

  /** The note follows the join, because the only control plane has no API before that. */
  protected override async joinMachine(): Promise<void> {
    const { steps, booted } = this;
    try {
      await super.joinMachine();
    } finally {
      // Without the note, a later run only installs the release once more.
      if (booted) await steps.withoutLease('upgrade', (step) => noteBooted(step, booted)).catch(() => undefined);
    }
  }
}

/** A Talos release with its installer. */
export interface Installer {
  image: string;
  release: ReleaseTarget;
  /** Its version of etcd, if that is older than the one that it replaces. */
  etcd?: string;
  /** The node's configuration with that release, if the other one may have removed parts of it. A secret. */
  configuration?: string | undefined;
}

/** Installs the Talos of its inputs. */
export class Upgrade extends Installation {
  /** @param configuration if it has parts that only the new release reads. A secret. */
  constructor(
    private readonly inputs: LifecycleInputs,
    private readonly stepOptions: InPlaceOptions,
    private readonly image: string,
    private readonly configuration?: string,
  ) {
    super(inputs, stepOptions, { action: 'upgrade' });
  }

  override async leave(): Promise<void> {
    const { steps, image } = this;
    await this.preflight();
    // An earlier run has installed it.
    if (await this.isInstalled(this.inputs.release)) this.machine = 'changed';
    if (this.machine === 'changed' || steps.isStopped) return;
    // Before the cordon: a registry that does not answer must not keep a node out of the cluster.
    const pull = async (step: Step): Promise<void> => {
      await readableBy(step, this.inputs.release.talos);
      const signal = this.stepOptions.ctx?.signal ?? step.ctx.signal;
      await pullImage({ ...step, ctx: { ...step.ctx, signal } }, await forPlatform(step, image));
    };
    await steps.phase('pull', () => steps.underLease('pull', pull));
    await this.drain();
  }

  async change(): Promise<void> {
    const { configuration } = this;
    if (this.machine === 'changed' && configuration === undefined) return;
    const install = async (step: Step): Promise<void> => {
      if (this.machine !== 'changed') await this.install(step);
      if (configuration !== undefined) await addNewParts(step, configuration);
    };
    await this.steps.phase('change', () => this.steps.underLease('upgrade', install));
  }

  private async install(step: Step): Promise<void> {
    const { release } = this.inputs;
    const { note, isProvable, isFirst } = await prepareNotes(step, release);
    // An earlier run may have installed it.
    if (!isFirst) this.machine = 'changed';
    await installRelease(step, { talos: release.talos, image: this.image }, fenced, async (boot) => {
      await note(boot);
      this.machine = boot === '' && isFirst ? 'old' : 'changed';
    }).catch(async (error: unknown) => {
      throw this.machine === 'changed' ? await withWayBack(step, error) : error;
    });
    if (!isProvable) this.booted = release;
  }

  /**
   * Whether the machine runs this release, and boots it next. False if it is down, and for an own installer: that is
   * installed again. A second installation overwrites the previous Talos on the disk.
   */
  private async isInstalled({ talos, schematic }: ReleaseTarget): Promise<boolean> {
    const ask = async (step: Step): Promise<boolean> =>
      (await step.session.talos.version(step.node.address)) === talos &&
      reportedSchematic(await step.session.talos.extensions(step.node.address)) === schematic &&
      !(await hasPendingInstallation(step));
    const answer = await this.steps.withoutLease('upgrade', (step) =>
      unlessDown(askedMachineOfStep(step), 'which release it runs', () => ask(step)),
    );
    return answer === true;
  }
}

const AFTER_KEXEC =
  'Reset the machine once, because some hardware hangs after kexec. If it then boots, set rollout.rebootMode to powercycle, and run the command again. Otherwise:';

/** Another run would find the same unreachable machine, and a restart would boot the same release. */
async function withWayBack({ session, node, inputs, settings }: Step, error: unknown): Promise<unknown> {
  const answers = (): Promise<boolean> => session.talos.version(node.address).then(Boolean, () => false);
  if (!(error instanceof Refusal) || error.advice !== undefined || (await answers())) return error;
  const { text } = wayToPreviousTalos(node.name, node.metal ? undefined : node.vmId, !isOnlyControlPlane(inputs));
  const remedy = settings.rebootMode === 'default' ? `${AFTER_KEXEC}\n${text}` : text;
  return error.orAdvising(remedy);
}

/** Installs the Talos that a node ran before an upgrade. After failed health checks it has pods, so it is drained again. */
export class UpgradeRollback extends Installation {
  /** @param upgraded inputs with the release that it runs now. @param withoutApi see `isWithoutApi`. */
  constructor(
    private readonly upgraded: LifecycleInputs,
    options: InPlaceOptions,
    private readonly previous: Installer,
    private readonly withoutApi = false,
  ) {
    super({ ...upgraded, release: previous.release }, options, { action: 'upgrade' });
  }

  override async leave(): Promise<void> {
    const { etcd } = this.previous;
    if (etcd !== undefined) await this.steps.withoutLease('upgrade', (step) => assertOlderEtcdStarts(step, etcd));
    if (!this.withoutApi) return super.leave();
    await this.steps.withoutLease('etcd', (step) => saveIfEtcdAnswers(step, { isRecovery: true }));
  }

  change(): Promise<void> {
    const { steps, previous } = this;
    this.machine = 'changed';
    const { configuration, image, release } = previous;
    const install = async (step: Step): Promise<void> => {
      if (this.withoutApi) await installRelease(step, { talos: release.talos, image }, onlyWithoutApi);
      else await installRelease(step, { talos: release.talos, image }, fenced, (await prepareNotes(step)).note);
      this.booted = release;
      if (configuration !== undefined && (await lacksNewParts(step, configuration)))
        await addNewParts(step, configuration);
    };
    return steps.phase('roll back', () => steps[this.withoutApi ? 'withoutLease' : 'underLease']('upgrade', install));
  }

  /** It gets pods only if it has come up by now. */
  override async restore(): Promise<void> {
    await this.steps.join(stepsFor('machine'), this.upgraded);
    await super.restore();
  }
}
