import { realpathSync } from 'node:fs';
import type { Stack } from '@pulumi/pulumi/automation';
import { root } from '../../../tools/locations';
import { sayResult } from '../../../tools/print';
import type { EncryptionKey } from '../../features/backup/encryption';
import { configuredKey, lacksText, saveBackup, savedBackupText } from '../../features/backup/save';
import { folderAt, placeAt } from '../../features/backup/store';
import { openStack } from '../../engine/project/project';
import { CommandError, StoppedBeforeChange } from '../../run/exit';
import { encryptedFilesOf, readStackFile } from '../../stack/stackFile';
import { answerTo, secretFrom } from '../ask';
import { type CommonOptions, projectFrom } from './options';
import { StackView } from '../../engine/view';

export interface BackupOptions extends CommonOptions {
  recipient?: string[];
  passphraseFile?: string;
}

/** `prox-ops backup [FILE]`: saves everything that controls the cluster in one encrypted archive. */
export async function backupCommand(file: string | undefined, options: BackupOptions): Promise<void> {
  const project = projectFrom(options);
  const { destination, keep } = (await readStackFile(project.stackFile)).backup ?? {};
  const place = file
    ? placeAt(file, process.cwd())
    : destination && { store: folderAt(destination, project.directory) };
  if (!place)
    throw new CommandError(
      'The backup has no destination. Pass a file, a folder or an S3 address, or set backup.destination in the stack file.',
    );
  const stack = await openStack(project);
  const key = await keyFor(stack, options);
  const saved = await saveBackup(project, new StackView(stack), { place, key, keep: file ? undefined : keep });
  const isClone = realpathSync(project.directory) === realpathSync(root());
  const text = [
    savedBackupText(saved),
    `It has the state, the credentials, the Talos secrets, etcd, and ${filesText(saved.files)}.`,
    lacksText(saved),
    isClone ? 'It lacks the program, because this folder is a clone of prox-ops. Keep your edits of it in Git.' : '',
    'It does not have the data of volumes. Keep it and its key away from this machine.',
    ...(encryptedFilesOf(project.stackFile).length > 0 ? ['A restore also needs your key for sops.'] : []),
  ];
  sayResult(options, saved, text.filter(Boolean).join('\n'));
}

const MOST_FILES = 30;

function filesText(files: string[]): string {
  if (files.length <= MOST_FILES) return files.join(', ');
  const tops = files.map((path) => /^(\.\.\/)*[^/]+\/?/.exec(path)?.[0] ?? path);
  return `${files.length} files: ${[...new Set(tops)].join(', ')}`;
}

async function keyFor(stack: Stack, { recipient, passphraseFile }: BackupOptions): Promise<EncryptionKey> {
  if (recipient) return { recipients: recipient };
  if (passphraseFile !== undefined) return { passphrase: secretFrom(passphraseFile, '--passphrase-file') };
  const configured = await configuredKey(stack);
  if (configured) return configured;
  const passphrase = await answerTo('Passphrase for the archive', { hidden: true });
  if (passphrase === undefined)
    throw new CommandError(
      'There is no key to encrypt the archive with. Pass --recipient or --passphrase-file, or set backup.recipients in the stack file.',
    );
  if (passphrase === (await answerTo('Repeat the passphrase', { hidden: true }))) return { passphrase };
  throw new StoppedBeforeChange('The two passphrases differ.');
}
