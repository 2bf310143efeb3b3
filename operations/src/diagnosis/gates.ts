import { omit } from 'es-toolkit/object/omit';
import type { Settings } from '../runtime/contract/contract.js';
import { haveSameDifference } from '../runtime/findings/difference.js';
import type { Finding, WayOut } from '../runtime/findings/finding.js';
import { howToAccept } from '../runtime/findings/remedy.js';
import { withText } from '../runtime/findings/ways.js';
import type { BlockerCode } from '../runtime/findings/findingCodes.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { nodeSubject } from '../workloads/accepted.js';
import { type Diagnosed, firstCause } from './cause.js';
import { LAYERS, type CauseKind } from '../runtime/findings/causeKinds.js';

/** `plan` shows what blocks `roll`. `status`, `health`, `verify` and `shutdown` only name causes. */
export type Command = 'up' | 'roll' | 'reboot' | 'rollback' | 'abort' | 'start' | 'host drain';

/**
 * What a change needs.
 * - `host`, `vm`: Proxmox manages the node's host, and has its VM there.
 * - `machine`: Talos runs.
 * - `vm start`: Proxmox starts the VM again after it was stopped.
 * - `outside`: the machine gets no new settings, so it must reach its present gateway, name server, time server and registry.
 * - `same node`: the node can return with its present disks, etcd member and Node.
 * - `same address`: the node is expected at its present address afterwards.
 * - `new vm`, `deletion`: Proxmox creates a VM, or shows whose VM is deleted.
 */
export type ChangeRequirement =
  'host' | 'vm' | 'machine' | 'vm start' | 'outside' | 'same node' | 'same address' | 'new vm' | 'deletion';

interface Gate {
  /** The commands that it blocks, whatever they change. */
  all?: Command[];
  /** The commands that it blocks on its own node. */
  own?: Command[];
  /** It blocks each change that needs one of these. A node's cause blocks only the changes of that node. */
  lacks?: ChangeRequirement[];
  /** What it blocks on the other nodes, unless its own node goes first. */
  others?: 'changes' | 'drains';
  /** The rules about storage block each drain for it. Only they know which copies a run may have offline. */
  stopsDrains?: true;
  /** `rollout.acceptMissing` may name its node. */
  isAcceptable?: true;
  /** If it blocks its own node, the advice of all other findings would mislead. */
  hidesOthers?: true;
  /**
   * Released codes that replace that of the cause: if it blocks other nodes, the drain of its node, or that node's move to another
   * host, and if the run gives the node a new VM.
   */
  codes?: Partial<Record<'others' | 'drain' | 'move' | 'newVm', BlockerCode>>;
}

const MANUAL_CHANGE = 'changed-by-hand';
const DRAINS: Command[] = ['roll', 'reboot', 'rollback', 'host drain'];
const always = (...commands: Command[]): Gate => ({ all: commands });
const NO_PROXMOX: Gate = { all: ['roll', 'host drain'], lacks: ['deletion'] };
const OF_STORAGE: Gate = { stopsDrains: true };
const NO_QUORUM: Gate = { all: ['roll'], lacks: ['new vm'] };

/** A new VM is a repair, so nothing that gives the node one is blocked. */
const BROKEN: Gate = { others: 'changes', isAcceptable: true };
const OFF: Gate = { ...BROKEN, own: ['reboot', 'start'], lacks: ['machine'], codes: { others: 'node-unhealthy' } };
const GONE: Gate = {
  ...OFF,
  lacks: ['vm'],
  codes: { ...OFF.codes, drain: 'vm-missing-in-place', newVm: 'vm-missing' },
};
/** Only new settings can help. */
const WAITS: Gate = { ...BROKEN, own: ['reboot'], lacks: ['outside'] };
const ON_UNREACHABLE_HOST: Gate = {
  lacks: ['host', 'vm'],
  hidesOthers: true,
  codes: { ...OFF.codes, drain: 'host-unavailable', move: 'vm-on-silent-host' },
};
const OUT_OF_REACH: Gate = {
  ...BROKEN,
  ...ON_UNREACHABLE_HOST,
  own: ['reboot', 'rollback', 'abort', 'start', 'host drain'],
};

