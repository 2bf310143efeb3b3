import type { Deployment, Stack } from '@pulumi/pulumi/automation';
import { startProgram } from '@prox-ops/operations/runtime/processes/startProgram';
import { toolError } from '@prox-ops/operations/runtime/processes/toolError';
import { waitingFor } from '../../run/activity';
import { CommandError } from '../../run/exit';
import { cliEnvironment } from './cliEnvironment';
import { withFullName } from '../project/stackName';
import { guardingState } from '../state/localState';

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
  const args = ['stack', 'import', '--stack', name];
  const call = (): Promise<string> => runPulumi(args, workspace.workDir, environment, JSON.stringify(state));
  // A temporary backend is discarded after a failure.
  const isTemporary = variables.PULUMI_BACKEND_URL !== undefined;
  await waitingFor('Saving the state', () =>
    isTemporary ? call() : guardingState(args, workspace.workDir, environment, call),
  );
}

/** Runs the Pulumi CLI. Pass secrets only in `input`, never in `args`. @throws CommandError with the CLI's error. */
export async function runPulumi(
  args: string[],
  cwd: string,
  environment: NodeJS.ProcessEnv,
  input = '',
): Promise<string> {
  const all = [...withFullName(args, cwd, environment), '--non-interactive', '--color', 'never'];
  const env = cliEnvironment(args, environment);
  const { code, stdout, stderr } = await startProgram('pulumi', all, { cwd, env, input }).ended.catch(
    (error: Error) => {
      throw new CommandError(`Could not start the Pulumi CLI: ${error.message}`);
    },
  );
  if (code === 0) return stdout;
  throw new CommandError(`pulumi ${args.slice(0, 2).join(' ')} failed:\n${toolError(`${stdout}\n${stderr}`)}`);
}
