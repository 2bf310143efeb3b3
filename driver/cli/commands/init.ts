import { relative } from 'node:path';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { say } from '../../../tools/print';
import { shownBackend } from '../../engine/project/backend';
import { requireOwnership, takeOver } from '../../engine/project/copies';
import { findDirectory, openStack, type Project, projectIn } from '../../engine/project/project';
import type { Dialog } from '../../features/init/dialog';
import { programStep, addCiliumValues, projectDirectory, scaffold } from '../../features/init/scaffold';
import { type Answers, proposeStackFile } from '../../features/init/init';
import { keychainStep } from '../../features/init/keychain';
import { moveState } from '../../features/init/moveState';
import { choosePlace, privateFolderText } from '../../features/init/privateFolder';
import { backendFor, hasSettings, refuseUsedState, saveStack } from '../../features/init/save';
import { Blocked, ExitCode } from '../../run/exit';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { setSecret } from '../../engine/access/stackSecrets';
import { stackSummaryText } from '../../show/stackCheck';
import { answerTo, secretFrom } from '../ask';

export interface InitCommandOptions extends Omit<Answers, 'token'> {
  cwd?: string;
  stack?: string;
  tokenFile?: string;
  repositoryToken?: string;
  projectOnly?: boolean;
  moveState?: boolean;
  takeOver?: boolean;
  useLogin?: boolean;
  yes?: boolean;
}

/** `prox-ops init`: describes a new cluster in a stack file. Changes nothing in Proxmox. */
export async function initCommand(options: InitCommandOptions): Promise<ExitCode> {
  const { cwd, stack, tokenFile, repositoryToken, useLogin = false, yes = false } = options;
  const dialog = { ask: yes ? proposed : answerTo, report: say, interactive: !yes && process.stdin.isTTY };
  if (options.moveState) return moveStateOut(findDirectory(cwd ?? process.cwd()), dialog);
  if (options.takeOver) return takeOverStack(projectIn(findDirectory(cwd ?? process.cwd()), stack));
  const directory = projectDirectory(cwd ?? process.cwd());
  if (options.projectOnly) return onlyProject(directory);
  const project = projectIn(directory, stack ?? (process.env.PULUMI_STACK || 'home'));
  const { stackName, stackFile } = project;
  const inProject = (words: string): string =>
    proxOps(words, { stackFlags: cwd === undefined ? [] : [`--cwd ${shellWord(cwd)}`] });
  if (hasSettings(stackFile))
    throw new Blocked(
      `${stackFile} already exists.\nTo build its cluster: ${inProject(`up --stack ${stackName}`)}\n` +
        `To describe another cluster: ${inProject('init --stack NAME')}\nTo add a missing Pulumi.yaml: ${inProject('init --project-only')}`,
    );
  requireOwnership(project);
  await refuseUsedState(project);
  const place = await choosePlace(directory, dialog);
  const backend = backendFor(project, useLogin || (stack ?? process.env.PULUMI_STACK ?? '').includes('/'));
  const proxmox = options.proxmox ?? process.env.PROXMOX_VE_ENDPOINT;
  const token = tokenFile === undefined ? process.env.PROXMOX_VE_API_TOKEN : secretFrom(tokenFile, '--token-file');
  const key = repositoryToken === undefined ? undefined : secretFrom(repositoryToken, '--repository-token');
  const given = { ...options, ...(proxmox && { proxmox }), ...(token && { token }) };
  const proposal = await proposeStackFile(project, given, dialog);
  const written = [...scaffold(directory), ...(proposal.config.cilium ? addCiliumValues(directory) : [])];
  saveStack(project, proposal.text, proposal.token, backend, place);
  say(`\n${stackSummaryText(proposal.config)}`);
  say(`Wrote ${[relative(process.cwd(), stackFile), ...written].join(', ')}.`);
  say(privateFolderText(directory));
  if (backend !== undefined) say(`The state will be in ${shownBackend(backend)}.`);
  if (key !== undefined) await setSecret(await openStack(projectIn(directory, stackName), true), GITOPS_KEY, key);
  for (const step of [keychainStep(project, proposal.config.proxmox.certificate), programStep(directory)])
    if (step !== undefined) say(step);
  say(`Before you run Pulumi directly: eval "$(${inProject(`env --stack ${stackName}`)})"`);
  say(`Nothing was changed in Proxmox yet. Look at the file, then build the cluster: ${proxOps('up')}`);
  return ExitCode.ok;
}

async function moveStateOut(directory: string, dialog: Dialog): Promise<ExitCode> {
  await moveState(directory, dialog);
  say(privateFolderText(directory));
  say(
    'A backup of the project no longer has the state or the keys of the cluster. Add that folder to your backups, and ' +
      `keep an archive on another machine: ${proxOps('backup FILE')}`,
  );
  return ExitCode.ok;
}

function takeOverStack(project: Project): ExitCode {
  const { directory, stackName } = project;
  if (!takeOver(project))
    throw new Blocked(`There is nothing to take over, because this machine has no saved access to stack ${stackName}.`);
  say(`${directory} now owns the cluster of stack ${stackName}, and its copies cannot change it.`);
  say(`To see what the files of this folder would change: ${proxOps('plan')}`);
  return ExitCode.ok;
}

function onlyProject(directory: string): ExitCode {
  const written = scaffold(directory);
  say(written.length > 0 ? `Wrote ${written.join(', ')}.` : `${directory} is already a project.`);
  say(programStep(directory) ?? '');
  return ExitCode.ok;
}

/** With --yes, every question has the answer that is proposed, as without a terminal. */
const proposed: typeof answerTo = (_question, { default: answer } = {}) => Promise.resolve(answer);

const GITOPS_KEY = 'prox-ops:gitopsKey';
