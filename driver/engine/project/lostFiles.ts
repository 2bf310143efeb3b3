import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isEmptied, isLost } from '@prox-ops/operations/runtime/files/fileProblems';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { savedAccess } from '../../../config/run/savedAccess';
import { Blocked } from '../../run/exit';
import { readStackText } from '../../stack/stackText';
import { passphraseDecrypter } from './passphrase';

type Project = Record<'directory' | 'stackName' | 'stackFile', string>;

/** @throws Blocked if the stack needs a file of the private folder that is missing or empty. */
export async function refuseLostFiles(project: Project): Promise<void> {
  const { state, backend, passphrase } = savedAccess(project.directory, project.stackName);
  if (!existsSync(dirname(passphrase))) return;
  if (process.env.PULUMI_BACKEND_URL === pathToFileURL(state).href && !existsSync(state))
    throw new Blocked(
      [
        `The state cannot be found, because both ${state} and ${backend} are missing.`,
        'If it is on another backend, write this into the second one: { "url": "ADDRESS OF THE BACKEND" }',
        `If it was in the first one: ${proxOps('restore ARCHIVE')}`,
      ].join('\n'),
    );
  await refuseLostPassphrase(project, passphrase, existsSync(state));
}

/** Pulumi would take an empty file for an empty passphrase, and encrypt the secrets of a new stack with it. */
async function refuseLostPassphrase({ directory, stackFile }: Project, file: string, isLocal: boolean): Promise<void> {
  const { PULUMI_CONFIG_PASSPHRASE: phrase, PULUMI_CONFIG_PASSPHRASE_FILE: chosen } = process.env;
  if (phrase !== undefined || (chosen || file) !== file || !isLost(file) || !existsSync(stackFile)) return;
  const text = readStackText(stackFile);
  if (/^secretsprovider:(?!\W*passphrase)/m.test(text)) return;
  const problem = `its passphrase, ${file}, is ${isEmptied(file) ? 'empty' : 'missing'}`;
  const [, salt] = /^encryptionsalt: *["']?([^\s"']+)/m.exec(text) ?? [];
  if (salt === undefined) {
    // A service may encrypt the secrets.
    if (!isLocal && !isEmptied(file)) return;
    throw new Blocked(
      `The stack cannot be opened, because ${problem}. If it has no state yet, make a new passphrase: ` +
        `(umask 077 && openssl rand -base64 32 > ${shellWord(file)})`,
    );
  }
  const opens = await passphraseDecrypter(salt, process.env, directory).then(Boolean, () => false);
  if (opens) return;
  throw new Blocked(
    `The state cannot be opened, because ${problem}. Write the passphrase into that file, ` +
      `or get it from an archive, which keeps the current state: ${proxOps('restore ARCHIVE')}`,
  );
}
