import { patchLayers } from '../../../config/machinePatches';
import { installerImage, planCluster } from '../../../config/plan';
import { mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import type { Plaintexts } from '../../engine/stackSecrets';
import { Blocked } from '../../run/exit';
import { renderMachine, TalosRefusal } from '../../stack/renderMachine';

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
