import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { ProxmoxAccess } from '@prox-ops/operations/vm/vmGuard';
import { optionFamily, OPTION_KINDS } from '@prox-ops/operations/vmOptions/optionTable';
import { vmDifferences, type VmDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import { liveOptions, plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { drawbacksIn } from '../config/machines/drawbacks';
import { releaseDifferences, type Difference } from '../config/planner/differences';
import { planChanges } from '../config/planner/planner';
import { vmMethodsOf } from '../config/planner/vmProperties';
import type { StackConfig } from '../config/schema';
import { effectsOf } from '@prox-ops/operations/runtime/contract/nodeChange';

/**
 * The warning for a VM that a direct update would delete, and a rollout would keep. The engine does not show the program
 * the old inputs of a replacement, so Proxmox is asked. @param inputs of the next VM.
 */
export async function replacementWarning(
  config: StackConfig,
  { endpoint, token }: ProxmoxAccess,
  inputs: Record<string, unknown> = {},
): Promise<string | undefined> {
  const [name = '', node] = Object.entries(config.nodes).find(([, { vmId }]) => vmId === inputs['vmId']) ?? [];
  const live = node && (await new ProxmoxClient(endpoint, token).vm(node.vmId));
  if (!node || !live?.config || live.host !== node.host) return undefined;
  const differences = [
    ...releaseDifferences({ description: String(live.config['description']).trim() }, inputs),
    ...vmDifferences(liveOptions(live.config, node.vmId), plannedOptions(inputs)).flatMap(differenceOf),
  ];
  const present = { name, role: node.role, vmId: node.vmId, vm: {}, from: '', againstNewVm: drawbacksIn(config)(name) };
  const change = { ...present, action: 'replace' as const, to: '', differences };
  if (differences.length === 0 || !planChanges([change], config, {}).nodes.every((one) => effectsOf(one).vm === 'kept'))
    return undefined;
  return `This update deletes the VM of ${name} with its system disk. To make the same change and keep the VM, run ${proxOps('roll')}`;
}

function differenceOf({ option, part = '', live, next }: VmDifference): Difference[] {
  const kind = optionFamily(option);
  if (part === 'ip' && live?.split('/')[0] !== next?.split('/')[0]) return [{ kind: 'address' }];
  const { block = kind === 'ipconfigN' ? 'initialization' : '', parts = {} } = OPTION_KINDS[kind] ?? {};
  const slot = kind.endsWith('N') ? `[${/\d+$/.exec(option)?.[0] ?? 0}]` : '';
  const argument = parts[kind === 'diskN' && part === '' ? 'interface' : part]?.argument;
  const path = [block && block + slot, argument].filter(Boolean).join('.');
  return vmMethodsOf(path).flatMap((method) => (method === 'none' ? [] : { kind: 'vm', path, method }));
}
