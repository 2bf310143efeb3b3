import type { z } from 'zod';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { requireBackend } from './backend';
import { type BackendFiles, filesAt } from './locks/files';
import { stateLocation } from './locks/location';
import type { Project } from './project';

/** A small file next to the state, which every machine that uses the stack can read. It is not encrypted. */
export class StackNote<T> {
  private readonly files: BackendFiles | undefined;
  private readonly path: string;

  constructor(
    { directory, stackName }: Pick<Project, 'directory' | 'stackName'>,
    name: string,
    private readonly shape: z.ZodType<T>,
  ) {
    const location = stateLocation(requireBackend(directory).url, directory);
    this.files = location && filesAt(location);
    this.path = `.pulumi/prox-ops/${stackName}/${name}.json`;
  }

  /** Undefined if it is missing or invalid. */
  async read(): Promise<T | undefined> {
    const text = await this.files?.read(this.path);
    return orUndefined(() => this.shape.parse(JSON.parse(text ?? '')));
  }

  async write(value: T): Promise<void> {
    await this.files?.write(this.path, JSON.stringify(value));
  }
}
