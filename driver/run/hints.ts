let suggested: RegExp | undefined;

/** Call it at the start, with the names of all commands. Someone who types `npx prox-ops` has no `prox-ops` on PATH. */
export function suggestAsStarted(commands: string[], environment: NodeJS.ProcessEnv = process.env): void {
  const withNpx = environment.npm_command === 'exec' && /^"?prox-ops\b/.test(environment.npm_lifecycle_script ?? '');
  suggested = withNpx ? new RegExp(`(?<!npx |[\\w/-])prox-ops (${commands.join('|')})\\b`, 'g') : undefined;
}

/** Text whose commands can be pasted into the user's shell. */
export function runnable(text: string): string {
  return suggested ? text.replaceAll(suggested, 'npx $&') : text;
}

/** Prints text for a person. */
export function printText(text: string): void {
  process.stdout.write(runnable(text));
}
