import { parseArp } from '../clients/neighbours.js';
import { readNicAddresses } from '../clients/proxmox/guestAgent.js';
import { hasSucceeded, readTaskRows } from '../clients/proxmox/reads.js';
import type { Session } from '../clients/session.js';
import type { CauseKind } from '../runtime/findings/causeKinds.js';
import type { Evidence } from '../runtime/findings/destructive.js';
import { tryRead, valueOf } from '../runtime/read.js';
import { type DiagnosisFacts, guestOf, isReady, kubernetesNodeOf, type NodeFacts } from './facts.js';
import { isUnreachableVm } from './sharedOutage.js';
import { keepsLogging } from './signs/logLines.js';

/*
 * What shows that the disk of a broken node is at fault. A slow disk, too little memory, a taken address or a broken network
 * would meet a new VM just the same, and from outside they look alike. So only these facts count.
 */

type Clients = Pick<Session, 'talos' | 'proxmox'>;

/** Minutes in which a machine that has been restarted opens its Talos API, also from a slow disk. */
export const BOOTS_WITHIN = 10;

/** The evidence that a cause of this node gives, or that was read from its machine. Pure. */
export function evidenceOf(kind: CauseKind, { member: { name: node }, vm, damage }: NodeFacts): Evidence | undefined {
  if (kind === 'vm missing') return { node, is: valueOf(vm)?.lacksSystemDisk ? 'system disk gone' : 'vm gone' };
  if (kind === 'host lost') return { node, is: 'host gone' };
  if (kind === 'no configuration') return { node, is: 'maintenance mode' };
  if (kind === 'etcd too old') return { node, is: 'old etcd' };
  return MAY_BE_DAMAGE.includes(kind) ? damage : undefined;
}

/** Any other cause explains more than the damage does. */
const MAY_BE_DAMAGE: CauseKind[] = ['machine silent', 'etcd member down', 'api server down', 'not ready'];

/** Asks about a broken node, after the other facts of all nodes were read. No answer is no evidence. Never throws. */
export async function readDamage(
  clients: Clients,
  facts: DiagnosisFacts,
  node: NodeFacts,
  now: number | undefined,
): Promise<Evidence | undefined> {
  const questions =
    node.machine?.machine === 'ours'
      ? [mediumErrors(clients, node, now), failedVolume(clients, node), corruptEtcd(clients, node)]
      : [deadMachine(clients, facts, node)];
  const answers = await Promise.all(questions.map((one) => tryRead(() => one)));
  return answers.map((answer) => valueOf(answer)).find((one) => one !== undefined);
}

/** A storage that is away causes timeouts and plain I/O errors. Only a disk that cannot read its data reports these. */
async function mediumErrors({ talos }: Clients, { member }: NodeFacts, now?: number): Promise<Evidence | undefined> {
  if (now === undefined) return undefined;
  const lines = await talos.logs(member.address, 'kernel');
  if (!keepsLogging(lines, MEDIUM_ERROR, now)) return undefined;
  const volumes = await talos.volumes(member.address);
  // A patch may put EPHEMERAL on another disk.
  const system = volumes.find(({ id }) => id === 'STATE') ?? volumes.find(({ id }) => id === 'EPHEMERAL');
  const disk = system?.disk.replace('/dev/', '');
  return disk && keepsLogging(lines, `${MEDIUM_ERROR}${disk},`, now)
    ? { node: member.name, is: 'medium errors', disk }
    : undefined;
}

const MEDIUM_ERROR = 'critical medium error, dev ';
const LONGEST_QUOTE = 200;

/** A volume whose key comes from a server also fails while that server is down. */
async function failedVolume({ talos }: Clients, { member }: NodeFacts): Promise<Evidence | undefined> {
  const failed = (await talos.volumes(member.address)).find(
    ({ id, phase, error = '', encryption }) =>
      ['STATE', 'EPHEMERAL'].includes(id) &&
      phase === 'failed' &&
      !encryption?.keys.includes('kms') &&
      !/kms/i.test(error),
  );
  const report = (failed?.error ?? 'failed').slice(0, LONGEST_QUOTE);
  return failed && { node: member.name, is: 'failed volume', volume: failed.id, report };
}

