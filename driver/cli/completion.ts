import type { Command } from 'commander';
import type { SHELLS } from '../run/choices';

export type Shell = (typeof SHELLS)[number];

/** A command, and what can follow it. `path`: 'secrets export'; empty for `prox-ops`. */
interface Place {
  path: string;
  words: { text: string; description: string }[];
}

export function completionCommand(program: Command): (shell: Shell) => void {
  return (shell) => void process.stdout.write(completionScript(program, shell));
}

/** A script that completes commands, options and fixed arguments. It is complete: a key press does not start Node. */
export function completionScript(program: Command, shell: Shell): string {
  const places = placesOf(program, []);
  if (shell === 'fish') return fish(places);
  return `${shell === 'zsh' ? 'autoload -U +X compinit bashcompinit && compinit && bashcompinit\n' : ''}${bash(places)}`;
}

function placesOf(command: Command, path: string[]): Place[] {
  const help = command.createHelp();
  const commands = help.visibleCommands(command).filter((inner) => inner.name() !== 'help');
  const words = [
    ...commands.map((inner) => ({ text: inner.name(), description: inner.description() })),
    ...command.registeredArguments.flatMap(({ argChoices = [], description }) =>
      argChoices.map((text) => ({ text, description })),
    ),
    ...help.visibleOptions(command).map(({ long, short, description }) => ({ text: long ?? short ?? '', description })),
  ];
  const inside = commands.flatMap((inner) => placesOf(inner, [...path, inner.name()]));
  return [{ path: path.join(' '), words }, ...inside];
}

/** Also for zsh, where `path` and `words` are special variables. */
function bash(places: Place[]): string {
  const paths = places.slice(1).map(({ path }) => `'${path}'`);
  const cases = places.map(
    ({ path, words }) => `    '${path}') choices='${words.map(({ text }) => text).join(' ')}' ;;`,
  );
  return `_prox_ops() {
  local place='' next word choices=''
  for word in "\${COMP_WORDS[@]:1:$((COMP_CWORD - 1))}"; do
    next="\${place:+$place }$word"
    case "$next" in ${paths.join('|')}) place="$next" ;; esac
  done
  case "$place" in
${cases.join('\n')}
  esac
  COMPREPLY=($(compgen -W "$choices" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _prox_ops prox-ops
`;
}

function fish(places: Place[]): string {
  const paths = places.slice(1).map(({ path }) => quoted(path));
  const lines = places.flatMap(({ path, words }) =>
    words.map(({ text, description }) => {
      const what = text.startsWith('--') ? `-l ${text.slice(2)}` : `-a ${text}`;
      return `complete -c prox-ops -n ${quoted(`test "$(__prox_ops_path)" = "${path}"`)} ${what} -d ${quoted(description)}`;
    }),
  );
  return `function __prox_ops_path
  set -l path
  for word in (commandline -opc)[2..]
    contains -- (string join ' ' -- $path $word) ${paths.join(' ')}; and set -a path $word
  end
  string join ' ' -- $path
end
${lines.join('\n')}
`;
}

function quoted(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`;
}
