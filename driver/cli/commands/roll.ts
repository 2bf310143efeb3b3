import { counted, named, capitalized } from '@prox-ops/operations/runtime/words';
import { withoutControlCharacters, say } from '../../../tools/print';
import { confirmed, requireTerminal } from '../ask';
import { RunBackups } from '../../features/backup/automatic';
import { isTemporaryRun, withMemory } from '../../features/backup/runMemory';
import { packsFor, type PolicyOptions } from '../../engine/policyPacks/policyPacks';
import { Blocked, type ExitCode } from '../../run/exit';
import { stackConfig, readStackFile } from '../../stack/stackFile';
import { type Plan, remainingInRun } from '../../plan/rollPlan';
import type { FailedRelease } from '../../plan/failedReleases';
import { noteFullUpdate } from '../../rollout/common/lastUpdate';
import { watchPause } from '../../rollout/guards/pause';
import { openStack, type Project } from '../../engine/project/project';
import { roll } from '../../rollout/commands/roll';
import { PlannedFiles } from '../../features/automation/applied/plannedFiles';
import { inSession } from '../inSession';
import { showValues } from '../showValues';
import { UnattendedRun, withAlarm } from '../../features/automation/unattended';
import { CLUSTER_VARIABLE } from '../../../config/automation/rolloutWorkflow';
import { showingEarlyBlockers, requestFrom, type RollFlags } from './planOptions';
import { planText, namesByVerb, namesOf } from '../../show/planView';
import { projectFrom, type RunOptions } from './options';
import type { Caller, NodeQuestion } from '../../rollout/common/request';
import type { PreflightReport } from '../../plan/preflightReport';
import { callingScript } from '../../run/script';
import { secrets } from '../../run/secretFilter';
import type { ConfirmablePlan, NextNode, Plan as PublicPlan } from '../../run/results';
import { planJson } from '../../show/planJson';
import { usersLosses } from '../../engine/state/usersResources';
import { usersLossActions } from '../../show/usersResources';
import type { KnownPreview } from '../../rollout/commands/attempt';

export interface RollCommandOptions extends RunOptions, PolicyOptions, RollFlags {
  skipBackup?: boolean;
  /** Like `unattended`, but a stack file without windows gets no rollout. */
  onlyInWindows?: boolean;
}

/** `prox-ops roll`. */
export async function rollCommand(given: RollCommandOptions, previewed?: KnownPreview): Promise<ExitCode> {
  if (given.unattended !== true && given.onlyInWindows !== true)
    return rollNow({ project: projectFrom(given), given, previewed });
  const own = { ...given, unattended: true };
  return withAlarm(given, projectFrom, async (project) => {
    await refuseOtherCluster(project);
    const unattended = await UnattendedRun.read(project, Date.now(), given.onlyInWindows);
    const skipped = await unattended.skipIfBehind(await PlannedFiles.read(project), own);
    if (skipped !== undefined) return skipped;
    const notNow = await unattended.whyNotNow(() => openStack(project));
    if (notNow !== undefined) return unattended.skip(notNow, own);
    return unattended.started(rollNow({ project, given: own, previewed, unattended }));
  });
}

interface RollCall {
  previewed: KnownPreview | undefined;
  project: Project;
  given: RollCommandOptions;
  unattended?: UnattendedRun;
}

