import { join } from 'node:path';
import { refusalOfCopy } from '../../../config/run/copies';
import { root } from '../../../tools/locations';
import { warn } from '../../../tools/print';
import { installPlugins } from '../../engine/pulumi/programs';
import { openStack } from '../../engine/project/project';
import { SHELL_STACK } from '../../engine/access/savedAccess';
import { fullStackName } from '../../engine/project/stackName';
import { shellTalosctl } from '../../engine/access/talosctl';
import { exportLines, shellChanges } from '../shellVariables';
import { projectFrom, type CommonOptions } from './options';

/** `prox-ops env`: prepares the stack for a plain `pulumi up`, and prints the variables that it needs. */
export async function envCommand(options: CommonOptions): Promise<void> {
  const before = { ...process.env };
  const project = projectFrom(options);
  const refusal = refusalOfCopy(project.directory, project.stackName);
  if (refusal !== undefined) warn(refusal);
  // Also installs the Pulumi CLI and talosctl, and creates the stack, which `init` does not.
  await openStack(project, true);
  await installPlugins(project.directory);
  const changes = shellChanges(before, {
    ...process.env,
    PULUMI_STACK: fullStackName(project.stackName, project.directory),
    [SHELL_STACK]: project.stackFile,
    ...(await shellTalosctl(before)),
  });
  // Its `pulumi` gives the real one a private temporary folder, so it must come first, also after an earlier `env`.
  changes.path.unshift(join(root(), 'driver', 'bin', 'shell'));
  process.stdout.write(`${options.json === true ? JSON.stringify(changes, null, 2) : exportLines(changes)}\n`);
}
