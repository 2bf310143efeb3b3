import { holds } from '../clients/kubernetesObjects.js';
import { isStorageFull, type ProxmoxSite } from '../clients/proxmox/inventory.js';
import type { EtcdStatus } from '../clients/talosOutput.js';
import { hasLeader } from '../cluster/etcdView.js';
import { pressuresOn } from '../cluster/nodes.js';
import type { NodeDifference } from '../runtime/findings/difference.js';
import { type UnreadFact, valueOf } from '../runtime/read.js';
import { type Diagnosed, diagnosed, type NodeCause } from './cause.js';
import { type ClusterKind, LAYERS, type NodeKind, type CauseKind } from '../runtime/findings/causeKinds.js';
import { CLUSTER_ROWS, quotaOf, refusedForTime } from './clusterRows.js';
import {
  awaitsControlPlane,
  type DiagnosisFacts,
  guestOf,
  isPaused,
  lacksVm,
  strangerInTheWay,
  type NodeFacts,
  kubernetesNodeOf,
  isReady,
} from './facts.js';
import { NODE_ROWS } from './nodeRows.js';
import { hasOtherAddress } from './otherAddress.js';
import { canSpareRestored, findQuorumCause, needsApi } from './quorum.js';
import { unreachableGroups } from './sharedOutage.js';
import { isOutside } from './unmetCondition.js';

/**
 * What is wrong with a cluster, in the order in which it is put right. What only follows from another cause is left out: a paused
 * VM is not also an unreachable machine. Causes that need their own repair are all there. Pure.
 */
export function causesOf(facts: DiagnosisFacts): Diagnosed[] {
  const found = facts.nodes.flatMap((node) => foundOn(node, facts));
  const down = [...new Set(found.filter(({ kind }) => NODE_ROWS[kind].isDown).map(({ node }) => node))];
  const ofNodes = inOrder(
    facts,
    found.map((one): Diagnosed => {
      const { layer, isDown = false, tell } = NODE_ROWS[one.kind];
      const { name: node, role } = one.node.member;
      // What keeps a control plane from starting comes before its start.
      const stopsApi = role === 'controlplane' && down.includes(one.node);
      return diagnosed({ kind: one.kind, layer, node, isDown, stopsApi }, tell({ ...one, facts, found, down }));
    }),
  );
  const ofAccess = findAccessCause(facts);
  const kinds: ClusterKind[] = [
    ...ofProxmox(facts),
    ...(facts.newerReleases?.length || facts.unknownVms?.length ? (['state outdated'] as const) : []),
    ...(found.some(({ kind }) => kind === 'machine silent') && unreachableGroups(facts).length > 0
      ? (['machines silent'] as const)
      : []),
    ...findQuorumCause(facts, ofNodes),
    ...(ofAccess.length > 0 ? ofAccess : [...ofEtcd(facts, found), ...ofApi(facts, found)]),
  ];
  const ofCluster = kinds.map((kind): Diagnosed => {
    const { layer, isDown = false, tell } = CLUSTER_ROWS[kind];
    return diagnosed({ kind, layer, isDown, stopsApi: isDown }, tell({ ...facts, causes: ofNodes }));
  });
  // The Kubernetes API will not return, so no advice may count on it.
  const { next } = ofCluster.find(({ cause }) => cause.kind === 'etcd lost') ?? {};
  return inOrder(facts, [
    ...ofCluster,
    ...ofNodes.map((cause) => (next && needsApi(cause) ? { ...cause, next } : cause)),
    ...ofStorage(facts, ofNodes),
  ]);
}

/** A node that is down or out of service explains why a storage system misses it and its replicas. */
function ofStorage(facts: DiagnosisFacts, ofNodes: Diagnosed[]): Diagnosed[] {
  const { storageApis = [], kubernetes, nodes } = facts;
  if (!('value' in kubernetes)) return [];
  const away = [
    ...nodes.flatMap(({ member }) => (member.isOut ? member.name : [])),
    ...kubernetes.value.flatMap((node) => (holds(node, 'Ready') ? [] : node.metadata.name)),
    ...ofNodes.flatMap(({ cause }) => (cause.isDown ? (cause.node ?? []) : [])),
  ];
  return storageApis.flatMap(({ causes }) => causes(away));
}

