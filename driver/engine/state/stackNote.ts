import { placesOfNote } from '@prox-ops/operations/migrations/notes';
import { join } from 'node:path';
import type { z } from 'zod';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { projectName, requireBackend } from '../project/backend';
import { type BackendFiles, filesAt } from '../locks/files';
import { stateLocation } from '../locks/location';
import type { Project } from '../project/project';
import type * as CliNotes from '../stores/cliNotes';
import { OWN_FOLDER } from '../../../config/run/ownFolder';
import { warn } from '../../../tools/print';

/**
 * A small value that every machine with the stack can read. It is not encrypted. In a folder or an S3 bucket it is a file next
 * to the state, and on other backends a tag of the stack.
 */
export class StackNote<T> {
  private readonly files: BackendFiles | undefined;
  private readonly path: string;

  /** @param mayBeLocal it guards nothing, so this machine keeps it instead of a tag. */
  constructor(
    private readonly project: Pick<Project, 'directory' | 'stackName'>,
    private readonly name: string,
    private readonly shape: z.ZodType<T>,
    { mayBeLocal = false } = {},
  ) {
    const { directory, stackName } = project;
    const local = mayBeLocal ? ({ kind: 'file', directory: join(directory, OWN_FOLDER) } as const) : undefined;
    const location = stateLocation(requireBackend(directory).url, directory) ?? local;
    this.files = location && filesAt(location);
    // An alarm may be about a missing Pulumi.yaml. Most projects have the name that `init` gives them.
    this.path = `.pulumi/prox-ops/${projectName(directory) ?? 'prox-ops'}/${stackName}/${name}.json`;
  }

  /** Undefined if it is missing or invalid. @param ifDamaged gets the place of a file that is empty or cut short. */
  async read(ifDamaged: (place: string) => T | undefined = warnOfDamage): Promise<T | undefined> {
    if (!this.files) return this.parsed(await (await inTags()).readFromTags(this.project, this.name));
    for (const path of placesOfNote(this.path)) {
      const text = await this.files.read(path);
      if (text === undefined) continue;
      const isDamaged = orUndefined((): unknown => JSON.parse(text)) === undefined;
      return isDamaged ? ifDamaged(this.files.placeOf(path)) : this.parsed(text);
    }
    return undefined;
  }

  async write(value: T): Promise<void> {
    const text = JSON.stringify(value);
    await (this.files?.write(this.path, text) ?? (await inTags()).writeToTags(this.project, this.name, text));
  }

  private parsed(text: string | undefined): T | undefined {
    return orUndefined(() => this.shape.parse(JSON.parse(text ?? '')));
  }
}

const warned = new Set<string>();

function warnOfDamage(place: string): undefined {
  if (!warned.has(place))
    warn(
      `The note ${place} is empty or cut short, so prox-ops continues without what it had recorded. Delete that file.`,
    );
  warned.add(place);
}

/** It loads Pulumi's SDK, which `status` does not need for a folder or a bucket. */
function inTags(): Promise<typeof CliNotes> {
  return import('../stores/cliNotes.js');
}
