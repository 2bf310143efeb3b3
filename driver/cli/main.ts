import type { Command } from 'commander';
import { say } from '../../tools/print';
import { version } from '../package.json';
import { CommandError, ExitCode } from '../run/exit';
import { reportFailure } from './action';
import { buildProgram } from './program';
import { findExternal, runExternal } from './external';
import { ignoreClosedOutput } from './output';
import { acceptSpellings } from './options';
import { exactVersion } from './version';

async function main(): Promise<void> {
  ignoreClosedOutput();
  const asksVersion = process.argv.some((argument) => argument === '--version' || argument === '-V');
  const program = buildProgram(asksVersion ? exactVersion(version) : version);
  const [name = '', ...rest] = process.argv.slice(2);
  acceptSpellings(program);
  const known = program.commands.some((command) => command.name() === name);
  if (known || name.startsWith('-') || name === 'help') await program.parseAsync();
  else process.exitCode = await runOther(program, name, rest);
}

async function runOther(program: Command, name: string, rest: string[]): Promise<number> {
  const external = name === '' ? undefined : findExternal(name);
  if (external !== undefined) return runExternal(external, rest);
  const { firstScreen, unknownCommandText } = await import('./firstScreen.js');
  if (name !== '') throw new CommandError(unknownCommandText(program, name));
  say(firstScreen());
  // A script whose variable with the command is empty must not continue.
  return ExitCode.error;
}

// Node would print the stack trace of an error that no command has caught, with any secret in it.
process.on('uncaughtException', (error) => void reportFailure(error).finally(() => process.exit(ExitCode.error)));
main().catch(reportFailure);
