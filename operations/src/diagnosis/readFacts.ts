import { fewAtOnce } from '../clients/askNodes.js';
import { holds, talosAddress } from '../clients/kubernetesObjects.js';
import { isUuidOf, otherMachineAt } from '../clients/ownMachine.js';
import { readNicAddresses } from '../clients/proxmox/guestAgent.js';
import { isHostOnline } from '../clients/proxmox/inventory.js';
import { optionParts } from '../clients/proxmox/options.js';
import { guestPath, readPath as readProxmox, readConfig, readTasks } from '../clients/proxmox/reads.js';
import { storageOfVolume } from '../clients/proxmox/volumes.js';
import type { Session } from '../clients/session.js';
import { type CaCertificates, differingCas, readCaCertificates } from '../cluster/caCertificates.js';
import { isBroken } from '../cluster/nodes.js';
import { isUnreachable } from '../cluster/unreachableNodes.js';
import { readLeaseRecord } from '../lease/leaseRecord.js';
import { tryRead, type Read, unknownOf, valueOf } from '../runtime/read.js';
import { readStorageApis } from '../storage/apis.js';
import { type LossSettings, readBrokenCopies } from './brokenCopies.js';
import {
  type DiagnosisFacts,
  guestOf,
  isPaused,
  listedFacts,
  type Lists,
  type Member,
  type NodeFacts,
  kubernetesNodeOf,
  type VmFacts,
  listedMembers,
  isReady,
} from './facts.js';
import { isUnreachableVm } from './sharedOutage.js';
import { findUnavailableVolume } from './unavailableVolume.js';
import { readUnmetCondition, readSystemPods } from './unmetCondition.js';
import { readVmDisks } from './vmDisks.js';
import type { ClusterView } from '../cluster/view.js';
import type { Step } from '../step/step.js';
import { readDamage, readMinutesSinceRestart } from './evidence.js';

type Clients = Pick<Session, 'kubernetes' | 'apiServers' | 'talos' | 'proxmox'>;

/** What the state says about a cluster. */
export interface ClusterInState extends Pick<DiagnosisFacts, 'etcdQuota' | 'expiredOn' | 'etcdSnapshot'> {
  members: Member[];
  /** The names of all nodes of the state and of the stack file. Absent: no Node counts as a leftover. */
  names?: string[];
  /** By node. */
  installations?: (lists: Lists) => Promise<Map<string, Pick<NodeFacts, 'installed' | 'mayStillBoot'>>>;
  leaseNamespace: string;
  /** Milliseconds since the epoch. Absent: no restart of a VM counts. */
  now?: number;
  settings?: LossSettings;
  /** A kubelet may report the address of another network. Absent: no reported address counts. */
  isInSubnet?: (address: string) => boolean;
  /** Absent: only Talos' own refusal shows that a machine has other ones. */
  caCertificates?: CaCertificates;
}

/**
 * Asks Proxmox, Talos and Kubernetes about the nodes. None of them needs another, and no request is repeated, so this takes
 * seconds also while the cluster is down. A machine is asked only if something is wrong with its node. Never throws.
 * @param known what the caller has read in another way, such as with all retries.
 */
export async function readFacts(
  view: ClusterView,
  expected: ClusterInState,
  known: Partial<Lists> = {},
): Promise<DiagnosisFacts> {
  const { members, caCertificates: own = {}, etcdQuota, expiredOn, etcdSnapshot } = expected;
  const clients = view.session;
  const hasVms = members.some(({ vm }) => vm !== undefined);
  const [proxmox, cluster] = await Promise.all([
    known.proxmox ?? (hasVms ? tryRead(() => view.site()) : undefined),
    known.kubernetes ? { kubernetes: known.kubernetes } : readKubernetes(view, expected),
  ]);
  const lists = { ...known, proxmox, ...cluster };
  const all = [...members, ...leftovers(lists, expected)];
  const facts = { ...listedFacts(lists, all), etcdQuota, expiredOn, etcdSnapshot };
  // Their controllers are pods, so they are not asked while Kubernetes is down.
  const storageApis = 'value' in lists.kubernetes ? readStorageApis(view, known.storageApis) : known.storageApis;
  const installations = await expected.installations?.(lists);
  await fewAtOnce(facts.nodes, async (node) => {
    const { member } = node;
    const vm = await readVm(clients, facts, member);
    if (vm) node.vm = vm;
    Object.assign(node, installations?.get(member.name));
    node.reportedAddress = reportedAddress(facts, member, expected);
    if (!mayRun(facts, node)) {
      // The run that has it out of service may wait for this.
      if (member.isOut && guestOf(facts, member)?.running && !isReady(facts, member))
        node.condition = await readCondition(view, facts, member);
      return;
    }
    if (member.role === 'controlplane') await readControlPlane(clients, facts, node);
    if (!isSuspect(facts, node)) return;
    const answer = await readCaCertificates(clients.talos, member.address);
    node.machine = answer.machine === 'ours' ? { ...answer, value: differingCas(answer, own) } : answer;
    if (node.machine.machine === 'ours' && node.machine.value.length === 0)
      node.condition = await readCondition(view, facts, member);
    const { uuid } = member;
    if (uuid !== undefined && ['ours', 'in maintenance'].includes(answer.machine))
      node.otherUuid = valueOf(await tryRead(() => otherMachineAt(clients.talos, { ...member, uuid })));
    const details = valueOf(vm);
    // A VM that does not respond may hang on the storage of a disk.
    if (
      details?.unavailableVolume?.is === 'disk' &&
      details.unavailableVolume.why === 'storage' &&
      isUnreachableVm(facts, node)
    )
      details.unavailableStorage = storageOfVolume(details.unavailableVolume.volume);
    if (answer.machine !== 'ours' || node.otherUuid !== undefined)
      node.reportedAddress ??= await leasedAddress(clients, facts, member);
  });
  await readEvidence(clients, facts, expected);
  await readCopies(view, facts, expected);
  return { ...facts, storageApis: await storageApis };
}

