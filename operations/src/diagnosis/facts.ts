import { type Node, talosAddress, holds } from '../clients/kubernetesObjects.js';
import { type ProxmoxSite, type SiteGuest, strangerAt } from '../clients/proxmox/inventory.js';
import type { EtcdStatus } from '../clients/talosOutput.js';
import type { AuthenticatedAnswer } from '../cluster/caCertificates.js';
import type { Evidence } from '../runtime/findings/destructive.js';
import type { Finding, FindingWith } from '../runtime/findings/finding.js';
import { type EtcdView, memberAt } from '../cluster/etcdView.js';
import type { NodeTarget } from '../runtime/contract/contract.js';
import { type Read, valueOf } from '../runtime/read.js';
import type { StorageApiReport } from '../storage/definition.js';
import type { RolloutLease } from '../lease/leaseRecord.js';
import { isOutside, type UnmetCondition } from './unmetCondition.js';
import type { VmDisks } from './vmDisks.js';
import type { DiskRecord } from '../runtime/contract/diskTerms.js';

/** A node, as the state and the stack file know it. */
export interface Member extends Pick<NodeTarget, 'name' | 'role' | 'address'>, DiskRecord {
  /** Absent: it has none, or the caller does not know which one. */
  vm?: Pick<NodeTarget, 'vmId' | 'host'> | undefined;
  /** That of its machine. Absent: it is not known which machine should have its address now. */
  uuid?: string | undefined;
  /** That of the NIC with its address. Absent: not known. */
  mac?: string | undefined;
  /** Its address is not set by its machine configuration, or prox-ops does not know that. */
  mayUseDhcp?: boolean;
  /** Its address in the stack file. */
  nextAddress?: string | undefined;
  /** Its VM id in the stack file. */
  nextVmId?: number | undefined;
  /** Its host in the stack file. */
  nextHost?: string | undefined;
  /** The storage of its system disk in the stack file. */
  nextStorage?: string | undefined;
  /** The stack file no longer has it. */
  isRemoved?: boolean;
  /** A run has it out of service, so it need not run. */
  isOut?: boolean;
  /** Its first join is not recorded. It need not run either, unless it may be why the Kubernetes API is down. */
  isNew?: boolean;
  /** Its new VM has never taken its configuration, and neither has the VM of its rollback. */
  hasFailedBothReleases?: boolean;
  /** A plan has found that its VM no longer exists. For a caller without `vm`. */
  isGone?: boolean;
  /** Only Kubernetes knows it: neither the state nor the stack file does. */
  isLeftover?: boolean;
  /** What the stack file gives it more of. */
  gains?: ('disk' | 'memory')[];
}

/** What the list of guests does not show about a VM. */
export interface VmFacts extends VmDisks {
  /** What QEMU says about a VM that Proxmox lists as running. */
  guestState?: string | undefined;
  /** It has got older disks: since it last ran if it is off, and otherwise since it was created. */
  wasReset?: 'restore' | 'rollback' | undefined;
  /** Of its first NIC. Read only if the VM runs. */
  network?: { bridge: string | undefined; vlan: string | undefined; isUnplugged?: boolean };
}

/** What is absent was not asked. */
export interface NodeFacts {
  member: Member;
  vm?: Read<VmFacts>;
  /** The manual changes that must be put right before its VM starts. */
  obstacles?: FindingWith<'code' | 'difference' | 'ways' | 'next'>[];
  /** The options of its VM that were changed manually. */
  changedOptions?: FindingWith<'difference' | 'ways'>[];
  /** Its value names the CAs in which the machine differs from the state. */
  machine?: AuthenticatedAnswer<string[]>;
  /** Why its machine answers, but does not work. */
  condition?: UnmetCondition | undefined;
  /** The UUID of the machine at its address, if that is not its own machine. */
  otherUuid?: string | undefined;
  /** The address that its kubelet or its guest agent reports, if that is not its own. */
  reportedAddress?: string | undefined;
  etcd?: Read<EtcdStatus>;
  /** Its kubelet does not report, and it has, or may have, replicas of volumes. Read only if another node is broken, too. */
  hasOfflineReplicas?: boolean;
  /** The volumes that a new VM would or may lose, and whose loss is not accepted. Read only if it is broken. */
  onlyCopies?: string[];
  /** What its machine shows against its system disk. Read only if it is broken. */
  damage?: Evidence | undefined;
  /** Only if its machine does not answer, and was restarted during this outage. */
  minutesSinceRestart?: number | undefined;
  /** Why its API server is not ready. */
  apiServer?: string | undefined;
  /** The Talos release that an upgrade has installed and not finished. Empty: its version is not known. */
  installed?: string | undefined;
  /** The installation was only minutes ago, and no run has given up on the machine. So it may be silent because it boots. */
  mayStillBoot?: boolean;
}

/** What Proxmox, Talos and Kubernetes say about a cluster. */
export interface DiagnosisFacts {
  /** Absent: it was not asked, or the cluster has no VM. */
  proxmox?: Read<ProxmoxSite> | undefined;
  /** Its `status` is 401 if an API server runs, and refuses our credentials. */
  kubernetes: Read<Node[]>;
  lease?: RolloutLease | undefined;
  /** Absent: they were not asked. */
  storageApis?: StorageApiReport[] | undefined;
  /** The node whose logs the running command shows. Advice to read them would lead back to that command. */
  showsLogsOf?: string;
  /** Bytes. Absent: the default of etcd. */
  etcdQuota?: number | undefined;
  /** The day on which our client certificates have expired, by the clock of this machine. */
  expiredOn?: string | undefined;
  /** The newest etcd snapshot on this machine. */
  etcdSnapshot?: { path: string; at: number } | undefined;
  /** Releases that VMs have got from another copy of the state. */
  newerReleases?: NewerRelease[];
  unknownVms?: UnknownVm[];
  nodes: NodeFacts[];
}

