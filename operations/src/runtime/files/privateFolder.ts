import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { orUndefined } from '../errors.js';

/** The folder in a project for logs and other files that may be lost. Git ignores it. */
export const OWN_FOLDER = '.prox-ops';

/** The committed file by which a project finds its private folder. */
export const ID_FILE = 'prox-ops-id.json';

export interface ProjectId {
  /** The name of the private folder. */
  id: string;
  /** Where the owner wants it instead of XDG_STATE_HOME. */
  place?: string | undefined;
  /** The stacks whose state is in that folder. No other backend is used instead. */
  states: string[];
}

/** Undefined for a project without the file. @throws Error if the file is damaged. */
export function readProjectId(project: string): ProjectId | undefined {
  const file = join(project, ID_FILE);
  if (!existsSync(file)) return undefined;
  const text = readFileSync(file, 'utf8').trim();
  const { id, place, states = [] } = orUndefined(() => JSON.parse(text) as Partial<ProjectId>) ?? {};
  const hasStates = Array.isArray(states) && states.every((name) => typeof name === 'string');
  if (typeof id === 'string' && /^\w[\w.-]*$/.test(id) && hasStates && typeof (place ?? '') === 'string')
    return { id, place, states };
  throw new Error(`The state cannot be found, because ${file} is damaged. ${idFileRemedy(project)}`);
}

/** How to get the id file back. It may never have been committed. */
export function idFileRemedy(project: string): string {
  const projects = folderBelow(stateHome(), '');
  const namesIn = (folder: string): string[] => orUndefined(() => readdirSync(folder)) ?? [];
  const ofProject = namesIn(projects).flatMap((id) => {
    const stacks = join(projects, id, 'stacks');
    const isOurs = (stack: string): boolean =>
      orUndefined(() =>
        readFileSync(join(stacks, stack, 'project'), 'utf8').startsWith(`${realpathSync(project)}\n`),
      ) === true;
    const states = namesIn(stacks).filter((stack) => existsSync(join(stacks, stack, 'state')));
    return namesIn(stacks).some(isOurs) ? [JSON.stringify({ id, states })] : [];
  });
  return ofProject.length === 1
    ? `Get that file from Git, or write this into it: ${ofProject[0]}`
    : `Get that file from Git, or write this into it, with the name of the project's folder in ${projects}: {"id":"NAME","states":["STACK"]}`;
}

/** Home may vanish with a container, a pod or a CI job, so only XDG_STATE_HOME counts there. */
export function lastingStateHome(): string | undefined {
  const { XDG_STATE_HOME: chosen = '', container, CI, KUBERNETES_SERVICE_HOST: pod } = process.env;
  const mayVanish = container || CI || pod || ['/.dockerenv', '/run/.containerenv'].some((file) => existsSync(file));
  return mayVanish && !isAbsolute(chosen) ? undefined : stateHome();
}

function stateHome(): string {
  const { XDG_STATE_HOME: chosen = '' } = process.env;
  return isAbsolute(chosen) ? chosen : join(homedir(), '.local', 'state');
}

export function folderBelow(place: string, id: string): string {
  return join(place, 'prox-ops', 'projects', id);
}

/** Where this machine has the folder of that id, or would have it. */
export function folderOfId({ id, place }: ProjectId): string {
  const chosen = place === undefined ? undefined : folderBelow(place, id);
  return chosen !== undefined && existsSync(chosen) ? chosen : folderBelow(stateHome(), id);
}

/**
 * The folder with a project's states, passphrases, tokens and etcd snapshots. It may not exist. It is in the project until
 * `init --move-state` has moved it, and for a job that brings its credentials and has no home that lasts.
 */
export function privateFolder(project: string): string {
  const inProject = join(project, OWN_FOLDER);
  // A colleague gets the id through Git, and still has the files here.
  const found = existsSync(join(inProject, 'stacks')) ? undefined : readProjectId(project);
  const outside = found && folderOfId(found);
  return outside !== undefined && (existsSync(outside) || lastingStateHome() !== undefined) ? outside : inProject;
}

/** The state has this default of rollout.snapshotDirectory in the inputs of every step, on whichever machine it is. */
const DEFAULT_SNAPSHOTS = `${OWN_FOLDER}/snapshots`;

/** The folder that rollout.snapshotDirectory means on this machine. */
export function snapshotFolder(project: string, setting: string = DEFAULT_SNAPSHOTS): string {
  return setting === DEFAULT_SNAPSHOTS ? resolve(privateFolder(project), 'snapshots') : resolve(project, setting);
}

/** The nearest directory with a Pulumi.yaml, from an absolute path upward. */
export function enclosingProject(directory: string): string | undefined {
  if (existsSync(join(directory, 'Pulumi.yaml'))) return directory;
  return dirname(directory) === directory ? undefined : enclosingProject(dirname(directory));
}
