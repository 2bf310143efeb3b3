import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { z } from 'zod';
import { PINS_FILE } from '../../../config/shapes/pins';
import { readPatchFile } from '../../../config/reading/patchFiles';
import { contentOf } from '../../../config/reading/yaml';
import { say, sayResult } from '../../../tools/print';
import { commentMarker, upsertComment } from '../../features/automation/ci/comment';
import { decideOnMerge } from '../../features/automation/ci/decide';
import { rollIfDue } from '../../features/automation/ci/dueRollout';
import { git, requireCommit, stackFileAt, withProjectAt } from '../../features/automation/ci/git';
import { changedInputs, policyFileOf } from '../../features/automation/ci/planInputs';
import { PlannedFiles } from '../../features/automation/applied/plannedFiles';
import { UnattendedRun, withAlarm } from '../../features/automation/unattended';
import { repositoryFrom } from '../../features/automation/ci/github';
import { requireSafeSettings, TRUST_BRANCHES } from '../../features/automation/ci/guard';
import { wasPublic, writeFiles } from '../../features/automation/ci/init/files';
import { instructions } from '../../features/automation/ci/init/instructions';
import { readCiFacts, readPublicFacts, readRepository } from '../../features/automation/ci/init/facts';
import { finding, syncIssue, type ScheduledResult } from '../../features/automation/ci/issues';
import { addSummary, pullRequestNumber, setOutputs } from '../../features/automation/ci/job';
import { runScheduledChecks } from '../ci/scheduledChecks';
import { foreignDestinations, takePatchFiles } from '../../features/automation/ci/proposed';
import { moveProposedRelease } from '../../features/automation/ci/proposedRelease';
import { rollInputs } from '../ci/rollInputs';
import { Blocked, CommandError, ExitCode } from '../../run/exit';
import { jobAddress } from '../../run/actor';
import { tryReadLease } from '../../rollout/common/lease';
import { openStack, type Project } from '../../engine/project/project';
import { hasOwnPins } from '../../stack/pins';
import { checkStackText } from '../../stack/stackDocument';
import { checkStackFile, encryptedFilesOf, readStackFile, requireValid } from '../../stack/stackFile';
import { saveStackText, withStackFileLock } from '../../stack/stackFileLock';
import { markdownText } from '../../show/markdown';
import { abortCommand } from './abort';
import { projectFrom, type CommonOptions, type RunOptions } from './options';
import { rollCommand } from './roll';

export interface CiInitOptions extends CommonOptions {
  overwrite?: boolean;
  /** Default: as in the last run. */
  public?: boolean;
}

/** `prox-ops ci init`: writes the workflows and a Renovate preset into the repository, and shows what to set up. */
export async function ciInitCommand(options: CiInitOptions): Promise<void> {
  const project = projectFrom(options);
  const isPublic = options.public ?? wasPublic(await readRepository(project));
  const facts = await (isPublic ? readPublicFacts(project) : readCiFacts(project));
  const files = writeFiles(facts, options.overwrite === true);
  const next = instructions(facts, project);
  const text = [
    `For the stack ${facts.stack}, in ${facts.root}:`,
    ...Object.entries(files).map(([path, change]) => `  ${change.padEnd(9)} ${path}`),
    '\nNext:',
    ...next.map((step, index) => `${index + 1}. ${step.replaceAll(/\n(?=.)/g, '\n   ')}`),
  ];
  sayResult(options, { root: facts.root, files, next }, text.join('\n'));
}

/** `prox-ops ci guard ENVIRONMENT`: fails if a fork or a branch could reach the runner or the secrets of this job. */
export async function ciGuardCommand(environment: string): Promise<void> {
  const trustsBranches = process.env[TRUST_BRANCHES] === 'true';
  await requireSafeSettings(repositoryFrom(), { ref: process.env.GITHUB_REF ?? '', environment, trustsBranches });
  const secrets = trustsBranches
    ? `Every branch can read the secrets (${TRUST_BRANCHES})`
    : `Only its default branch may use the environment ${environment}`;
  say(`The repository is private. ${secrets}.`);
}

/** `prox-ops ci release COMMIT`: moves a release that this branch wrote into the active slot to the other slot. */
export async function ciReleaseCommand(target: string, options: CommonOptions): Promise<void> {
  const project = projectFrom(options);
  const base = (await git(project.directory, 'merge-base', 'HEAD', requireCommit(target))).trim();
  const before = requireValid(checkStackText(await stackFileAt(project, base)), `${project.stackFile} of ${base}`);
  const moved = await moveProposedRelease(project.stackFile, before.releases);
  const { data, others } = await changedInputs(project, base);
  setOutputs({
    moved: `${moved !== undefined}`,
    'changes-plan': `${data.length + others.length > 0}`,
    'not-planned': others.length > 0 ? notPlanned(others) : '',
  });
  const text = moved
    ? `Slot ${moved.slot} is now active, with Talos ${moved.talos} and Kubernetes ${moved.kubernetes}.`
    : 'The active slot was not edited.';
  sayResult(options, { moved: moved ?? null }, text);
}

