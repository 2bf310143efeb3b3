import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';

/** When the screen ends with the pattern, the text is typed or the function is called. */
export type Reply = [pattern: RegExp, reply: string | (() => void)];

interface Place {
  cwd: string;
  env: NodeJS.ProcessEnv;
}

/** Runs a shell command at a terminal of 80 columns that cannot move its cursor, and gives the replies in order. */
export async function atTerminal(
  command: string,
  { cwd, env }: Place,
  replies: Reply[] = [],
): Promise<{ code: number | null; output: string }> {
  const args = ['--quiet', '--return', '--flush', '--command', `stty cols 80 rows 40; ${command}`, '/dev/null'];
  const child = spawn('script', args, { cwd, env: { ...env, TERM: 'dumb', CI: '' }, timeout: 900_000 });
  const left = [...replies];
  let [screen, seen] = ['', 0];
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    screen += chunk;
    const [pattern, reply] = left[0] ?? [];
    if (!pattern?.test(shown(screen.slice(seen)))) return;
    left.shift();
    seen = screen.length;
    if (typeof reply === 'function') reply();
    // A program prints its question before it stops the terminal's echo.
    else setTimeout(() => child.stdin.write(`${reply}\r`), 500);
  });
  const [code] = (await once(child, 'close')) as [number | null];
  if (left[0]) throw new Error(`${command} has not printed ${left[0][0]}:\n${shown(screen)}`);
  return { code, output: shown(screen) };
}

/** What stays on the screen: a carriage return lets the next text overwrite the line. */
function shown(screen: string): string {
  return stripVTControlCharacters(screen).replaceAll(/\r+\n/g, '\n').replaceAll(/^.*\r/gm, '');
}
