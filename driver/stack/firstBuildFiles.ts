import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { bootstrapProblems, problemsOfFile, type FileProblems } from '../../config/addOns/bootstrap';
import { ConfigError } from '../../config/problem';
import { decryptedText, isSopsFile } from '../../config/reading/sops';
import type { StackConfig } from '../../config/schema';
import { CommandError } from '../run/exit';
import { hideDecrypted } from './encryptedFiles';

/** Checks the files that only a first build reads. @param directory of the stack file. */
export function firstBuildProblems(config: StackConfig, directory: string): FileProblems {
  const { problems, undecrypted } = bootstrapProblems(config, directory);
  const file = config.talos.importSecrets ?? '';
  const path = resolve(directory, file);
  const secrets = problemsOfFile(['talos', 'importSecrets'], file, () => {
    if (isSopsFile(path)) decryptedText(readFileSync(path, 'utf8'), file, directory);
  });
  return { problems: [...secrets.problems, ...problems], undecrypted: [...secrets.undecrypted, ...undecrypted] };
}

/** Call it before an empty etcd is started. @throws CommandError if a file of `prox-ops:bootstrap` cannot be used. */
export function requireBootstrapFiles(config: StackConfig, directory: string): void {
  const { problems, undecrypted } = bootstrapProblems(config, directory);
  hideDecrypted(Object.keys(config.nodes));
  const all = [...problems, ...undecrypted.slice(0, 1)];
  if (all.length > 0) throw new CommandError(new ConfigError(all).message);
}
