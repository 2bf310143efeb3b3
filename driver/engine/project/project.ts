import { messageOf } from '@prox-ops/operations/runtime/errors';
import { named } from '@prox-ops/operations/runtime/words';
import { existsSync } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import {
  enclosingProject,
  ID_FILE,
  idFileRemedy,
  readProjectId,
} from '@prox-ops/operations/runtime/files/privateFolder';
import { withSecretFile } from '@prox-ops/operations/clients/secretFile';
import type { ConfigMap, LocalWorkspace, Stack } from '@pulumi/pulumi/automation';
import { CommandError, ExitCode } from '../../run/exit';
import { keepingLayout } from '../../stack/keepLayout';
import { stackFilesIn } from '../../stack/stackText';
import { projectBackend, requireBackend } from './backend';
import { missingFolder, missingFolderError, missingStates } from './missingFolder';
import { stateWithoutCli, type ReadableStack } from '../state/directRead';
import { unlessMissing } from '../locks/files';
import { refuseRenamedStack } from './renamedStack';
import { savedAccess, savedStacks, trustStackCertificate, useSavedAccess } from '../access/savedAccess';
import { shortStackName, useOrganization } from './stackName';
import { NoState, unreadableState } from '../state/unreadableState';
import { forgetKeptFile, keptFile } from '../../../config/reading/keptFiles';
import { repairLocalState } from '../state/localState';
import { refuseLostFiles } from './lostFiles';

export { enclosingProject };

/** A project and one of its stacks. */
export interface Project {
  directory: string;
  stackName: string;
  stackFile: string;
  /** A part of the private folder that this machine lacks. The stack may exist on another backend, but is not created there. */
  missingFolder?: string;
}

/** Searches upward for the project. @throws CommandError when there is no project, no stack name or no stack file. */
export function findProject(from: string, stackName: string | undefined): Project {
  const project = locateProject(from, stackName, process.env);
  trustStackCertificate(project);
  return project;
}

/** The same for a process that does not reach Proxmox. @param environment gets the variables of the stack. */
export function locateProject(from: string, stackName: string | undefined, environment: NodeJS.ProcessEnv): Project {
  const project = projectIn(findDirectory(from), stackName, environment);
  refuseRenamedStack(project.directory, project.stackName, environment);
  if (!existsSync(project.stackFile))
    throw new CommandError(
      `No stack file: stack '${project.stackName}' needs ${project.stackFile}, which does not exist. ` +
        'To create one: npx prox-ops init',
    );
  return withMissingFolder(project, environment);
}

/** Commands that need no state work without the private folder. The others must not find an empty state elsewhere. */
function withMissingFolder(project: Project, environment: NodeJS.ProcessEnv): Project {
  const { directory, stackName } = project;
  const state = missingStates(directory).find((one) => one.stackName === stackName)?.state;
  const isChosen = Boolean(environment.PULUMI_BACKEND_URL) || projectBackend(directory) !== undefined;
  if (!isChosen && readProjectId(directory)?.states.includes(stackName))
    environment.PULUMI_BACKEND_URL = pathToFileURL(state ?? savedAccess(directory, stackName).state).href;
  const folder = state ?? (isChosen ? undefined : missingFolder(directory));
  return folder === undefined ? project : { ...project, missingFolder: folder };
}

/** Like `findProject`, for a directory that may have neither a Pulumi.yaml nor the stack file yet. */
export function projectIn(directory: string, stackName: string | undefined, environment = process.env): Project {
  const saved = knownStacks(directory);
  const name = [stackName, environment.PULUMI_STACK, saved.length === 1 ? saved[0] : undefined].find(Boolean);
  if (name === undefined)
    throw new CommandError(
      saved.length > 1
        ? `Several stacks: ${saved.join(', ')}. Choose one with --stack.`
        : `No stack name. Pass --stack NAME or set PULUMI_STACK. ${withoutAccess(directory)}`,
    );
  const short = shortStackName(name);
  useSavedAccess(directory, short, environment);
  useOrganization(name, directory, environment);
  return { directory, stackName: short, stackFile: join(directory, `Pulumi.${short}.yaml`) };
}

/** The private folder may be missing, or also have the stacks of a copy of the project. */
function knownStacks(directory: string): string[] {
  const saved = savedStacks(directory);
  const known = saved.length > 0 ? saved : (readProjectId(directory)?.states ?? []);
  const withFile = known.filter((name) => existsSync(join(directory, `Pulumi.${name}.yaml`)));
  return withFile.length > 0 ? withFile : known;
}

