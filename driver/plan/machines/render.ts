import { readFile } from 'node:fs/promises';
import { patchLayers } from '../../../config/machinePatches';
import { installerImage, planCluster } from '../../../config/plan';
import { mapping, valueAt } from '../../../config/reading/values';
import { yamlValue } from '../../../config/reading/yaml';
import type { StackConfig } from '../../../config/schema';
import type { ReadableStack } from '../../engine/directRead';
import { decryptedConfig } from '../../engine/stackSecrets';
import { Blocked } from '../../run/exit';
import { renderMachine, TalosRefusal } from '../../stack/renderMachine';
import { stackFileOf } from '../../stack/stackFile';

/** The secrets of a stack file, by the text of their `secure`. */
export type Plaintexts = Map<string, string>;

/**
 * The machine configuration that a node would get. A preview does not show it, because it is a secret.
 * @param config with its plaintexts. @param secrets text of the cluster's secrets.yaml. @throws Blocked.
 */
export async function render(
  config: StackConfig,
  name: string,
  secrets: string,
  schematic = 'new-schematic',
): Promise<string> {
  const node = planCluster(config).nodes.find((one) => one.name === name);
  if (!node) throw new Error(`expected a node of the stack file, found ${name}`);
  try {
    return await renderMachine(
      config,
      node,
      secrets,
      patchLayers(config, node, installerImage(config, schematic, node.release.talos)),
    );
  } catch (error) {
    if (!(error instanceof TalosRefusal)) throw error;
    // Further lines quote the patch.
    const [reason] = error.message.replace(/^generating .*\n/, '').split('\n');
    throw new Blocked(
      `${name}: expected talosctl to render its machine configuration, found: ${reason}\nNothing was changed. ` +
        'Next: set PROX_OPS_TALOSCTL to a talosctl of the Talos release that the node runs',
    );
  }
}

/** The configuration as the program gets it. */
export function withPlaintexts(config: StackConfig, plaintexts: Plaintexts): StackConfig {
  if (plaintexts.size === 0) return config;
  const revive = (_: string, value: unknown): unknown => plaintexts.get(String(mapping(value)['secure'])) ?? value;
  return JSON.parse(JSON.stringify(config), revive) as StackConfig;
}

export async function readPlaintexts(stack: ReadableStack, config: StackConfig): Promise<Plaintexts> {
  const plaintexts: Plaintexts = new Map();
  if (!JSON.stringify(config).includes('{"secure":')) return plaintexts;
  const pair = (written: unknown, plain: unknown): void => {
    const { secure } = mapping(written);
    if (typeof secure === 'string') plaintexts.set(secure, String(plain));
    else if (typeof written === 'object' && written !== null)
      for (const [key, inner] of Object.entries(written)) pair(inner, valueAt(plain, [key]));
  };
  const [text, decrypted] = await Promise.all([readFile(stackFileOf(stack), 'utf8'), decryptedConfig(stack)]);
  for (const key of ['prox-ops:talos', 'prox-ops:nodes'])
    pair(valueAt(yamlValue(text), ['config', key]), JSON.parse(decrypted[key]?.value ?? '{}'));
  return plaintexts;
}
