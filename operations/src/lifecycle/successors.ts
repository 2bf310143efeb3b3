import type { NodeTarget, StepContext } from '../runtime/contract.js';

/*
 * A delete gets only the inputs that its resource was created with. But the engine compares a node's data disk and identity
 * with the program before it replaces the VM, in the same process. It does not for a node that leaves for good.
 */

const nodes = new Map<string, NodeTarget>();
const vmDevices = new Map<string, StepContext['devices']>();
const dataDiskHosts = new Map<string, string>();

export function noteSuccessor(node: NodeTarget, devices?: StepContext['devices']): void {
  vmDevices.set(node.name, devices);
  nodes.set(node.name, node);
}

export function noteDataDisk({ node, host }: { node: string; host: string }): void {
  dataDiskHosts.set(node, host);
}

/** What the program describes for the next VM of a node that leaves. */
export function successorOf({ name, host }: NodeTarget): Pick<StepContext, 'successor' | 'wantsDataDisk' | 'devices'> {
  const devices = vmDevices.get(name);
  return {
    successor: nodes.get(name) ?? null,
    wantsDataDisk: dataDiskHosts.get(name) === host,
    ...(devices && { devices }),
  };
}
