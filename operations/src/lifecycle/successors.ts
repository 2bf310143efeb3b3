import type { NodeTarget, StepContext } from './contract.js';

/*
 * A delete gets only the inputs that its resource was created with. But the engine compares a node's data disk and identity
 * with the program before it replaces the VM, in the same process. It does not for a node that leaves for good.
 */

const nodes = new Map<string, NodeTarget>();
const mappings = new Map<string, string[] | undefined>();
const dataDiskHosts = new Map<string, string>();

export function noteSuccessor(node: NodeTarget, pci?: string[]): void {
  mappings.set(node.name, pci);
  nodes.set(node.name, node);
}

export function noteDataDisk({ node, host }: { node: string; host: string }): void {
  dataDiskHosts.set(node, host);
}

/** What the program describes for the next VM of a node that leaves. */
export function successorOf({ name, host }: NodeTarget): Pick<StepContext, 'successor' | 'wantsDataDisk' | 'nextPci'> {
  const nextPci = mappings.get(name);
  return {
    successor: nodes.get(name) ?? null,
    wantsDataDisk: dataDiskHosts.get(name) === host,
    ...(nextPci && { nextPci }),
  };
}
