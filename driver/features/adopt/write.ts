import { existsSync, readFileSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { replaceFile, restoringFiles } from '@prox-ops/operations/runtime/files/replaceFile';
import { named } from '@prox-ops/operations/runtime/words';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { mapping, type Mapping, valueAt } from '../../../config/reading/values';
import { yamlValue } from '../../../config/reading/yaml';
import type { Deployment } from '../../engine/state/deployment';
import { stateWithoutCli } from '../../engine/state/directRead';
import { passphraseDecrypter } from '../../engine/project/passphrase';
import { openStack, readableStack, type Project } from '../../engine/project/project';
import { importState } from '../../engine/pulumi/pulumiCli';
import { clusterPart, withUsersPart } from '../../engine/state/usersEntries';
import { withGuards } from '../../engine/repairs/restored';
import { savedAccess } from '../../engine/access/savedAccess';
import { withSecretsProvider } from '../../engine/project/secretsProvider';
import { exportState } from '../../engine/state/stateChange';
import { yamlText } from '../../plan/machines/shown';
import { CommandError } from '../../run/exit';
import { PROJECT_FILES } from '../../stack/programFiles';
import type { Adoption } from './adopt';
import { encrypter } from './encrypt';
import { writePatchFiles } from './largeManifests';
import { UNFINISHED } from './stackDocument';
import { OWN_FOLDER } from '../../../config/run/ownFolder';
import { withValue } from '../../stack/yamlEdit';

/** Empty for a file that is missing or is not YAML. */
export function valuesIn(file: string): Mapping {
  return orUndefined(() => mapping(yamlValue(readFileSync(file, 'utf8')))) ?? {};
}

function textIn(file: string): string {
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

function isUnfinished(stackFile: string): boolean {
  return textIn(stackFile).startsWith(`#${UNFINISHED}`);
}

function describesCluster(stackFile: string): boolean {
  return !isUnfinished(stackFile) && /^\W?config\W?:/m.test(textIn(stackFile));
}

/** @returns whether an interrupted adoption has left the stack. @throws CommandError if it has a cluster otherwise. */
export async function refuseExistingStack(project: Project): Promise<boolean> {
  const { stackFile } = project;
  if (isUnfinished(stackFile)) return true;
  if (describesCluster(stackFile))
    throw new CommandError(`${stackFile} already exists. Use --overwrite to replace it and the stack's state.`);
  refuseResources(project, await stateWithoutCli(readableStack(project)));
  return false;
}

function refuseResources({ stackName }: Project, state: Deployment | undefined): void {
  if (state?.deployment.resources?.length)
    throw new CommandError(`Stack '${stackName}' already has resources in its state. Use --overwrite to replace them.`);
}

interface WriteOptions {
  overwrite: boolean;
  /** Makes the project and saves the access. @returns what it has written. */
  prepare: () => string[];
  /** Reverts what `prepare` has written outside the project. */
  undo: () => void;
}

/**
 * Writes the project, the state and the stack file. After an error, all files are as before. After a kill, a marker in the
 * stack file lets the next run overwrite both. @returns what was written.
 */
export async function writeAdoption(
  project: Project,
  {
    stackFile: text,
    patchFiles,
    plaintexts,
    deployment,
  }: Pick<Adoption, 'stackFile' | 'patchFiles' | 'plaintexts' | 'deployment'>,
  { overwrite, prepare, undo }: WriteOptions,
): Promise<string[]> {
  const { directory, stackName, stackFile } = project;
  const { token, passphrase, backend } = savedAccess(directory, stackName);
  let copy = `${stackFile}.before-adopt`;
  while (existsSync(copy)) copy += '~';
  // An interrupted adoption has moved the earlier stack file to the last copy.
  const earlier = valuesIn(isUnfinished(stackFile) && copy.endsWith('~') ? copy.slice(0, -1) : stackFile);
  const ofPatches = [...patchFiles.keys()].flatMap((path) => [path, dirname(path)]);
  const ofProject = [OWN_FOLDER, ...PROJECT_FILES, ...ofPatches].map((name) => join(directory, name));
  const paths = [stackFile, copy, token, passphrase, backend, dirname(token), ...ofProject];
  return orUndone(paths, undo, async () => {
    const written = [basename(stackFile), ...patchFiles.keys(), `the state of stack ${stackName}`, ...prepare()];
    writePatchFiles(directory, patchFiles);
    if (describesCluster(stackFile)) {
      replaceFile(copy, readFileSync(stackFile), { mode: statSync(stackFile).mode & 0o777 });
      written.push(`the old stack file as ${basename(copy)}`);
    }
    const mark = async (): Promise<void> =>
      replaceFile(stackFile, `#${UNFINISHED}\nconfig: {}\n${await encryption(project)}`);
    await mark();
    const stack = await openStack(project, true);
    const before: Deployment = await withSecretsProvider(stack, await exportState(stack));
    if (!overwrite) refuseResources(project, before);
    const encrypted = await encrypter(project, plaintexts, process.env);
    await mark();
    const { resources } = withUsersPart(withGuards(clusterPart(deployment)), before).deployment;
    await importState(stack, {
      ...before,
      deployment: { ...before.deployment, resources, pending_operations: undefined },
    });
    const kept = withKeptSettings(text, earlier, earlier['encryptionsalt'] === valuesIn(stackFile)['encryptionsalt']);
    replaceFile(stackFile, encrypted(kept.text) + (await encryption(project)));
    if (kept.keys.length > 0) written[0] += ` (with ${named(kept.keys, Infinity)} from the old one)`;
    return written;
  });
}

/** If `write` throws, restores the files, and removes the files and folders that do not exist yet. */
async function orUndone<T>(paths: string[], undo: () => void, write: () => Promise<T>): Promise<T> {
  const missing = paths.filter((path) => !existsSync(path));
  const files = paths.filter((path) => existsSync(path) && statSync(path).isFile());
  try {
    return await restoringFiles(files, write);
  } catch (error) {
    undo();
    for (const path of missing) rmSync(path, { recursive: true, force: true });
    throw error;
  }
}

/** The lines in which the Pulumi CLI stores how secrets are encrypted, without the salt of a passphrase that is lost. */
async function encryption({ stackFile, directory }: Project): Promise<string> {
  const settings = valuesIn(stackFile);
  delete settings['config'];
  await passphraseDecrypter(String(settings['encryptionsalt']), process.env, directory).catch(() => {
    delete settings['encryptionsalt'];
  });
  return Object.keys(settings).length === 0 ? '' : yamlText(settings);
}

/** The sections that an adoption reads from the cluster. If it leaves one out, the cluster has nothing for it. */
const OF_CLUSTER = /^prox-ops:(cluster|proxmox|talos|releases|roles|networks|nodes|linstor|addons|adopted)$/;
const NAME = ['config', 'prox-ops:cluster', 'name'];
const CNI = ['config', 'prox-ops:cluster', 'cni'];

/**
 * The stack file of an adoption, with the settings of the earlier one that no machine shows, such as `rollout` and Cilium's chart.
 * Those of another cluster are not kept, because they may accept the loss of its volumes.
 * @param keepsSecrets the secrets of the earlier file can still be decrypted.
 */
export function withKeptSettings(
  text: string,
  earlier: Mapping,
  keepsSecrets: boolean,
): { text: string; keys: string[] } {
  const adopted = mapping(yamlValue(text));
  if (valueAt(adopted, NAME) !== valueAt(earlier, NAME)) return { text, keys: [] };
  const kept = Object.entries(mapping(earlier['config'])).filter(
    ([key, value]) =>
      !OF_CLUSTER.test(key) &&
      valueAt(adopted, ['config', key]) === undefined &&
      (keepsSecrets || !JSON.stringify(value).includes('"secure":')),
  );
  if (kept.length === 0) return { text, keys: [] };
  // Both values give a node the same configuration.
  const hasCilium = valueAt(earlier, CNI) === 'cilium' && valueAt(adopted, CNI) === 'none';
  const lines = yamlText(Object.fromEntries(kept)).replace(/^(?=.)/gm, '  ');
  return {
    text: `${hasCilium ? withValue(text, CNI, 'cilium') : text}  # Kept from the earlier stack file.\n${lines}`,
    keys: kept.map(([key]) => key.replace(/^prox-ops:/, '')),
  };
}
