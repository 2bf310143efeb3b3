import * as fs from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { basename, dirname, extname, join, resolve } from 'node:path';
import { orUndefined } from '../errors.js';
import { writeFailure } from './fileProblems.js';

export interface DraftOptions {
  /** For a file that prox-ops generates: its mode if it is new, whatever the umask is. */
  mode?: number;
  /** The file gets the mode 0600, also if it had another one. */
  hasSecrets?: boolean;
  /** For a file of a backend, whose own folder must have no draft. It must be on the same disk. */
  draftFolder?: string;
}

const PRIVATE = 0o600;
const PREFIX = '.prox-ops-draft-';
/** Milliseconds. After them, a draft is abandoned, also one of another machine or container. */
const LONGEST_WRITE = 24 * 3_600_000;
/** The folder is not writable, or the file is mounted into a container. The file itself may still be writable. */
const CANNOT_RENAME = ['EACCES', 'EPERM', 'EROFS', 'EBUSY', 'EXDEV'];

/**
 * The next content of a file, in a private folder next to it. Git ignores that folder, because a kill may leave it behind
 * until the next write. Use it through replaceFile.ts.
 */
export class Draft {
  /** Has the file's extension, by which Pulumi chooses the format. */
  readonly path: string;
  private readonly target: string;

  /** @throws WriteFailed. */
  constructor(
    private readonly file: string,
    private readonly options: DraftOptions = {},
  ) {
    let folder: string | undefined;
    try {
      const old = statusOf(file);
      this.target = old?.isFile() === false ? file : linkTarget(file);
      folder = folderFor(options.draftFolder ?? dirname(this.target), old);
      this.path = join(folder, `draft${extname(file)}`);
      fs.writeFileSync(join(folder, '.gitignore'), '*\n');
      fs.writeFileSync(this.path, '', { mode: old || options.hasSecrets ? PRIVATE : options.mode });
    } catch (error) {
      if (folder !== undefined) remove(folder);
      throw writeFailure(file, error);
    }
  }

  /** Makes the draft the file. @throws WriteFailed. */
  commit(): void {
    const { mode, hasSecrets = false, draftFolder } = this.options;
    try {
      const old = statusOf(this.target);
      // A rename would replace /dev/null or a named pipe.
      if (old?.isFile() === false) return fs.writeFileSync(this.target, fs.readFileSync(this.path));
      const isGenerated = mode !== undefined || hasSecrets || draftFolder !== undefined;
      // A rename would ignore that the owner has protected the file.
      if (old && !isGenerated) fs.accessSync(this.target, fs.constants.W_OK);
      const kept = old && Number(old.mode) & 0o7777;
      finish(this.path, old, hasSecrets ? PRIVATE : (kept ?? mode));
      try {
        fs.renameSync(this.path, this.target);
      } catch (error) {
        if (!old || !cannotRename(error)) throw error;
        return this.overwrite();
      }
      // Not every file system can sync a folder.
      orUndefined(() => withOpen(dirname(this.target), 'r', fs.fsyncSync));
    } catch (error) {
      throw writeFailure(this.file, error);
    }
  }

  /** Call it after `commit`, too. */
  discard(): void {
    remove(dirname(this.path));
  }

  /** Never empties the file, because another program could take the space that this frees. */
  private overwrite(): void {
    const [before, after] = [fs.readFileSync(this.target), fs.readFileSync(this.path)];
    withOpen(this.target, 'r+', (descriptor) => {
      const write = (content: Buffer, from: number): void => {
        for (let at = from; at < content.length;) at += fs.writeSync(descriptor, content, at, content.length - at, at);
      };
      if (this.options.hasSecrets) fs.fchmodSync(descriptor, PRIVATE);
      try {
        // The end comes first, so that a full disk shows before an old byte is lost.
        write(after, before.length);
        write(after, 0);
        fs.ftruncateSync(descriptor, after.length);
        fs.fsyncSync(descriptor);
      } catch (error) {
        orUndefined(() => fs.ftruncateSync(descriptor, before.length));
        orUndefined(() => write(before, 0));
        if (orUndefined(() => fs.readFileSync(this.target).equals(before)) === true) throw error;
        throw writeFailure(this.file, error, 'The file is damaged, so restore it from Git or from a backup.');
      }
    });
  }
}

/** The file that a write to this path reaches. It need not exist, also behind a symbolic link. */
export function linkTarget(path: string): string {
  try {
    return fs.realpathSync.native(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || dirname(path) === path) throw error;
    const folder = linkTarget(dirname(path));
    const link = orUndefined(() => fs.readlinkSync(path));
    return link === undefined ? join(folder, basename(path)) : linkTarget(resolve(folder, link));
  }
}

/** After a stat of a pipe without `bigint`, `require` of Node 26.0 follows no symbolic link. */
function statusOf(path: string): fs.BigIntStats | undefined {
  return fs.statSync(path, { bigint: true, throwIfNoEntry: false });
}

function folderFor(parent: string, old: fs.BigIntStats | undefined): string {
  try {
    return newFolderIn(old?.isFile() === false ? tmpdir() : parent);
  } catch (error) {
    if (!old || !cannotRename(error)) throw error;
    return newFolderIn(tmpdir());
  }
}

function newFolderIn(parent: string): string {
  const ofHost = `${PREFIX}${encodeURIComponent(hostname())}@`;
  for (const name of (orUndefined(() => fs.readdirSync(parent)) ?? []).filter((one) => one.startsWith(PREFIX))) {
    const hasEnded = name.startsWith(ofHost) && !isRunning(Number.parseInt(name.slice(ofHost.length)));
    const changed = orUndefined(() => fs.lstatSync(join(parent, name)).mtimeMs) ?? Infinity;
    if (hasEnded || Date.now() - changed > LONGEST_WRITE) remove(join(parent, name));
  }
  return fs.mkdtempSync(join(parent, `${ofHost}${process.pid}-`));
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

/** Only root may give a file to another user, and a share may have neither owners nor modes. */
function finish(draft: string, old: fs.BigIntStats | undefined, mode: number | undefined): void {
  withOpen(draft, 'r', (descriptor) => {
    if (old) {
      orUndefined(() => fs.fchownSync(descriptor, -1, Number(old.gid)));
      orUndefined(() => fs.fchownSync(descriptor, Number(old.uid), -1));
    }
    if (mode !== undefined) orUndefined(() => fs.fchmodSync(descriptor, mode));
    fs.fsyncSync(descriptor);
  });
}

function cannotRename(error: unknown): boolean {
  return CANNOT_RENAME.includes((error as NodeJS.ErrnoException).code ?? '');
}

function withOpen(path: string, flags: string, use: (descriptor: number) => void): void {
  const descriptor = fs.openSync(path, flags);
  try {
    use(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

/** What cannot be removed now is left to the next write. */
function remove(folder: string): void {
  orUndefined(() => fs.rmSync(folder, { recursive: true, force: true }));
}
