import { differingCasText, takingNewSecrets } from '../cluster/caCertificates.js';
import { pressuresOn } from '../cluster/nodes.js';
import { isUnreachable } from '../cluster/unreachableNodes.js';
import type { WayOut } from '../runtime/findings/finding.js';
import type { BlockerCode } from '../runtime/findings/findingCodes.js';
import { valueOf } from '../runtime/read.js';
import { howToAccept, proxOps } from '../runtime/findings/remedy.js';
import { DEAD_DISK, DEAD_HOST, DEAD_MACHINE } from '../runtime/findings/runbooks.js';
import { commandAfter, command, inSequence, onHost, person, withText } from '../runtime/findings/ways.js';
import { ended, named } from '../runtime/words.js';
import { aboutNode, aboutHost } from '../runtime/findings/subject.js';
import { nodeSubject } from '../workloads/accepted.js';
import type { NodeCause, CauseRow, RowDetails } from './cause.js';
import type { NodeKind } from '../runtime/findings/causeKinds.js';
import { guestOf, kubernetesNodeOf, strangerInTheWay, withoutSystemDisk } from './facts.js';
import { describeOtherAddress, orReserving } from './otherAddress.js';
import { wayToPreviousTalos } from './previousTalos.js';
import { describeUnavailableVolume } from './unavailableVolume.js';
import { repairWithoutApi, restartWithData, withLastResort } from './restartAdvice.js';
import { migrationText, unreachableGroups, wayOutOfGroup } from './sharedOutage.js';
import { isRecordedAsSafe } from '../dataDisk/custody.js';
import {
  type Case,
  conditionOf,
  conditionText,
  describeBackup,
  describeFullStorage,
  describeLostDisk,
  hostOf,
  leavingHost,
  nameOf,
  outageOf,
  removedHost,
  resetOf,
  stayingOnLostHost,
  vmOf,
  wayAfterBothReleases,
  whyUnreachable,
} from './nodeCase.js';

