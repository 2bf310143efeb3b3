import { relative } from 'node:path';
import { pastedToken, type SECRET_KEYS } from '../../../config/secretKeys';
import { openStack } from '../../engine/project';
import { CommandError, ExitCode } from '../../run/exit';
import { secrets } from '../../run/secretFilter';
import { setSecret } from '../../engine/stackSecrets';
import { answerTo, secretFrom } from '../ask';
import { type CommonOptions, projectFrom } from './options';

/** `prox-ops secrets set NAME [FILE]`: stores a secret in the stack file, encrypted. */
export async function secretsSetCommand(
  name: keyof typeof SECRET_KEYS,
  file: string | undefined,
  options: CommonOptions,
): Promise<ExitCode> {
  const project = projectFrom(options);
  const value = file === undefined ? pastedToken(await typed(name)) : secretFrom(file, name);
  await setSecret(await openStack(project, true), `prox-ops:${name}`, value);
  process.stdout.write(`prox-ops:${name} is in ${relative(process.cwd(), project.stackFile)}, encrypted.\n`);
  return ExitCode.ok;
}

async function typed(name: string): Promise<string> {
  const value = await answerTo(`${name} (it is not shown)`, { hidden: true });
  if (value === undefined)
    throw new CommandError(`${name}: expected a file, or the secret typed at a terminal, found neither.`);
  secrets.addToken(value);
  return value;
}
