import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { mapping } from '@prox-ops/operations/runtime/values';
import { userName } from '@prox-ops/operations/runtime/processes/processes';
import type { Stack } from '@pulumi/pulumi/automation';
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { StateFolder } from '../../../config/run/state/folder';
import { CommandError } from '../../run/exit';
import { filesAt, type BackendFiles } from './files';
import { stateLocation } from './location';

/** A lock of the Pulumi CLI: a file that a run writes when it starts and deletes when it ends. It never expires. */
export interface StackLock {
  /** Path of its file. */
  id: string;
  user: string;
  host: string;
  /** 0 for the update of a service. */
  pid: number;
  since: Date;
}

export type Locks = Pick<StackLocks, 'list' | 'remove'>;

/** Cached, because finding the backend starts the CLI. */
const stores = new WeakMap<Stack, Promise<StackLocks | undefined>>();

/** Undefined for a backend that is neither files nor S3. */
export function lockStore(stack: Stack): Promise<StackLocks | undefined> {
  const store = stores.get(stack) ?? openStore(stack);
  stores.set(stack, store);
  return store;
}

async function openStore(stack: Stack): Promise<StackLocks | undefined> {
  const { url } = await stack.workspace.whoAmI();
  const location = stateLocation(url ?? '', stack.workspace.workDir);
  if (!location) return undefined;
  const { name: project } = await stack.workspace.projectSettings();
  const stateFolder = location.kind === 'file' ? new StateFolder(location.directory, project, stack.name) : undefined;
  return new StackLocks(filesAt(location), `.pulumi/locks/organization/${project}/${stack.name}`, stateFolder);
}

/**
 * The locks of one stack. The CLI itself cannot list them, and only removes all at once. It respects ours like those of
 * another CLI.
 */
export class StackLocks {
  constructor(
    /** Of the whole backend. */
    readonly files: BackendFiles,
    /** The stack's locks. */
    private readonly folder: string,
    /** Undefined for a bucket. */
    readonly stateFolder?: StateFolder,
  ) {}

  async list(): Promise<StackLock[]> {
    const ids = (await this.files.list(this.folder)).filter((path) => path.endsWith('.json'));
    const locks = await Promise.all(ids.map(async (id) => parse(id, await this.files.read(id), this.files)));
    // Without those that were removed in the meantime.
    return locks.filter((lock) => lock !== undefined).sort((a, b) => a.since.getTime() - b.since.getTime());
  }

  /** Removes only this lock, not one that another run has taken since. */
  async remove({ id }: StackLock): Promise<void> {
    await this.files.remove(id);
  }

  /** Writes a lock for this process. List the locks afterwards: another run may have written one at the same time. */
  async add(): Promise<StackLock> {
    const id = `${this.folder}/${randomUUID()}.json`;
    const lock = { id, user: userName(), host: hostname(), pid: process.pid, since: new Date() };
    // The CLI's own format.
    const content = { pid: lock.pid, username: lock.user, hostname: lock.host, timestamp: lock.since.toISOString() };
    await this.files.write(id, JSON.stringify(content));
    return lock;
  }
}

function parse(id: string, text: string | undefined, files: BackendFiles): StackLock | undefined {
  if (text === undefined) return undefined;
  const { pid, username, hostname, timestamp } = mapping(orUndefined((): unknown => JSON.parse(text)));
  const since = new Date(String(timestamp));
  if (typeof pid === 'number' && typeof username === 'string' && typeof hostname === 'string' && !isNaN(+since))
    return { id, user: username, host: hostname, pid, since };
  throw new CommandError(
    `${files.placeOf(id)} is not a lock that Pulumi can read: it lacks pid, username, hostname or timestamp. ` +
      'If no run is in progress, delete that file.',
  );
}
