import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf, orUndefined } from '@prox-ops/operations/runtime/errors';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { omit } from 'es-toolkit/object/omit';
import { parseDocument } from 'yaml';
import { z } from 'zod';
import { readSavedText } from '../../../config/reading/textFile';
import { mapping } from '../../../config/reading/values';
import { firstValues } from '../../../config/reading/yamlDocuments';
import { OWN_FOLDER } from '../../../config/run/ownFolder';
import { proxmoxToken, talosAccess } from '../../engine/access/access';
import { provideTalosctl } from '../../engine/access/talosctl';
import { type Project, readableStack } from '../../engine/project/project';
import { keepOutOfGit } from '../../run/outOfGit';
import type { RunLog } from '../../run/runLog';
import { secrets } from '../../run/secretFilter';

/*
 * A power file is a talosconfig with one more key, which talosctl ignores. It has all that `shutdown` and `start` would
 * otherwise take from the private folder and the home folder of the owner.
 */

export const POWER_KEY = 'prox-ops';

const sectionShape = z.object({ stack: z.string(), proxmoxToken: z.string(), talosctl: z.string().optional() });
export type PowerSection = z.infer<typeof sectionShape>;

/** Undefined for a plain talosconfig. @param values the contents of the file. */
export function powerSectionIn(values: unknown): PowerSection | undefined {
  const { data } = sectionShape.safeParse(mapping(values)[POWER_KEY]);
  if (data) secrets.addToken(data.proxmoxToken);
  return data;
}

export function isPowerFile(file: string): boolean {
  return orUndefined(() => statSync(file, { bigint: true }).isFile() && sectionOf(file) !== undefined) === true;
}

function sectionOf(file: string): PowerSection | undefined {
  return powerSectionIn(firstValues(readSavedText(file, 'a talosconfig')));
}

export function savingPowerFile(file: string): string {
  return proxOps(`talosconfig ${shellWord(file)} --with-token --overwrite`);
}

/** Writes the file, and notes it so that later runs renew it. @param file an absolute path. @throws WriteFailed. */
export async function savePowerFile(project: Project, file: string, talosconfig: string): Promise<void> {
  const token = await proxmoxToken(readableStack(project));
  await provideTalosctl();
  const document = parseDocument(talosconfig);
  const section: PowerSection = {
    stack: project.stackName,
    proxmoxToken: token,
    talosctl: process.env.PROX_OPS_TALOSCTL,
  };
  document.set(POWER_KEY, section);
  keepOutOfGit(file);
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  // The owner may have opened the file to the group of the user who runs the shutdown.
  replaceFile(file, document.toString({ lineWidth: 0 }), isPowerFile(file) ? { mode: 0o600 } : { hasSecrets: true });
  writeNote(project, { ...readNote(project), [file]: digestOf(talosconfig, token) });
}

/**
 * Gives the noted files the stack's current credentials. Otherwise only the next power cut would show that a token was
 * deleted. Call it after a run has used these credentials. Never throws.
 */
export async function renewPowerFiles(project: Project, log: Pick<RunLog, 'notice'>): Promise<void> {
  const stack = readableStack(project);
  for (const [file, digest] of Object.entries(readNote(project)))
    try {
      const talosconfig = await talosAccess(stack);
      if (digest === digestOf(talosconfig, await proxmoxToken(stack))) continue;
      log.notice('shutdown', await renew(project, file, talosconfig));
    } catch (error) {
      log.notice('shutdown', `${outdatedText(file)} (${messageOf(error)}). To renew it: ${savingPowerFile(file)}`);
    }
}

/** @returns what the owner must know. */
async function renew(project: Project, file: string, talosconfig: string): Promise<string> {
  if (!existsSync(file) || sectionOf(file)?.stack !== project.stackName) {
    writeNote(project, omit(readNote(project), [file]));
    return `${outdatedText(`If you have moved ${file}, it`)}. To save it again: ${savingPowerFile(file)}`;
  }
  // Its reader would lose the access, because only root can keep the owner of a file that it replaces.
  if (![0, statSync(file).uid].includes(process.getuid?.() ?? 0)) throw new Error('it belongs to another user');
  await savePowerFile(project, file, talosconfig);
  return `${file} now has the new credentials. If you have copied it to another machine, copy it again.`;
}

function outdatedText(subject: string): string {
  return `${subject} has earlier credentials, so shutdown and start may fail with it`;
}

function digestOf(talosconfig: string, token: string): string {
  return createHash('sha256').update(`${talosconfig}\n${token}`).digest('hex');
}

/** The digest of the credentials in each file, by its path. It is local, because the paths are. */
type Note = Record<string, string>;

function notePath({ directory, stackName }: Project): string {
  return join(directory, OWN_FOLDER, `power-files-${stackName}.json`);
}

function readNote(project: Project): Note {
  const read = (): Note => z.record(z.string(), z.string()).parse(JSON.parse(readFileSync(notePath(project), 'utf8')));
  return orUndefined(read) ?? {};
}

function writeNote(project: Project, note: Note): void {
  keepOutOfGit(notePath(project));
  mkdirSync(dirname(notePath(project)), { recursive: true, mode: 0o700 });
  replaceFile(notePath(project), JSON.stringify(note), { mode: 0o600 });
}