/** Which cause blocks what. Every other command names it, and continues. */
export const GATES: Record<CauseKind, Gate> = {
  'proxmox silent': NO_PROXMOX,
  'token refused': NO_PROXMOX,
  'certificate authority': NO_PROXMOX,
  'certificate name': NO_PROXMOX,
  'certificate time': NO_PROXMOX,
  'no quorum': NO_QUORUM,
  'no third vote': NO_QUORUM,
  'clock wrong': always(...DRAINS),
  'certificates expired': always(...DRAINS),
  'state outdated': always('up', 'roll', 'reboot', 'rollback', 'abort'),
  // The causes of its nodes block.
  'machines silent': {},
  'etcd quorum lost': always(...DRAINS),
  'etcd lost': always('abort', 'start', ...DRAINS),
  'host changed': { own: ['start'] },
  'host statistics': { own: ['rollback'], lacks: ['host'] },
  'host removed': { ...OUT_OF_REACH, codes: { ...OFF.codes, drain: 'removed-host-has-vms' } },
  'host lost': GONE,
  'host offline': OUT_OF_REACH,
  'host silent': { ...ON_UNREACHABLE_HOST, own: ['reboot', 'rollback', 'host drain'] },
  'storage full': { lacks: ['new vm'] },
  'vm changed': { own: ['reboot', 'start'] },
  // The steps wait for its end.
  'vm in backup': {},
  'disk changed': { own: ['reboot', 'start'] },
  // Its next VM would be given that disk.
  'disk lost': { own: ['reboot', 'start'], lacks: ['machine', 'new vm'] },
  'storage unavailable': OFF,
  'volume unavailable': { own: ['start', 'host drain'], lacks: ['vm start'] },
  'vm missing': GONE,
  'vm paused': { ...OFF, own: ['reboot', 'abort', 'start'] },
  'vm hibernates': OFF,
  'etcd too old': { ...OFF, lacks: ['machine', 'same node'] },
  'vm stopped': { ...OFF, own: ['reboot'] },
  'release does not boot': { ...BROKEN, own: ['reboot', 'abort', 'start'], lacks: ['machine', 'same node'] },
  'release reverted': {},
  // A new VM has the same MAC address, so it is no repair.
  'other address': {
    ...BROKEN,
    own: ['up', 'reboot', 'rollback', 'abort', 'start', 'host drain'],
    lacks: ['same address'],
    hidesOthers: true,
  },
  'other authorities': always('up', 'abort', 'start', ...DRAINS),
  'no configuration': { ...BROKEN, own: ['reboot', 'start'] },
  'no gateway': WAITS,
  'no name server': WAITS,
  'no time': WAITS,
  'no registry': WAITS,
  'machine silent': { ...BROKEN, own: ['reboot'] },
  'talos silent': { own: ['reboot'], others: 'changes' },
  'etcd member down': { others: 'changes' },
  'etcd full': always(...DRAINS),
  'etcd nearly full': {},
  'no leader': always(...DRAINS),
  'api server down': { others: 'changes' },
  'api refuses': always('roll', 'reboot', 'host drain'),
  'api silent': always('roll', 'host drain'),
  // New settings may be what its kubelet needs to register.
  unregistered: {
    ...BROKEN,
    others: 'drains',
    lacks: ['same node'],
    codes: { others: MANUAL_CHANGE, drain: MANUAL_CHANGE },
  },
  'leftover node': BROKEN,
  'not ready': BROKEN,
  pressure: BROKEN,
  'linstor silent': OF_STORAGE,
  'satellite offline': OF_STORAGE,
  'satellite flagged': OF_STORAGE,
  'satellite leftover': {},
  'split brain': OF_STORAGE,
  'replicas disconnected': OF_STORAGE,
  'replicas syncing': OF_STORAGE,
  'replica failed': OF_STORAGE,
};

/** Whether `roll` is refused, whichever node goes first. */
export function stopsRollouts({ cause }: Diagnosed): boolean {
  const { all = [], stopsDrains = false } = GATES[cause.kind];
  return stopsDrains || all.includes('roll');
}

/** Whether `roll` may be refused for its node. That depends on the method, which only a plan knows. */
export function mayStopChange({ cause }: Diagnosed): boolean {
  return GATES[cause.kind].lacks !== undefined;
}

/** A change of one node. A command that has not read its plan yet knows only the name. */
export interface GatedChange {
  name: string;
  /** Default: `drain`, after which the node keeps its VM. `apply` and `kubernetes` evict no pod. */
  does?: 'apply' | 'kubernetes' | 'add' | 'drain' | 'replace' | 'remove';
  needs?: ChangeRequirement[];
  /** It has no pods left: a run has it out of service, or its VM is gone. */
  isOut?: boolean;
  /** An earlier run has begun its change, so it may have its new VM already. */
  isUnfinished?: boolean;
  /** Its next VM is not on the host of its present one. */
  movesHost?: boolean;
}

