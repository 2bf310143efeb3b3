import { fileIn } from '../clients/proxmox/drives.js';
import { LOCK_MINUTES } from '../clients/proxmox/locks.js';
import { sizeIn } from '../clients/proxmox/options.js';
import { storageOfVolume } from '../clients/proxmox/volumes.js';
import type { NodeDifference } from '../runtime/findings/difference.js';
import type { WayOut } from '../runtime/findings/finding.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { aboutVm } from '../runtime/findings/subject.js';
import { valueOf } from '../runtime/read.js';
import { deleteVm, howToRestoreVm, newVm } from '../runtime/findings/destructive.js';
import { onHost, person } from '../runtime/findings/ways.js';
import { ended, named } from '../runtime/words.js';
import type { NodeCause, RowDetails } from './cause.js';
import { type DiagnosisFacts, guestOf, kubernetesNodeOf, type NodeFacts } from './facts.js';

/** One cause of one node, as its row gets it. This file says what the facts show about it. */
export type Case = NodeCause & {
  facts: DiagnosisFacts;
  /** The causes of all nodes. */
  found: NodeCause[];
  /** The nodes that do not serve. */
  down: NodeFacts[];
};

export function nameOf({ node }: NodeCause): string {
  return node.member.name;
}

export function hostOf({ facts, node: { member } }: Case): string {
  return guestOf(facts, member)?.host ?? member.vm?.host ?? '';
}

export function vmOf({ node }: Case): string {
  return node.member.vm ? `its VM ${node.member.vm.vmId}` : 'its VM';
}

export function removedHost(about: Case): string {
  return `its host ${hostOf(about)} was removed from the Proxmox cluster`;
}

export function resetOf(about: Case): string {
  const isRestored = valueOf(about.node.vm)?.wasReset === 'restore';
  return `${vmOf(about)} was ${isRestored ? 'restored from a backup' : 'rolled back to a snapshot'}`;
}

export function whyUnreachable({ node: { machine } }: Case): string {
  return machine?.machine === 'silent' ? machine.why : '';
}

/** The message of a condition of its Node, as the end of a sentence. */
export function conditionOf({ facts, node }: Case, type: string | undefined): string {
  const { message } = kubernetesNodeOf(facts, node.member)?.status?.conditions?.find((one) => one.type === type) ?? {};
  return message ? `: ${ended(message)}` : '.';
}

/** What Talos shows about a fault inside the machine, as further sentences. */
export function conditionText({ node: { condition } }: Case): string {
  return condition ? ` ${condition.message} ${condition.advice}` : '';
}

/** How a node that does not run differs from the stack file. */
export function outageOf(about: Case): NodeDifference {
  const node = nameOf(about);
  return about.kind === 'unregistered'
    ? { node, of: 'power', setting: 'registration', found: 'none', wanted: 'present' }
    : { node, of: 'power', setting: 'power', found: powerOf(about), wanted: 'running' };
}

function powerOf({ kind, facts, node }: Case): string {
  if (kind === 'host removed' || kind === 'host offline' || kind === 'host silent') return 'unknown';
  if (kind === 'vm paused') return 'paused';
  const guest = guestOf(facts, node.member);
  if (!guest) return 'deleted';
  return guest.running && kind === 'etcd too old' ? 'running' : 'stopped';
}

/** Their VMs may have been restored on another host. */
export function stayingOnLostHost({ facts }: Case): string[] {
  const hosts = valueOf(facts.proxmox)?.hosts.map(({ name }) => name) ?? [];
  return facts.nodes.flatMap(({ member: { name, vm, nextHost = vm?.host, isRemoved } }) =>
    vm && !isRemoved && !hosts.includes(nextHost ?? '') ? name : [],
  );
}

/** The nodes on this node's host to which the stack file gives another host. */
export function leavingHost(about: Case): string[] {
  const host = hostOf(about);
  return about.facts.nodes.flatMap(({ member: { name, vm, nextHost = host, isRemoved } }) =>
    vm?.host === host && nextHost !== host && !isRemoved ? name : [],
  );
}

export function describeFullStorage({ node: { member } }: Case): RowDetails {
  return {
    code: 'storage-full',
    object: `storage ${member.nextStorage} on ${member.nextHost}`,
    message: `The storage ${member.nextStorage} of ${member.nextHost} is full, so no node can get a new VM there.`,
    next: person('Free some space, or extend the storage.'),
  };
}

export function describeBackup(about: Case): RowDetails {
  const { vmId } = about.node.member.vm!;
  const message = `A Proxmox backup has locked VM ${vmId} of ${nameOf(about)}.`;
  const next = person(
    `The rollout waits up to ${LOCK_MINUTES} minutes for the backup. If no backup is running, run on ${hostOf(about)}: qm unlock ${vmId}`,
  );
  return { code: 'vm-in-backup', ...aboutVm(vmId), message, next };
}

/** A third VM would stay silent, too. */
export function wayAfterBothReleases({ node: { member } }: Case): WayOut {
  return person(
    `${member.name} has stayed silent on its previous release, too, so the release is not the cause. ` +
      `Check that no other device has taken the address ${member.address}, and check the bridge and the VLAN of the VM.\n` +
      `Then finish the rollback: ${proxOps('roll')}`,
  );
}

/** The way out has no command, because a script must not give up the data. */
export function describeLostDisk(about: Case): RowDetails {
  const { dataVolumes, drives, isEmpty } = valueOf(about.node.vm)!.lostData!;
  const [name, vmId = 0] = [nameOf(about), about.node.member.vm?.vmId];
  // All at once, because a new disk may get the name of another lost one.
  const emptyDisks = Object.entries(drives).flatMap(([key, drive]) => [`--${key}`, emptyDiskLike(drive)]);
  const [evidence, host] = [{ node: name, is: 'data disk gone' } as const, hostOf(about)];
  const purpose = 'continue without a backup, with an empty disk';
  const withEmptyDisk = isEmpty
    ? [deleteVm(purpose, evidence, { host, vmId })]
    : [
        onHost(purpose, host, ['qm', 'set', vmId, ...emptyDisks]),
        newVm('Then give the node a VM with that disk', [evidence]),
      ];
  const steps = [howToRestoreVm(evidence, vmId), ...withEmptyDisk.map(({ text }) => text)];
  const message = `${name} has lost its data disk (${named(dataVolumes)}).`;
  return { code: 'data-disk-missing', object: 'data disk', message, next: person(steps.join('\n')) };
}

/** The value with which Proxmox creates a disk on the same storage, with the same size and options. */
function emptyDiskLike(drive: string): string {
  const options = drive.split(',').filter((part, index) => index > 0 && !part.startsWith('size='));
  return [`${storageOfVolume(fileIn(drive) ?? '')}:${Math.ceil(sizeIn(drive) ?? 1)}`, ...options].join(',');
}
