import { formatProblem } from '@prox-ops/operations/migrations/events';
import { version } from '../package.json';
import { CommandError } from '../run/exit';
import { fail, buildProgram } from './program';
import { findExternal, runExternal } from './external';
import { ignoreClosedOutput } from './output';
import { acceptSpellings } from './typedOptions';

async function main(): Promise<void> {
  ignoreClosedOutput();
  const problem = formatProblem(process.env);
  if (problem !== undefined) throw new CommandError(problem);
  const program = buildProgram(version);
  const [name = '', ...rest] = process.argv.slice(2);
  acceptSpellings(program);
  const known = program.commands.some((command) => command.name() === name || command.aliases().includes(name));
  const external = known || name.startsWith('-') || name === '' || name === 'help' ? undefined : findExternal(name);
  if (external === undefined) await program.parseAsync();
  else process.exitCode = await runExternal(external, rest);
}

main().catch(fail);
