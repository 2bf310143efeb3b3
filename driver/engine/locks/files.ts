import { createReadStream } from 'node:fs';
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import type { StateLocation } from './location';
import { S3Files } from './s3Files';

/** The files of a backend: states and locks. Paths are relative to its root. */
export interface BackendFiles {
  /** Paths of the files in a folder. */
  list(folder: string): Promise<string[]>;
  /** @returns undefined when the file does not exist. */
  read(path: string): Promise<string | undefined>;
  /** For a compressed file. @throws Error when it does not exist. */
  readStream(path: string): AsyncIterable<Uint8Array>;
  /** Replaces the whole file at once: no reader sees a part of it. */
  write(path: string, content: string | Buffer): Promise<void>;
  remove(path: string): Promise<void>;
  /** The whole path or address, for a message. */
  placeOf(path: string): string;
}

export function filesAt(location: StateLocation): BackendFiles {
  return location.kind === 'file' ? new LocalFiles(location.directory) : new S3Files(location);
}

class LocalFiles implements BackendFiles {
  constructor(private readonly root: string) {}

  async list(folder: string): Promise<string[]> {
    const names = await readdir(join(this.root, folder)).catch(unlessMissing<string[]>);
    return (names ?? []).map((name) => join(folder, name));
  }

  async read(path: string): Promise<string | undefined> {
    return readFile(join(this.root, path), 'utf8').catch(unlessMissing<string>);
  }

  readStream(path: string): AsyncIterable<Uint8Array> {
    return createReadStream(join(this.root, path));
  }

  async write(path: string, content: string | Buffer): Promise<void> {
    const file = join(this.root, path);
    // Not in the same folder: the CLI takes every file among the locks for a lock.
    const draftFolder = join(this.root, '.pulumi');
    for (const folder of [dirname(file), draftFolder]) await mkdir(folder, { recursive: true });
    replaceFile(file, content, { draftFolder });
  }

  async remove(path: string): Promise<void> {
    await rm(join(this.root, path), { force: true });
  }

  placeOf(path: string): string {
    return join(this.root, path);
  }
}

export function unlessMissing<T>(error: NodeJS.ErrnoException): T | undefined {
  if (error.code === 'ENOENT') return undefined;
  throw error;
}