export interface Intent {
  command: Command;
  /** In their order. */
  changes: readonly GatedChange[];
  settings?: Pick<Settings, 'acceptMissing' | 'goneNodes' | 'expendableVolumes'>;
  /** The other nodes of a batch that are out of service. */
  away?: readonly string[];
  /** A node that is out of service must return, whatever is wrong with the others. */
  isResumed?: boolean;
  /** The later changes cannot be judged while the first node is broken, so that node must be repaired alone. */
  needsAllNodes?: boolean;
  /** The Kubernetes API does not answer. Then only what keeps it from returning blocks a rescue. */
  lacksApi?: boolean;
}

/** The changes that wait for other nodes. Settings that need no drain do not: they may be the cure. */
export function waitingChanges({ changes }: Intent): GatedChange[] {
  return changes.filter(({ does }) => does !== 'apply');
}

/** The broken nodes that do not block, because no healthy node leaves before they are back. */
interface Excused {
  /** Those without a VM, and those of the batch. */
  away: string[];
  /** Those that `rollout.acceptMissing` names. */
  accepted: string[];
}

export function excusedIn(causes: readonly Diagnosed[], intent: Intent): Excused {
  const { goneNodes = [], acceptMissing = [] } = intent.settings ?? {};
  const order = waitingChanges(intent);
  const inTime = (names: readonly string[], mayLead: (change: GatedChange) => boolean): string[] => {
    const healthy = order.findIndex((change) => !mayLead(change));
    return names.filter((name) => healthy < 0 || order.slice(0, healthy).some((change) => change.name === name));
  };
  const broken = causes.flatMap(({ cause: { kind, node } }) => (GATES[kind].isAcceptable ? (node ?? []) : []));
  const isDown = (name: string): boolean => causes.some(({ cause }) => cause.node === name && cause.isDown);
  const accepted = broken.filter((name) => acceptMissing.includes(nodeSubject(name)));
  return {
    away: [...(intent.away ?? []), ...inTime(goneNodes, ({ name }) => goneNodes.includes(name))],
    accepted: inTime(
      accepted,
      ({ name, does, isOut = false }) => broken.includes(name) || isDown(name) || isOut || does === 'add',
    ),
  };
}

const NEED_API: Command[] = ['reboot', 'rollback', 'abort'];

/** Whether it blocks the command itself, or a change of the node that has it. */
export function blocks({ cause }: Diagnosed, { command, changes, lacksApi = false }: Intent): boolean {
  const { kind, node, layer, stopsApi } = cause;
  const { all = [], own = [], lacks = [] } = GATES[kind];
  const affected = changes.filter(({ name }) => name === (node ?? name));
  const isNeeded = affected.some(({ needs = [] }) => needs.some((need) => lacks.includes(need)));
  if (node === undefined || all.includes(command)) return all.includes(command) || isNeeded;
  // An API server that does not answer may only be late, but a machine that does not run stays so.
  if (lacksApi && stopsApi && NEED_API.includes(command) && LAYERS.indexOf(layer) < LAYERS.indexOf('talos'))
    return true;
  // A control plane that is down must not keep the cure from the others.
  return (affected.length > 0 && own.includes(command)) || (isNeeded && !lacksApi);
}

function blocksOthers({ cause: { kind }, node = '' }: Diagnosed, intent: Intent, { away, accepted }: Excused): boolean {
  const { others, isAcceptable = false } = GATES[kind];
  const order = waitingChanges(intent);
  if (!others || order.length === 0 || intent.lacksApi || !DRAINS.includes(intent.command)) return false;
  if (order[0]?.name === node) return isAcceptable && intent.needsAllNodes === true && !intent.isResumed;
  if (away.includes(node) || (isAcceptable && accepted.includes(node))) return false;
  if (others === 'changes') return !intent.isResumed;
  return order.some(({ does, isOut = false }) => does !== 'kubernetes' && does !== 'add' && !isOut);
}

/** What comes before a cause that blocks is a blocker, too: it is the first step for that node. */
function gateFindings(causes: readonly Diagnosed[], intent: Intent): Finding[] {
  const excused = excusedIn(causes, intent);
  const blocking = causes.filter((cause) => blocks(cause, intent) || blocksOthers(cause, intent, excused));
  const first = blocking.flatMap(({ node }) => (node === undefined ? [] : (firstCause(causes, node) ?? [])));
  return causes.flatMap((cause): Finding | [] => {
    const own = intent.changes.filter(({ name }) => name === cause.node);
    if (blocks(cause, intent)) return ownBlocker(cause, own);
    if (blocking.includes(cause)) return blockerOfOthers(cause, wayPast(cause, causes, intent));
    if (first.includes(cause)) return { ...cause, severity: 'blocker' };
    const renewal = own.find(({ does }) => does === 'replace' || does === 'remove');
    return renewal ? curedBy(renewal, cause) : cause;
  });
}