/** What each cause of a node says, and its way out. */
export const NODE_ROWS: Record<NodeKind, CauseRow<Case>> = {
  'host changed': { layer: 'host', tell: describeManualChange },
  'host statistics': {
    layer: 'host',
    tell: (about) => ({
      code: 'host-unavailable',
      ...aboutHost(hostOf(about)),
      message: `Proxmox has no current data about the host ${hostOf(about)}, because its service pvestatd hangs.`,
      next: withText(
        onHost('restart that service', hostOf(about), ['systemctl', 'restart', 'pvestatd']),
        'If it hangs again, a storage of that host does not answer.',
      ),
    }),
  },
  'host removed': down('host', (about) => [
    `${removedHost(about)}, which still keeps its VM id`,
    forgettingHost(hostOf(about)),
  ]),
  'host lost': down('host', (about) => {
    const { name, nextHost, isRemoved } = about.node.member;
    if (isRemoved) return [removedHost(about), removal(name)];
    // No run gets past a node that the stack file still has on a lost host.
    const keys = stayingOnLostHost(about).map((node) => `nodes.${node}.host`);
    const another = person(`Set ${named(keys, Infinity)} to another host. Then run: ${proxOps('status')}`);
    if (keys.length > 0) return [removedHost(about), another];
    // Without --nodes, an edit that waits for a healthy node would block the run, because these nodes are down.
    return [removedHost(about), command(`create it on ${nextHost}`, 'roll', '--nodes', leavingHost(about).join(','))];
  }),
  'host offline': down('host', (about) => [
    `its host ${hostOf(about)} is offline`,
    person(`Switch that host on. If it never returns: ${DEAD_HOST}`),
  ]),
  'host silent': {
    layer: 'host',
    tell: (about) => ({
      code: 'host-unavailable',
      ...aboutHost(hostOf(about)),
      difference: outageOf(about),
      message: `Proxmox cannot reach the host ${hostOf(about)}, although ${nameOf(about)} still works there.`,
      next: person(
        `Check the network between the hosts. To see which are missing, run on ${hostOf(about)}: pvecm status`,
      ),
    }),
  },
  'storage full': { layer: 'host', tell: describeFullStorage },
  'vm changed': { layer: 'vm', tell: describeManualChange },
  'vm in backup': { layer: 'vm', tell: describeBackup },
  'disk changed': { layer: 'disks', tell: describeManualChange },
  'disk lost': { layer: 'disks', tell: describeLostDisk },
  'storage unavailable': down('disks', (about) => {
    const storage = valueOf(about.node.vm)?.unavailableStorage;
    const state = guestOf(about.facts, about.node.member)?.running ? 'hangs' : 'cannot start';
    const stay = state === 'hangs' ? ' Do not stop the VM, which could not start again.' : '';
    return [
      `${vmOf(about)} ${state} while the storage ${storage} is not available on ${hostOf(about)}`,
      person(
        `Bring the storage ${storage} back on ${hostOf(about)}, and check again.${stay} If its disk is dead: ${DEAD_DISK}`,
      ),
    ];
  }),
  'volume unavailable': { layer: 'disks', tell: describeVolume },
  'vm missing': down('power', (about) => {
    const stranger = strangerInTheWay(about.facts, about.node.member);
    if (stranger)
      return [
        `${vmOf(about)} no longer exists, and ${stranger.name || 'another guest'} on ${stranger.host} has taken its id`,
        person(`Give ${nameOf(about)} another vmId in the stack file, and run ${proxOps('roll')}`),
      ];
    const gone = goneNodes(about);
    const purpose =
      withoutSystemDisk(about.facts).length > 0 ? 'give these nodes new VMs' : 'give the nodes without a VM a new one';
    const way = gone.length > 1 ? command(purpose, 'roll', '--replace', ...gone) : undefined;
    const what = valueOf(about.node.vm)?.lacksSystemDisk ? 'has lost its system disk' : 'does not exist';
    return [`${vmOf(about)} ${what}`, way ?? newVm(about, 'create it again')];
  }),
  'vm paused': down('power', (about) => {
    const state = valueOf(about.node.vm)?.guestState;
    const purpose = state === 'io-error' ? 'resume it once its storage has room and works' : 'resume it';
    return [`${vmOf(about)} is paused${state === 'paused' ? '' : ` (${state})`}`, qm(about, purpose, 'resume')];
  }),
  'vm hibernates': down('power', (about) => [
    `${vmOf(about)} hibernates`,
    withVolumeFirst(about, qm(about, 'wake it', 'start')),
  ]),
  'etcd too old': down('power', (about) => [
    resetOf(about),
    newVm(about, 'give it a new VM, because its copy of etcd is too old'),
  ]),
  'vm stopped': down('power', (about) => [
    valueOf(about.node.vm)?.wasReset ? resetOf(about) : `${vmOf(about)} is stopped`,
    withVolumeFirst(
      about,
      command(
        `start ${about.found.filter(({ kind }) => kind === 'vm stopped').length > 1 ? 'the stopped nodes' : 'it'}`,
        'start',
      ),
    ),
  ]),
  // Like a VM that is off, it will not answer later.
  'release does not boot': broken('power', 'release-does-not-boot', ({ facts, node: { member, installed } }) => [
    `${member.name} has not answered since ${installed ? `Talos ${installed}` : 'another Talos'} was installed on it.`,
    wayToPreviousTalos(member.name, member.vm?.vmId, 'value' in facts.kubernetes),
  ]),
  'release reverted': {
    layer: 'talos',
    tell: ({ node: { member, installed } }) => ({
      code: 'release-does-not-boot',
      ...aboutNode(member.name),
      message: `${member.name} has booted its previous release instead of Talos ${installed}, and is still out of service.`,
      next: withText(
        command('keep that release, also for later boots', 'rollback', member.name),
        `To try ${installed} again: ${proxOps('roll')}`,
      ),
    }),
  },
  'other address': { layer: 'talos', tell: ({ node, facts }) => describeOtherAddress(node, facts) },
  'other authorities': {
    layer: 'talos',
    isDown: true,
    tell: ({ node: { member, machine } }) => {
      const names = machine?.machine === 'ours' ? machine.value : ['Talos'];
      const way = takingNewSecrets(names);
      const orStop = `If another machine has the address ${member.address}, stop VM ${member.vm?.vmId}.`;
      return {
        code: 'other-authorities',
        object: 'authorities',
        message: differingCasText(member.name, names),
        next: member.vm && names.includes('Talos') ? withText(way, orStop) : way,
      };
    },
  },
  'no configuration': broken('talos', 'node-unhealthy', (about) => [
    `${nameOf(about)} is down, because its machine has lost its configuration, and is in maintenance mode.`,
    removalOfEmptyVms(about) ?? repair(about),
  ]),
  'no gateway': waitingFor('the gateway'),
  'no name server': waitingFor('the name server'),
  'no time': waitingFor('the time server'),
  'no registry': waitingFor('the registry', ' After 20 minutes, Talos tries again only at its next boot.'),
  'machine silent': broken('talos', 'node-unhealthy', (about) => [
    `${nameOf(about)} is down, because its machine does not answer (${whyUnreachable(about)}).`,
    repairOfUnreachable(about),
  ]),
  'talos silent': {
    layer: 'talos',
    tell: (about) => ({
      code: 'etcd-member-unhealthy',
      ...aboutNode(nameOf(about)),
      message: `The Talos API of ${nameOf(about)} does not answer, although its node is Ready (${whyUnreachable(about)}).`,
      next: person(
        `Check that this machine reaches port 50000 of ${about.node.member.address}. If it does, restart the machine.\nIf that does not help: ${DEAD_MACHINE}`,
      ),
    }),
  },
  'etcd member down': broken('etcd', 'etcd-member-unhealthy', (about) => {
    const { etcd } = about.node;
    const { errors, learner } = valueOf(etcd) ?? {};
    const why = etcd && 'trouble' in etcd ? etcd.trouble : errors || (learner ? 'it is a learner' : 'it has no leader');
    return [`The etcd member of ${nameOf(about)} is not healthy: ${ended(why)}${conditionText(about)}`, repair(about)];
  }),
  'api server down': broken('kubernetes', 'api-server-down', (about) => {
    const otherwise = repair(about);
    const text = `If a patch is the cause, correct it and run: ${proxOps('roll')}\n${otherwise.text}`;
    return [
      `${nameOf(about)} does not serve the Kubernetes API (${about.node.apiServer}).${conditionText(about)}`,
      { ...otherwise, text },
    ];
  }),
  unregistered: down('kubernetes', () => [
    'its Node was deleted from Kubernetes',
    command('let its kubelet register it again', 'start'),
  ]),
  'leftover node': broken('kubernetes', 'node-unhealthy', (about) => {
    const words = ['kubectl', 'delete', 'node', nameOf(about)];
    const accepting = howToAccept([nodeSubject(nameOf(about))]);
    return [
      `The Node ${nameOf(about)} is not Ready, and the stack file does not have it.`,
      {
        text: `If its machine is gone or has another name now: ${words.join(' ')}\nTo ignore it instead: ${accepting}`,
        command: words,
      },
    ];
  }),
  'not ready': broken('kubernetes', 'node-unhealthy', (about) => [
    `${nameOf(about)} is not Ready${conditionOf(about, 'Ready')}${conditionText(about)}`,
    repair(about),
  ]),
  pressure: broken('kubernetes', 'node-unhealthy', (about) => {
    const pressures = pressuresOn(kubernetesNodeOf(about.facts, about.node.member)!);
    return [`${nameOf(about)} has ${named(pressures)}${conditionOf(about, pressures[0])}`, relief(about, pressures)];
  }),
};