/** Until these are put right, the advice for a node is wrong or is refused. */
const BEFORE_NODES: CauseKind[] = ['clock wrong', 'state outdated', 'machines silent', 'etcd lost', 'etcd quorum lost'];

/** First the causes of the whole cluster, then what brings the Kubernetes API back. Otherwise from the hosts up to Kubernetes. */
function inOrder(facts: DiagnosisFacts, causes: Diagnosed[]): Diagnosed[] {
  const rank = (finding: Diagnosed): number => {
    const { cause } = finding;
    return [
      cause.layer === 'proxmox',
      BEFORE_NODES.includes(cause.kind),
      !('value' in facts.kubernetes) && cause.node !== undefined && cause.stopsApi && !needsApi(finding),
      // A control plane must run to make new ones.
      cause.kind === 'certificates expired',
      true,
    ].indexOf(true);
  };
  return causes.toSorted(
    (left, right) => rank(left) - rank(right) || LAYERS.indexOf(left.cause.layer) - LAYERS.indexOf(right.cause.layer),
  );
}

/**
 * Why no machine can be asked from here. A clock that is far ahead also makes our certificates look expired, and new ones
 * would not be valid yet.
 */
function findAccessCause(facts: DiagnosisFacts): ClusterKind[] {
  const { nodes, kubernetes, expiredOn } = facts;
  const answers = nodes.some(({ machine, etcd }) => machine?.machine === 'ours' || valueOf(etcd));
  if (!answers && refusedForTime(facts) !== undefined) return ['clock wrong'];
  return expiredOn !== undefined && !(answers && 'value' in kubernetes) ? ['certificates expired'] : [];
}

/** The cause for a caller that has asked only Proxmox. Undefined if that answers, and has its quorum. */
export function proxmoxCause(proxmox: DiagnosisFacts['proxmox']): Diagnosed | undefined {
  const facts = { proxmox, kubernetes: { value: [] }, nodes: [] };
  return causesOf(facts)[0];
}

/** The same for a caller that has asked about one host. */
export function hostCause(site: ProxmoxSite, name: string, host: string): Diagnosed | undefined {
  const member = { name, role: 'worker', address: '', vm: { vmId: 0, host }, isOut: true } as const;
  const facts = { proxmox: { value: site }, kubernetes: { value: [] }, nodes: [{ member }] };
  return causesOf(facts).find(({ node }) => node === name);
}

const KIND_OF_OBSTACLE: Partial<Record<NodeDifference['of'], NodeKind>> = {
  site: 'host changed',
  disk: 'disk changed',
};

function foundOn(node: NodeFacts, facts: DiagnosisFacts): NodeCause[] {
  if (node.member.isLeftover) return [{ kind: 'leftover node', node }];
  const { obstacles = [] } = node;
  // The guest with the node's id is not its VM.
  const isOtherGuest = obstacles.some(({ difference }) => difference.setting === 'id');
  const outage = isOtherGuest ? undefined : (hostOutage(node, facts) ?? vmOutage(node, facts));
  const mayServe = !isOtherGuest && (outage === undefined || outage === 'host silent');
  const inside = mayServe && findAccessCause(facts).length === 0 ? inNode(node, facts) : [];
  const kinds = [
    ...staleHost(node, facts),
    ...(isOtherGuest ? [] : [...lostDisk(node), ...unavailableVolume(node)]),
    ...(outage ? [outage] : []),
    ...inside,
  ];
  if (kinds.length + obstacles.length === 0) return findHindrances(node, facts).map((kind) => ({ kind, node }));
  return [
    ...obstacles.map((obstacle) => ({
      kind: KIND_OF_OBSTACLE[obstacle.difference.of] ?? 'vm changed',
      node,
      obstacle,
    })),
    ...kinds.map((kind) => ({ kind, node })),
  ];
}

/** What only holds up the next change of a node. Any other cause of that node is more urgent. */
function findHindrances({ member }: NodeFacts, facts: DiagnosisFacts): NodeKind[] {
  const guest = guestOf(facts, member);
  if (!guest?.running) return [];
  const { storages = [] } = valueOf(facts.proxmox) ?? {};
  const storage = storages.find(({ name, host }) => name === member.nextStorage && host === member.nextHost);
  return [
    ...(storage && isStorageFull(storage) ? (['storage full'] as const) : []),
    // Every other lock is a manual change.
    ...(guest.lock === 'backup' ? (['vm in backup'] as const) : []),
  ];
}

