import { shareStop } from '@prox-ops/operations/runtime/processes/stopNote';
import { resolve } from 'node:path';
import { teardownLeftBehind } from '@prox-ops/operations/runtime/contract/teardown';
import { proxOps, runningCommand } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import type { Stack } from '@pulumi/pulumi/automation';
import { say, warn } from '../../tools/print';
import type { Project } from '../engine/project/project';
import { learnSecrets } from '../engine/access/stackSecrets';
import { reconcile } from '../engine/repairs/reconcile';
import { refuseStaleState } from '../engine/repairs/staleState';
import { startSilences } from '../rollout/silences/start';
import { ownProcessLabel, newRunId } from '../run/actor';
import { Blocked, ExitCode, notConfirmed } from '../run/exit';
import { type Interrupts, watchInterrupts } from '../run/interrupts';
import { keepOutOfGit, keepOwnFolderOutOfGit, keepSnapshotsOutOfGit } from '../run/outOfGit';
import { type LoggedEvent, RunLog } from '../run/runLog';
import { callingScript } from '../run/script';
import { secrets } from '../run/secretFilter';
import { logOpened, type RunSession, withFinishedEvent } from '../run/session';
import { expireOldFiles } from '../features/expiry/afterRun';
import { renewPowerFiles } from '../features/power/powerFile';
import { renewIfDue } from '../features/secrets/renewal';
import { jsonView, liveView, plainView, type View } from '../show/live';
import { Notifier } from '../show/notify/notifier';
import { targetsFrom } from '../show/notify/targets';
import { writeReports } from '../show/report/files';
import { keepStepSummary } from '../show/report/stepSummary';
import { closingText } from '../show/report/table';
import { stackConfig } from '../stack/stackFile';
import { askIn } from './ask';
import type { RunOptions } from './commands/options';
import { checkSituation } from './situation/check';
import { REACTIONS } from './situation/table';
import type { UnattendedRun } from '../features/automation/unattended';
import { rememberMembers } from '../engine/access/proxmoxMembers';
import { vmText } from '@prox-ops/operations/deletion/doomed';
import { snapshotFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { doubtText, type InterruptedCreation } from '../engine/vms/interruptedCreations';
import { refuseCauses } from '../rollout/guards/causes';
import { StackView } from '../engine/view';

/** A command that changes something, with its arguments and options. */
export interface Invocation {
  project: Project;
  stack: Stack;
  command: string;
  arguments?: string[];
  options: RunOptions;
  unattended?: UnattendedRun | undefined;
}

/**
 * An exit code, or the sentences with which a successful run ends. `continues`: another command takes over at once, so only the
 * event log has the end of this one.
 */
type Ending = ExitCode | { done: string } | { continues: ExitCode };

/** These must not wait for a cluster that may be gone. */
const WITHOUT_RENEWAL = ['destroy', 'rebuild', 'restore-disk', 'catch-up', 'secrets accept'];

/** These record another token or other certificates in the state. */
const RENEWING = ['up', 'roll', 'rebuild', 'secrets rotate', 'secrets accept'];

/** These must not wait for Proxmox, or leave no cluster that would need it. */
const WITHOUT_PROXMOX = ['shutdown', 'destroy', 'backup', 'snapshot'];

/** Their nodes are not in service, so no alert needs a silence. */
const WITHOUT_SILENCES = ['up', 'destroy', 'rebuild', 'catch-up', 'secrets accept'];

/** These store files week after week. What the others store, such as the last snapshot of `destroy`, never expires. */
const RECURRING = ['up', 'roll'];

/** Milliseconds to wait at the end of a run for notifications and silences that are still being sent. */
const NOTIFIER_TIMEOUT = 10_000;

/**
 * Runs a command that changes something, with an event log, a view, notifications and, however it ends, reports.
 * After the first Ctrl-C, the current node is finished or restored and the run stops. The second one stops it at once.
 */
export async function inSession(
  invocation: Invocation,
  act: (session: RunSession) => Promise<Ending>,
): Promise<ExitCode> {
  const { project, stack, command, options, unattended } = invocation;
  // The Pulumi program refuses this switch as well, but only after minutes of work.
  const problem = command === 'destroy' ? undefined : teardownLeftBehind();
  if (problem !== undefined) throw new Blocked(problem);
  secrets.addEnvironment(process.env);
  await keepRunOutOfGit(invocation);
  const runId = newRunId();
  const log = new RunLog(project.directory, runId);
  const view = startView(log, options.json === true);
  const summary = process.env.GITHUB_STEP_SUMMARY ?? '';
  if (summary !== '') keepStepSummary(log, summary);
  const interrupt = handleInterrupts(log, view, options.json === true);
  shareStop(runId, interrupt.signal);
  let continues = false as boolean;
  try {
    logOpened(log, command, stack.name, options, invocation.arguments);
    const { targets, problems } = targetsFrom(await learnSecrets(stack));
    for (const message of problems) log.notice('messages', message);
    const notifier = new Notifier(log, stack.name, targets, unattended && { isRepeat: unattended.isRepeat });
    const session = { runId, holder: ownProcessLabel(), log, signal: interrupt.signal, aside: view.aside };
    const silences = WITHOUT_SILENCES.includes(command) ? undefined : await startSilences(stack, session);
    try {
      return await withFinishedEvent(log, async () => {
        if (!WITHOUT_RENEWAL.includes(command)) await renewIfDue(stack, session);
        if (REACTIONS[command]?.inRun)
          await checkSituation(stack, command, options, (text) => log.notice('cluster', text));
        const { gate } = REACTIONS[command] ?? {};
        if (gate) await refuseCauses({ stack, log }, gate, invocation.arguments ?? []);
        // The command itself reports a Proxmox that does not answer, and the next run tries again.
        if (!WITHOUT_PROXMOX.includes(command)) await rememberMembers(project).catch(() => undefined);
        const ending = await act(session);
        if (RENEWING.includes(command)) await renewPowerFiles(project, log);
        if (typeof ending === 'number' || !('continues' in ending)) return ending;
        continues = true;
        view.close();
        return ending.continues;
      });
    } finally {
      await Promise.all([notifier.close(NOTIFIER_TIMEOUT), silences?.close(NOTIFIER_TIMEOUT)]);
      await unattended?.end(session);
      if (RECURRING.includes(command)) await expireOldFiles({ project, runId, log, isUnattended: Boolean(unattended) });
    }
  } finally {
    const files = writeReports(log, options);
    interrupt.close();
    callingScript()?.whenGone(undefined);
    view.close();
    if (options.json !== true && !continues) say(closingText(log.events, files));
  }
}

/** Before the view starts, which would draw over a warning. */
async function keepRunOutOfGit({ project: { directory }, stack }: Invocation): Promise<void> {
  keepOwnFolderOutOfGit(directory);
  const passphrase = process.env.PULUMI_CONFIG_PASSPHRASE_FILE;
  if (passphrase) keepOutOfGit(resolve(directory, passphrase));
  // The command itself reports an invalid stack file.
  const config = await stackConfig(stack).catch(() => undefined);
  if (config) keepSnapshotsOutOfGit(snapshotFolder(directory, config.rollout.snapshotDirectory));
}

function handleInterrupts(log: RunLog, view: View, json: boolean): Interrupts {
  const script = callingScript();
  const first = () => {
    const stopping =
      'Stopping. A node that is being changed first returns to service, or is finished if that is no longer possible.';
    const message = script ? stopping : `${stopping} Press Ctrl-C again to stop now.`;
    log.emit({ type: 'run.interrupted', message });
    if (json && !script) warn(`\n${message}`);
  };
  const second = () => {
    const message = stoppedText(log.events);
    view.close();
    log.emit({ type: 'run.interrupted', message });
    warn(`\n${message}`);
    process.exit(ExitCode.interrupted);
  };
  script?.whenGone(second);
  return watchInterrupts(first, second);
}

/** Describes the state that a run leaves when it stops at once, from its events. */
export function stoppedText(events: readonly LoggedEvent[]): string {
  const steps = currentSteps(events);
  if (steps.size > 1) return interruptedText([...steps]);
  const last = events.findLast((event) => event.type === 'phase.started' || event.type === 'node.finished');
  if (last?.type !== 'phase.started')
    return 'Stopped. No node is half replaced. To continue, run the same command again.';
  return interruptedText([[last.node, last.phase]]);
}

/** `roll` finishes the nodes of these commands, and `abort` restores them. Any other command continues its own work. */
const ROLLOUTS = ['roll', 'reboot', 'rollback', 'ci roll'];

function interruptedText(steps: [node: string, phase: string][]): string {
  const where = steps.map(([node, phase]) => `${node} is at the step '${phase}'.`);
  const stopped = `Stopped at once. ${where.join(' ')}`;
  if (!ROLLOUTS.includes(runningCommand().name ?? 'roll')) return `${stopped} To continue, run the same command again.`;
  return [
    stopped,
    `To continue: ${proxOps('roll')}`,
    ...steps.map(([node]) => `To return ${node} to service while it still has its VM: ${proxOps(`abort ${node}`)}`),
  ].join('\n');
}

/** The last step of each node whose replacement has started and not finished. */
function currentSteps(events: readonly LoggedEvent[]): Map<string, string> {
  const steps = new Map<string, string>();
  const started = new Set<string>();
  for (const event of events) {
    if (event.type === 'node.started') started.add(event.node);
    if (event.type === 'phase.started' && started.has(event.node)) steps.set(event.node, event.phase);
    if (event.type === 'node.finished') {
      started.delete(event.node);
      steps.delete(event.node);
    }
  }
  return steps;
}

function startView(log: RunLog, json: boolean): View {
  const script = callingScript();
  if (script) {
    log.listen((event) => script.send({ type: 'event', event }));
    return { aside: (act) => act(), close: () => undefined };
  }
  if (json) return jsonView(log, process.stdout);
  // A dumb terminal cannot move its cursor.
  const live = process.stdout.isTTY && process.env.TERM !== 'dumb';
  return live ? liveView(log, process.stdout) : plainView(log, process.stdout);
}

/**
 * `reconcile`, but a VM whose creation was interrupted is removed only after the user has agreed.
 * @param preflight runs before that question, and throws if the command could not continue anyway.
 * @throws CommandError otherwise, or if the state is older than the cluster.
 */
export async function reconcileFirst(
  stack: Stack,
  session: RunSession & { neededTemplates?: number[] },
  yes = false,
  preflight?: (interruptedVms: InterruptedCreation[]) => Promise<unknown>,
): Promise<void> {
  const run = { stack, ...session };
  const interruptedVms = await reconcile({ ...run, keepInterruptedVms: true });
  if (interruptedVms.length === 0) return refuseStaleState(new StackView(stack));
  await preflight?.(interruptedVms);
  const names = named(
    interruptedVms.map(({ vm }) => vmText(vm)),
    Infinity,
  );
  const question = `${interruptedVms.map(doubtText).join('')} Delete ${names}, whose creation was interrupted?`.trim();
  if (!(await askIn(session, yes)(question))) throw notConfirmed();
  await reconcile(run);
  session.log.noteChange();
  await refuseStaleState(new StackView(stack));
}