function describeVolume(about: Case): RowDetails {
  const place = { vmId: about.node.member.vm?.vmId ?? 0, host: hostOf(about) };
  return describeUnavailableVolume(nameOf(about), place, valueOf(about.node.vm)!.unavailableVolume!);
}

/** Proxmox starts no VM that lacks a volume, such as the ISO in its CD drive. Other findings quote only this way out. */
function withVolumeFirst(about: Case, start: WayOut): WayOut {
  if (!about.found.some(({ kind, node }) => kind === 'volume unavailable' && node === about.node)) return start;
  const { message, next } = describeVolume(about);
  return inSequence({ ...next, text: `${message} ${next.text}` }, start);
}

function down(layer: CauseRow<Case>['layer'], tell: (about: Case) => [because: string, way: WayOut]): CauseRow<Case> {
  return {
    layer,
    isDown: true,
    tell: (about) => {
      const [because, way] = tell(about);
      const message = `${nameOf(about)} is down, because ${because}.`;
      return { code: 'vm-down', object: 'power', difference: outageOf(about), message, because, next: way };
    },
  };
}

function broken(
  layer: CauseRow<Case>['layer'],
  code: BlockerCode,
  tell: (about: Case) => [string, WayOut],
): CauseRow<Case> {
  return {
    layer,
    isDown: true,
    tell: (about) => {
      const [message, way] = tell(about);
      return { code, ...aboutNode(nameOf(about)), message, next: way };
    },
  };
}

