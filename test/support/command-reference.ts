import type { Command, Option } from 'commander';
import { EXAMPLES, pathOf as commandPath } from '../../driver/cli/examples';
import { EXIT_CODES } from '../../driver/run/exit';
import { groupedBy } from '../../driver/run/format';
import { markdownTable } from './generated-part';
import { anchorFor } from './manual';

/** Options of most commands, which the page explains once. */
const SHARED = ['--cwd', '--stack', '--json', '--reason', '--metrics-file', '--summary-file', '--yes', '--help'];

/** Links to the commands, in the groups of `--help`. */
export function commandIndex(program: Command): string {
  const link = (one: Command): string => `[${commandPath(one)}](#${anchorFor(pathOf(one))})`;
  const rows = [...groupedBy(commandsOf(program), (one) => one.helpGroup())].map(([group, commands]) => {
    const all = commands.flatMap((one) => (one.commands.length > 0 ? commandsOf(one) : one));
    return [group.replace(/:$/, ''), all.map(link).join(', ')];
  });
  return markdownTable([['group', 'commands'], ...rows]);
}

/** The exit codes and the commands of a program as Markdown, one section per command. Like the help, it leaves out hidden ones. */
export function commandReference(program: Command): string {
  const sections = commandsOf(program)
    .flatMap((command) => [command, ...commandsOf(command)])
    .map(section);
  return [markdownTable([['exit code', 'meaning'], ...Object.entries(EXIT_CODES)]), ...sections].join('\n\n');
}

function commandsOf(program: Command): Command[] {
  return program
    .createHelp()
    .visibleCommands(program)
    .filter((command) => command.name() !== 'help');
}

function section(command: Command): string {
  const own = command.options.filter(({ long }) => !SHARED.includes(long ?? ''));
  const usage = command.registeredArguments.length > 0 ? ` Usage: \`${pathOf(command)} ${command.usage()}\`` : '';
  const parts = [`## ${pathOf(command)}`, `${sentence(command.description())}${usage}`];
  // They are alternatives, so they are no block that could be pasted as a whole.
  const examples = (EXAMPLES[commandPath(command)] ?? []).filter(([line]) => line !== commandPath(command));
  if (examples.length > 0)
    parts.push(
      markdownTable([['to', 'run'], ...examples.map(([line, purpose]) => [purpose, `\`npx prox-ops ${line}\``])]),
    );
  if (own.length > 0) parts.push(own.map(optionLine).join('\n'));
  return parts.join('\n\n');
}

function pathOf(command: Command): string {
  return command.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name();
}

function optionLine({ flags, description, argChoices }: Option): string {
  const choices = argChoices ? ` (${argChoices.join(', ')})` : '';
  return `- \`${flags}\`: ${description}${choices}`;
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
