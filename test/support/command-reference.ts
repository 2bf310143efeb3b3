import type { Command } from 'commander';
import { pathOf } from '../../driver/cli/examples';
import { EXIT_CODES } from '../../driver/run/exit';
import { markdownTable } from './generated-part';

/** The commands in the groups of `--help`. Like the help, it leaves out hidden ones. */
export function commandIndex(program: Command): string {
  const rows = [...Map.groupBy(commandsOf(program), (one) => one.helpGroup())].map(([group, commands]) => {
    const all = commands.flatMap((one) => (one.commands.length > 0 ? commandsOf(one) : one));
    return [group.replace(/:$/, ''), all.map((one) => `\`${pathOf(one)}\``).join(', ')];
  });
  return markdownTable([['group', 'commands'], ...rows]);
}

export function exitCodeTable(): string {
  return markdownTable([['exit code', 'meaning'], ...Object.entries(EXIT_CODES)]);
}

function commandsOf(program: Command): Command[] {
  return program
    .createHelp()
    .visibleCommands(program)
    .filter((command) => command.name() !== 'help');
}
