import { patchLayers } from '../../config/machines/machinePatches';
import { advisesNewForm } from '../../config/machines/talosctl';
import { installerImage, planCluster } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { newSecrets, renderMachine, warningsOf } from '../../driver/stack/renderMachine';
import { ensureTools } from '../../tools/index.js';
import { savedVariables } from './variables';

/** Renders machine configurations with the real talosctl, and lets it validate them. */
export class MachineConfigs {
  private constructor(
    private readonly talosctl: string,
    private readonly secrets: string,
  ) {}

  static async create(): Promise<MachineConfigs> {
    const { talosctl } = await ensureTools(['talosctl']);
    return new MachineConfigs(talosctl, await withTalosctl(talosctl, newSecrets));
  }

  /** The valid configuration of a node. @throws Error with what Talos refuses or warns of. */
  of(config: StackConfig, name: string): Promise<string> {
    const node = planCluster(config).nodes.find((candidate) => candidate.name === name);
    if (!node) throw new Error(`expected a node ${name}, found none`);
    const patches = patchLayers(config, node, installerImage(config, 'schematic', node.release.talos));
    return withTalosctl(this.talosctl, async () => {
      const text = await renderMachine(config, node, this.secrets, patches);
      const warnings = (await warningsOf(text)).filter((one) => !advisesNewForm(one));
      if (warnings.length > 0) throw new Error(warnings.join('\n'));
      return text;
    });
  }
}

let running = 0;
let restore = (): void => undefined;

/** Tests render several nodes at once, so the last one restores the variable. */
async function withTalosctl<T>(talosctl: string, use: () => Promise<T>): Promise<T> {
  if (running++ === 0) restore = savedVariables();
  process.env['PROX_OPS_TALOSCTL'] = talosctl;
  try {
    return await use();
  } finally {
    if (--running === 0) restore();
  }
}
