import { foundNode } from '../../config/adopted';
import { noDiskFor, noNewVm } from '../../config/images';
import type { StackConfig } from '../../config/schema';
import type { PlannedNode } from '../plan/plan';

/** Marks a node without a disk image. If it is still as it was adopted, its boot configuration is the one that it has. */
export function markWithoutDisk(node: PlannedNode, config: StackConfig): PlannedNode {
  const noDisk = noDiskFor(config, node.name);
  if (!noDisk) return node;
  const isAsFound = foundNode(config, node.name) !== undefined;
  const needsReplacement = node.needsReplacement.filter((what) => !isAsFound || what !== 'another boot configuration');
  return { ...node, noDisk, needsReplacement };
}

/** Why a change of a node without a disk image is refused; undefined if it keeps its VM. */
export function needsDisk(node: PlannedNode, isInPlace: boolean): string | undefined {
  const { name, action, noDisk, needsReplacement, kubernetes } = node;
  if (!noDisk || action === 'remove') return undefined;
  const refusal = noNewVm(name, noDisk);
  if (action !== 'replace') return node.from === undefined ? refusal : undefined;
  if (!isInPlace) return `${refusal} Or let it keep its VM: use neither --replace nor the strategy replace.`;
  if (needsReplacement.length === 0 || kubernetes?.alone === true) return undefined;
  if (needsReplacement.every((what) => what.startsWith('Kubernetes ')))
    return `${refusal} Or roll out Talos first and Kubernetes afterwards, which keeps the VM.`;
  return `${refusal} Or take back what needs one: ${needsReplacement.join(', ')}.`;
}
