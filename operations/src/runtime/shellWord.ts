/** A value as one word of a POSIX shell, in quotes only if it needs them. Every printed command gets its words from here. */
export function shellWord(value: string): string {
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(value) ? value : `'${value.replaceAll("'", "'\\''")}'`;
}
