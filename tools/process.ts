import { execFile } from 'node:child_process';

export interface ProgramResult {
  /** Exit code; undefined when a signal killed the program. */
  readonly code: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

export interface ProgramOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  readonly killAfterMs?: number;
}

/** `code` is the exit code, null after a signal, or a name like ENOENT. */
type Failure = Error & { code?: number | string | null | undefined };

/** Node's `execFile`, without input, and with a failure as a result. @throws Error when the program cannot be started. */
export function runProgram(
  program: string,
  args: readonly string[],
  { killAfterMs: timeout, ...options }: ProgramOptions = {},
): Promise<ProgramResult> {
  return new Promise((resolve, reject) => {
    const limits = { timeout, killSignal: 'SIGKILL', maxBuffer: Infinity } as const;
    execFile(program, args, { ...options, ...limits }, (error: Failure | null, stdout, stderr) => {
      if (typeof error?.code === 'string') reject(error);
      else resolve({ code: error ? (error.code ?? undefined) : 0, stdout, stderr });
    }).stdin?.end();
  });
}
