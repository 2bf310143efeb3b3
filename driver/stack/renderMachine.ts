import { renderedConfiguration, validateConfiguration } from '../../config/machines/talosctl';
import { planCluster, type NodePlan } from '../../config/plan';
import { contractOf } from '../../config/releases/contract';
import type { StackConfig } from '../../config/schema';
import { remembered } from '../run/remembered';

export { newSecrets, TalosRefusal } from '../../config/machines/talosctl';

/** By all that a rendering reads. The plan, its report, the change and the check of its effect need the same configuration. */
const renderings = new Map<string, Promise<string>>();
const validations = new Map<string, Promise<string[]>>();

/**
 * The machine configuration of a node, as the program renders it. Never print it.
 * @param secrets text of a secrets.yaml. @param patches from `patchLayers`. @throws TalosRefusal
 */
export async function renderMachine(
  config: StackConfig,
  node: NodePlan,
  secrets: string,
  patches: object[],
  { validate = false, endpoint = planCluster(config).endpoint }: { validate?: boolean; endpoint?: string } = {},
): Promise<string> {
  const { role, release, inPlace } = node;
  const inputs = { secrets, patches, endpoint };
  const key = [config.cluster.name, contractOf(config, release), role, release, inPlace?.controlPlane, inputs];
  const text = await remembered(renderings, JSON.stringify(key), () => renderedConfiguration(config, node, inputs));
  if (validate) await warningsOf(text);
  return text;
}

/** What `talosctl validate` warns of. @throws TalosRefusal */
export function warningsOf(configuration: string): Promise<string[]> {
  return remembered(validations, configuration, () => validateConfiguration(configuration));
}
