import type { DiagnosisFacts, Lists, Member } from '@prox-ops/operations/diagnosis/facts';
import { BOOTS_WITHIN } from '@prox-ops/operations/methods/inPlace/bootEntry';
import { type ClusterInState, readFacts } from '@prox-ops/operations/diagnosis/readFacts';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { once } from 'es-toolkit/function/once';
import { type NodePlan, planCluster } from '../../../config/plan';
import { type Mapping, valueAt } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { networkContains, parseNetwork } from '../../../config/values/ip';
import { savedEtcd, settingsOfSteps } from '../../engine/access/access';
import { appliedVm } from '../../engine/vms/appliedVm';
import { expiredOn } from '../../engine/access/expiry';
import { ownCaCertificates } from '../../engine/state/owner';
import { clusterPorts, isActive } from '../../engine/access/ports';
import type { StackState } from '../../engine/state/state';
import { appliedConfiguration } from '../machines/compare';
import { mappingsInList } from '@prox-ops/operations/talosForm/mainDocument';
import { planPorts } from '../ports';
import type { StackView, StackAndState } from '../../engine/view';
import type { ReadableStack } from '../../engine/state/directRead';
import type { LoggedEvent } from '../../run/events';
import { dataMountsIn } from '../../engine/state/dataMounts';

/** The facts about the nodes of the state. @throws CommandError without the cluster's credentials. */
export async function readClusterFacts(
  view: StackView,
  { config, state }: StackAndState,
  lists: Partial<Lists>,
): Promise<DiagnosisFacts> {
  const { stack } = view;
  const isBetweenVms = planCluster(config).controlPlanes.length === 1 && savedEtcd(stack, config) !== undefined;
  const halfReplaced = state.halfReplacedNodes();
  const readEvents = once(() => planPorts(stack).readRecentEvents(stack.workspace.workDir, stack.name));
  const events = halfReplaced.length > 0 ? await readEvents() : [];
  const members = membersOf(config, state, isBetweenVms).map((member) => ({
    ...member,
    hasFailedBothReleases: halfReplaced.includes(member.name) && hasFailedBothReleases(events, member.name),
  }));
  const installations: ClusterInState['installations'] = async (read) => {
    const now = clusterPorts(stack).clock.now();
    const found =
      'value' in read.kubernetes ? installationsInLease(stack, read.lease) : installationsIn(await readEvents());
    // These are getting a new VM.
    for (const name of halfReplaced) found.delete(name);
    return new Map(
      [...found].map(([name, { installed, bootsUntil }]) => [name, { installed, mayStillBoot: now < bootsUntil }]),
    );
  };
  const settings = { ...settingsOfSteps(stack, config), ...dataMountsIn(state) };
  const names = [...members.map(({ name }) => name), ...Object.keys(config.nodes)];
  const expected = {
    members,
    names,
    installations,
    now: clusterPorts(stack).clock.now(),
    expiredOn: expiredOn(state.outputs(), new Date(clusterPorts(stack).clock.now())),
    etcdSnapshot: await planPorts(stack)
      .latestSnapshot(settings.snapshotDirectory, config.cluster.name, names)
      .catch(() => undefined),
    leaseNamespace: config.rollout.leaseNamespace,
    settings,
    isInSubnet: (address: string): boolean => networkContains(parseNetwork(config.cluster.subnet), address),
    caCertificates: ownCaCertificates(state),
    etcdQuota: etcdQuotaOf(state, members),
  };
  return readFacts(await view.cluster(), expected, lists);
}

/** @param isBetweenVms the etcd of the only control plane is saved for its next VM, so `roll` can finish that node. */
export function membersOf(config: StackConfig, state: StackState, isBetweenVms: boolean): Member[] {
  const [planned, joined] = [planCluster(config).nodes, state.joinedNodes()];
  const halfReplaced = state.halfReplacedNodes();
  const { dhcp, configureNics = true } = config.cluster;
  return state.builtNodes().map(({ name, role, address, uuid, metal, vmId, host }): Member => {
    const wanted = planned.find((node) => node.name === name);
    const isNew = !joined.some((node) => node.name === name);
    const [nic] = mappingsInList(appliedVm(state, name)?.['networkDevices']);
    return {
      name,
      role,
      address,
      ...(metal ? { metal } : { vm: { vmId, host } }),
      custody: state.custodyOf(name),
      // Until a node has joined, the state may have the address and the UUID of its next VM.
      uuid: isNew || halfReplaced.includes(name) ? undefined : uuid,
      mac: (nic?.['macAddress'] as string | undefined) ?? wanted?.nics[0]?.mac,
      mayUseDhcp: dhcp || !configureNics || wanted?.nics.length === 0,
      nextAddress: wanted?.address,
      nextVmId: wanted?.vmId,
      nextHost: wanted?.host,
      nextStorage: wanted?.storage,
      isRemoved: wanted === undefined,
      isOut: halfReplaced.includes(name) || (isBetweenVms && role === 'controlplane'),
      isNew,
      gains: wanted ? gainsOf(wanted, appliedVm(state, name)) : [],
    };
  });
}