async function rollNow({ project, given, previewed, unattended }: RollCall): Promise<ExitCode> {
  if (!unattended) await refuseOtherCluster(project);
  const options = unattended ? { ...given, yes: true } : given;
  requireTerminal(options.yes);
  const stack = await openStack(project);
  const request = requestFrom(stack, options);
  const isTemporary = unattended !== undefined || isTemporaryRun();
  return inSession({ project, stack, command: 'roll', options: given, unattended }, async (session) => {
    const { log } = session;
    const files = await PlannedFiles.read(project);
    // Someone may apply an edit while this run plans, or waits for the lock.
    const whyBehind = async (): Promise<string | undefined> => unattended && (await files.whyBehind());
    const whyPaused = await watchPause(project, unattended !== undefined);
    const backups = new RunBackups(project, stack, log, options.skipBackup, isTemporary);
    const rollOut = (failedReleases: FailedRelease[]): Promise<ExitCode> => {
      const withStack = { ...session, stack, policyPacks: packsFor(options, log) };
      const caller: Caller = {
        onEarlyBlockers: showingEarlyBlockers(options, session.aside),
        failedReleases,
        whyPaused: async () => (await whyPaused()) ?? whyBehind(),
        afterLastUpdate: (digests) =>
          noteFullUpdate({ ...withStack, ...digests }).then(() => files.record({ isComplete: !unattended })),
        whyNotNode: questionOfScript('beforeNode', session.signal),
        whyStopAfterNode: questionOfScript('afterNode', session.signal),
        isScript: callingScript() !== undefined,
        confirm: async (plan, report) => {
          const why = await whyBehind();
          if (why !== undefined) throw new Blocked(`The run has stopped, because ${why}`);
          await showValues(session, plan, options.yes === true && !options.json);
          const isConfirmed = await backups.ifConfirmed(
            session.aside(() => confirm(stack.name, plan, report, options)),
          );
          if (isConfirmed) await files.record();
          // What an unattended run applies is in its branch already. This notes that.
          await whyBehind();
          await unattended?.begin(session);
          return isConfirmed;
        },
      };
      return roll(withStack, request, caller, previewed);
    };
    const exitCode = await withMemory({ project, log, isTemporary }, rollOut).finally(() => backups.afterRollout());
    if (!isTemporary && log.events.some(({ type }) => type === 'rollback.started'))
      await files.recordRollbacks(await stackConfig(stack));
    // Such a run asks for no confirmation, but it has shown that the cluster matches its files.
    const isCurrent =
      !log.events.some(({ type }) => type === 'run.started') &&
      log.events.some(
        (event) => event.type === 'run.finished' && ['nothing to do', 'incomplete'].includes(event.outcome),
      );
    if (isCurrent && !unattended && !request.nodes && !request.role) await files.record({ isComplete: true });
    return exitCode;
  });
}

/** Shows the plan and asks for confirmation. With --yes it does neither. A script is always asked, also if it is unattended. */
async function confirm(
  stack: string,
  plan: Plan,
  report: PreflightReport,
  { yes = false, parallel = 1 }: RollCommandOptions,
): Promise<boolean> {
  const [question, script] = [rollPrompt(plan, parallel), callingScript()];
  if (script) {
    const text = planText(plan, report, parallel);
    const shown: ConfirmablePlan = {
      ...(planJson(stack, plan, report) as PublicPlan),
      text: withoutControlCharacters(text),
      question,
    };
    return (await script.ask('confirm', secrets.clean(shown))) === undefined;
  }
  if (!yes) say(planText(plan, undefined, parallel));
  return confirmed(question, 'yes', yes);
}

function questionOfScript(callback: 'beforeNode' | 'afterNode', signal: AbortSignal): NodeQuestion | undefined {
  const script = callingScript();
  if (!script?.has(callback)) return undefined;
  return ({ name, role, action, from, to }, position) =>
    script.ask(callback, { name, role, action, from, to, ...position } satisfies NextNode, signal);
}

/** More nodes are counted. The table above the confirmation prompt has their names. */
const MOST_NAMES = 3;

/** What `roll` asks before its first change. @param parallel how many workers may be replaced at once. */
export function rollPrompt(plan: Plan, parallel = 1): string {
  const { nodes, removed, takenBack } = plan;
  if (takenBack.length > 0) return `Give ${named(takenBack)} the previous settings back?`;
  const ofUser = usersLossActions(usersLosses(remainingInRun(plan)))
    .map((action) => `, and ${action}`)
    .join('');
  if (nodes.length + removed.length === 0) return `Apply these changes${ofUser}? No node is drained or restarted.`;
  const changes = namesByVerb(nodes).map(
    ([verb, names]) => `${verb} ${names.length > MOST_NAMES ? counted(names.length, 'node') : named(names)}`,
  );
  const all = [...(removed.length > 0 ? [`delete the incomplete ${named(removed)}`] : []), ...changes].join(', and ');
  const pace = parallel > 1 ? `, up to ${parallel} workers at the same time` : ', one node at a time';
  return `${capitalized(all)}${namesOf(nodes).length > 1 ? pace : ''}${ofUser}?`;
}

/** @throws Blocked if the caller, such as a workflow of Argo, has asked for another cluster than that of the stack. */
export async function refuseOtherCluster(
  { stackFile, stackName }: Project,
  wanted = process.env[CLUSTER_VARIABLE],
): Promise<void> {
  if (wanted === undefined) return;
  // The run itself refuses an invalid stack file, and sends a notification then.
  const name = (await readStackFile(stackFile).catch(() => undefined))?.cluster.name;
  if (name === undefined || name === wanted) return;
  throw new Blocked(
    `This run is meant for the cluster '${wanted}', and the stack ${stackName} describes ` +
      `'${name}'. Correct clusterName of the workflow (${CLUSTER_VARIABLE}), or submit the template of the other cluster.`,
  );
}
