import { differingCasText, takingNewSecrets } from '../cluster/caCertificates.js';
import { pressuresOn } from '../cluster/nodes.js';
import { type Evidence, isSome, newVm } from '../runtime/findings/destructive.js';
import type { WayOut } from '../runtime/findings/finding.js';
import type { BlockerCode } from '../runtime/findings/findingCodes.js';
import { valueOf } from '../runtime/read.js';
import { howToAccept, proxOps } from '../runtime/findings/remedy.js';
import { DEAD_DISK, DEAD_HOST } from '../runtime/findings/runbooks.js';
import { command, inSequence, onHost, person, withText } from '../runtime/findings/ways.js';
import { ended, named } from '../runtime/words.js';
import { aboutNode, aboutHost } from '../runtime/findings/subject.js';
import { nodeSubject } from '../workloads/accepted.js';
import type { CauseRow, RowDetails } from './cause.js';
import type { NodeKind } from '../runtime/findings/causeKinds.js';
import { guestOf, kubernetesNodeOf, strangerInTheWay } from './facts.js';
import { describeOtherAddress, orReserving } from './otherAddress.js';
import { wayToPreviousTalos } from './previousTalos.js';
import { describeUnavailableVolume } from './unavailableVolume.js';
import { excusingOthers, goneNodes, removal, removalOfEmptyVms, repair } from './repair.js';
import { IF_NOT } from './unknownCause.js';
import { evidenceOf } from './evidence.js';
import { migrationText, unreachableGroups, wayOutOfGroup } from './sharedOutage.js';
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
import { wayToStart } from './hostMemory.js';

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
    const way = gone.length > 1 && isSome(gone) ? newVm('To give these nodes new VMs', gone) : undefined;
    const what = valueOf(about.node.vm)?.lacksSystemDisk ? 'has lost its system disk' : 'does not exist';
    return [`${vmOf(about)} ${what}`, way ?? renewal(about, 'To create it again', evidenceOf(about.kind, about.node)!)];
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
    renewal(about, 'To give it a new VM', { node: nameOf(about), is: 'old etcd' }),
  ]),
  'vm stopped': down('power', (about) => [
    valueOf(about.node.vm)?.wasReset ? resetOf(about) : `${vmOf(about)} is stopped`,
    withVolumeFirst(about, wayToStart(about)),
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
        `Check that this machine reaches port 50000 of ${about.node.member.address}. If it does, restart the machine.\n${IF_NOT}`,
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

function renewal({ node: { member } }: Case, lead: string, evidence: Evidence): WayOut {
  return member.isRemoved ? removal(member.name) : newVm(lead, [evidence]);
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
      ...excusingOthers(about, name),
    );
  const [need] = needs;
  const way = repair(about);
  if (need === undefined || metal) return way;
  return {
    ...way,
    text: `To give it more, raise nodes.${name}.hardware.${need}, and run: ${proxOps('roll')}\n${way.text}`,
  };
}

function repairOfUnreachable(about: Case): WayOut {
  if (about.node.member.hasFailedBothReleases) return wayAfterBothReleases(about);
  const group = unreachableGroups(about.facts).find(({ nodes, isSuspect }) => isSuspect && nodes.includes(about.node));
  if (group) return orReserving(wayOutOfGroup(about.facts, group), group.nodes);
  const [way, migration] = [orReserving(repair(about), [about.node]), migrationText(about.facts, about.node)];
  return migration === undefined ? way : person(`${migration}\n${way.text}`);
}