/** The last words of an etcd that cannot use its files. */
const CORRUPTION =
  /[^"]*(raft log corrupted|crc mismatch|invalid database|checksum error|failed to get all reachable pages|failed to recover v3 backend|data inconsistency)[^"]*/i;

/** A log also has what is long over. So it counts only while etcd ends after each start, and only its last fatal line does. */
async function corruptEtcd({ talos }: Clients, { member, etcd }: NodeFacts): Promise<Evidence | undefined> {
  if (!etcd || 'value' in etcd) return undefined;
  if (!(await talos.serviceState(member.address, 'etcd')).includes('going to restart')) return undefined;
  const last = (await talos.logs(member.address, 'etcd')).findLast((line) =>
    /^panic: |"level":"(fatal|panic)"/.test(line),
  );
  const report = CORRUPTION.exec(last ?? '')?.[0].slice(0, LONGEST_QUOTE);
  return report === undefined ? undefined : { node: member.name, is: 'corrupt etcd', report };
}

/**
 * A machine is dead if a restart has not brought even its kernel back, while its host and its network work for another node.
 * Only the state says whether it may have another address.
 */
async function deadMachine(clients: Clients, facts: DiagnosisFacts, node: NodeFacts): Promise<Evidence | undefined> {
  const { member, minutesSinceRestart: minutes = 0 } = node;
  const [guest, witness] = [guestOf(facts, member), witnessFor(facts, node)];
  if (!guest || !witness || minutes < BOOTS_WITHIN || member.uuid === undefined || member.mayUseDhcp) return undefined;
  const place = { host: guest.host, vmId: guest.vmid };
  const agent = await tryRead(() => readNicAddresses(clients.proxmox.writer, place, member.mac ?? ''));
  if ('value' in agent) return undefined;
  // A request for the time is the only way to let a machine ask who has an address.
  await tryRead(() => clients.talos.clock(witness.address, member.address));
  const table = parseArp(await clients.talos.readFile(witness.address, '/proc/net/arp'));
  const isUnanswered = table.has(member.address) && table.get(member.address) === undefined;
  return isUnanswered ? { node: member.name, is: 'dead', minutes, witness: witness.name } : undefined;
}

/** A Ready node with the same host, bridge and VLAN. */
function witnessFor(facts: DiagnosisFacts, node: NodeFacts): NodeFacts['member'] | undefined {
  const { network, unavailableVolume } = valueOf(node.vm) ?? {};
  if (!network || network.isUnplugged || unavailableVolume) return undefined;
  return facts.nodes.find(({ member, vm }) => {
    const { bridge, vlan } = valueOf(vm)?.network ?? {};
    const isOnSameHost = guestOf(facts, member)?.host === guestOf(facts, node.member)?.host;
    return isReady(facts, member) && isOnSameHost && bridge === network.bridge && vlan === network.vlan;
  })?.member;
}

const MINUTE = 60_000;
/** Kubernetes notices up to this long after a restart that the kubelet is gone. */
const NOTICES_WITHIN = 2 * MINUTE;
/** Without Kubernetes, nothing says when the outage began. A restart then counts for this long, and a start while it boots. */
const RECENT = 60 * MINUTE;

/** Undefined unless its VM is unreachable, and Proxmox has restarted it since its kubelet last reported. Never throws. */
export async function readMinutesSinceRestart(
  { proxmox }: Clients,
  facts: DiagnosisFacts,
  node: NodeFacts,
  now: number,
): Promise<number | undefined> {
  const guest = guestOf(facts, node.member);
  if (!guest || !isUnreachableVm(facts, node)) return undefined;
  const tasks = await tryRead(() => readTaskRows(proxmox.writer, { host: guest.host, vmId: guest.vmid }, 50));
  const last = valueOf(tasks)?.find((task) => /^qm(reset|reboot|start)$/.test(task.type) && hasSucceeded(task));
  if (!last) return undefined;
  const { conditions } = kubernetesNodeOf(facts, node.member)?.status ?? {};
  const noticed = conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime;
  const recent = last.type === 'qmstart' ? BOOTS_WITHIN * MINUTE : RECENT;
  const since = noticed === undefined ? now - recent : new Date(noticed).getTime() - NOTICES_WITHIN;
  const at = last.starttime * 1000;
  return at >= since ? Math.max(0, Math.floor((now - at) / MINUTE)) : undefined;
}