function hostOf({ member }: NodeFacts, facts: DiagnosisFacts): ProxmoxSite['hosts'][number] | undefined {
  const name = guestOf(facts, member)?.host ?? member.vm?.host;
  return valueOf(facts.proxmox)?.hosts.find((host) => host.name === name);
}

function staleHost(node: NodeFacts, facts: DiagnosisFacts): NodeKind[] {
  return hostOf(node, facts)?.isStale ? ['host statistics'] : [];
}

/** A deletion that was interrupted has removed the system disk first. */
function lostDisk({ member, vm }: NodeFacts): NodeKind[] {
  const details = valueOf(vm);
  return details?.lostData && !(member.isOut && details.lacksSystemDisk) ? ['disk lost'] : [];
}

/** A storage that was disabled manually has its own way out. So have a lost data disk, and a VM that hangs on its storage. */
function unavailableVolume({ vm, obstacles = [] }: NodeFacts): NodeKind[] {
  const { unavailableVolume: found, unavailableStorage, lacksSystemDisk } = valueOf(vm) ?? {};
  if (!found || lacksSystemDisk || unavailableStorage !== undefined) return [];
  // A token that can only read sees no snippets. A run asks again before it drains the node.
  if (found.is === 'snippet' && found.why === 'hidden') return [];
  const explainedBy = { storage: 'site', deleted: found.is === 'disk' && 'disk', hidden: false }[found.why];
  return found.is !== 'medium' && obstacles.some(({ difference }) => difference.of === explainedBy)
    ? []
    : ['volume unavailable'];
}

function hostOutage(node: NodeFacts, facts: DiagnosisFacts): NodeKind | undefined {
  const [site, host] = [valueOf(facts.proxmox), hostOf(node, facts)];
  if (!site || !node.member.vm || host?.online) return undefined;
  // Without a quorum, Proxmox may list only the host that answers.
  if (host || !site.quorate) return node.machine?.machine === 'ours' ? 'host silent' : 'host offline';
  if (guestOf(facts, node.member)) return 'host removed';
  return node.member.isOut ? undefined : 'host lost';
}

function vmOutage({ member, vm, etcd, obstacles = [] }: NodeFacts, facts: DiagnosisFacts): NodeKind | undefined {
  const [guest, details] = [guestOf(facts, member), valueOf(vm)];
  if (guest?.running && isPaused(details)) return 'vm paused';
  if (member.isOut) return !guest && strangerInTheWay(facts, member) ? 'vm missing' : undefined;
  if (!member.vm) return member.isGone ? 'vm missing' : undefined;
  if (!guest) return lacksVm(valueOf(facts.proxmox), member.vm) ? 'vm missing' : undefined;
  if (!guest.running && guest.lock === 'suspended') return 'vm hibernates';
  if (details?.lacksSystemDisk) return 'vm missing';
  // A storage that was disabled manually has its own way out.
  if (details?.unavailableStorage !== undefined && !obstacles.some(({ difference }) => difference.of === 'site'))
    return 'storage unavailable';
  // A member that has forgotten what it had confirmed cannot follow the others. With luck, it catches up.
  if (
    details?.wasReset &&
    member.role === 'controlplane' &&
    !(guest.running && valueOf(etcd)) &&
    canSpareRestored(facts)
  )
    return 'etcd too old';
  return guest.running ? undefined : 'vm stopped';
}

/** A node that a run has out of service need not work. But that run may be why it does not. */
function inNode(node: NodeFacts, facts: DiagnosisFacts): NodeKind[] {
  const { member, machine, installed, mayStillBoot, condition } = node;
  if (hasOtherAddress(node)) return ['other address'];
  if (isOutside(condition)) return [condition.kind];
  if (awaitsControlPlane(facts, node)) return [];
  if (installed !== undefined && !mayStillBoot && machine?.machine === 'silent' && !isReady(facts, member))
    return ['release does not boot'];
  if (!member.isOut || (member.hasFailedBothReleases && machine?.machine === 'silent')) return inMachine(node, facts);
  if (!installed || !isReady(facts, member)) return [];
  const { installBoot } = facts.lease?.inProgress.find((one) => one.node === member.name) ?? {};
  const { bootID, osImage = '' } = kubernetesNodeOf(facts, member)?.status?.nodeInfo ?? {};
  return bootID !== installBoot && !osImage.includes(`(${installed})`) ? ['release reverted'] : [];
}

