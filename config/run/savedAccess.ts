import { join } from 'node:path';
import { privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';

/** What `prox-ops init` saves for a stack, so that you do not have to set variables. */
export interface SavedAccess {
  /** Folder of Pulumi's state. */
  state: string;
  /** File that names the backend instead, if the state is not in that folder. */
  backend: string;
  /** File with the passphrase that encrypts the secrets in the state. */
  passphrase: string;
  /** File with the API token of Proxmox. */
  token: string;
  /** File with the path of the project that has last changed the stack. */
  lastProject: string;
}

/** It has a folder for each stack with saved access. */
export function stacksFolder(directory: string): string {
  return join(privateFolder(directory), 'stacks');
}

export function savedAccess(directory: string, stackName: string): SavedAccess {
  const folder = join(stacksFolder(directory), stackName);
  return {
    state: join(folder, 'state'),
    backend: join(folder, 'backend.json'),
    passphrase: join(folder, 'passphrase'),
    token: join(folder, 'proxmox-token'),
    lastProject: join(folder, 'project'),
  };
}
