import { type Dirent, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { AppendedReader } from './file-reader.js';
import { findSecrets, type Needle, needlesFor, type Secret } from './needles.js';
import { listProcesses, type Process } from './processes.js';
import { TemporaryFiles } from './temporary-files.js';
import type { Report } from './verdict.js';

/** A file to search, and the end of its last chunk, which may be the start of a secret. */
interface WatchedFile {
  reader: AppendedReader;
  tail: string;
}

/** The lab never learns the keys of the clients. This finds them in a kubeconfig, a talosconfig or a PEM file. */
const ANY_KEY: Needle[] = ['client-key-data', 'key: LS0tLS1CRUdJTi', '"key":"LS0tLS1CRUdJTi', ' PRIVATE KEY-----'].map(
  (text) => ({ label: 'a private key', text }),
);

/**
 * I7: searches files, folders and the command lines of all processes for secrets. It reports the place and the secret's
 * label, never the secret.
 */
export class LeakRule {
  private needles: Needle[] = [];
  private longest = 0;
  private readonly roots = new Set<string>();
  private temporary: TemporaryFiles | undefined;
  private files = new Map<string, WatchedFile>();
  private readonly reported = new Set<string>();

  constructor(
    private readonly report: Report,
    private readonly processes: () => Process[] = listProcesses,
  ) {}

  /** Searches for this secret, also in files that were already read. @throws RangeError if it is too short. */
  addSecret(secret: Secret): void {
    const fresh = needlesFor(secret).filter(({ text }) => !this.needles.some((needle) => needle.text === text));
    if (fresh.length === 0) return;
    this.needles = [...this.needles, ...fresh];
    this.longest = Math.max(...this.needles.map(({ text }) => text.length));
    this.files = new Map();
  }

  /** Adds files or folders, which may be created later. */
  addFiles(...paths: string[]): void {
    for (const path of paths) this.roots.add(path);
  }

  addTemporaryFolder(path: string): void {
    this.temporary = new TemporaryFiles(path);
  }

  scanFiles(): void {
    for (const root of this.roots) for (const path of filesBelow(root)) this.scanFile(path);
    for (const path of this.temporary?.exposed().flatMap(filesBelow) ?? []) this.scanFile(path, ANY_KEY);
  }

  scanProcesses(): void {
    if (this.needles.length === 0) return;
    for (const { pid, commandLine } of this.processes())
      for (const label of findSecrets(commandLine, this.needles)) {
        const program = commandLine.split(' ', 1)[0]?.split('/').at(-1) ?? '';
        const named = findSecrets(program, this.needles).length > 0 ? 'a program' : program;
        this.leaked(label, `the command line of ${named} (process ${pid})`);
      }
  }

  private scanFile(path: string, more: Needle[] = []): void {
    const file = this.files.get(path) ?? { reader: new AppendedReader(path), tail: '' };
    this.files.set(path, file);
    file.reader.read((chunk) => {
      // Latin-1 has one character per byte. So it does not matter if a chunk ends within a UTF-8 character.
      const text = file.tail + chunk.toString('latin1');
      for (const label of findSecrets(text, [...this.needles, ...more])) this.leaked(label, path);
      file.tail = this.longest > 1 ? text.slice(-(this.longest - 1)) : '';
    });
  }

  private leaked(label: string, where: string): void {
    const key = `${label} ${where}`;
    if (this.reported.has(key)) return;
    this.reported.add(key);
    this.report('I7', `${label} found in ${where}`, { secret: label, where });
  }
}

function filesBelow(path: string): string[] {
  const kind = statSync(path, { throwIfNoEntry: false });
  if (kind === undefined) return [];
  if (kind.isFile()) return [path];
  if (!kind.isDirectory()) return [];
  return entriesOf(path)
    .filter((entry) => !entry.isSymbolicLink())
    .flatMap((entry) => filesBelow(join(path, entry.name)));
}

/** A temporary folder may be removed at any moment. */
function entriesOf(path: string): Dirent[] {
  try {
    return readdirSync(path, { withFileTypes: true });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