function inMachine(node: NodeFacts, facts: DiagnosisFacts): NodeKind[] {
  const { member, machine } = node;
  const listed = kubernetesNodeOf(facts, member);
  if (machine?.machine === 'of other CA' || (machine?.machine === 'ours' && machine.value.length > 0))
    return ['other authorities'];
  if (machine?.machine === 'in maintenance') return ['no configuration'];
  if (machine?.machine === 'silent' && isReady(facts, member)) return ['talos silent'];
  // If nothing answers, the trouble may be on this side.
  if (machine?.machine === 'silent') return answersAnything(facts) ? ['machine silent'] : [];
  const ofControlPlane = inControlPlane(node, facts);
  if (!('value' in facts.kubernetes)) return ofControlPlane;
  if (!listed) return [...ofControlPlane, 'unregistered'];
  if (!isReady(facts, member)) return [...ofControlPlane, 'not ready'];
  return pressuresOn(listed).length > 0 ? [...ofControlPlane, 'pressure'] : ofControlPlane;
}

function answersAnything({ kubernetes, nodes }: DiagnosisFacts): boolean {
  return 'value' in kubernetes || nodes.some(({ machine }) => machine !== undefined && machine.machine !== 'silent');
}

/** An API server that fails with etcd is not at fault, and neither is a member that only lacks the others or space. */
function inControlPlane({ etcd, apiServer }: NodeFacts, facts: DiagnosisFacts): NodeKind[] {
  if (!etcd) return [];
  const status = valueOf(etcd);
  if (status && (isFull(status) || (!hasLeader(status) && !statusesIn(facts).some(hasLeader)))) return [];
  if (!status || status.learner || status.errors !== '' || !hasLeader(status)) return ['etcd member down'];
  return apiServer !== undefined && !isRefused(facts.kubernetes) ? ['api server down'] : [];
}

function statusesIn({ nodes }: DiagnosisFacts): EtcdStatus[] {
  return nodes.flatMap(({ etcd }) => valueOf(etcd) ?? []);
}

function isFull({ errors }: EtcdStatus): boolean {
  return errors.includes('NOSPACE');
}

function isRefused(fact: object): boolean {
  return (fact as UnreadFact).status === 401;
}

function ofProxmox({ proxmox }: DiagnosisFacts): ClusterKind[] {
  if (!proxmox) return [];
  if ('value' in proxmox) {
    const { quorate, hosts } = proxmox.value;
    return quorate ? [] : [hosts.length === 2 ? 'no third vote' : 'no quorum'];
  }
  if (proxmox.certificate) return [`certificate ${proxmox.certificate.of}`];
  return [isRefused(proxmox) ? 'token refused' : 'proxmox silent'];
}

/** The part of its quota from which etcd counts as nearly full. */
const NEARLY_FULL = 0.8;

function ofEtcd(facts: DiagnosisFacts, found: NodeCause[]): ClusterKind[] {
  const statuses = statusesIn(facts);
  if (statuses.some(isFull)) return ['etcd full'];
  const hasNoLeader = statuses.length > 0 && !statuses.some(hasLeader) && !hasControlPlaneDown(found);
  return [
    ...(hasNoLeader ? (['no leader'] as const) : []),
    ...(statuses.some(({ size = 0 }) => size >= NEARLY_FULL * quotaOf(facts)) ? (['etcd nearly full'] as const) : []),
  ];
}

function hasControlPlaneDown(found: NodeCause[]): boolean {
  return found.some(({ kind, node }) => node.member.role === 'controlplane' && NODE_ROWS[kind].isDown);
}

function ofApi(facts: DiagnosisFacts, found: NodeCause[]): ClusterKind[] {
  if ('value' in facts.kubernetes || hasControlPlaneDown(found)) return [];
  if (isRefused(facts.kubernetes)) return ['api refuses'];
  if (facts.nodes.some((node) => node.member.role === 'controlplane' && hasOtherAddress(node))) return [];
  return ofEtcd(facts, found).includes('no leader') ? [] : ['api silent'];
}
