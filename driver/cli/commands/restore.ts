import { isAbsolute, join } from 'node:path';
import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { say, sayResult, warn } from '../../../tools/print';
import { unpackArchive } from '../../features/backup/archive';
import { decrypt, type DecryptionKey, needsPassphrase } from '../../features/backup/encryption';
import { ageText, lastBackup } from '../../features/backup/lastBackup';
import { restore, type RestoreResult } from '../../features/backup/restore';
import { findArchive, placeAt } from '../../features/backup/store';
import { choosePlace } from '../../features/init/privateFolder';
import { projectDirectory } from '../../features/init/scaffold';
import { forgetShellStack } from '../../engine/access/savedAccess';
import { shortStackName } from '../../engine/project/stackName';
import { Blocked, ExitCode } from '../../run/exit';
import { keepOutOfGit } from '../../run/outOfGit';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { readIdentities } from '../../features/secrets/copy';
import { answerTo, passphrasesFrom } from '../ask';
import type { CommonOptions } from './options';

export interface RestoreOptions extends CommonOptions {
  identity?: string;
  passphraseFile?: string;
  check?: boolean;
}

/** `prox-ops restore FILE`: gives a folder control of the cluster of an archive. Changes no machine. */
export async function restoreCommand(file: string, options: RestoreOptions): Promise<ExitCode> {
  const report = options.json === true ? warn : say;
  const finish = (result: object, text: string): void => sayResult(options, result, text);
  const { address, start, read } = await findArchive(placeAt(file, process.cwd()));
  const key = await keyFor(address, needsPassphrase(start, address), options);
  const archive = await unpackArchive(() => decrypt(read(), key, address), address);
  const { manifest } = archive;
  const { cluster, stack: stackName, created } = manifest;
  const wanted = options.stack ?? (process.env.PULUMI_STACK || stackName);
  if (shortStackName(wanted) !== stackName)
    throw new Blocked(
      `${address} is an archive of the stack ${stackName}, but --stack or PULUMI_STACK asks for ${wanted}.`,
    );
  report(`${address} is an archive of the cluster ${cluster}, and is ${ageText(created)}.`);
  if (options.check === true) {
    finish({ address, ...manifest }, 'It is complete, and this key opens it. Nothing was written.');
    return ExitCode.ok;
  }
  const directory = projectDirectory(options.cwd ?? process.cwd());
  // After `prox-ops env`, the variables name the state that is lost.
  forgetShellStack(process.env);
  const project = { directory, stackName, stackFile: join(directory, `Pulumi.${stackName}.yaml`) };
  if (isAbsolute(address)) keepOutOfGit(address);
  const interactive = process.stdin.isTTY && options.json !== true;
  const place = await choosePlace(directory, { ask: answerTo, report, interactive });
  const restored = await restore(project, archive, report, wanted, place);
  const last = lastBackup(project);
  if (!(await last.read())) await last.write({ address, created });
  finish(
    { address, ...manifest, ...restored },
    `Restored to ${directory}. No machine was changed.\n${nextText(restored)}`,
  );
  return restored.open.length === 0 ? ExitCode.ok : ExitCode.outOfService;
}

async function keyFor(address: string, hasPassphrase: boolean, options: RestoreOptions): Promise<DecryptionKey> {
  const { identity, passphraseFile } = options;
  const missing = (kind: string, option: string): Blocked =>
    new Blocked(`${address} is encrypted ${kind}. Pass ${option} FILE to open it.`);
  if (!hasPassphrase) {
    if (identity === undefined) throw missing('for an age key', '--identity');
    return { identities: readIdentities(identity) };
  }
  if (passphraseFile !== undefined) return { passphrase: passphrasesFrom(passphraseFile, '--passphrase-file') };
  const passphrase = await answerTo('Passphrase of the archive', { hidden: true });
  if (passphrase === undefined) throw missing('with a passphrase', '--passphrase-file');
  return { passphrase };
}

function nextText({ machines, open, snapshot }: RestoreResult): string {
  if (machines === 'gone')
    return (
      `No node has a VM. If data disks are lost, too, restore them first: ${packagePath('docs/backup.md#a-data-disk-is-lost')}\n` +
      `To build the cluster again, with etcd from the archive: ${proxOps('rebuild')}`
    );
  if (open.length === 0)
    return `Stop using the old folder. If you edited the stack file after the backup, repeat these edits. Then check the result: ${proxOps('plan')}`;
  return [
    ...open,
    `The etcd snapshot of the archive is ${shellWord(snapshot)}. To see whether the cluster needs it: ${proxOps('status')}`,
  ].join('\n');
}
