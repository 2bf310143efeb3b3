import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { type Check, fail, pass } from '@prox-ops/operations/cluster/check';
import { privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { timeSpanText } from '@prox-ops/operations/verify/volumes';
import { z } from 'zod';
import type { Project } from '../../engine/project/project';
import { StackNote } from '../../engine/state/stackNote';
import { isInFolder } from '../../stack/programFiles';
import { certificateOf, type SecretsBundle } from '../secrets/bundle';
import type { HeldSecrets } from '../secrets/held';
import { lastBackup } from './lastBackup';

const shape = z.object({ created: z.iso.datetime(), address: z.string(), keys: z.string() });
type KeyBackup = z.infer<typeof shape>;

type Keys = Pick<HeldSecrets, 'bundle' | 'created'>;

/** It is next to the state, so colleagues and CI runners see a backup that another machine has saved. */
function noteOf(project: Project): StackNote<KeyBackup> {
  return new StackNote(project, 'key-backup', shape);
}

/** Call it after an archive or a copy was read, and had these secrets. */
export async function noteKeyBackup(
  project: Project,
  bundle: SecretsBundle,
  address: string,
  created = new Date().toISOString(),
): Promise<void> {
  if (!isLostWithState(project, address)) await noteOf(project).write({ created, address, keys: digestOf(bundle) });
}

/** @param keys those of the state. */
export function keyBackupCheck(project: Project, keys: () => Promise<Keys>): Check {
  return {
    id: 'key backup',
    describe: 'an archive or a copy has the current Talos secrets',
    how: 'the notes of backup, secrets export and secrets check, next to the state',
    run: async () => {
      const newest = await newestBackup(project, await keys());
      if (newest?.isCurrent) {
        // The manual advises to move it, so a missing file proves nothing.
        const isElsewhere = isAbsolute(newest.address) && !existsSync(newest.address);
        const where = isElsewhere ? ', and not on this machine now' : '';
        return pass(
          `saved as ${newest.address}, ${timeSpanText(Math.max(0, Date.now() - Date.parse(newest.created)))} old${where}`,
        );
      }
      const found = newest ? `${newest.address} has earlier secrets` : 'no backup of them is known';
      return fail(
        'an archive or a copy with the current Talos secrets',
        found,
        `The Talos secrets would be lost with the state, because ${found}. If you have a current copy of them, ` +
          `check it with \`secrets check FILE\`. Otherwise save an archive, and keep it on another machine: ${proxOps('backup FILE')}`,
      );
    },
  };
}

async function newestBackup(
  project: Project,
  keys: Keys,
): Promise<(Omit<KeyBackup, 'keys'> & { isCurrent: boolean }) | undefined> {
  const noted = await noteOf(project).read();
  if (noted?.keys === digestOf(keys.bundle)) return { ...noted, isCurrent: true };
  // `restore` and earlier releases note an archive without its keys. It has today's if it is younger than they are.
  const last = await lastBackup(project).read();
  if (last && !isLostWithState(project, last.address) && last.created > (noted?.created ?? ''))
    return { ...last, isCurrent: Date.parse(last.created) >= changedAt(keys) };
  return noted && { ...noted, isCurrent: false };
}

function changedAt({ bundle: { certs }, created }: Keys): number {
  const rotated = [certs.os, certs.k8s].map(({ crt }) => certificateOf(crt).validFromDate.getTime());
  return Math.max(created?.getTime() ?? 0, ...rotated);
}

/** Unattended runs keep archives in the state's own folder, under its passphrase. */
function isLostWithState({ directory }: Project, address: string): boolean {
  return address.includes('/.pulumi/') || (isAbsolute(address) && isInFolder(address, privateFolder(directory)));
}

/** Only of public parts, because the note is not encrypted. A rotation changes one of these two CAs. */
function digestOf({ certs }: SecretsBundle): string {
  return createHash('sha256').update(`${certs.os.crt}\n${certs.k8s.crt}`).digest('hex').slice(0, 32);
}
