import { runProgram, type ProgramOptions } from '../../tools/process.js';
import { LabError } from '../daemon/errors.js';

/** Runs a program of the host. @returns its output. @throws LabError with the end of its error output. */
export async function command(program: string, args: readonly string[], options?: ProgramOptions): Promise<string> {
  const { code, stdout, stderr } = await runProgram(program, args, options);
  if (code !== 0) throw new LabError(`${program} ${args.join(' ')} failed:\n${(stderr || stdout).trimEnd()}`);
  return stdout;
}
