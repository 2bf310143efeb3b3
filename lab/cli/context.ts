import { dirname } from 'node:path';
import { defaultDirectory, LabDirectory } from '../daemon/directory.js';
import { EXIT, LabError } from '../daemon/errors.js';
import { labRoot } from '../locations.js';
import { LabClient } from './client.js';

/** Where commands write; tests capture it. */
export interface Output {
  /** Prints one or more lines for a person. */
  out: (text: string) => void;
  /** Prints JSON or shell code as it is. */
  data: (text: string) => void;
  err: (text: string) => void;
}

/** The lab that a command acts on. */
export interface Target {
  name: string;
  directory: LabDirectory;
}

/** @throws LabError when the name is not valid as a folder name. */
export function targetOf(name: string): Target {
  if (!/^[a-z0-9][a-z0-9-]{0,30}$/.test(name)) {
    const expected = 'lower-case letters, digits and hyphens, at most 31';
    throw new LabError(`lab name: expected ${expected}, found '${name}'`, EXIT.usage);
  }
  return { name, directory: new LabDirectory(defaultDirectory(name, projectDirectory())) };
}

export function clientOf({ name, directory }: Target): LabClient {
  return LabClient.of(name, directory);
}

/** @throws LabError when the lab has the other kind of machines. */
export function clientWith(machines: 'emulated' | 'real', target: Target): LabClient {
  const client = clientOf(target);
  const found = client.record.machines ?? 'emulated';
  if (found === machines) return client;
  throw new LabError(
    `This command needs ${machines} machines, but the lab '${target.name}' has ${found} ones. ` +
      `Stop the lab, and start it with --machines ${machines}`,
    EXIT.usage,
  );
}

/** The repository checkout that this lab belongs to. */
export function projectDirectory(): string {
  return dirname(labRoot());
}
