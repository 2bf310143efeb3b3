import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { parse } from 'yaml';
import { z } from 'zod';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { requireBackend } from './backend';
import { filesAt } from './locks/files';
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
const MOST = 20;

/** The stack's last updates after the one with this id, the oldest first. Pulumi also records those that fail. */
export async function updatesAfter({ directory, stackName }: Project, after = ''): Promise<PastUpdate[]> {
  const location = stateLocation(requireBackend(directory).url, directory);
  if (!location) return [];
  const files = filesAt(location);
  const { name } = parse(await readFile(join(directory, 'Pulumi.yaml'), 'utf8')) as { name: string };
  const all = await files.list(`.pulumi/history/${name}/${stackName}`);
  const paths = all.filter((path) => path.endsWith('.history.json') && basename(path) > after).sort();
  const updates = paths.slice(-MOST).map(async (path): Promise<PastUpdate[]> => {
    const text = await files.read(path);
    const update = orUndefined(() => shape.parse(JSON.parse(text ?? '')));
    if (!update) return [];
    // Without a message, Pulumi takes the title of the last commit.
    const isDirect = update.environment?.['exec.kind'] === 'cli' || !update.message.startsWith('prox-ops');
    return [{ ...update, id: basename(path), isDirect }];
  });
  return (await Promise.all(updates)).flat();
}