/** The same for a step. It has no state, so its nodes are those that Kubernetes, etcd and Proxmox list. Never throws. */
export async function readListedFacts(
  view: ClusterView,
  { settings, ctx }: Pick<Step, 'settings' | 'ctx'>,
  apiServers?: Lists['apiServers'],
): Promise<DiagnosisFacts> {
  const [kubernetes, etcd, proxmox] = await Promise.all([
    tryRead(() => view.nodes()),
    tryRead(() => view.etcd()),
    tryRead(() => view.site()),
  ]);
  const lists = { kubernetes, etcd, proxmox, apiServers };
  const members = listedMembers(lists, settings.goneNodes);
  return readFacts(view, { members, settings, leaseNamespace: settings.leaseNamespace, now: ctx.clock.now() }, lists);
}

function readCondition(view: ClusterView, facts: DiagnosisFacts, member: Member): Promise<NodeFacts['condition']> {
  return readUnmetCondition(view.session.talos, member.address, {
    pods: () => readSystemPods(view, member, 'value' in facts.kubernetes),
  });
}

/** Only a node that was suspect has been asked about its machine. */
async function readEvidence(clients: Clients, facts: DiagnosisFacts, { now }: ClusterInState): Promise<void> {
  await fewAtOnce(
    facts.nodes.filter(({ machine }) => machine !== undefined),
    async (node) => {
      if (now !== undefined) node.minutesSinceRestart = await readMinutesSinceRestart(clients, facts, node, now);
      node.damage = await readDamage(clients, facts, node, now);
    },
  );
}

/** A machine that is off has another way out than a replacement. */
async function readCopies(view: ClusterView, facts: DiagnosisFacts, { settings }: ClusterInState): Promise<void> {
  const broken = facts.nodes.filter(
    ({ member, etcd, apiServer }) =>
      isBroken(kubernetesNodeOf(facts, member)) ||
      apiServer !== undefined ||
      (etcd !== undefined && !('value' in etcd)),
  );
  if ('value' in facts.kubernetes && broken.some((node) => mayRun(facts, node)))
    await readBrokenCopies(view, facts, broken, settings);
}

/**
 * The Node of an unreachable kubelet has an old address. A node may get the address of the stack file before the state
 * does.
 */
function reportedAddress(facts: DiagnosisFacts, member: Member, { isInSubnet }: ClusterInState): string | undefined {
  const { uuid, address, nextAddress } = member;
  const node = kubernetesNodeOf(facts, member);
  if (!node || isUnreachable(node) || uuid === undefined) return undefined;
  const reported = talosAddress(node);
  if (reported === undefined || [address, nextAddress].includes(reported) || !isInSubnet?.(reported)) return undefined;
  return isUuidOf({ ...member, uuid }, node.status?.nodeInfo?.systemUUID ?? '') ? reported : undefined;
}

/** Without the Kubernetes API, only the guest agent knows which address DHCP has given to a VM. */
async function leasedAddress({ proxmox }: Clients, facts: DiagnosisFacts, member: Member): Promise<string | undefined> {
  const { uuid, mac, mayUseDhcp, address, nextAddress } = member;
  const guest = guestOf(facts, member);
  if (!mayUseDhcp || uuid === undefined || mac === undefined || !guest?.running) return undefined;
  const found = await readNicAddresses(proxmox.writer, { host: guest.host, vmId: guest.vmid }, mac).catch(() => []);
  return found.some((one) => one === address || one === nextAddress) ? undefined : found[0];
}

