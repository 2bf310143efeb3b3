import { StackNotFoundError } from '@pulumi/pulumi/automation/errors';
import { onError } from '@prox-ops/operations/runtime/errors';
import { ExitCode } from '../../run/exit';
import { callPulumi, whileTagsAreWritten } from '../engineCommand';
import type { Project } from '../project';
import { unreadableState } from '../unreadableState';
import { noteIn, type StackTags, writeNote } from './tags';

type Place = Pick<Project, 'directory' | 'stackName'>;

/** Reads that begin together share one start of the CLI. */
const reading = new Map<string, Promise<Record<string, string>>>();

export async function readFromTags(project: Place, name: string): Promise<string | undefined> {
  const key = `${project.directory} ${project.stackName}`;
  const all = reading.get(key) ?? tagsOf(project).all();
  reading.set(key, all);
  return noteIn(await all.finally(() => reading.delete(key)), name);
}

export function writeToTags(project: Place, name: string, text: string): Promise<void> {
  return whileTagsAreWritten(async () => {
    await writeNote(tagsOf(project), name, text);
    reading.clear();
  });
}

function tagsOf({ directory, stackName }: Place): StackTags {
  const call = (...args: string[]): Promise<string> =>
    callPulumi({ directory }, ['stack', 'tag', ...args, '--stack', stackName]);
  const explained = (error: unknown): never => {
    throw unreadableState(stackName, error, ExitCode.blocked);
  };
  return {
    all: () =>
      call('ls', '--json')
        .then((text) => (JSON.parse(text) as Record<string, string> | null) ?? {})
        .catch(onError([StackNotFoundError], () => ({})))
        .catch(explained),
    set: async (name, value) => void (await call('set', name, value).catch(explained)),
  };
}
