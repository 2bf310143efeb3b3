import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { stacksFolder } from '../../../config/run/savedAccess';
import { CommandError } from '../../run/exit';
import { stackFilesIn } from '../../stack/stackText';
import { projectName } from './backend';
import { savedAccess, savedStacks } from '../access/savedAccess';

/* `pulumi stack rename` renames the stack file and the state. It does not know the folder that has the state and its passphrase. */

/** @throws CommandError if this stack is the old or the new name of a renamed one, or has lost its stack file. */
export function refuseRenamedStack(directory: string, stackName: string, environment = process.env): void {
  const saved = savedStacks(directory);
  const files = stackFilesIn(directory).map((file) => file.slice('Pulumi.'.length, -'.yaml'.length));
  const withoutFile = saved.filter(
    (name) =>
      !existsSync(join(directory, `Pulumi.${name}.yaml`)) && existsSync(savedAccess(directory, name).passphrase),
  );
  const withoutAccess = files.filter((name) => !saved.includes(name));
  const isOld = withoutFile.includes(stackName);
  // With this variable, Pulumi finds the state under its new name.
  if (!isOld && environment.PULUMI_BACKEND_URL !== undefined) return;
  const pairs = withoutFile
    .flatMap((old) => withoutAccess.map((name) => ({ old, name })))
    .filter(({ old, name }) => stackName === old || stackName === name);
  const renamed = pairs.find(({ old, name }) => hasState(directory, old, name));
  if (renamed)
    throw new CommandError(
      `The stack ${renamed.old} was renamed to ${renamed.name}, but its state and its passphrase are still in ` +
        `${join(stacksFolder(directory), renamed.old)}. Do not delete that folder. To rename it: ${moves(directory, renamed)}`,
    );
  if (!isOld) return;
  throw new CommandError(
    [
      `The stack ${stackName} has no stack file, although ${join(stacksFolder(directory), stackName)} has the access to its state. ` +
        `Do not delete that folder. Get Pulumi.${stackName}.yaml back from Git or from a backup.`,
      ...pairs.map((pair) => `If you have renamed the stack to ${pair.name}: ${moves(directory, pair)}`),
    ].join('\n'),
  );
}

function inState(directory: string, saved: string, folder: string, name: string): string {
  return join(savedAccess(directory, saved).state, '.pulumi', folder, projectName(directory) ?? 'prox-ops', name);
}

function hasState(directory: string, saved: string, stack: string): boolean {
  return ['.json', '.json.gz'].some((ending) => existsSync(inState(directory, saved, 'stacks', stack + ending)));
}

/** The notes next to the state have the stack's name, too. One of them is the pause of its rollouts. */
function moves(directory: string, { old, name }: { old: string; name: string }): string {
  const [from = '', to = ''] = [old, name].map((stack) => inState(directory, old, 'prox-ops', stack));
  const folders = [old, name].map((stack) => join(stacksFolder(directory), stack));
  return [...(existsSync(from) && !existsSync(to) ? [[from, to]] : []), folders]
    .map((paths) => ['mv', ...paths.map((path) => shellWord(path))].join(' '))
    .join(' && ');
}
