import { fewAtOnce } from '../../clients/askNodes.js';
import type { Event, Node, Pod } from '../../clients/kubernetesObjects.js';
import type { ArpTable } from '../../clients/neighbours.js';
import { isHostOnline, type ProxmoxSite } from '../../clients/proxmox/inventory.js';
import { isBroken } from '../../cluster/nodes.js';
import type { ClusterView } from '../../cluster/view.js';
import { readLeaseRecord, type RolloutLease } from '../../lease/leaseRecord.js';
import type { Clock } from '../../runtime/contract/contract.js';
import { safeText } from '../../runtime/safeText.js';
import { OVER } from '../../runtime/time/waiting.js';
import { guestOf, type Member, type NodeFacts } from '../facts.js';
import { addressSigns, type ArpTables, type AskedAddress, readArpTables, readMacs } from './addresses.js';
import { failingContainers, hasRun } from './containers.js';
import { changedOptionSigns, powerSigns, readHostSigns } from './host.js';
import { conditionSigns, eventSigns, isTalosOwn, podSigns, podsOn, unreadLogs } from './kubernetes.js';
import { type LogEnd, readMachineSigns } from './machine.js';
import { type Ask, mostTelling, type RawSign, type Sign } from './sign.js';

/** The cluster to read, and what the caller knows about it. */
export interface SignRequest {
  view: ClusterView;
  clock: Clock;
  members: Member[];
  leaseNamespace: string;
  vip?: string | undefined;
  /** Nodes that are broken or unfinished. The reader adds those that Kubernetes shows to be so. */
  unwell: string[];
  /** No other node is read. */
  only?: string | undefined;
  /** Nodes whose machine is known not to answer, or not to be at their address. */
  unreachable?: string[];
  nodeFacts?: NodeFacts[] | undefined;
  /** Redacts the secrets of the caller, and all that looks like one. */
  redact: (text: string) => string;
  /** The ARP table of this machine. */
  readOwnArp?: () => Promise<ArpTable>;
}

export interface SignReport {
  /** A few for each node, the most telling first. */
  signs: Sign[];
  /** By node: the logs of what fails there, without secrets. */
  logs: Map<string, LogEnd[]>;
}

/** What is absent could not be read. */
interface Lists {
  site?: ProxmoxSite | undefined;
  nodes?: Node[] | undefined;
  pods?: Pod[] | undefined;
  lease?: RolloutLease | undefined;
  /** Why the endpoint does not serve the API, although a control plane does. */
  endpointTrouble?: string | undefined;
}

/** Milliseconds for the lists, which the view often has already, and then for all else. */
const TIMEOUTS = { lists: 5_000, nodes: 15_000 };
/** More nodes than these usually fail for the same reason. */
const MOST_NODES = 6;
const MOST_LINES = 200;

/**
 * What is abnormal about each broken or unfinished node, from its host up, and about the VIP. It has no list of causes. In a sound
 * cluster, it reads only the lists of the view. Changes nothing, and never throws: what is not answered in time is left out.
 */
export async function readSigns(request: SignRequest): Promise<SignReport> {
  const { clock, redact } = request;
  const lists = await within(clock, TIMEOUTS.lists, (ask) => readLists(request, ask));
  const unwell = unwellNodes(request, lists);
  if (unwell.length === 0 && lists.endpointTrouble === undefined) return { signs: [], logs: new Map() };
  const now = clock.now();
  return within(clock, TIMEOUTS.nodes, async (ask) => {
    const shared = {
      ask,
      now,
      tables: readTables(request, lists, unwell, ask),
      events: readEvents(request, lists, ask),
    };
    const [ofEndpoint, ofNodes] = await Promise.all([
      endpointSigns(request, lists, shared),
      fewAtOnce(unwell, async (member) => ({ node: member.name, ...(await readNode(request, lists, member, shared)) })),
    ]);
    const safeEnd = ({ lines, trouble, ...end }: LogEnd): LogEnd => ({
      ...end,
      // All lines at once, because a key has several.
      lines: lines.length === 0 ? [] : safeText(lines.slice(-MOST_LINES).join('\n'), redact).split('\n'),
      ...(trouble !== undefined && { trouble: safeText(trouble, redact) }),
    });
    return {
      signs: [
        ...mostTelling(ofEndpoint, now, redact),
        ...ofNodes.flatMap(({ node, signs }) => mostTelling(signs, now, redact).map((sign) => ({ node, ...sign }))),
      ],
      logs: new Map(ofNodes.map(({ node, logs }) => [node, logs.map(safeEnd)])),
    };
  });
}

