import type { StackEdit, WayOut } from '@prox-ops/operations/runtime/finding';
import { proxOps } from '@prox-ops/operations/runtime/remedy';

/** A command of prox-ops. @param purpose follows "To". */
export function command(purpose: string, ...words: string[]): WayOut {
  return { text: `To ${purpose}: ${proxOps(words.join(' '))}`, command: ['prox-ops', ...words] };
}

/** A rollout with the node on its present host, before it gets another one. @param purpose follows "To". */
export function firstOn(node: string, host: string, purpose: string, ...flags: string[]): WayOut {
  const key = `nodes.${node}.host`;
  return {
    ...command(`${purpose} first, set ${key}: ${host}, and run`, 'roll', ...flags),
    edits: [{ key, value: host }],
  };
}

/** The next rollout records the edit, and restarts the node if the change waits for that. */
export function keeping(how: string, edits?: StackEdit[]): WayOut {
  return { text: `To keep it, ${how}`, ...(edits && { edits, command: ['prox-ops', 'roll'] }) };
}

/** Commands for the shell of a Proxmox host. @param purpose follows "To". */
export function onHost(purpose: string, host: string, ...commands: (string | number)[][]): WayOut {
  const all = commands.map((words) => words.map(String));
  const text = `To ${purpose}, run on ${host}: ${all.map((words) => words.map(quoted).join(' ')).join(' && ')}`;
  return { text, host, ...(all.length > 1 && { first: all.slice(0, -1) }), command: all.at(-1) ?? [] };
}

export function inTurn(way: WayOut, ...others: WayOut[]): WayOut {
  const ways = [way, ...others];
  const all = ways.flatMap(({ first = [], command: last }) => [...first, ...(last ? [last] : [])]);
  return { ...way, text: ways.map(({ text }) => text).join('\n'), first: all.slice(0, -1), command: all.at(-1) ?? [] };
}

/** Names of snapshots and volumes come from people. */
function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
