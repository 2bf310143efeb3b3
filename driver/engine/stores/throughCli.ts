import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { withNext } from '@prox-ops/operations/runtime/words';
import type { Deployment, Stack } from '@pulumi/pulumi/automation';
import { ConcurrentUpdateError } from '@pulumi/pulumi/automation/errors';
import { CommandError, ExitCode } from '../../run/exit';
import { keepOwnFolderOutOfGit } from '../../run/outOfGit';
import { isService, requireBackend } from '../project/backend';
import { type Deployment as ExportedState, plain } from '../state/deployment';
import { waitForStackLock } from '../pulumi/engine';
import { callPulumi } from '../pulumi/engineCommand';
import { cliLocks } from '../locks/throughCli';
import { withSecretsProvider } from '../project/secretsProvider';
import { exportWithCli } from '../state/unreadableState';
import { underEditLease } from './editLease';
import { type StateEdit, type StateEditOptions, ofWholeState, type StateStore } from './store';

/** Another run holds the lock for a moment when it only asks for it. */
const IMPORT_ATTEMPTS = 3;

/**
 * Every other backend. Pulumi has no call that holds the stack's lock from an export to an import. So the state is compared
 * right before the import, and read back after it.
 */
export function storeThroughCli(stack: Stack, options: StateEditOptions): StateStore {
  const edit = async (change: StateEdit): Promise<void> => {
    const before = await exportWithCli(stack);
    // A change may edit its argument.
    const changed = await change(structuredClone(before));
    if (changed) await underEditLease(stack, before, options, () => replace(stack, before, changed, options));
  };
  return { edit, editEntries: (change) => edit(ofWholeState(change)) };
}

async function replace(
  stack: Stack,
  before: ExportedState,
  next: Deployment,
  options: StateEditOptions,
): Promise<void> {
  const { name, workspace } = stack;
  const place = { directory: workspace.workDir, environment: workspace.envVars };
  const marked = withTime(await withSecretsProvider(stack, next), new Date());
  const copy = join(privateFolder(workspace.workDir), `state-before-edit-${name}.json`);
  const encrypted = await callPulumi(place, ['stack', 'export', '--stack', name]);
  // A service may accept an import while an update runs. The other backends refuse it.
  const ignoresLocks = isService(requireBackend(place.directory, { ...process.env, ...place.environment }).url);
  for (let attempt = 1; ; attempt++) {
    if (attempt > 1 || (ignoresLocks && (await cliLocks(stack).list()).length > 0))
      await waitForStackLock(stack, options.report, options.signal);
    if (!isDeepStrictEqual(await exportWithCli(stack), before))
      throw held('Another run has changed the state since this one read it, so this one has not written it.');
    keepOwnFolderOutOfGit(workspace.workDir);
    await mkdir(dirname(copy), { recursive: true, mode: 0o700 });
    replaceFile(copy, encrypted, { hasSecrets: true });
    try {
      await callPulumi(place, ['stack', 'import', '--stack', name], JSON.stringify(marked));
      break;
    } catch (error) {
      if (!(error instanceof ConcurrentUpdateError)) throw error;
      if (attempt === IMPORT_ATTEMPTS) throw held("Another run holds the stack's lock, so the state was not written.");
    }
  }
  if (!isSameWrite(await exportWithCli(stack), marked))
    throw held(`Another run has written the state at the same time as this one. The state before both is in ${copy}.`);
}

/** An import keeps the time of the manifest, and every update sets its own. */
function withTime(state: Deployment, now: Date): ExportedState {
  const deployment = state.deployment as ExportedState['deployment'];
  const manifest = { ...(deployment['manifest'] as object | undefined), time: now.toISOString() };
  return { ...state, deployment: { ...deployment, manifest } };
}

/** The CLI leaves out empty values, so the resources can differ although it is the same write. */
function isSameWrite(one: ExportedState, other: ExportedState): boolean {
  const timeOf = ({ deployment }: ExportedState): number =>
    Date.parse((deployment['manifest'] as { time?: string } | undefined)?.time ?? '');
  return (
    timeOf(one) === timeOf(other) ||
    isDeepStrictEqual(plain(one.deployment.resources), plain(other.deployment.resources))
  );
}

function held(what: string): CommandError {
  return new CommandError(withNext(what, 'run the same command again when that run has ended', ' '), ExitCode.held);
}
