/** 1 problem, 2 problems. @param many if it is not `one` with an s: `counted(n, 'pod is', 'pods are')`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** Names within a sentence: a, b and c. Long lists are cut. */
export function named(names: readonly string[], most = 5): string {
  const shown = names.length > most ? [...names.slice(0, most), `${names.length - most} more`] : names;
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`;
}

/** Ends a text with a full stop, unless it has one. For text of another program, before a further sentence. */
export function ended(text: string): string {
  return /[.!?]$/.test(text.trimEnd()) ? text.trimEnd() : `${text.trimEnd()}.`;
}

/** Makes a sentence of a clause that does not begin with a name. */
export function sentence(clause: string): string {
  return ended(capitalized(clause));
}

/** The same without a full stop, for a clause that may end with something to paste. */
export function capitalized(clause: string): string {
  return clause.charAt(0).toUpperCase() + clause.slice(1);
}

/** A message with its advice, if there is any. @param separator a space keeps a short one on the same line. */
export function withNext(message: string, advice: string | undefined, separator: '\n' | ' ' = '\n'): string {
  return advice === undefined ? message : `${message}${separator}Next: ${advice}`;
}
