import { basename } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import { z } from 'zod';
import { limited } from '@prox-ops/operations/clients/answerSize';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { MIB } from '@prox-ops/operations/runtime/sizes';
import { projectName, requireBackend } from '../project/backend';
import type { CliPlace } from '../pulumi/engineCommand';
import { type BackendFiles, filesAt } from '../locks/files';
import { stateLocation } from '../locks/location';
import type { Project } from '../project/project';

const shape = z.object({
  kind: z.literal('update'),
  /** Seconds since 1970. */
  startTime: z.number(),
  message: z.string(),
  environment: z.record(z.string(), z.string()).nullish(),
  /** As in the stack file, with encrypted secrets. */
  config: z.unknown(),
});

export type PastUpdate = z.infer<typeof shape> & {
  /** A later update has a greater one. */
  id: string;
  /** prox-ops has not started it. */
  isDirect: boolean;
  /** Keys with a secret, whose values `config` lacks. */
  hidden?: string[];
};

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
  if (!history) return (await fromCli(project)).filter(({ id }) => id > after);
  const { files } = history;
  const all = await files.list(history.path);
  const paths = all.filter((path) => /\.history\.json(\.gz|\.zst)?$/.test(path) && basename(path) > after).sort();
  const updates = paths.slice(-UPDATES_READ).map(async (path): Promise<PastUpdate[]> => {
    const text = await textOf(files, path);
    const update = orUndefined(() => shape.parse(JSON.parse(text ?? '')));
    return update ? [{ ...update, id: basename(path), isDirect: isDirect(update) }] : [];
  });
  return (await Promise.all(updates)).flat();
}

/** An update has the settings of the stack file, which may have 1 MiB. A larger one counts as damaged. */
const UNPACKED = { maxOutputLength: 16 * MIB };

/** Pulumi compresses its files if it is asked to. */
async function textOf(files: BackendFiles, path: string): Promise<string | undefined> {
  if (path.endsWith('.json')) return files.read(path);
  const bytes = await buffer(limited(Readable.from(files.readStream(path))));
  return orUndefined(() => (path.endsWith('.gz') ? gunzipSync : zstdDecompressSync)(bytes, UNPACKED).toString());
}

/** Without a message, Pulumi takes the title of the last commit. */
function isDirect({ environment, message }: Pick<PastUpdate, 'environment' | 'message'>): boolean {
  return environment?.['exec.kind'] === 'cli' || !message.startsWith('prox-ops');
}

/** As `pulumi stack history` prints it. */
interface Printed extends Pick<PastUpdate, 'environment' | 'message'> {
  version: number;
  kind: string;
  startTime: string;
  result?: string;
  config?: Record<string, { value?: string; objectValue?: unknown; secret: boolean }>;
}

/** The newest first. */
export async function updatesFromCli(place: CliPlace, stackName: string, count: number): Promise<Printed[]> {
  const { callPulumi } = await import('../pulumi/engineCommand.js');
  const args = ['stack', 'history', '--json', '--page-size', String(count), '--stack', stackName];
  return (JSON.parse(await callPulumi(place, args)) as Printed[] | null) ?? [];
}

async function fromCli({ directory, stackName }: Project): Promise<PastUpdate[]> {
  const printed = await updatesFromCli({ directory }, stackName, UPDATES_READ);
  const updates = printed.filter(({ kind }) => kind === 'update').reverse();
  return updates.map(({ startTime, message, environment, config = {} }) => {
    const entries = Object.entries(config);
    return {
      kind: 'update',
      id: startTime,
      startTime: Date.parse(startTime) / 1000,
      message,
      environment,
      isDirect: isDirect({ environment, message }),
      config: Object.fromEntries(entries.map(([key, { value, objectValue }]) => [key, objectValue ?? value])),
      hidden: entries.flatMap(([key, { secret }]) => (secret ? key : [])),
    };
  });
}
