import type { Stack } from '@pulumi/pulumi/automation';
import type { Project } from '../engine/project';
import { readState } from '../engine/state';
import { Blocked, messageOf } from '../run/exit';
import type { RunLog } from '../run/runLog';
import { stackConfig } from '../stack/stackFile';
import { configuredKey, saveBackup, savedText, unfinishedWork } from './save';
import { folderAt } from './store';

/** The archives that a run saves to backup.destination. Without one, it does nothing. */
export class RunBackups {
  private begun = false;

  constructor(
    private readonly project: Project,
    private readonly stack: Stack,
    private readonly log: RunLog,
    private readonly skips = false,
  ) {}

  /** Saves one between the confirmation of a rollout and its first change. @returns the answer. @throws Blocked. */
  async ifConfirmed(answer: Promise<boolean>): Promise<boolean> {
    if (!(await answer) || this.begun) return answer;
    await this.save().catch((error: unknown) => {
      throw new Blocked(`${messageOf(error)}\nNo node was changed. Next: fix this, or pass --skip-backup`);
    });
    this.begun = true;
    return true;
  }

  /** A run with nothing to do saves none: on a schedule, it would push the older ones out. */
  async afterRollout(): Promise<void> {
    if (this.begun) await this.after();
  }

  /** Call after the last change, so that the newest archive has the new machines. Never throws. */
  async after(): Promise<void> {
    await this.save().catch((error: unknown) => this.notice(`${messageOf(error)}. Next: prox-ops backup`));
  }

  private async save(): Promise<void> {
    const { project, stack, log } = this;
    const { destination, keep } = (await stackConfig(stack)).backup ?? {};
    if (destination === undefined || this.skips) return;
    // The run that began this work has saved one.
    const unfinished = unfinishedWork(await readState(stack));
    if (unfinished !== undefined) return this.notice(`none saved, because ${unfinished}`);
    const key = await configuredKey(stack);
    if (!key) throw new Blocked('No backup: expected backup.recipients or the secret backupPassphrase, found neither');
    const place = { store: folderAt(destination, project.directory) };
    log.progress(savedText(await saveBackup(project, stack, { place, key, keep })));
  }

  private notice(message: string): void {
    this.log.emit({ type: 'notice', subject: 'backup', message });
  }
}