function ownBlocker(found: Diagnosed, own: GatedChange[]): Finding {
  const { drain = found.code, move = drain } = GATES[found.cause.kind].codes ?? {};
  const drained = own.find(({ needs = [] }) => needs.includes('host'));
  if (!drained) return { ...found, severity: 'blocker' };
  const message = `${drained.name} cannot be changed now. ${found.message}`;
  return { ...found, severity: 'blocker', code: drained.movesHost ? move : drain, message };
}

/** It has no `node`, because it is about the changes of all nodes. */
function blockerOfOthers({ node = '', ...found }: Diagnosed, next: WayOut): Finding {
  const message = `No healthy node is drained while ${node} is unhealthy. ${found.message}`;
  const code = GATES[found.cause.kind].codes?.others ?? found.code;
  return { ...found, ...aboutNode(node), severity: 'blocker', code, message, next, brokenNode: node };
}

/** If the owner has chosen to change one broken node, the others need not be repaired first. */
function wayPast({ cause, next }: Diagnosed, causes: readonly Diagnosed[], intent: Intent): WayOut {
  const first = waitingChanges(intent)[0]?.name;
  const broken = causes.filter((one) => GATES[one.cause.kind].isAcceptable && one.cause.isDown);
  const others = broken.flatMap(({ node }) => (node === undefined || node === first ? [] : nodeSubject(node)));
  const isRepair = causes.some((one) => one.node === first && one.cause.isDown);
  if (!isRepair || !GATES[cause.kind].isAcceptable || next.command?.[1] === 'roll') return next;
  if (first === cause.node) return withText(next, `A run that changes only ${first} is not blocked.`);
  // Nothing excuses a member of etcd.
  if (cause.stopsApi) return next;
  return withText(next, `To change ${first} first anyway: ${howToAccept(others)}`);
}

/** The run is the way out, so there is no advice. */
function curedBy({ does, isUnfinished }: GatedChange, found: Diagnosed): Finding | [] {
  const { others, codes } = GATES[found.cause.kind];
  if (!others) return [];
  const renews = isUnfinished ? 'finishes the node and returns it to service' : 'gives the node a new VM';
  const message = `${found.message} This run ${does === 'remove' ? 'removes the node from the cluster' : renews}.`;
  return { ...omit(found, ['next']), code: codes?.newVm ?? codes?.others ?? found.code, message };
}

/**
 * A finding for each cause, and then the rest of `found`. A rule may have found the same cause: the gates say that the VM of w1
 * is stopped, and so does the comparison, which also has the ways to keep or undo that. Such a pair becomes one finding.
 * @param intent absent: no cause blocks.
 */
export function causeFindings(
  causes: readonly Diagnosed[],
  intent?: Intent,
  found: readonly Finding[] = [],
): Finding[] {
  const ofGates = intent ? gateFindings(causes, intent) : causes;
  const pairs = ofGates.map((ofGate) => ({ ofGate, ofRule: found.find((one) => repeats(one, ofGate)) }));
  const others = found.filter((one) => !pairs.some(({ ofRule }) => ofRule === one));
  return [...new Set([...pairs.map(({ ofGate, ofRule }) => merged(ofGate, ofRule)), ...others])];
}

/** Any finding about the same thing repeats a warning. To repeat a blocker, it must have its code, too. */
function repeats(ofRule: Finding, ofGate: Finding): boolean {
  const { cause, severity, code, node, object } = ofGate;
  if (node !== undefined && ofRule.node === node && ofRule.code === code && ofRule.object === object) return true;
  const hasSameCause = ofRule.cause?.kind === cause?.kind && ofRule.cause?.node === cause?.node;
  return (hasSameCause || haveSameDifference(ofRule, ofGate)) && (severity === 'warning' || ofRule.code === code);
}

/** The rule's finding says more, so it is used, unless it would turn a blocker into a warning. */
function merged(ofGate: Finding, ofRule: Finding | undefined): Finding {
  if (!ofRule) return ofGate;
  if (ofGate.severity === 'blocker' && ofRule.severity === 'warning')
    return ofRule.ways ? { ...ofGate, ways: ofRule.ways } : ofGate;
  return ofGate.cause && !ofRule.cause ? { ...ofRule, cause: ofGate.cause } : ofRule;
}

/** Whether this finding of `causeFindings` must be put right before anything else is judged. */
export function hidesOthers({ severity, cause, node }: Finding): boolean {
  const isOwn = severity === 'blocker' && node !== undefined && cause?.node === node;
  return isOwn && GATES[cause.kind].hidesOthers === true;
}
