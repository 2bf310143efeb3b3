import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { delimiter, join } from 'node:path';
import type { Command } from 'commander';
import { root } from '../../tools/locations';
import { say } from '../../tools/print';
import { isExecutable } from '../../tools/probe';
import { version } from '../package.json';
import { CommandError, ExitCode } from '../run/exit';
import { reportFailure } from './action';
import { buildProgram } from './program';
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

/** Finds `prox-ops-NAME` in node_modules or on PATH: other packages can add commands this way, as in git. */
function findExternal(name: string): string | undefined {
  const directories = [join(root(), 'node_modules', '.bin'), ...(process.env.PATH ?? '').split(delimiter)];
  return directories.map((directory) => join(directory, `prox-ops-${name}`)).find(isExecutable);
}

/** Runs an external command in this terminal and resolves with its exit code, or 130 if a signal ended it. */
async function runExternal(file: string, args: string[]): Promise<number> {
  const child = spawn(file, args, { stdio: 'inherit' });
  // The terminal sends Ctrl-C to the child as well. This process must outlive it to return its exit code.
  process.on('SIGINT', () => undefined);
  const [code] = (await once(child, 'exit')) as [number | null];
  return code ?? 130;
}

// Node would print the stack trace of an error that no command has caught, with any secret in it.
process.on('uncaughtException', (error) => void reportFailure(error).finally(() => process.exit(ExitCode.error)));
main().catch(reportFailure);
