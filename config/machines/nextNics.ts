import type { NextNics } from '@prox-ops/operations/runtime/contract/contract';
import { hasPredictableNames } from '@prox-ops/operations/vmOptions/nicNames';
import { patchesOf } from '../nodes/bootConfiguration';
import type { NodePlan } from '../plan';
import type { StackConfig } from '../schema';

/** What decides the names of a node's NICs after its next change, and what uses these names. */
export function nextNics(config: StackConfig, node: NodePlan): NextNics {
  const { nics, vm, variant } = node;
  return {
    macs: nics.map(({ mac }) => mac.toLowerCase()),
    machineType: vm.machine ?? 'q35',
    variant,
    arePredictable: hasPredictableNames(config.talos.kernelArgs[variant] ?? []),
    patches: JSON.stringify(patchesOf(config, node)),
  };
}
