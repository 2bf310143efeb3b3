import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runEnvironment, type RunningCommand } from '@prox-ops/operations/runtime/contract/runContext';
import { useRunFolder } from '@prox-ops/operations/runtime/processes/runFolder';
import { findingsOf } from '@prox-ops/operations/runtime/findings/refusal';
import type { Command } from 'commander';
import { warn } from '../../tools/print';
import { ExitCode, exitCodeOfError, shownText } from '../run/exit';
import { typedOption } from '../run/format';
import { callingScript } from '../run/script';
import { reportActivity } from '../show/activity';
import { pathOf } from './examples';
import { dependsOnSituation, REACTIONS } from './situation/table';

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
      (await import('../run/outOfGit.js')).setCommandFolder(String(options.cwd ?? '.'));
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
  Object.assign(
    process.env,
    runEnvironment({ command: runningCommandOf(name, command.opts()), instead: { keptFiles } }),
  );
}

/** Prints the error that ends a command, or sends it to the calling script, and sets the exit code. */
export async function reportFailure(error: unknown): Promise<void> {
  const { secrets } = await import('../run/secretFilter.js');
  const [message, script] = [secrets.clean(shownText(error)), callingScript()];
  if (script) {
    const { published } = await import('@prox-ops/operations/runtime/findings/published');
    const findings = secrets.clean(findingsOf(error).map(published));
    script.send({ type: 'error', message, findings });
  } else warn(`prox-ops: ${message}`);
  process.exitCode = exitCodeOfError(error);
}

/** What commands spend their time on before they print anything, by their path or their first word. */
const WORK: Record<string, string> = {
  init: 'Reading the hosts from Proxmox',
  adopt: 'Reading the cluster',
  inspect: 'Reading the cluster',
  status: 'Reading the state and the cluster',
  health: 'Running the health checks',
  verify: 'Comparing the cluster with the stack file',
  versions: 'Reading the running and the available versions',
  snapshot: 'Saving a snapshot of etcd',
  backup: 'Saving the backup',
  restore: 'Reading the backup',
  orphans: 'Searching for leftovers',
  release: 'Checking the release',
  config: 'Checking the stack file',
  'config render': 'Rendering the machine configuration',
  ci: 'Running the step of the workflow',
  'ci init': 'Writing the workflows',
};

/** @param command its path, like `host drain`. */
function workOf(command: string): string {
  return WORK[command] ?? WORK[command.split(' ')[0] ?? ''] ?? 'Reading the stack and its state';
}

/** What advice must repeat of a command. @param options as commander has parsed them. */
export function runningCommandOf(name: string, options: Record<string, unknown>): RunningCommand {
  const flagsOf = (...keys: string[]): string[] =>
    keys.flatMap((key) => (options[key] === undefined || options[key] === false ? [] : typedOption(key, options[key])));
  const stackFlags = flagsOf(...Object.keys(options).filter((key) => key === 'stack' || key === 'cwd'));
  // The flags of an unattended run are those of its timer, and not what its owner would type.
  if (!['roll', 'plan'].includes(name) || options['unattended'] === true) return { name, stackFlags };
  const consentFlags = flagsOf(
    'strategy',
    'approveMajor',
    'set',
    'parallel',
    'suspendFlux',
    'skipBackup',
    'policyPack',
    'skipPolicies',
  );
  return { name, stackFlags, consentFlags, nodeFlags: flagsOf('nodes', 'replace', 'role', 'maxNodes') };
}