function gainsOf({ hardware }: NodePlan, vm: Mapping | undefined): NonNullable<Member['gains']> {
  const has = { disk: mappingsInList(vm?.['disks'])[0]?.['size'], memory: valueAt(vm, ['memory', 'dedicated']) };
  return (['disk', 'memory'] as const).filter((size) => hardware[size] > Number(has[size]));
}

const QUOTA = 'quota-backend-bytes';

function etcdQuotaOf(state: StackState, members: Member[]): number | undefined {
  const configuration = appliedConfiguration(state, members.find(({ role }) => role === 'controlplane')?.name ?? '');
  // Most clusters do not set it, and parsing takes time.
  if (!configuration?.includes(QUOTA)) return undefined;
  const values = documentsOf(configuration).map((document) =>
    valueAt(document, ['cluster', 'etcd', 'extraArgs', QUOTA]),
  );
  return values
    .flat()
    .map(Number)
    .find((bytes) => bytes > 0);
}

/** What an unfinished upgrade has installed. */
interface Installation {
  /** The Talos release. Empty if it is not known. */
  installed: string;
  /** See `NodeInProgress`. */
  bootsUntil: number;
}

/** By node. Without the Kubernetes API, no machine can read the lease, and only `installationsIn` is left. */
function installationsInLease(stack: ReadableStack, lease: Lists['lease']): Map<string, Installation> {
  const [own, other] = [clusterPorts(stack).deps.processes.self(), lease?.process];
  const isOwn = other?.host === own.host && other.pid === own.pid;
  // Another run still waits for the machine.
  if (!isOwn && isActive(stack, lease)) return new Map();
  const begun = (lease?.inProgress ?? []).filter(({ installBoot }) => installBoot);
  // A lease of 0.11.0 has only the time at which its run was last heard of.
  const ofEarlierRelease = (lease?.renewedAt ?? 0) + BOOTS_WITHIN;
  return new Map(
    begun.map(({ node, defaultEntry: entry, bootsUntil = ofEarlierRelease }) => [
      node,
      { installed: entry && 'talos' in entry ? entry.talos : '', bootsUntil },
    ]),
  );
}

/** A machine may boot while a run waits for it, or if that run was killed a moment ago. @param events oldest first. */
function bootsUntilIn(events: readonly LoggedEvent[], name: string): number {
  const own = events.filter((event) => 'node' in event && event.node === name);
  const last = own.findLast(({ type }) => type !== 'progress');
  if (last?.type !== 'phase.started' || last.phase !== 'change') return 0;
  return Date.parse((own.at(-1) ?? last).at) + BOOTS_WITHIN;
}

/** These outcomes leave a change unfinished. */
const OPEN = ['unfinished', 'refused', 'locked'];

/** @param events oldest first. */
function installationsIn(events: readonly LoggedEvent[]): Map<string, Installation> {
  const installed = new Map<string, string>();
  const pulled = new Set<string>();
  let upgrades: { name: string; to: string }[] = [];
  for (const event of events) {
    if (event.type === 'run.started') upgrades = event.nodes.filter(({ actions }) => actions?.includes('upgrade'));
    if (event.type === 'node.finished' && !OPEN.includes(event.outcome)) installed.delete(event.node);
    if (event.type === 'node.started') pulled.delete(event.node);
    if (event.type !== 'phase.started') continue;
    // A node may have several changes in one run. Only its upgrade pulls an image first.
    if (event.phase === 'pull') pulled.add(event.node);
    const { to } = upgrades.find(({ name }) => name === event.node) ?? {};
    if (to !== undefined && event.phase === 'change' && pulled.has(event.node)) installed.set(event.node, to);
  }
  return new Map([...installed].map(([name, to]) => [name, { installed: to, bootsUntil: bootsUntilIn(events, name) }]));
}

/** Whether a change and its rollback have both stopped at the first configuration of a new VM. @param events oldest first. */
function hasFailedBothReleases(events: readonly LoggedEvent[], name: string): boolean {
  const own = events.filter((event) => 'node' in event && event.node === name);
  const wentBack = own.findLastIndex(({ type }) => type === 'rollback.started');
  if (wentBack < 0) return false;
  const [change, rollback] = [own.slice(0, wentBack), own.slice(wentBack)];
  const endsUnconfigured = (part: LoggedEvent[]): boolean =>
    part.findLast((event) => event.type === 'phase.started')?.phase === 'configure';
  const outcomes = rollback.flatMap((event) => (event.type === 'node.finished' ? event.outcome : []));
  const isLeftOpen = outcomes.length > 0 && outcomes.every((outcome) => OPEN.includes(outcome));
  return isLeftOpen && endsUnconfigured(change) && endsUnconfigured(rollback);
}