function notPlanned(files: string[]): string {
  return markdownText(
    `The plan does not show what the changes of ${named(files)} do, because it runs the program of the default branch. Review them, and then run on this branch: ${proxOps('plan')}`,
  );
}

/** `prox-ops ci comment NAME FILE`: creates or updates a pull request comment from a file. */
export async function ciCommentCommand(name: string, file: string): Promise<void> {
  const text = await textOf(file);
  const change = await upsertComment(repositoryFrom(), pullRequestNumber(), name, text);
  say(`The comment ${commentMarker(name)} ${change === 'unchanged' ? 'is' : 'was'} ${change}.`);
}

/** `prox-ops ci checks FILE`: runs the scheduled checks and writes their results for `prox-ops ci issues`. */
export async function ciChecksCommand(file: string, options: CommonOptions): Promise<void> {
  const findings = await runScheduledChecks(await openStack(projectFrom(options)));
  replaceFile(file, `${JSON.stringify(findings, null, 2)}\n`);
  for (const { ok, title, text } of findings) addSummary(`### ${ok ? '✅' : '❌'} ${markdownText(title)}\n\n${text}`);
  for (const { ok, id } of findings) say(`${ok ? '✓' : '✗'} ${id}`);
}

export interface IssuesOptions {
  /** `NAME=RESULT` of jobs, with the results of GitHub: success, failure, cancelled, skipped. */
  job?: string[];
}

/** `prox-ops ci issues [FILE]`: opens an issue for each failed check and closes the others. */
export async function ciIssuesCommand(file: string | undefined, options: IssuesOptions): Promise<void> {
  const jobs = (options.job ?? []).flatMap(jobFinding);
  const findings = [...(file === undefined ? [] : await findingsIn(file)), ...jobs];
  const repository = repositoryFrom();
  for (const check of findings) {
    const change = await syncIssue(repository, check, jobAddress(process.env));
    say(`${check.ok ? '✓' : '✗'} ${check.id}: issue ${change === 'none' ? 'not needed' : change}`);
  }
}

/** `prox-ops ci decide`: sets job outputs that show whether a merged change starts a rollout. */
export async function ciDecideCommand(before: string, options: CommonOptions): Promise<void> {
  const project = projectFrom(options);
  const after = await readStackFile(project.stackFile);
  const encrypted = async (file: string): Promise<string> =>
    (await Promise.all(encryptedFilesOf(file).map((patch) => textOf(join(dirname(file), patch))))).join('\0');
  const { roll, why, difference, major } = await withProjectAt(project, before, async (file) => {
    const old = requireValid(await checkStackFile(file), `${project.stackFile} of ${before}`);
    return decideOnMerge(old, after, (await encrypted(file)) !== (await encrypted(project.stackFile)));
  });
  setOutputs({ roll: `${roll}`, major: `${major}`, difference, why });
  const text = roll ? `A rollout starts: ${why}` : `No rollout starts: ${why}`;
  addSummary(`### ${markdownText(text)}\n\n${major ? 'This is another major release: a person must approve it.' : ''}`);
  sayResult(options, { roll, major, difference, why }, `${text}.${major ? ' It needs approval.' : ''}`);
}

/** `prox-ops ci take DIRECTORY`: copies the stack file, its patches and policies, and versions.yaml of a pull request here, to plan them. */
export async function ciTakeCommand(directory: string, options: CommonOptions): Promise<void> {
  const project = projectFrom(options);
  const name = `Pulumi.${project.stackName}.yaml`;
  const proposed = join(directory, name);
  const [ours, theirs] = [await readChecked(project.stackFile), await readChecked(proposed)];
  const problems = foreignDestinations(ours, theirs);
  if (problems.length > 0)
    throw new Blocked(
      `${proposed} was not planned, because its changes could send credentials elsewhere:\n` +
        `${problems.map((line) => `  ${line}`).join('\n')}\nA maintainer can plan it: ${proxOps('plan')}`,
    );
  const encrypted = encryptedFilesOf(project.stackFile);
  const text = await takePatchFiles(await textOf(proposed), directory, project.directory, encrypted);
  await withStackFileLock(project.stackFile, () => saveStackText(project.stackFile, text));
  const [policies, taken] = [join(directory, policyFileOf(project)), join(project.directory, policyFileOf(project))];
  // A link could lead to a secret, which an error would then quote.
  if (existsSync(policies)) replaceFile(taken, readPatchFile(directory, policyFileOf(project), 'a policy file'));
  else await rm(taken, { force: true });
  const hasPins = hasOwnPins(project.directory);
  if (hasPins) replaceFile(join(project.directory, PINS_FILE), await textOf(join(directory, PINS_FILE)));
  say(`Copied ${name}${hasPins ? ` and ${PINS_FILE}` : ''} from ${directory}.`);
}

