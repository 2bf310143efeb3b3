import type { WayOut, Ways } from './finding.js';
import { proxOps } from './remedy.js';
import { shellWord } from '../shellWord.js';

/** A command of prox-ops. @param purpose follows "To". */
export function command(purpose: string, ...words: string[]): WayOut {
  return commandAfter(`To ${purpose}`, ...words);
}

/** A command of prox-ops after other words. */
export function commandAfter(lead: string, ...words: string[]): WayOut {
  return { text: `${lead}: ${proxOps(words.map(shellWord).join(' '))}`, command: ['prox-ops', ...words] };
}

/** A way out that no script can take. The text says what a person must do or decide. */
export function person(text: string): WayOut {
  return { text };
}

/** If a manual change can be kept as well as undone, the owner must choose. */
export function choiceOf({ keep, undo }: Ways): WayOut {
  return keep ? person(`${keep.text}\n${undo.text}`) : undo;
}

/** The same way with a further line. */
export function withText(way: WayOut, line: string): WayOut {
  return { ...way, text: way.text === '' ? line : `${way.text}\n${line}` };
}

/** Commands for the shell of a Proxmox host. @param purpose follows "To". */
export function onHost(purpose: string, host: string, ...commands: (string | number)[][]): WayOut {
  const all = commands.map((words) => words.map(String));
  const text = `To ${purpose}, run on ${host}: ${all.map((words) => words.map(shellWord).join(' ')).join(' && ')}`;
  return { text, host, ...(all.length > 1 && { first: all.slice(0, -1) }), command: all.at(-1) ?? [] };
}

/** The same for one command, as a clause: the fix of a step. */
export function runOn(host: string, ...words: (string | number)[]): WayOut {
  const all = words.map(String);
  return { text: `on ${host}: ${all.map(shellWord).join(' ')}`, host, command: all };
}

export function inSequence(...ways: WayOut[]): WayOut {
  const all = ways.flatMap(({ first = [], command: last }) => [...first, ...(last ? [last] : [])]);
  return {
    ...ways[0],
    text: ways.map(({ text }) => text).join('\n'),
    first: all.slice(0, -1),
    command: all.at(-1) ?? [],
  };
}
