import { mkdir, mkdtempDisposable, readdir, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { Deployment, Stack } from '@pulumi/pulumi/automation';
import { withPulumi } from '@prox-ops/operations/runtime/findings/remedy';
import { withNext } from '@prox-ops/operations/runtime/words';
import { COMPRESSIONS } from '../../../config/run/state/folder';
import { Blocked } from '../../run/exit';
import type { BackendFiles } from '../locks/files';
import { importState } from '../pulumi/pulumiCli';

/** Has the version of a backend's layout. */
const LAYOUT = '.pulumi/meta.yaml';

/** @throws CommandError for a backend from before 2023: there, the CLI keeps states and locks in other places. */
export async function requireCurrentLayout(files: BackendFiles): Promise<void> {
  if (/^version: *[1-9]/m.test((await files.read(LAYOUT)) ?? '')) return;
  throw new Blocked(
    withNext(
      `The state has the layout of Pulumi before 3.61: ${LAYOUT} does not have version 1. Only a Pulumi CLI up to 3.274.1 can convert it.`,
      withPulumi('pulumi state upgrade'),
      ' ',
    ),
  );
}

/**
 * Writes a stack's state. Call it while holding the stack's lock: `pulumi stack import` would take the lock itself, and
 * refuses to when another one exists. So the CLI encrypts the state for a temporary backend, and its file is copied.
 */
export async function writeState(files: BackendFiles, stack: Stack, state: Deployment): Promise<void> {
  await using backend = await mkdtempDisposable(join(tmpdir(), 'prox-ops-state-'));
  const root = backend.path;
  const { name: project } = await stack.workspace.projectSettings();
  const folder = `.pulumi/stacks/${project}`;
  // The CLI imports only into a stack that exists.
  const empty = { [LAYOUT]: 'version: 1\n', [`${folder}/${stack.name}.json`]: '{"version":3,"checkpoint":{}}' };
  for (const [path, content] of Object.entries(empty)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), content);
  }
  await importState(stack, state, { PULUMI_BACKEND_URL: `file://${root}?metadata=skip` });
  // The user may have switched on compression, which adds .gz to the name.
  const names = await readdir(join(root, folder));
  for (const name of names.filter((one) => !one.endsWith('.bak')))
    await files.write(`${folder}/${name}`, await readFile(join(root, folder, name)));
  // With a state from before that switch, Pulumi would read the old one whenever a listing fails, and prox-ops always.
  const outdated = COMPRESSIONS.map((ending) => `${stack.name}.json${ending}`).filter((name) => !names.includes(name));
  for (const path of await files.list(folder)) if (outdated.includes(basename(path))) await files.remove(path);
}