/**
 * `prox-ops ci roll`: starts a rollout with the inputs of the job. It stops before the node that its own runner is on.
 * If another job continues (ROLL_CAN_HAND_OVER), it sets the output `handed-over` for that job and succeeds.
 */
export async function ciRollCommand(options: RunOptions): Promise<ExitCode> {
  const asked = { ...options, ...rollInputs() };
  const unattended = async (project: Project): Promise<ExitCode | undefined> => {
    const { windows } = (await readStackFile(project.stackFile)).rollout;
    if (windows.length > 0) return rollCommand({ reason: 'maintenance window', ...asked });
    const skipped = await (await UnattendedRun.read(project)).skipIfBehind(await PlannedFiles.read(project), options);
    return skipped ?? rollIfDue(project, (reason) => rollCommand({ reason, ...asked }));
  };
  const exitCode = await (asked.unattended === true ? withAlarm(options, projectFrom, unattended) : rollCommand(asked));
  if (exitCode === undefined) {
    const text =
      'No rollout is due: no node needs another release. To apply other changes, run this workflow manually.';
    addSummary(text);
    if (options.json === true) process.stdout.write(`${JSON.stringify({ due: false })}\n`);
    else say(text);
  }
  const handedOver = exitCode === ExitCode.handedOver && process.env.ROLL_CAN_HAND_OVER === 'true';
  setOutputs({ 'handed-over': `${handedOver}` });
  return handedOver || exitCode === undefined ? ExitCode.ok : exitCode;
}

/** `prox-ops ci stopped`: after a cancelled job, restores a drained node and shows how to continue. */
export async function ciStoppedCommand(options: RunOptions): Promise<ExitCode> {
  const stack = await openStack(projectFrom(options));
  const exitCode = await abortCommand(undefined, options).catch((error: unknown) => {
    if (!(error instanceof CommandError)) throw error;
    say(error.message);
    return error.exitCode;
  });
  const out = (await tryReadLease(stack))?.inProgress ?? [];
  const nodes = out.map(({ node, step }) => `${node} (last step: ${step})`);
  const state =
    exitCode === ExitCode.ok && out.length === 0
      ? 'Stopped cleanly. No node is out of service.'
      : `Stopped${nodes.length > 0 ? ` with ${named(nodes)} out of service` : ''}. The next run first finishes what this one has begun.`;
  const text = `${state} To continue, run this workflow again, or: ${proxOps('roll')}`;
  addSummary(`### ${markdownText(text)}`);
  say(text);
  return exitCode;
}

async function textOf(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8');
  } catch (error) {
    throw new CommandError(`${file} cannot be read (${(error as NodeJS.ErrnoException).code}).`);
  }
}

async function findingsIn(file: string): Promise<ScheduledResult[]> {
  const text = await textOf(file);
  let raw: unknown;
  try {
    raw = JSON.parse(text);
  } catch (error) {
    throw new CommandError(`${file} is not JSON: ${(error as Error).message}.`);
  }
  const { success, data, error } = z.array(finding).safeParse(raw);
  if (success) return data;
  const lines = error.issues.map(({ path, message }) => `  ${path.join('.')}: ${message}`);
  throw new CommandError(`${file} was not written by \`prox-ops ci checks\`:\n${lines.join('\n')}`);
}

/** Skipped and cancelled jobs are ignored: they have no result. */
function jobFinding(text: string): ScheduledResult[] {
  const [, id = '', result = ''] = /^([a-z-]+)=(success|failure|cancelled|skipped)$/.exec(text) ?? [];
  if (id === '')
    throw new CommandError(
      `--job: expected NAME=RESULT, where RESULT is success, failure, cancelled or skipped, found ${text}.`,
    );
  if (result !== 'success' && result !== 'failure') return [];
  return [{ id, title: `Job ${id} fails`, ok: result === 'success', text: `The last result of ${id} was ${result}.` }];
}

async function readChecked(file: string) {
  const checked = await checkStackFile(file);
  return { config: requireValid(checked, file), top: contentOf(checked.document) as Record<string, unknown> };
}