/** A Ready Node may be a machine that its owner has added. At the end of a removal, only the lease still has its node. */
function leftovers({ kubernetes, lease }: Lists, { names }: ClusterInState): Member[] {
  const known = names && [...names, ...(lease?.inProgress ?? []).map(({ node }) => node)];
  return (valueOf(kubernetes) ?? [])
    .filter((node) => known !== undefined && !known.includes(node.metadata.name) && !holds(node, 'Ready'))
    .map(({ metadata: { name } }) => ({ name, role: 'worker', address: '', isLeftover: true }));
}

async function readKubernetes(view: ClusterView, { members, leaseNamespace }: ClusterInState): Promise<Lists> {
  const addresses = members.filter(({ role }) => role === 'controlplane').map(({ address }) => address);
  const unknown = await view.apiTrouble(addresses);
  if (unknown) return { kubernetes: unknown };
  return listNodes(view, leaseNamespace).catch((error: unknown) => ({ kubernetes: unknownOf(error) }));
}

/** With the usual retries. @throws if the Kubernetes API does not answer. */
export async function listNodes(view: ClusterView, leaseNamespace: string): Promise<Lists> {
  const [lease, value] = await Promise.all([
    view.once(readLeaseRecord, view.session.kubernetes, leaseNamespace),
    view.nodes(),
  ]);
  return { kubernetes: { value }, lease };
}

const RESETS: Record<string, VmFacts['wasReset']> = { qmrestore: 'restore', qmrollback: 'rollback' };

/** Undefined if no host that answers has a VM with its id. */
async function readVm({ proxmox }: Clients, facts: DiagnosisFacts, member: Member): Promise<Read<VmFacts> | undefined> {
  const [guest, site] = [guestOf(facts, member), valueOf(facts.proxmox)];
  if (!site || !guest || guest.container || !isHostOnline(site, guest.host)) return undefined;
  const place = { host: guest.host, vmId: guest.vmid };
  const resetSince = async (since: string): Promise<VmFacts['wasReset']> => {
    const done = await readTasks(proxmox.writer, place, 50).catch(() => []);
    return RESETS[done.find((type) => type === since || type in RESETS) ?? ''];
  };
  return tryRead(async () => {
    if (!guest.running)
      return { wasReset: await resetSince('qmstart'), ...(await readVmDisks(proxmox.writer, site, guest)) };
    const [{ qmpstatus }, config, wasReset] = await Promise.all([
      readProxmox<{ qmpstatus?: string }>(proxmox.writer, `${guestPath(place)}/status/current`),
      readConfig(proxmox.writer, place),
      member.role === 'controlplane' ? resetSince('qmdestroy') : undefined,
    ]);
    const { bridge, tag: vlan, link_down: linkDown } = optionParts(config['net0']);
    const unavailableVolume = await findUnavailableVolume(proxmox.writer, site, guest.host, config);
    return {
      guestState: qmpstatus,
      wasReset,
      network: { bridge, vlan, isUnplugged: linkDown === '1' },
      unavailableVolume,
    };
  });
}

/** A request to a machine that is off takes until its timeout, and another machine may have its address. */
function mayRun(facts: DiagnosisFacts, { member, vm, installed, reportedAddress }: NodeFacts): boolean {
  const site = valueOf(facts.proxmox);
  const hasSuspicion = (installed ?? reportedAddress) !== undefined || member.hasFailedBothReleases === true;
  if ((member.isOut && !hasSuspicion) || member.isGone || member.address === '') return false;
  if (!site || !member.vm) return true;
  if (isHostOnline(site, guestOf(facts, member)?.host ?? member.vm.host))
    return guestOf(facts, member)?.running === true && !isPaused(valueOf(vm));
  // Only Proxmox may have lost the host.
  return isReady(facts, member);
}

async function readControlPlane({ talos, apiServers }: Clients, facts: DiagnosisFacts, node: NodeFacts): Promise<void> {
  const { address } = node.member;
  // With etcd, the caller has also asked the API servers, unless none of them answers.
  if (valueOf(node.etcd) && 'value' in facts.kubernetes) return;
  [node.etcd, node.apiServer] = await Promise.all([
    tryRead(() => talos.etcdStatus(address)),
    apiServers.notReady(address),
  ]);
}

function isSuspect(facts: DiagnosisFacts, { member, etcd, vm, reportedAddress }: NodeFacts): boolean {
  if (reportedAddress !== undefined) return true;
  const lacksHost = member.vm !== undefined && valueOf(facts.proxmox) !== undefined && vm === undefined;
  return !isReady(facts, member) || lacksHost || (etcd !== undefined && !('value' in etcd));
}
