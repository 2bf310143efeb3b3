import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import { useRunFolder } from '@prox-ops/operations/runtime/processes/runFolder';
import type { Command } from 'commander';
import { warn } from '../../tools/print';
import { Blocked, ExitCode, exitCodeOfError, shownText } from '../run/exit';
import { callingScript } from '../run/script';
import { reportActivity } from '../show/activity';
import { pathOf } from './examples';
import { dependsOnSituation, REACTIONS } from './situation/table';
import { workOf } from './work';
import { runningCommandOf } from './runningCommand';

/** Takes a command's arguments and options. It returns no exit code if it can only succeed or throw. */
type Act<A extends unknown[]> = (...args: A) => Promise<ExitCode | void> | void;

/** They end or show something within a second or two, of which the key of the state would take a fifth. */
const QUICK_READERS = ['status', 'plan'];

/** Loads a command's code only when it runs, so that `--help` and `--version` are fast. */
export function lazyAction<A extends unknown[]>(load: () => Promise<Act<A>>): (...args: unknown[]) => Promise<void> {
  return async (...args) => {
    // The last argument is the Command object of commander.
    const command = args.at(-1) as Command;
    const [path, options] = [pathOf(command), command.opts()];
    // A script may read both streams as JSON.
    const isForScript = options.json === true && !process.stderr.isTTY;
    const endReports = isForScript ? undefined : reportActivity(workOf(path));
    try {
      useRunFolder();
      if (QUICK_READERS.includes(path)) await (await import('./earlyKey.js')).deriveKeyEarly(options);
      const act = await load();
      announce(command);
      if (asksProxmox(path, options)) await (await import('./standIn.js')).announceStandIn(options, isForScript);
      if (!REACTIONS[path]?.inRun && dependsOnSituation(path, options))
        await (await import('./situation/check.js')).checkBeforeStart(path, options);
      process.exitCode = (await act(...(args.slice(0, -1) as A))) ?? ExitCode.ok;
    } catch (error) {
      await reportFailure(error);
    } finally {
      endReports?.();
    }
  };
}

const ASKS_PROXMOX =
  /^(destroy|status|unlock|check|shutdown|start|orphans|catch-up|restore-disk|versions|ci (decide|stopped))$/;

/** Besides those in the list, every command that looks at the cluster first asks Proxmox why that does not answer. */
function asksProxmox(command: string, options: Record<string, unknown>): boolean {
  const looksAtCluster = dependsOnSituation(command, options) && !REACTIONS[command]?.fromState;
  return looksAtCluster || ASKS_PROXMOX.test(command) || options['online'] === true;
}

/**
 * These work on copies of the project's files, so that an edit cannot reach a run. `plan` and `check` need that because even
 * a preview rewrites a stack file that lacks `encryptionsalt`.
 */
const KEEPS_FILES =
  /^(up|roll|reboot|abort|rollback|rebuild|destroy|plan|check|host .*|secrets rotate|ci (roll|stopped))$/;

/** Remedies are worded for the running command, in this process and in the engines that it starts. */
function announce(command: Command): void {
  const name = pathOf(command);
  const keptFiles = KEEPS_FILES.test(name) ? mkdtempSync(join(tmpdir(), 'files-')) : undefined;
  Object.assign(process.env, runEnvironment({ command: runningCommandOf(name, command.opts()), keptFiles }));
}

/** Prints the error that ends a command, or sends it to the calling script, and sets the exit code. */
export async function reportFailure(error: unknown): Promise<void> {
  const { secrets } = await import('../run/secretFilter.js');
  const [message, script] = [secrets.clean(shownText(error)), callingScript()];
  if (script) {
    const { published } = await import('@prox-ops/operations/runtime/findings/published');
    const findings = error instanceof Blocked ? secrets.clean(error.findings.map(published)) : [];
    script.send({ type: 'error', message, findings });
  } else warn(`prox-ops: ${message}`);
  process.exitCode = exitCodeOfError(error);
}
