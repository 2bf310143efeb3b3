import { statSync } from 'node:fs';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { uniqBy } from 'es-toolkit/array/uniqBy';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { ConcurrentUpdateError } from '@pulumi/pulumi/automation/errors';
import { ExitCode, messageOf } from '../../run/exit';
import { projectName, requireBackend } from '../project/backend';
import { callPulumi, type CliPlace } from '../pulumi/engineCommand';
import { unreadableState } from '../state/unreadableState';
import type { StackLock } from './store';

/*
 * Pulumi has no call that lists the locks in PostgreSQL, Google Cloud Storage or Azure. It names them only when it fails to take
 * one. So an empty project of another name asks for the lock. Pulumi takes it, refuses that project before it opens the state,
 * and releases it. No answer of the backend can change this. The shorter calls that take the lock (`stack rename`, `stack init`
 * and `stack rm`) decide by a read of the backend, and overwrite or delete the state if that read fails.
 */

const OTHER_PROJECT = 'prox-ops-lock-probe';
const REFUSED = /provided project name .* doesn't match Pulumi\.yaml/;
const LOCK_IN_ERROR = /([\w-]+)\.json\S*: created by (.*)@(\S+) \(pid (\d+)\) at (\S+)/g;

/** If a later Pulumi accepts the project, the preview fails: there is no runtime, no target, and not the stack's passphrase. */
const WITHOUT_EFFECT = ['--skip-preview=false', '--expect-no-changes', '--target', 'urn:pulumi:none::none::none::none'];
const WITHOUT_ACCESS = {
  PULUMI_CONFIG_PASSPHRASE: 'none',
  PULUMI_CONFIG_PASSPHRASE_FILE: undefined,
  PULUMI_FALLBACK_TO_STATE_SECRETS_MANAGER: undefined,
  PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: 'true',
};

/** The stack's locks at this moment. They may include that of another run's probe. @throws CommandError. */
export async function probeLocks(place: CliPlace, name: string): Promise<StackLock[]> {
  const error = await askForLock(place, name).then(
    () => new Error('Pulumi has named no lock.'),
    (found: unknown) => found,
  );
  if (REFUSED.test(messageOf(error))) return [];
  const locks = [...(error instanceof ConcurrentUpdateError ? error.message : '').matchAll(LOCK_IN_ERROR)].map(
    ([, id = '', user = '', host = '', pid, since = '']): StackLock => ({
      id,
      user,
      host,
      pid: Number(pid),
      since: new Date(since),
    }),
  );
  if (locks.length === 0) throw unreadableState(name, error, ExitCode.blocked);
  return uniqBy(locks, ({ id }) => id);
}

async function askForLock(place: CliPlace, name: string): Promise<void> {
  const stack = `organization/${projectName(place.directory) ?? 'prox-ops'}/${name}`;
  const environment = { ...forOtherFolder(place), ...WITHOUT_ACCESS };
  await using scratch = await mkdtempDisposable(join(tmpdir(), 'prox-ops-probe-'));
  const directory = scratch.path;
  await writeFile(join(directory, 'Pulumi.yaml'), `name: ${OTHER_PROJECT}\nruntime: none\n`);
  await callPulumi({ directory, environment, leavesState: true }, ['up', '-y', ...WITHOUT_EFFECT, '--stack', stack]);
}

/** The project's backend and variables. Both may name a file with a key or a CA, relative to the project. */
function forOtherFolder({ directory, environment }: CliPlace): NodeJS.ProcessEnv {
  const variables = { ...process.env, ...environment };
  const absolute = (value: string): string => {
    const isFile =
      /[./]/.test(value) && orUndefined(() => statSync(resolve(directory, value), { bigint: true }).isFile());
    return isFile ? resolve(directory, value) : value;
  };
  return {
    ...Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, value && absolute(value)])),
    PULUMI_BACKEND_URL: requireBackend(directory, variables).url.replaceAll(/(?<=[?&]\w+=)[^&]+/g, absolute),
  };
}