function waitingFor(what: string, limit = ''): CauseRow<Case> {
  return broken('talos', 'node-unhealthy', (about) => {
    const { message, advice } = about.node.condition!;
    const steps = [
      `Bring ${what} back, and the machine continues its boot.${limit} A new VM would wait just the same.`,
      `${advice} If you correct the stack file, run: ${proxOps('roll')}`,
    ];
    return [`${nameOf(about)} is down. ${message}`, person(steps.join('\n'))];
  });
}

function describeManualChange({ obstacle }: Case): RowDetails {
  const { ways, next } = obstacle!;
  // The text names both ways. A script keeps the change, if it can be kept.
  return { ...obstacle!, next: { ...(ways.keep ?? ways.undo), text: next.text } };
}

function qm(about: Case, purpose: string, verb: string): WayOut {
  return onHost(purpose, hostOf(about), ['qm', verb, about.node.member.vm?.vmId ?? 0]);
}

/** `pvecm delnode` leaves the configurations of a host's guests, and no request can remove them. */
function forgettingHost(host: string): WayOut {
  return person(
    `Make sure that ${host} never starts again. Then run on another host: mv /etc/pve/nodes/${host} /root/`,
  );
}

function goneNodes({ found }: Pick<Case, 'found'>): string[] {
  return found.filter(({ kind, node }) => kind === 'vm missing' && !node.member.isRemoved).map(nameOf);
}

function removal(name: string): WayOut {
  return command('finish its removal', 'roll', '--nodes', name);
}

function newVm({ node: { member } }: Case, purpose: string): WayOut {
  return member.isRemoved ? removal(member.name) : command(purpose, 'roll', '--replace', member.name);
}

/** The flags without which the other broken nodes would block the repair of this one. */
function excusingOthers(found: NodeCause[], name: string): string[] {
  const others = new Set(found.filter((one) => NODE_ROWS[one.kind].isDown && nameOf(one) !== name).map(nameOf));
  return others.size > 0 ? ['--set', `rollout.acceptMissing=${[...others].map(nodeSubject).join(',')}`] : [];
}

const CURES: Record<string, 'disk' | 'memory'> = { DiskPressure: 'disk', MemoryPressure: 'memory' };

function relief(about: Case, pressures: string[]): WayOut {
  const { name, gains = [], metal } = about.node.member;
  const needs = pressures.map((one) => CURES[one]);
  if (needs.every((one) => one !== undefined && gains.includes(one)))
    return command(
      `give it the ${named(needs as string[])} that the stack file has`,
      'roll',
      '--nodes',
      name,
      ...excusingOthers(about.found, name),
    );
  const [need] = needs;
  const way = repair(about);
  if (need === undefined || metal) return way;
  return {
    ...way,
    text: `To give it more, raise nodes.${name}.hardware.${need}, and run: ${proxOps('roll')}\n${way.text}`,
  };
}

const NEED_NEW_VM: NodeKind[] = [
  'no configuration',
  'machine silent',
  'etcd member down',
  'api server down',
  'not ready',
  'pressure',
];

/** The replicas on the data disk of one such worker would block the replacement of another. Nodes without a VM return together. */
function removalOfEmptyVms({ facts, found, node }: Case): WayOut | undefined {
  const empty = found
    .flatMap((one) => (one.kind === 'no configuration' ? one.node.member : []))
    .filter((one) => one.role === 'worker' && isRecordedAsSafe(one) && one.vm && !one.isRemoved);
  if (!('value' in facts.kubernetes) || empty.length < 2 || !empty.includes(node.member)) return undefined;
  const vms = named(
    empty.map(({ name, vm }) => `VM ${vm?.vmId} (${name})`),
    Infinity,
  );
  return person(
    `Stop and remove ${vms} in Proxmox. Their data disks belong to other VMs, and stay. ` +
      `Then give these nodes new VMs in one run: ${proxOps(`roll --replace ${empty.map(({ name }) => name).join(' ')}`)}`,
  );
}