/** No request starts after the timeout, and none is waited for. */
async function within<T>(clock: Clock, timeout: number, read: (ask: Ask) => Promise<T>): Promise<T> {
  const done = new AbortController();
  const nothing = (): undefined => undefined;
  const after = (ms: number): Promise<undefined> => clock.delay(ms, done.signal).then(nothing, nothing);
  let isOver = false;
  const over = after(timeout).finally(() => (isOver = true));
  const ask: Ask = async (request, own) =>
    isOver ? undefined : Promise.race([Promise.try(request).catch(nothing), over, ...(own ? [after(own)] : [])]);
  return read(ask).finally(() => done.abort(OVER));
}

async function readLists({ view, members, leaseNamespace }: SignRequest, ask: Ask): Promise<Lists> {
  const ofKubernetes = async (): Promise<Lists> => {
    // A list would be retried while the API is down.
    if (!(await ask(async () => (await view.apiTrouble()) === undefined))) return {};
    const [nodes, pods, lease, endpointTrouble] = await Promise.all([
      ask(() => view.nodes()),
      ask(() => view.pods()),
      ask(() => view.once(readLeaseRecord, view.session.kubernetes, leaseNamespace)),
      ask(() => view.endpointTrouble()),
    ]);
    return { nodes, pods, lease, endpointTrouble };
  };
  const [site, lists] = await Promise.all([
    members.some(({ vm }) => vm) ? ask(() => view.site()) : undefined,
    ofKubernetes(),
  ]);
  return { site, ...lists };
}

function nodeOf({ nodes }: Lists, { name }: Member): Node | undefined {
  return nodes?.find(({ metadata }) => metadata.name === name);
}

/** Those of the caller first. The nodes of a drained host are off on purpose. */
function unwellNodes({ members, unwell, only, clock }: SignRequest, lists: Lists): Member[] {
  const { nodes, pods = [], lease } = lists;
  const inProgress = lease?.inProgress ?? [];
  const isDrained = (name: string): boolean =>
    lease?.host !== undefined && inProgress.some(({ node, step }) => node === name && step === 'shutdown');
  const isUnwell = (member: Member): boolean => {
    if (!nodes) return member.role === 'controlplane';
    const node = nodeOf(lists, member);
    if (inProgress.some((one) => one.node === member.name) || (node && isBroken(node))) return true;
    return podSigns(podsOn(node, pods), clock.now()).length > 0;
  };
  const given = unwell.flatMap((name) => members.find((member) => member.name === name) ?? []);
  return [...new Set([...given, ...members.filter(isUnwell)])]
    .filter(({ name }) => (only ?? name) === name && (unwell.includes(name) || !isDrained(name)))
    .slice(0, MOST_NODES);
}

/** A request to a machine that is off takes until its timeout. */
function isOff({ site }: Lists, member: Member): boolean {
  if (!site || !member.vm) return false;
  const guest = guestOf({ proxmox: { value: site } }, member);
  return isHostOnline(site, guest?.host ?? member.vm.host) && guest?.running !== true;
}

function mayAnswer({ unreachable = [] }: SignRequest, lists: Lists, member: Member): boolean {
  return !unreachable.includes(member.name) && !isOff(lists, member);
}

