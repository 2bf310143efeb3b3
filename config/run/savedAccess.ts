import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isLost } from '@prox-ops/operations/runtime/files/fileProblems';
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
  /** File that names the folder which owns the stack. */
  owner: string;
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
    owner: join(folder, 'project'),
  };
}

/** How to supply a missing token. @param otherwise a sentence with the other ways. */
export function savedTokenRemedy(directory: string, stackName: string, otherwise: string): string {
  const { token } = savedAccess(directory, stackName);
  if (!existsSync(dirname(token)) || !isLost(token)) return otherwise;
  return `The file ${token} is missing or empty. Write a token into it, as USER@REALM!ID=SECRET, or set PROXMOX_VE_API_TOKEN.`;
}
