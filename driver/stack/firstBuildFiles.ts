import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { bootstrapProblems, problemsOfFile, type FileProblems } from '../../config/addOns/bootstrap';
import { ciliumFileProblems } from '../../config/addOns/ciliumRelease';
import { refusedCiliumValues } from '../../config/failures/ciliumValues';
import { missingCrds } from '../../config/failures/missingCrds';
import { ConfigError } from '../../config/problem';
import { decryptedText, isSopsFile } from '../../config/reading/sops';
import type { StackConfig } from '../../config/schema';
import { CommandError } from '../run/exit';
import { hideDecrypted } from './encryptedFiles';

/** Checks the files that only a first build reads. @param directory of the stack file. */
export function firstBuildProblems(config: StackConfig, directory: string): FileProblems {
  const { problems, undecrypted } = addOnProblems(config, directory);
  const file = config.talos.importSecrets ?? '';
  const path = resolve(directory, file);
  const secrets = problemsOfFile(['talos', 'importSecrets'], file, () => {
    if (isSopsFile(path)) decryptedText(readFileSync(path, 'utf8'), file, directory);
  });
  return { problems: [...secrets.problems, ...problems], undecrypted: [...secrets.undecrypted, ...undecrypted] };
}

/**
 * Call it before an empty etcd is started. The preview then refuses a missing chart, and values that cannot work.
 * @returns warnings. @throws CommandError if a file of an add-on cannot be used.
 */
export function requireAddOnFiles(config: StackConfig, directory: string): string[] {
  const { problems, undecrypted } = addOnProblems(config, directory);
  hideDecrypted(Object.keys(config.nodes));
  const all = [...problems, ...refusedCiliumValues(config, directory), ...undecrypted.slice(0, 1)];
  if (all.length > 0) throw new CommandError(new ConfigError(all).message);
  return missingCrds(config, directory).flatMap(({ certain, message }) =>
    certain === 'in a new cluster' ? [] : message,
  );
}

function addOnProblems(config: StackConfig, directory: string): FileProblems {
  const { problems, undecrypted } = bootstrapProblems(config, directory);
  return { problems: [...ciliumFileProblems(config, directory), ...problems], undecrypted };
}
