import type { Stack } from '@pulumi/pulumi/automation';
import { ended } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { requireBackend } from '../../engine/project/backend';
import { passphraseIn } from '../../engine/project/passphrase';
import type { Project } from '../../engine/project/project';
import { Blocked, messageOf } from '../../run/exit';
import type { RunLog } from '../../run/runLog';
import type { SavedBackup } from '../../run/results';
import { configuredKey, lacksText, saveBackup, savedBackupText, unfinishedWork } from './save';
import { folderAt, folderInStateBucket } from './store';
import { StackView } from '../../engine/view';

const NO_KEY = 'there is no key to encrypt it. Set backup.recipients, or the secret backupPassphrase';

const NO_BUCKET = 'the files of this run will be gone, and the state is in no S3 bucket. Set backup.destination';

/** Archives that stay next to the state. */
const KEPT_WITH_STATE = 10;

/** The archives that a run saves to backup.destination. Without one, only a temporary run saves one, next to the state. */
export class RunBackups {
  private begun = false;

  constructor(
    private readonly project: Project,
    private readonly stack: Stack,
    private readonly log: RunLog,
    private readonly skips = false,
    private readonly isTemporary = false,
  ) {}

  /** Saves one between the confirmation of a rollout and its first change. @returns the answer. @throws Blocked. */
  async ifConfirmed(answer: Promise<boolean>): Promise<boolean> {
    if (!(await answer) || this.begun) return answer;
    await this.save().catch((error: unknown) => {
      throw new Blocked(`${messageOf(error)}\nFix this, or pass --skip-backup`);
    });
    await this.saveWithState().catch((error: unknown) => this.log.notice('backup', `none saved: ${messageOf(error)}`));
    this.begun = true;
    return true;
  }

  /** A run with nothing to do saves none: on a schedule, it would push the older ones out. */
  async afterRollout(): Promise<void> {
    if (this.begun) await this.after();
  }

  /** Call after the last change, so that the newest archive has the new machines. Never throws. */
  async after(): Promise<void> {
    await this.save().catch((error: unknown) =>
      this.log.notice('backup', `${ended(messageOf(error))} To try again: ${proxOps('backup')}`),
    );
  }

  private async save(): Promise<void> {
    const { project, stack } = this;
    const view = new StackView(stack);
    const { destination, keep } = (await view.config()).backup ?? {};
    if (destination === undefined || this.skips) return;
    // The run that began this work has saved one.
    const unfinished = unfinishedWork(await view.state());
    if (unfinished !== undefined) return this.log.notice('backup', `none saved, because ${unfinished}`);
    const key = await configuredKey(stack);
    if (!key) throw new Blocked(`No backup was saved, because ${NO_KEY}.`);
    const place = { store: folderAt(destination, project.directory) };
    this.report(await saveBackup(project, view, { place, key, keep }));
  }

  /** The etcd snapshots of a temporary run are gone after it. The archive has one from before the first change. */
  private async saveWithState(): Promise<void> {
    const { project, stack } = this;
    const view = new StackView(stack);
    if (!this.isTemporary || this.skips || (await view.config()).backup?.destination !== undefined) return;
    const { url } = requireBackend(project.directory);
    const store = folderInStateBucket(url, project);
    if (!store && !url.startsWith('file:')) throw new Error(NO_BUCKET);
    if (!store || unfinishedWork(await view.state()) !== undefined) return;
    // With this passphrase, the state already opens the whole cluster.
    const passphrase = await passphraseIn(process.env, project.directory);
    const key = (await configuredKey(stack)) ?? (passphrase ? { passphrase } : undefined);
    if (!key) throw new Error(NO_KEY);
    this.report(await saveBackup(project, view, { place: { store }, key, keep: KEPT_WITH_STATE }));
  }

  private report(saved: SavedBackup): void {
    this.log.progress(`${savedBackupText(saved)} ${lacksText(saved)}`.trimEnd());
  }
}
