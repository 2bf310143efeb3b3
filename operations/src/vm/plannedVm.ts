import type { Node } from '../clients/kubernetesObjects.js';
import { isUuidOf } from '../clients/ownMachine.js';
import type { ProxmoxVm } from '../clients/proxmox/client.js';
import { isUnreachable } from '../cluster/unreachableNodes.js';
import { refusalsAbout, type Refusal } from '../runtime/findings/refusal.js';
import { aboutHost, aboutVm, aboutNode } from '../runtime/findings/subject.js';
import { runOn } from '../runtime/findings/ways.js';
import { DEAD_HOST } from '../runtime/findings/runbooks.js';
import { shellWord } from '../runtime/shellWord.js';
import { proxOps } from '../runtime/findings/remedy.js';
import type { Step } from '../step/step.js';
import { findNodeVm, mismatchesOf, type NodeVm } from '../deletion/nodeVm.js';

const refusal = refusalsAbout('proxmox');

export const OTHER_MACHINE = { fix: 'find out whose machine it is', or: 'abort' } as const;

/** See `findNodeVm`. */
export function vmOfStep({ session, node, inputs }: Step): Promise<NodeVm | undefined> {
  return findNodeVm(session.proxmox, node, inputs.access.owner);
}

/** @returns false if the node has no VM, or no longer. @throws Refusal if it was moved, or may be another machine. */
export async function plannedVm(step: Step): Promise<boolean> {
  if (step.node.metal) return false;
  const { proxmox } = step.session;
  const { vmId, host } = step.node;
  const name = step.node.vmName ?? step.node.name;
  const vm = await vmOfStep(step);
  if (!vm) {
    // A VM that is not listed may still exist on a host that is offline.
    if ((await proxmox.hostState(host)) !== 'offline') return false;
    throw refusal('host-unavailable', {
      ...aboutHost(host),
      message: `Proxmox cannot show whether VM ${vmId} still exists, because its host ${host} is offline.`,
      remedy: `start ${host}. If it never returns, see ${DEAD_HOST}`,
    });
  }

  if (vm.mismatches.length > 0) throw otherMachine(step, vm);
  if (vm.host === host) return true;
  throw refusal('vm-moved', {
    ...aboutVm(vmId),
    message: `VM ${vmId} (${name}) was moved from ${host} to ${vm.host}.`,
    remedy: { which: `finds the VM on ${vm.host}` },
  });
}

/** Like `plannedVm`, for a step after which the provider may stop or delete whatever has the id. */
export async function plannedVmOrFreeId(step: Step): Promise<boolean> {
  const { node, ctx, session } = step;
  if (await plannedVm(step)) return true;
  const stranger = node.metal || 'forgetsTakenId' in ctx.change ? undefined : await session.proxmox.vm(node.vmId);
  if (!stranger) return false;
  throw otherMachine(step, stranger);
}

function otherMachine({ node, inputs }: Step, vm: ProxmoxVm): Refusal {
  const reasons = mismatchesOf(vm, node, inputs.access.owner).map(({ because }) => because);
  return refusal('vm-id-reused', {
    ...aboutVm(node.vmId),
    message: `VM ${node.vmId} is another machine than ${node.vmName ?? node.name}: ${reasons.join(', and ')}.`,
    // The comparison knows how to correct a name, a UUID or an ownership tag.
    remedy: { ...OTHER_MACHINE, fix: `to see what has happened to it: ${proxOps('status')}` },
  });
}

/** Call before the drain of a node whose VM will be deleted. @throws Refusal. */
export async function refuseProtectedVm({ session, node: { vmId, host } }: Step): Promise<void> {
  if (Number((await session.proxmox.vm(vmId))?.config?.['protection']) !== 1) return;
  throw refusal('vm-protected', {
    ...aboutVm(vmId),
    message: `VM ${vmId} is protected, so Proxmox would refuse to delete it after it was stopped.`,
    remedy: { fix: runOn(host, 'qm', 'set', vmId, '--protection', 0) },
  });
}

/**
 * A copy of the VM may have registered under the node's name. Once it is unreachable and the planned VM is gone, only
 * the Node is left.
 * @throws Refusal otherwise: a drain says nothing about the planned machine then.
 */
export function refuseOtherMachine(step: Step, node: Node | undefined, hasVm: boolean): void {
  const uuid = node?.status?.nodeInfo?.systemUUID?.toLowerCase();
  if (!node || uuid === undefined || isUuidOf(step.node, uuid)) return;
  if (!hasVm && !step.node.metal && isUnreachable(node)) return;
  throw onOtherMachine(step.node, uuid);
}

/** @param uuid of the machine that Kubernetes reports for the node. */
export function onOtherMachine(node: Step['node'], uuid: string): Refusal {
  const search = node.metal ? '' : `, on a Proxmox host: grep -il ${shellWord(uuid)} /etc/pve/nodes/*/qemu-server/*`;
  const fix = `find that machine${search}\nIf it must not be this node, stop it, and run: kubectl delete node ${node.name}`;
  return refusal('vm-uuid-changed', {
    ...aboutNode(node.name),
    message: `The Kubernetes node ${node.name} belongs to another machine: it runs on ${uuid}, not on ${node.uuid}.`,
    remedy: { ...OTHER_MACHINE, fix },
  });
}
