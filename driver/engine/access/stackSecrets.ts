import { readFile } from 'node:fs/promises';
import type { ConfigMap, Stack } from '@pulumi/pulumi/automation';
import { expandPatches, patchLists } from '../../../config/reading/expand';
import { noteDecrypted } from '../../../config/reading/sops';
import { mapping, valueAt } from '../../../config/reading/values';
import { yamlValue } from '../../../config/reading/yaml';
import type { StackConfig } from '../../../config/schema';
import { Blocked, ExitCode } from '../../run/exit';
import { secrets } from '../../run/secretFilter';
import { type ReadableStack } from '../state/directRead';
import { runPulumi } from '../pulumi/pulumiCli';
import { editingCopy } from '../../stack/keepLayout';
import { refuseMergedSettings } from '../../stack/otherSources';
import { stackConfig, stackFileOf } from '../../stack/stackFile';
import { CREDENTIALS, lastOutputs, readState } from '../state/state';
import { backendPorts } from './ports';
import { credentialsIn } from '../repairs/unfinishedBuild';
import { keptFile } from '../../../config/reading/keptFiles';

/** Cached, because a read may start the CLI. This process changes the stack file, but never its secrets. */
const configs = new WeakMap<ReadableStack, Promise<ConfigMap>>();

/** The stack's decrypted configuration. Never print it. */
export function decryptedConfig(stack: ReadableStack): Promise<ConfigMap> {
  const config =
    configs.get(stack) ??
    backendPorts(stack)
      .configWithoutCli(stack)
      .then((found) => found ?? configFromCli(stack));
  configs.set(stack, config);
  return config;
}

async function configFromCli(stack: ReadableStack): Promise<ConfigMap> {
  const merged = await stack.getAllConfig().catch(async (error: unknown) => {
    // If the file is invalid, this lists its problems with their lines.
    await stackConfig(stack);
    throw error;
  });
  refuseMergedSettings(stackFileOf(stack), merged);
  return merged;
}

/** The stack's decrypted outputs. Never print them. @throws CommandError when the state cannot be read. */
export async function decryptedOutputs(stack: ReadableStack): Promise<Record<string, unknown>> {
  const known = lastOutputs.get(stack);
  if (known) return known;
  const state = await readState(stack, ExitCode.blocked);
  // A build whose API has never answered has written no outputs, and the user needs talosctl to find out why.
  return { ...(state.isBootstrapped() && credentialsIn(state)), ...state.outputs() };
}

/** Call it after an update that changes the outputs: they are read again the next time. */
export function forgetOutputs(stack: ReadableStack): void {
  lastOutputs.delete(stack);
}

/** Pulumi calls such a section a secret if one value in it is. */
const WITH_PATCHES = ['prox-ops:talos', 'prox-ops:nodes'];

/** The secrets in the patches of a stack file, by the text of their `secure`. */
export type Plaintexts = Map<string, string>;

export async function nestedSecrets(stack: ReadableStack): Promise<Plaintexts> {
  const plaintexts: Plaintexts = new Map();
  const pair = (written: unknown, plain: unknown): void => {
    const { secure } = mapping(written);
    if (typeof secure === 'string') plaintexts.set(secure, String(plain));
    else if (typeof written === 'object' && written !== null)
      for (const [key, inner] of Object.entries(written)) pair(inner, valueAt(plain, [key]));
  };
  for (const [key, { value, secret }] of Object.entries(await decryptedConfig(stack)))
    if (secret === true && WITH_PATCHES.includes(key))
      pair(
        valueAt(yamlValue(await readFile(keptFile(stackFileOf(stack)), 'utf8')), ['config', key]),
        JSON.parse(value),
      );
  return plaintexts;
}

/** The configuration as the program gets it. @throws Blocked if an entry that is encrypted as a whole is not a valid patch. */
export function withPlaintexts(config: StackConfig, plaintexts: Plaintexts): StackConfig {
  if (plaintexts.size === 0) return config;
  const revive = (_: string, value: unknown): unknown => plaintexts.get(String(mapping(value)['secure'])) ?? value;
  const plain = JSON.parse(JSON.stringify(config), revive) as StackConfig;
  const texts = patchLists(plain).flatMap((at) => [valueAt(plain, at)].flat().filter((one) => typeof one === 'string'));
  if (texts.length === 0) return plain;
  for (const text of texts) noteDecrypted(text);
  const { problems, files } = expandPatches(mapping(plain), undefined);
  if (problems.length > 0 || files.length > 0)
    throw new Blocked(
      `An encrypted entry of ${problems[0]?.at.slice(0, 3).join('.') ?? 'the patches'} is not ` +
        'the YAML of a strategic merge patch. Encrypt the text of the patch again.',
    );
  return plain;
}

/** Registers the stack's secrets, so that they are removed from all output. @returns the stack's configuration. */
export async function learnSecrets(stack: ReadableStack): Promise<ConfigMap> {
  const [config, found] = await Promise.all([decryptedConfig(stack), decryptedOutputs(stack)]);
  for (const [key, { value, secret }] of Object.entries(config))
    if (secret === true && !WITH_PATCHES.includes(key)) secrets.addToken(value);
  for (const text of (await nestedSecrets(stack)).values()) secrets.addText(text);
  for (const name of CREDENTIALS) {
    const document = found[name];
    if (typeof document === 'string') secrets.addDocument(document);
  }
  return config;
}

/** Writes a secret to the stack file, encrypted. The Automation API would pass it as a visible command-line argument. */
export async function setSecret({ name, workspace }: Stack, key: string, value: string): Promise<void> {
  const environment = { ...process.env, ...workspace.envVars };
  const saved = stackFileOf({ name, workspace });
  const args = ['config', 'set', key, '--secret', '--stack', name, '--config-file'];
  for (const file of new Set([saved, keptFile(saved)]))
    await editingCopy(file, (copy) => runPulumi([...args, copy], workspace.workDir, environment, value));
}