function repairOfUnreachable(about: Case): WayOut {
  if (about.node.member.hasFailedBothReleases) return wayAfterBothReleases(about);
  const group = unreachableGroups(about.facts).find(({ nodes, isSuspect }) => isSuspect && nodes.includes(about.node));
  if (group) return orReserving(wayOutOfGroup(about.facts, group), group.nodes);
  const [way, migration] = [orReserving(repair(about), [about.node]), migrationText(about.facts, about.node)];
  return migration === undefined ? way : person(`${migration}\n${way.text}`);
}

/** Nothing says why the node does not work, so a new VM is the cure. Only one node can get it first. */
function repair({ facts, found, node }: Case): WayOut {
  const having = (...kinds: NodeKind[]): NodeCause[] => found.filter(({ kind }) => kinds.includes(kind));
  if (!('value' in facts.kubernetes)) return repairWithoutApi(facts, node);
  const gone = goneNodes({ found });
  if (gone.length > 0) return command('give the nodes without a VM a new one first', 'roll', '--replace', ...gone);
  const broken = [...new Set(found.filter(({ kind }) => NODE_ROWS[kind].isDown).map((one) => one.node))];
  // No other node can leave before a control plane without a healthy member or API server, and nothing excuses that.
  const members = broken.filter(
    (one) =>
      one.member.role === 'controlplane' &&
      (!valueOf(one.etcd) || having('api server down').some((it) => it.node === one)),
  );
  if (members.length > 1)
    return person(
      `Fix it, or restart its VM in Proxmox. No node is replaced while two control planes are down.\nIf that does not help: ${DEAD_MACHINE}`,
    );
  const due = broken.filter((one) => having(...NEED_NEW_VM).some((it) => it.node === one));
  const chosen = members[0] ?? due.find((one) => one.hasOfflineReplicas) ?? due[0] ?? node;
  const { member: first } = chosen;
  if (first.metal)
    return withText(
      command(`see why ${first.name} does not work, which has no VM to replace`, 'health', first.name),
      `If you cannot repair it, switch it off, remove it from the stack file, and run: ${proxOps('roll')}`,
    );
  const isOnly =
    first.role === 'controlplane' && facts.nodes.filter(({ member }) => member.role === 'controlplane').length === 1;
  // Its replacement needs the API server that it would cure.
  if (isOnly && members.includes(chosen))
    return withLastResort(
      commandAfter(
        `${first.name} may only be starting, so try again in two minutes. To read its logs`,
        'health',
        first.name,
      ),
      facts,
      chosen,
    );
  const offline = broken.filter((one) => one !== chosen && one.hasOfflineReplicas).map(({ member }) => member.name);
  if (offline.length > 0)
    return person(
      `Bring ${named(offline)} back first. ${first.name} is not replaced while the replicas of another node are offline. ` +
        `If no node can be repaired: ${DEAD_MACHINE}`,
    );
  const excusing = excusingOthers(found, first.name);
  if (chosen.onlyCopies?.length) return restartWithData(facts, chosen, excusing);
  const words = ['roll', first.isRemoved ? '--nodes' : '--replace', first.name, ...excusing];
  const [listed, guest] = [kubernetesNodeOf(facts, first), guestOf(facts, first)];
  if (!listed || !isUnreachable(listed) || !guest?.running)
    return commandAfter(
      `Fix it, or replace ${excusing.length > 0 ? 'the broken nodes one by one' : 'it first'}`,
      ...words,
    );
  // Its next VM gets etcd from the running one, so it must not be stopped.
  if (isOnly)
    return withLastResort(
      withText(
        command('read its logs', 'health', first.name),
        'If it hangs, restart its machine. The only control plane cannot be replaced while its kubelet does not answer.',
      ),
      facts,
      chosen,
    );
  // Its pods may still write to their volumes.
  const stop = onHost(`replace ${first.name} if you cannot fix it`, guest.host, ['qm', 'stop', guest.vmid]);
  return inSequence(stop, commandAfter('Then run', ...words));
}
