import { spawn } from 'node:child_process';
import type { Deployment, Stack } from '@pulumi/pulumi/automation';
import { CommandError } from '../run/exit';
import { cliEnvironment } from './cliEnvironment';

/**
 * Replaces a stack's state. Passes it to the CLI through a pipe. The Automation API would write it, with its
 * secrets in plain text, to a file that every user of the machine can read, and keep the file when the import fails.
 * @param variables replace those of the stack's environment.
 * @throws CommandError.
 */
export async function importState(
  { name, workspace }: Stack,
  state: Deployment,
  variables: NodeJS.ProcessEnv = {},
): Promise<void> {
  const environment = { ...process.env, ...workspace.envVars, ...variables };
  await runPulumi(['stack', 'import', '--stack', name], workspace.workDir, environment, JSON.stringify(state));
}

/** Runs the Pulumi CLI. Pass secrets only in `input`, never in `args`. @throws CommandError with the CLI's error. */
export function runPulumi(args: string[], cwd: string, environment: NodeJS.ProcessEnv, input = ''): Promise<string> {
  const all = [...args, '--non-interactive', '--color', 'never'];
  const env = cliEnvironment(args, environment);
  return new Promise((resolvePromise, reject) => {
    // In a separate process group, so that Ctrl-C does not interrupt it while it writes the state.
    const child = spawn('pulumi', all, { cwd, env, detached: true, stdio: ['pipe', 'pipe', 'pipe'] });
    const out: Buffer[] = [];
    const errors: Buffer[] = [];
    child.stdout.on('data', (chunk: Buffer) => out.push(chunk));
    child.stderr.on('data', (chunk: Buffer) => errors.push(chunk));
    child.on('error', (error) => reject(new CommandError(`Could not start the Pulumi CLI: ${error.message}`)));
    child.on('close', (code) => {
      const text = Buffer.concat(out).toString();
      if (code === 0) return resolvePromise(text);
      const reason = errorIn(`${text}\n${Buffer.concat(errors).toString()}`);
      reject(new CommandError(`pulumi ${args.slice(0, 2).join(' ')} failed:\n${reason}`));
    });
    child.stdin.on('error', () => undefined);
    child.stdin.end(input);
  });
}

/** The CLI's output from its first error on. Its last lines when there is none. */
function errorIn(printed: string): string {
  const lines = printed.trim().split('\n');
  const first = lines.findIndex((line) => /\berror: /.test(line));
  return (first < 0 ? lines.slice(-20) : lines.slice(first, first + 20)).join('\n');
}
