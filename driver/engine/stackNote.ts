import type { z } from 'zod';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { projectName, requireBackend } from './backend';
import { type BackendFiles, filesAt } from './locks/files';
import { stateLocation } from './locks/location';
import type { Project } from './project';

/** A small file next to the state, which every machine that uses the stack can read. It is not encrypted. */
export class StackNote<T> {
  private readonly files: BackendFiles | undefined;
  private readonly path: string;
  /** Where 0.7 and earlier write it, for all projects of the backend that have a stack with this name. */
  private readonly sharedPath: string;

  constructor(
    { directory, stackName }: Pick<Project, 'directory' | 'stackName'>,
    name: string,
    private readonly shape: z.ZodType<T>,
  ) {
    const location = stateLocation(requireBackend(directory).url, directory);
    // An alarm may be about a missing Pulumi.yaml. Most projects have the name that `init` gives them.
    const project = projectName(directory) ?? 'prox-ops';
    this.files = location && filesAt(location);
    this.path = `.pulumi/prox-ops/${project}/${stackName}/${name}.json`;
    this.sharedPath = `.pulumi/prox-ops/${stackName}/${name}.json`;
  }

  /** The project's own note, or else that of an earlier release. Undefined if it is missing or invalid. */
  async read(): Promise<T | undefined> {
    const text = await this.files?.read(this.path);
    return text === undefined ? this.readShared() : this.parsed(text);
  }

  /** The note of an earlier release. It may be that of another project, so it is never changed. */
  async readShared(): Promise<T | undefined> {
    return this.parsed(await this.files?.read(this.sharedPath));
  }

  async write(value: T): Promise<void> {
    await this.files?.write(this.path, JSON.stringify(value));
  }

  private parsed(text: string | undefined): T | undefined {
    return orUndefined(() => this.shape.parse(JSON.parse(text ?? '')));
  }
}
