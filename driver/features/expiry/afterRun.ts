import { readFile } from 'node:fs/promises';
import { join, basename } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { snapshotFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { z } from 'zod';
import type { StackConfig } from '../../../config/schema';
import { filesAt, unlessMissing, type BackendFiles } from '../../engine/locks/files';
import type { Project } from '../../engine/project/project';
import { StackNote } from '../../engine/state/stackNote';
import { historyOf, UPDATES_READ } from '../../engine/state/updateHistory';
import { ExitCode, messageOf } from '../../run/exit';
import { type LoggedEvent, type RunLog, runsDirectory } from '../../run/runLog';
import { readStackFile } from '../../stack/stackFile';
import { OWN_FOLDER } from '../../../config/run/ownFolder';

interface Run {
  project: Project;
  runId: string;
  log: Pick<RunLog, 'events' | 'notice'>;
  isUnattended: boolean;
}

const KEPT_SNAPSHOTS = 10;
const KEPT_LOGS = 20;

/** The events of a run that has only looked. All other logs stay: they show who changed what, and `orphans` needs them. */
const WITHOUT_CHANGE: LoggedEvent['type'][] = ['run.opened', 'run.planned', 'preflight', 'notice', 'run.finished'];

const EVENT_LOG = /^\.jsonl$/;
/** See `RunLog.attach`. */
const NODE_LOG = /^\.[\w.-]+\.log$/;

const noteShape = z.array(z.string());

/** Notes what a run has stored, and deletes what earlier ones have stored long ago. Call it last. Never throws. */
export async function expireOldFiles({ project, runId, log, isUnattended }: Run, now = Date.now()): Promise<void> {
  const { events } = log;
  const began = Date.parse(events[0]?.at ?? '');
  // While runs fail, a recovery may need a copy from before the first of them.
  const mayDelete = events.findLast((event) => event.type === 'run.finished')?.exitCode === ExitCode.ok;
  const hasLooked = events.every(({ type }) => WITHOUT_CHANGE.includes(type));
  const ofLog: CleanUp = { isOwn: ({ name }) => isUnattended && hasLooked && name === runId, now, mayDelete: true };
  const tried = (what: string, act: () => Promise<void>): Promise<void> =>
    act().catch((error: unknown) => log.notice('clean-up', `Old ${what} were not deleted: ${messageOf(error)}`));
  await tried('event logs', () => expireNoted(ofRuns(project, EVENT_LOG), localNote(project, 'logs'), ofLog));
  // Such a run has stored nothing else, and may have failed because the bucket does not answer.
  if (hasLooked && !mayDelete) return;
  const ofNodeLogs: CleanUp = { isOwn: ({ name }) => name === runId, now, mayDelete };
  await tried('logs of nodes', () =>
    expireNoted(ofRuns(project, NODE_LOG), localNote(project, 'node-logs'), ofNodeLogs),
  );
  await tried('etcd snapshots', async () => {
    const config = await readStackFile(project.stackFile);
    // The folder may also have the snapshots of a person, and those of another cluster.
    const nodes = events.flatMap((event) => (event.type === 'run.started' ? event.nodes : []));
    const isOwn = ({ name, at }: FileGroup): boolean =>
      at >= began && nodes.some((node) => name.startsWith(`etcd-${config.cluster.name}-${node.name}-`));
    await expireNoted(snapshots(project, config), localNote(project, 'snapshots'), { isOwn, now, mayDelete });
  });
  await tried('copies of the state', async () => {
    const history = historyOf(project);
    if (!history) return;
    const folder = { ...history, groupOf: (file: string) => updateOf(project.stackName, file), keep: UPDATES_READ };
    const note = new StackNote(project, 'expiring-history', noteShape);
    await expireNoted(folder, note, { isOwn: ({ at }) => at >= began, now, mayDelete });
  });
}

type Note = Pick<StackNote<string[]>, 'read' | 'write'>;

/** Milliseconds for which every file stays. */
const KEPT_FOR = 30 * 86_400_000;

/** Files that belong together. */
interface FileGroup {
  name: string;
  /** When they were written, in milliseconds. */
  at: number;
}

/** A folder to which runs keep adding files. */
interface GrowingFolder {
  files: Pick<BackendFiles, 'list' | 'remove'>;
  path: string;
  /** What a file belongs to, by its name. Undefined for one that must never be deleted. */
  groupOf: (file: string) => FileGroup | undefined;
  /** So many of the newest stay, however old they are. */
  keep: number;
}

/** The clean-up at the end of one run. */
interface CleanUp {
  /** Whether this run has stored it, and it may expire. */
  isOwn: (group: FileGroup) => boolean;
  now: number;
  mayDelete: boolean;
}

/**
 * Deletes old files, but only those that a run has noted as its own. So what an earlier release, a direct `pulumi up` or a
 * person has stored stays.
 */
async function expireNoted(folder: GrowingFolder, note: Note, cleanUp: CleanUp): Promise<void> {
  const { isOwn, now, mayDelete } = cleanUp;
  const before = (await note.read()) ?? [];
  const known = new Set(before);
  const own = (await folder.files.list(folder.path)).flatMap((path) => {
    const group = folder.groupOf(basename(path));
    return group && (known.has(group.name) || isOwn(group)) ? [{ path, ...group }] : [];
  });
  const names = [...new Set(own.sort((left, right) => left.at - right.at).map(({ name }) => name))];
  const newest = new Set(names.slice(-folder.keep));
  const due = own.filter(({ name, at }) => mayDelete && at < now - KEPT_FOR && !newest.has(name));
  for (const { path } of due) await folder.files.remove(path);
  const gone = new Set(due.map(({ name }) => name));
  const after = names.filter((name) => !gone.has(name));
  // In a bucket with versions, each write stays.
  if (!isDeepStrictEqual(after, before)) await note.write(after);
}

/** For files of this machine. */
function localNote({ directory, stackName }: Project, what: string): Note {
  const file = join(directory, OWN_FOLDER, `expiring-${what}-${stackName}.json`);
  return {
    read: async () => {
      const text = await readFile(file, 'utf8').catch(unlessMissing<string>);
      return orUndefined(() => noteShape.parse(JSON.parse(text ?? '')));
    },
    write: (value) => Promise.resolve(replaceFile(file, JSON.stringify(value), { mode: 0o600 })),
  };
}

/**
 * Pulumi writes `STACK-NANOSECONDS.history.json` and `.checkpoint.json`, compressed if asked to, and in a folder `.attrs` for
 * each. Any other name is from a person who wants to keep the file.
 */
function updateOf(stackName: string, file: string): FileGroup | undefined {
  const pattern = /^((.+)-(\d{13})\d{6})\.(history|checkpoint)\.json(\.gz|\.zst)?(\.attrs)?$/;
  const [, name, stack, milliseconds] = pattern.exec(file) ?? [];
  return name === undefined || stack !== stackName ? undefined : { name, at: Number(milliseconds) };
}

/** The snapshot for a next VM has no time in its name. */
function snapshots({ directory }: Project, { rollout }: StackConfig): GrowingFolder {
  const groupOf = (name: string): FileGroup | undefined => {
    const found = /-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d)-(\d{3}Z)\.db$/.exec(name);
    return found ? { name, at: Date.parse(`${found[1]}:${found[2]}:${found[3]}.${found[4]}`) } : undefined;
  };
  const files = filesAt({ kind: 'file', directory: snapshotFolder(directory, rollout.snapshotDirectory) });
  return { files, path: '', groupOf, keep: KEPT_SNAPSHOTS };
}

/** @param ending of the files, after the id of their run. */
function ofRuns({ directory }: Project, ending: RegExp): GrowingFolder {
  const groupOf = (file: string): FileGroup | undefined => {
    const [, name, ...time] = /^((\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d)-\w+)\./.exec(file) ?? [];
    const [year, month, dayAndHour, minute, second] = time;
    return name === undefined || !ending.test(file.slice(name.length))
      ? undefined
      : { name, at: Date.parse(`${year}-${month}-${dayAndHour}:${minute}:${second}Z`) };
  };
  return { files: filesAt({ kind: 'file', directory: runsDirectory(directory) }), path: '', groupOf, keep: KEPT_LOGS };
}