/** Git has the stack file, but neither the state nor the access to it. */
function withoutAccess(directory: string): string {
  const files = stackFilesIn(directory);
  if (files.length === 0) return 'For a new cluster: npx prox-ops init';
  return (
    `This folder has ${named(files)}, but no saved access to a cluster.\n` +
    `If ${join(directory, ID_FILE)} was deleted, bring it back. ${idFileRemedy(directory)}\n` +
    'On another machine, get the access from a backup: npx prox-ops restore ARCHIVE\nFor a new cluster: npx prox-ops init'
  );
}

/** Searches upward for the project's directory. @throws CommandError when there is none. */
export function findDirectory(start: string): string {
  const from = resolve(start);
  const directory = enclosingProject(from);
  if (directory !== undefined) return directory;
  throw new CommandError(
    `No project: there is no Pulumi.yaml in ${from} or above it. Set the directory with --cwd. To make one: npx prox-ops init`,
  );
}

/**
 * Opens the stack. With `create`, creates it when it does not exist. Each call of the CLI takes half a second: a state that
 * can be read without it shows that the stack exists. Without `create`, the first read of the state finds a missing stack.
 */
export async function openStack(project: Project, create = false): Promise<Stack> {
  requireBackend(project.directory);
  await refuseLostFiles(project);
  repairLocalState(project.directory, project.stackName);
  // Another thread derives the key of the state while the Automation API is loaded.
  const reading = create ? stateWithoutCli(readableStack(project)) : undefined;
  const [workspace, state] = await Promise.all([workspaceOf(project), reading]);
  const { Stack } = await import('@pulumi/pulumi/automation/index.js');
  const isNew = create && state === undefined;
  // `pulumi stack select` would also change the stack that the user's own `pulumi` commands act on.
  workspace.selectStack = async (name) => void (isNew && (await askPulumi(workspace, ['stack', 'tag', 'ls'], name)));
  try {
    return await (isNew && project.missingFolder === undefined
      ? keepingLayout(project.stackFile, () => Stack.createOrSelect(project.stackName, workspace))
      : Stack.select(project.stackName, workspace));
  } catch (error) {
    // The stack file is broken, not the state. Reading it throws an error that names the file and the line.
    if (messageOf(error).includes('could not read stack configuration'))
      await (await import('../../stack/stackFile.js')).readStackFile(project.stackFile);
    const explained = unreadableState(project.stackName, error, ExitCode.blocked);
    throw explained instanceof NoState && project.missingFolder ? missingFolderError(project.missingFolder) : explained;
  } finally {
    // Pulumi has added the salt of its secrets.
    if (isNew) forgetKeptFile(project.stackFile);
  }
}

async function workspaceOf({ directory, stackFile }: Project): Promise<LocalWorkspace> {
  const pulumiCommand = await (await import('../pulumi/engineCommand.js')).engineCommand();
  const { LocalWorkspace } = await import('@pulumi/pulumi/automation/index.js');
  // The host of dynamic providers resolves modules from the update's working directory: it must be the project's.
  const workspace = await LocalWorkspace.create({ workDir: directory, pulumiCommand });
  // Pulumi rewrites a stack file that lacks the key of its secrets, also in a call that only reads it.
  workspace.getAllConfig = (name) =>
    withSecretFile(basename(stackFile), '{}', async (copy) => {
      await copyFile(keptFile(stackFile), copy).catch(unlessMissing);
      const args = ['config', '--show-secrets', '--json', '--config-file', copy];
      return JSON.parse(await askPulumi(workspace, args, name)) as ConfigMap;
    });
  return workspace;
}

async function askPulumi({ workDir, envVars }: LocalWorkspace, args: string[], stack: string): Promise<string> {
  const { callPulumi } = await import('../pulumi/engineCommand.js');
  return callPulumi({ directory: workDir, environment: envVars }, [...args, '--stack', stack]);
}

/** A stack for commands that only read. Pulumi is loaded and its CLI started only if the state needs them. */
export function readableStack(project: Project): ReadableStack {
  let opening: Promise<Stack> | undefined;
  const opened = () => (opening ??= openStack(project));
  return {
    name: project.stackName,
    workspace: { workDir: project.directory, envVars: {} },
    exportStack: async () => (await opened()).exportStack(),
    getAllConfig: async () => (await opened()).getAllConfig(),
  };
}