async function readTables(request: SignRequest, lists: Lists, unwell: Member[], ask: Ask): Promise<ArpTables> {
  const { view, members, readOwnArp } = request;
  const neighbours = members
    .filter((member) => mayAnswer(request, lists, member))
    .toSorted((a, b) => Number(unwell.includes(a)) - Number(unwell.includes(b)));
  const [tables, own] = await Promise.all([
    readArpTables(view.session, neighbours, ask),
    readOwnArp && ask(readOwnArp),
  ]);
  return own ? [...tables, ['this machine', own]] : tables;
}

async function readEvents({ view }: SignRequest, { nodes }: Lists, ask: Ask): Promise<Event[]> {
  const query = { fieldSelector: 'type=Warning' };
  return (nodes && (await ask(() => view.session.kubernetes.list<Event>('/api/v1/events', query)))) ?? [];
}

/** What is read once for all nodes. */
interface SharedReads {
  ask: Ask;
  now: number;
  tables: Promise<ArpTables>;
  events: Promise<Event[]>;
}

async function signsAt(
  { view }: SignRequest,
  { site }: Lists,
  { ask, tables }: SharedReads,
  asked: AskedAddress,
): Promise<RawSign[]> {
  return addressSigns(asked, await tables, (owner) => readMacs(view.session, site, owner, ask));
}

async function endpointSigns(request: SignRequest, lists: Lists, shared: SharedReads): Promise<RawSign[]> {
  const { vip, members } = request;
  const { endpointTrouble: trouble } = lists;
  const owners = members.filter(({ role }) => role === 'controlplane');
  const asked = { owners, stranger: 'no control plane', isUnreachable: trouble !== undefined };
  const ofVip = vip === undefined ? [] : await signsAt(request, lists, shared, { ...asked, address: vip });
  const text = `The endpoint does not serve the API, although a control plane does: ${trouble}`;
  return [...ofVip, ...(trouble === undefined ? [] : [{ source: 'Kubernetes', rank: 'state', text } as const])];
}

async function readNode(
  request: SignRequest,
  lists: Lists,
  member: Member,
  shared: SharedReads,
): Promise<{ signs: RawSign[]; logs: LogEnd[] }> {
  const { session } = request.view;
  const { ask, now } = shared;
  const node = nodeOf(lists, member);
  const [off, answers] = [isOff(lists, member), mayAnswer(request, lists, member)];
  const pods = off ? [] : podsOn(node, lists.pods ?? []);
  const failing = [
    ...(isBroken(node) ? ['kubelet'] : []),
    ...pods.flatMap((pod) =>
      failingContainers(pod.status, now).flatMap((one) => (hasRun(one) && isTalosOwn(pod, one) ? one.name : [])),
    ),
  ];
  const address = { address: member.address, owners: [member], stranger: `no NIC of ${member.name}` };
  const [ofHost, ofAddress, machine, events] = await Promise.all([
    readHostSigns(session.proxmox.writer, lists.site, member, shared),
    signsAt(request, lists, shared, { ...address, isUnreachable: !off && !answers }),
    answers ? readMachineSigns(session, { member, failing, ask, now }) : { signs: [], logs: [] },
    shared.events,
  ]);
  // Talos has the newer state of its static pods.
  const hasStaticPods = machine.signs.some(({ source }) => source === 'static pod');
  const others = pods.filter(
    (pod) => !hasStaticPods || !pod.status?.containerStatuses?.some((one) => isTalosOwn(pod, one)),
  );
  const ofKubernetes = off
    ? []
    : [...podSigns(others, now), ...conditionSigns(node), ...eventSigns(member.name, pods, events, now)];
  // The caller has said why a node that it knows to be unreachable is down.
  const isNews = off && !request.unreachable?.includes(member.name);
  return {
    signs: [
      ...changedOptionSigns(request.nodeFacts?.find((one) => one.member.name === member.name)),
      ...ofHost,
      ...(isNews ? powerSigns(lists.site, member) : []),
      ...ofAddress,
      ...machine.signs,
      ...ofKubernetes,
    ],
    logs: [...machine.logs, ...(off ? [] : unreadLogs(member.name, lists.pods ?? [], now))],
  };
}