/** A running VM that has our ownership tag, and that the state lacks. */
export interface UnknownVm {
  name: string;
  vmId: number;
  host: string;
}

/** A VM has a newer release than the state has recorded, and not that of the stack file. */
export interface NewerRelease {
  node: string;
  of: 'Talos' | 'Kubernetes';
  found: string;
  recorded: string;
}

/** What a caller has read already. */
export interface Lists extends Pick<DiagnosisFacts, 'proxmox' | 'kubernetes' | 'lease' | 'storageApis'> {
  etcd?: Read<EtcdView> | undefined;
  apiServers?: Finding[] | undefined;
}

/** The facts that those lists have about these nodes. Pure. */
export function listedFacts(lists: Lists, members: Member[]): DiagnosisFacts {
  const { proxmox, kubernetes, lease, storageApis, etcd, apiServers = [] } = lists;
  const nodes = members.map((given): NodeFacts => {
    const isJoining = given.isNew === true && (given.role === 'worker' || 'value' in kubernetes);
    const isOut = isJoining || lease?.inProgress.some(({ node }) => node === given.name);
    const member = isOut ? { ...given, isOut } : given;
    if (member.role === 'worker') return { member };
    const { found: apiServer } = apiServers.find(({ node }) => node === member.name) ?? {};
    return { member, apiServer, ...(etcd && { etcd: statusIn(etcd, member) }) };
  });
  return { proxmox, kubernetes, lease, storageApis, nodes };
}

function statusIn(etcd: Read<EtcdView>, { name, address }: Member): Read<EtcdStatus> {
  if (!('value' in etcd)) return etcd;
  const view = etcd.value;
  const own = view.members.find(({ hostname }) => hostname === name) ?? memberAt(view, address);
  const status = view.live.get(own?.id ?? '')?.status;
  return status ? { value: status } : { trouble: 'its etcd member does not answer' };
}

/**
 * The nodes as far as Kubernetes, etcd and Proxmox list them, for a caller without the state. A VM that was restored with
 * another id has the node's name, too, so only a name that one VM has counts.
 */
export function listedMembers({ kubernetes, etcd, proxmox }: Lists, gone: readonly string[] = []): Member[] {
  const nodes = valueOf(kubernetes) ?? [];
  const voters = valueOf(etcd)?.members.flatMap(({ hostname }) => hostname || []) ?? [];
  return [...new Set([...nodes.map(({ metadata }) => metadata.name), ...voters])].map((name) => {
    const node = nodes.find(({ metadata }) => metadata.name === name);
    const [guest, ...others] = valueOf(proxmox)?.guests.filter((one) => one.name === name) ?? [];
    return {
      name,
      role: voters.includes(name) ? 'controlplane' : 'worker',
      address: (node && talosAddress(node)) ?? '',
      isGone: gone.includes(name),
      vm: guest && others.length === 0 && !gone.includes(name) ? { vmId: guest.vmid, host: guest.host } : undefined,
    };
  });
}

export function guestOf({ proxmox }: Pick<DiagnosisFacts, 'proxmox'>, { vm }: Member): SiteGuest | undefined {
  return valueOf(proxmox)?.guests.find(({ vmid }) => vmid === vm?.vmId);
}

/** The guest that has the id of the node's deleted VM, as long as the stack file gives the node no other id. */
export function strangerInTheWay(
  { proxmox }: Pick<DiagnosisFacts, 'proxmox'>,
  { nextVmId }: Member,
): SiteGuest | undefined {
  return strangerAt(valueOf(proxmox), nextVmId);
}

/** Undefined if Kubernetes does not list it, or does not answer. */
export function kubernetesNodeOf(
  { kubernetes }: Pick<DiagnosisFacts, 'kubernetes'>,
  { name }: Pick<Member, 'name'>,
): Node | undefined {
  return valueOf(kubernetes)?.find(({ metadata }) => metadata.name === name);
}

export function isReady(facts: DiagnosisFacts, member: Member): boolean {
  const node = kubernetesNodeOf(facts, member);
  return node !== undefined && holds(node, 'Ready');
}

/** A host that is only unreachable keeps its VMs, and so does a part of a Proxmox cluster without quorum. */
export function lacksVm(site: ProxmoxSite | undefined, { vmId, host }: { vmId: number; host: string }): boolean {
  return (
    site?.quorate === true &&
    !site.guests.some(({ vmid }) => vmid === vmId) &&
    !site.hosts.some(({ name, online }) => name === host && !online)
  );
}

/** The nodes whose VM exists, and can never start again. They count as nodes without a VM. */
export function withoutSystemDisk(facts: Pick<DiagnosisFacts, 'nodes'> | undefined): string[] {
  return facts?.nodes.flatMap(({ member, vm }) => (valueOf(vm)?.lacksSystemDisk ? member.name : [])) ?? [];
}

/** States of QEMU in which the guest does not run, although Proxmox lists the VM as running. */
export function isPaused({ guestState = 'running' }: VmFacts = {}): boolean {
  return ['paused', 'suspended', 'io-error'].includes(guestState);
}

/** After its boot, a worker opens its Talos API only once a control plane has signed its certificate. That needs the time, too. */
export function awaitsControlPlane({ nodes, kubernetes }: DiagnosisFacts, { member, machine }: NodeFacts): boolean {
  if (member.role !== 'worker' || machine?.machine !== 'silent' || 'value' in kubernetes) return false;
  const answering = nodes.filter((one) => one.member.role === 'controlplane' && one.machine?.machine === 'ours');
  return answering.length > 0 && answering.every(({ condition }) => isOutside(condition));
}
