import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { savedAccess } from '../../engine/savedAccess';
import type { Project } from '../../engine/project';
import { keepOwnFolderOutOfGit } from '../../run/outOfGit';

/** Writes the stack file and the access to its state and to Proxmox. */
export function saveStack(project: Project, text: string, proxmoxToken: string): void {
  saveAccess(project, proxmoxToken);
  // Last, because its existence means that everything else is complete. `wx` never replaces a file.
  writeFileSync(project.stackFile, text, { flag: 'wx' });
}

/**
 * Writes the passphrase and the token, and creates the folder of the state. Replaces no passphrase: without the old one, an
 * existing state could not be read any more.
 */
export function saveAccess({ directory, stackName }: Project, proxmoxToken: string): void {
  const { state, passphrase, token } = savedAccess(directory, stackName);
  mkdirSync(state, { recursive: true, mode: 0o700 });
  keepOwnFolderOutOfGit(directory);
  if (!existsSync(passphrase)) writeFileSync(passphrase, `${randomBytes(32).toString('base64')}\n`, { mode: 0o600 });
  writeFileSync(token, `${proxmoxToken}\n`, { mode: 0o600 });
}
