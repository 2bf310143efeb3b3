import { readFileSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { unescape } from 'node:querystring';
import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import { orUndefined } from '@prox-ops/operations/runtime/errors';

/** What follows `.json` in the name of a state. */
export const COMPRESSIONS = ['', '.gz', '.zst'];

/** The folder of a `file://` backend, as the Pulumi CLI finds it. Undefined for any other backend. */
export function backendFolder(url: string, cwd: string): string | undefined {
  if (!url.startsWith('file://')) return undefined;
  const [path = ''] = url.slice('file://'.length).split('?');
  return resolve(cwd, unescape(path).replace(/^~(?=\/|$)/, homedir()));
}

/** The paths of one stack in a `file://` backend. */
export class StateFolder {
  readonly layout: string;
  readonly states: string;
  readonly locks: string;
  readonly history: string;
  /** Has the files of prox-ops that save the state from a full disk and from a power cut. */
  readonly recovery: string;
  /** The names that the state may have. */
  readonly names: string[];

  constructor(
    readonly root: string,
    project: string,
    readonly stack: string,
  ) {
    const below = (...parts: string[]): string => join(root, '.pulumi', ...parts);
    this.layout = below('meta.yaml');
    this.states = below('stacks', project);
    this.locks = below('locks', 'organization', project, stack);
    this.history = below('history', project, stack);
    this.recovery = below('prox-ops', project, stack, 'recovery');
    this.names = COMPRESSIONS.map((ending) => join(this.states, `${stack}.json${ending}`));
  }

  /** The file that the CLI reads. Undefined if the stack has none. */
  current(): string | undefined {
    return newestFirst(this.names)[0];
  }
}

/** Leaves out the files that do not exist. Files of the same age keep their order. */
export function newestFirst(files: string[]): string[] {
  const dated = files.flatMap((file) => orUndefined(() => ({ file, time: statSync(file).mtimeMs })) ?? []);
  return dated.toSorted((a, b) => b.time - a.time).map(({ file }) => file);
}

/** A state as it is stored. Its secrets are encrypted. */
interface StoredState {
  checkpoint?: { latest?: StoredDeployment; Latest?: StoredDeployment };
}

export interface StoredDeployment {
  resources?: { type: string; outputs?: object }[];
}

/** The content of a state's file. Undefined if it is empty or cut short. @throws Error if the file cannot be read. */
export function deploymentIn(file: string): StoredDeployment | undefined {
  const bytes = readFileSync(file);
  return orUndefined(() => {
    const { checkpoint } = JSON.parse(unpacked(bytes).toString()) as StoredState;
    return checkpoint?.latest ?? checkpoint?.Latest ?? {};
  });
}

/** Like the CLI, it goes by the first bytes, and not by the name. */
function unpacked(bytes: Buffer): Buffer {
  const start = bytes.toString('hex', 0, 4);
  if (start.startsWith('1f8b')) return gunzipSync(bytes);
  return start === '28b52ffd' ? zstdDecompressSync(bytes) : bytes;
}
