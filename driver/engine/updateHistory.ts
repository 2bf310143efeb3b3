import { basename } from 'node:path';
import { z } from 'zod';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { projectName, requireBackend } from './backend';
import { type BackendFiles, filesAt } from './locks/files';
import { stateLocation } from './locks/location';
import type { Project } from './project';

const shape = z.object({
  kind: z.literal('update'),
  /** Seconds since 1970. */
  startTime: z.number(),
  message: z.string(),
  environment: z.record(z.string(), z.string()).nullish(),
  /** As in the stack file, with encrypted secrets. */
  config: z.unknown(),
});

/** `id`: a later update has a greater one. `isDirect`: prox-ops has not started it. */
export type PastUpdate = z.infer<typeof shape> & { id: string; isDirect: boolean };

/** Each is a request to the bucket. */
export const UPDATES_READ = 20;

/** The folder in which Pulumi keeps each update, with a copy of the state after it. Undefined for other backends. */
export function historyOf({ directory, stackName }: Project): History | undefined {
  const location = stateLocation(requireBackend(directory).url, directory);
  const name = projectName(directory);
  if (!location || name === undefined) return undefined;
  return { files: filesAt(location), path: `.pulumi/history/${name}/${stackName}` };
}

interface History {
  files: BackendFiles;
  path: string;
}

/** The stack's last updates after the one with this id, the oldest first. Pulumi also records those that fail. */
export async function updatesAfter(project: Project, after = ''): Promise<PastUpdate[]> {
  const history = historyOf(project);
  if (!history) return [];
  const { files } = history;
  const all = await files.list(history.path);
  const paths = all.filter((path) => path.endsWith('.history.json') && basename(path) > after).sort();
  const updates = paths.slice(-UPDATES_READ).map(async (path): Promise<PastUpdate[]> => {
    const text = await files.read(path);
    const update = orUndefined(() => shape.parse(JSON.parse(text ?? '')));
    if (!update) return [];
    // Without a message, Pulumi takes the title of the last commit.
    const isDirect = update.environment?.['exec.kind'] === 'cli' || !update.message.startsWith('prox-ops');
    return [{ ...update, id: basename(path), isDirect }];
  });
  return (await Promise.all(updates)).flat();
}
