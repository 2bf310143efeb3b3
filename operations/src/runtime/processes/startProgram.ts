import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process';

export interface EndedProgram {
  /** Null if a signal has ended the program. */
  code: number | null;
  signal: NodeJS.Signals | null;
  stdout: string;
  stderr: string;
}

/**
 * Starts a program in its own process group. A terminal sends Ctrl-C to our whole group, and that must not interrupt an
 * upgrade or a write of the state. The caller decides when the program stops.
 * @param options `input` is its standard input, and the only safe place for a secret. An aborted `signal` sends SIGTERM.
 * @returns `ended` is rejected only if the program cannot be started.
 */
export function startProgram(
  program: string,
  args: string[],
  { input, ...options }: Pick<SpawnOptions, 'cwd' | 'env' | 'signal'> & { input?: string } = {},
): { child: ChildProcess; ended: Promise<EndedProgram> } {
  const stdin = input === undefined ? 'ignore' : 'pipe';
  const child = spawn(program, args, { ...options, detached: true, stdio: [stdin, 'pipe', 'pipe'] });
  const printed = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name]?.setEncoding('utf8').on('data', (text: string) => (printed[name] += text));
  // The program may end before it has read its input.
  child.stdin?.on('error', () => undefined).end(input);
  const ended = new Promise<EndedProgram>((resolve, reject) => {
    child.on('error', (error) => error.name === 'AbortError' || reject(error));
    child.on('close', (code, signal) => resolve({ code, signal, ...printed }));
  });
  return { child, ended };
}

/** The path from which a program of `startWithPipe` reads its input, once. */
export const STANDARD_INPUT = '/dev/stdin';

/** Node gives a child a socket, which Linux cannot open by a path. The shell makes a pipe of it, and keeps the process id. */
const THROUGH_PIPE = 'exec "$@" <<END\n$(command -p cat)\nEND';
/** The exit codes of a shell that could not start the program. */
const NOT_STARTED = [126, 127];

/** Like `startProgram`, for a program that takes a secret only by a path. Writes no file. */
export function startWithPipe(
  program: string,
  args: string[],
  options: Pick<SpawnOptions, 'signal'> & { input: string },
): ReturnType<typeof startProgram> {
  const { child, ended } = startProgram('/bin/sh', ['-c', THROUGH_PIPE, 'sh', program, ...args], options);
  const started = (result: EndedProgram): EndedProgram => {
    if (NOT_STARTED.includes(result.code ?? 0)) throw new Error(result.stderr.trim());
    return result;
  };
  return { child, ended: ended.then(started) };
}
