import { packagePath } from '../files/packagePath.js';
import { shellWord } from '../shellWord.js';
import { counted, named } from '../words.js';
import type { WayOut } from './finding.js';
import { proxOps } from './remedy.js';
import { commandAfter, inSequence, onHost, person } from './ways.js';

/*
 * Advice that deletes a disk or overwrites its data. Each function takes the evidence, and shows it. No other file words these
 * commands for a broken node: test/destructiveAdvice.test.ts checks that.
 */

/** A present fact against a disk of a node, or against the data on it. That a node does not work is none. */
export type Evidence = { node: string } & (
  | { is: 'vm gone' | 'host gone' | 'system disk gone' | 'data disk gone' | 'template' | 'maintenance mode' }
  /** Its VM cannot start again without this volume or file. */
  | { is: 'volume gone'; volume: string }
  /** Its VM was restored or rolled back, and the other members have continued. */
  | { is: 'old etcd' }
  | { is: 'corrupt etcd'; report: string }
  | { is: 'failed volume'; volume: string; report: string }
  /** The kernel keeps reporting them for the system disk. */
  | { is: 'medium errors'; disk: string }
  /** The Talos on its disk has not answered since its installation. */
  | { is: 'no boot' }
  /** See `readDamage`. */
  | { is: 'dead'; minutes: number; witness: string }
  /** A rebuild has created it, so its etcd has no other data. */
  | { is: 'bad snapshot' }
);

export type SomeEvidence = readonly [Evidence, ...Evidence[]];

export function isSome(evidence: readonly Evidence[]): evidence is SomeEvidence {
  return evidence.length > 0;
}

function factOf(evidence: Evidence): string {
  const { node } = evidence;
  switch (evidence.is) {
    case 'vm gone':
      return `${node} has no VM`;
    case 'host gone':
      return `the host of ${node} is gone`;
    case 'system disk gone':
      return `${node} has no system disk`;
    case 'data disk gone':
      return `the data disk of ${node} is gone`;
    case 'template':
      return `the VM of ${node} is a template`;
    case 'maintenance mode':
      return `${node} is in maintenance mode`;
    case 'volume gone':
      return `${evidence.volume} of ${node} is gone`;
    case 'old etcd':
      return `the etcd data of ${node} is too old`;
    case 'corrupt etcd':
      return `etcd on ${node} reports "${evidence.report}"`;
    case 'failed volume':
      return `Talos reports "${evidence.report}" for the volume ${evidence.volume} of ${node}`;
    case 'medium errors':
      return `the kernel of ${node} keeps reporting medium errors of its system disk ${evidence.disk}`;
    case 'no boot':
      return `the new Talos of ${node} does not boot`;
    case 'dead':
      return `${node} is still dead ${counted(evidence.minutes, 'minute')} after a restart, nothing answers at its address, and ${evidence.witness} works on the same host and network`;
    case 'bad snapshot':
      return `etcd on ${node} has refused its snapshot`;
  }
}

/** These words, and then the facts in brackets. */
export function withEvidence(lead: string, evidence: SomeEvidence): string {
  return `${lead} (${evidence.map(factOf).join('; ')})`;
}

function nodesOf(evidence: SomeEvidence): string[] {
  return evidence.map(({ node }) => node);
}

/** A new VM for each node of the evidence. @param lead the words before the command. */
export function newVm(lead: string, evidence: SomeEvidence, ...flags: string[]): WayOut {
  return commandAfter(withEvidence(lead, evidence), 'roll', '--replace', ...nodesOf(evidence), ...flags);
}

/** The plan of `newVm`, whose blockers say how to save each volume, or to give it up. */
export function planOfNewVm(lead: string, evidence: Evidence, ...flags: string[]): WayOut {
  return commandAfter(withEvidence(lead, [evidence]), 'plan', '--replace', evidence.node, ...flags);
}

/** For a VM that runs while its kubelet does not report. Its pods may still write to their volumes. */
export function stopAndReplace(evidence: Evidence, vm: { host: string; vmid: number }, ...flags: string[]): WayOut {
  const stop = onHost(withEvidence(`replace ${evidence.node}`, [evidence]), vm.host, ['qm', 'stop', vm.vmid]);
  return inSequence(stop, commandAfter('Then run', 'roll', '--replace', evidence.node, ...flags));
}

export function rollbackWithNewVm(evidence: Evidence): WayOut {
  const lead = withEvidence('To give it a new VM with its previous release', [evidence]);
  return commandAfter(lead, 'rollback', evidence.node);
}

/** @param purpose follows "To". @param first the commands that come before the deletion. */
export function deleteVm(
  purpose: string,
  evidence: Evidence,
  vm: { host: string; vmId: number },
  ...first: (string | number)[][]
): WayOut {
  return onHost(withEvidence(purpose, [evidence]), vm.host, ...first, ['qm', 'destroy', vm.vmId]);
}

export function howToRestoreDisk(evidence: Evidence & { is: 'data disk gone' }): string {
  const { node } = evidence;
  return (
    `If Proxmox has a backup of ${node} with its data disk, restore it with a free VM id, on the host that the stack file ` +
    `names. ${withEvidence('Do not start it, and run', [evidence])}: ${proxOps(`restore-disk ${node} --from VMID`)}`
  );
}

export function howToRestoreVm(evidence: Evidence, vmId: number): string {
  const restore = `If Proxmox has a backup of ${evidence.node}, restore it over VM ${vmId}`;
  return `${withEvidence(restore, [evidence])}, and check again.`;
}

export function howToRebuildAgain(evidence: Evidence & { is: 'bad snapshot' }): string {
  return `${withEvidence('delete the new VMs', [evidence])}: ${proxOps('destroy')}\nThen run ${proxOps('rebuild')} with another snapshot`;
}

interface EtcdSources {
  /** A control plane whose member still answers. */
  survivor: string | undefined;
  /** The newest snapshot on this machine. */
  saved: { path: string; at: number } | undefined;
}

/** It is no command, because a person must choose, and one of the two ways deletes VMs. @param lost the majority of etcd. */
export function restoreOrRebuild(lost: SomeEvidence, { survivor, saved }: EtcdSources): WayOut {
  const rebuild = (file: string): string => proxOps(`rebuild --snapshot ${file}`);
  const fromSaved = saved
    ? `Then start etcd from the snapshot of ${new Date(saved.at).toISOString().slice(0, 10)}: ${rebuild(shellWord(saved.path))}`
    : `This machine has no etcd snapshot. Without one, your volumes are not found again. For the next step, see ${packagePath('docs/backup.md#rebuild-the-cluster')}`;
  const restore = `If you have Proxmox backups of ${named(nodesOf(lost))}, restore them with the same VM ids`;
  return person(
    [
      `${withEvidence(restore, lost)}. Then run: ${proxOps('status')}`,
      `Otherwise, rebuild the cluster. First delete what is left of it, except its data disks: ${proxOps('destroy')}`,
      survivor ? `Then start etcd from the snapshot that this saves from ${survivor}: ${rebuild('FILE')}` : fromSaved,
    ].join('\n'),
  );
}
