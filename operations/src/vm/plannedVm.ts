import { PreconditionFailed } from '../runtime/errors.js';
import { DEAD_HOST } from '../runtime/runbooks.js';
import type { Step } from '../step/step.js';

export const OTHER_MACHINE = { fix: 'find out whose machine it is', or: 'abort' } as const;

/** @returns false if the node has no VM, or no longer. @throws PreconditionFailed if it was moved, or another has its id. */
export async function plannedVm(step: Step): Promise<boolean> {
  if (step.node.metal) return false;
  const { proxmox } = step.session;
  const { vmId, host, uuid } = step.node;
  const name = step.node.vmName ?? step.node.name;
  const vm = await proxmox.vm(vmId);
  if (!vm) {
    // A VM that is not listed may still exist on a host that is offline.
    if ((await proxmox.hostState(host)) !== 'offline') return false;
    throw new PreconditionFailed(
      `VM ${vmId} or an answer from its host ${host}`,
      `the VM is not listed and ${host} is offline`,
      `start ${host}; if it never returns: ${DEAD_HOST}`,
    );
  }
  const wanted = `VM ${vmId} named ${name} on ${host} with UUID ${uuid.toLowerCase()}`;
  const found = `VM ${vmId} named ${vm.name} on ${vm.host} with UUID ${vm.uuid || '(none)'}`;
  const same = vm.name === name && vm.uuid === uuid.toLowerCase();
  if (same && vm.host === host) return true;
  const fix = `move VM ${vmId} back to ${host} in Proxmox`;
  throw new PreconditionFailed(wanted, found, same ? { fix, next: 'retry' } : OTHER_MACHINE);
}
