import { pick } from 'es-toolkit/object/pick';
import { sumBy } from 'es-toolkit/math/sumBy';
import { LOCK_MINUTES } from '../../../clients/proxmox/locks.js';
import {
  canStore,
  type ProxmoxSite,
  type SiteGuest,
  isHostOnline,
  strangerAt,
} from '../../../clients/proxmox/inventory.js';
import { LOST_STATE } from '../../../runtime/findings/runbooks.js';
import { effectsOf, nextVmIdOf } from '../../../runtime/contract/nodeChange.js';
import { refusedId } from './creatable.js';
import { findingsAbout, type Finding, type FindingOrList, type WayOut } from '../../../runtime/findings/finding.js';
import {
  type PreflightRequest,
  type PreparedTemplate,
  type NodeChange,
  wantedVmOf,
  type WantedVm,
} from '../../request.js';
import { missingDevices, type VmDevices } from './hostDevices.js';
import { proxOps } from '../../../runtime/findings/remedy.js';
import { named, sentence } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';
import { aboutHost, aboutVm } from '../../../runtime/findings/subject.js';
import { diskSpaceFindings } from './diskSpace.js';
import { newVmFindings } from './newVms.js';
import { hostCause } from '../../../diagnosis/causes.js';
import { looksLikeOurs, looksLikeOurTemplate } from '../../../deletion/identity.js';
import { GIB, MIB, gib } from '../../../runtime/sizes.js';

const { blocker, warning } = findingsAbout('proxmox');

/** What to do if another VM has the id of a template. */
export const OTHER_TEMPLATE_IDS = 'set proxmox.templateIds in the stack file to a range of free ids';

export function templateFindings(site: ProxmoxSite, prepare: PreparedTemplate[]): Finding[] {
  return prepare.flatMap((template) => preparedTemplate(site, template));
}

/**
 * What these changes need from Proxmox: the right VMs and templates, storage and PCI devices. A VM that is gone, or on
 * a host that is down, is a cause of the diagnosis.
 * @param inProgress nodes whose VM may be deleted, half created or new.
 */
export function vmFindings(site: ProxmoxSite, { changes, prepare }: PreflightRequest, inProgress: string[]): Finding[] {
  const staysOnHost = ({ vmId, host, action }: NodeChange): boolean =>
    effectsOf({ action }).vm !== 'created' && site.guests.some((guest) => guest.vmid === vmId && guest.host === host);
  return [
    changes.flatMap((change) => [
      staysOnHost(change) ? [] : hostUnavailable(site, change),
      inProgress.includes(change.name) ? [] : machine(site, change),
      newMachine(site, change, prepare),
    ]),
    diskSpaceFindings(site, changes, prepare),
    newVmFindings(site, changes),
  ].flat(2);
}

/** The host on which a node's next VM would be created. */
function hostUnavailable(site: ProxmoxSite, { name: node, host }: Pick<NodeChange, 'name' | 'host'>): FindingOrList {
  const known = site.hosts.find(({ name }) => name === host);
  if (host === undefined || (known?.online && !known.isStale)) return [];
  const trouble = known?.online ? 'reports no current data: its service pvestatd hangs' : 'is offline';
  const [why, way] = known
    ? [trouble, pick(hostCause(site, node, host)!, ['cause', 'next'])]
    : ['is not in the Proxmox cluster', { next: person(`Give ${node} another host in the stack file.`) }];
  const message = `${node} cannot be changed, because its host ${host} ${why}.`;
  return blocker('host-unavailable', { node, ...aboutHost(host), message, ...way });
}

/** The VM with the node's id must belong to the node. For a new node, the id must be free. */
function machine(site: ProxmoxSite, { name: node, vmId, vm, action }: NodeChange): FindingOrList {
  const guest = site.guests.find(({ vmid }) => vmid === vmId);
  if (!guest || action === 'finish') return [];
  // The state has the VM of a node whose first join was interrupted.
  if (action === 'add' && guest.name !== vm.name) return idInUse(node, guest);
  if (action !== 'add' && !isHostOnline(site, guest.host)) return [];
  if (looksLikeOurs({ kind: 'node', vmId, name: vm.name ?? node }, guest)) return lockFindings(node, guest);
  return blocker('vm-id-reused', {
    node,
    ...aboutVm(vmId),
    message: `${node} cannot be changed, because its VM id ${vmId} now belongs to ${guest.template ? 'the template ' : ''}${guest.name || 'a guest without a name'} on ${guest.host}.`,
    next: person('Find out why before you delete anything.'),
  });
}

function idInUse(node: string, guest: SiteGuest): Finding {
  return blocker('vm-id-in-use', {
    node,
    ...aboutVm(guest.vmid),
    message: `${node} cannot be created, because its VM id ${guest.vmid} belongs to ${guest.name === node ? 'a VM of that name' : guest.name || 'another guest'} on ${guest.host}.`,
    next: person(
      guest.name === node
        ? `The Pulumi state does not know this VM. Never delete it: restore a newer state, see ${LOST_STATE}`
        : `Give ${node} another vmId in the stack file, or adopt the VM.`,
    ),
  });
}

/** @param guest the node's VM. */
function lockFindings(node: string, guest: SiteGuest): FindingOrList {
  const about = { node, ...aboutVm(guest.vmid) };
  if (guest.lock === undefined) return [];
  if (guest.lock === 'backup')
    return warning('vm-in-backup', {
      ...about,
      message: `${node} will be drained later, because a Proxmox backup has locked its VM ${guest.vmid}.`,
      next: waitForBackup(guest),
    });
  return blocker('vm-locked', {
    ...about,
    message: `${node} cannot be changed, because its VM ${guest.vmid} has the lock '${guest.lock}' in Proxmox.`,
    next: person(
      `Wait until that task (snapshot, clone, migration) ends. Only if it has failed, on ${guest.host}: qm unlock ${guest.vmid}`,
    ),
  });
}

function waitForBackup({ vmid, host }: Pick<SiteGuest, 'vmid' | 'host'>): WayOut {
  return person(
    `The rollout waits up to ${LOCK_MINUTES} minutes for the backup. If no backup is running, run on ${host}: qm unlock ${vmid}`,
  );
}

function newMachine(site: ProxmoxSite, change: NodeChange, prepare: PreparedTemplate[]): Finding[] {
  const wanted = wantedVmOf(change);
  if (!wanted) return [];
  // Proxmox does not report what a host has while it is offline, and that is a blocker already.
  if (site.hosts.some(({ name, online, isStale }) => name === change.host && (!online || isStale))) return [];
  return [template(site, change, prepare), hostProblems(site, { ...change, ...wanted }), otherId(site, change)].flat();
}

function otherId({ guests }: ProxmoxSite, change: NodeChange): FindingOrList {
  const guest = guests.find(({ vmid }) => vmid === nextVmIdOf(change) && vmid !== change.vmId);
  return guest ? idInUse(change.name, guest) : [];
}

/** No VM can be created while a stranger has its id, so this also blocks a node that is out of service. */
export function takenIdFindings(site: ProxmoxSite, changes: NodeChange[]): Finding[] {
  return changes.flatMap((change) => {
    const [node, nextVmId] = [change.name, nextVmIdOf(change)];
    const guest = strangerAt(site, nextVmId);
    if (!guest) return [];
    return blocker('vm-id-in-use', {
      node,
      ...aboutVm(nextVmId),
      message: `${node} cannot get a new VM, because ${guest.name || 'another guest'} on ${guest.host} has taken the id ${nextVmId}. That guest is not touched.`,
      next: person(`Give ${node} another vmId in the stack file, and run ${proxOps('roll')}`),
    });
  });
}

type NewVm = VmDevices & { hardware: Omit<WantedVm['hardware'], 'memory'> };

/** What the new VM needs and its host does not have. */
export function hostProblems(site: ProxmoxSite, vm: NewVm): Finding[] {
  return [
    [...new Set(vm.hardware.disks.map((disk) => disk.storage))].flatMap((name) =>
      storage(site, vm.host ?? '', name, 'images', vm.name),
    ),
    cores(site, vm),
    bridges(site, vm),
    missingDevices(site, vm),
  ].flat();
}

function template({ guests }: ProxmoxSite, change: NodeChange, prepare: PreparedTemplate[]): FindingOrList {
  const wanted = wantedVmOf(change)?.template;
  if (!wanted || prepare.some(({ vmId }) => vmId === wanted.vmId)) return [];
  const guest = guests.find(({ vmid }) => vmid === wanted.vmId);
  const isOurs = guest && looksLikeOurs({ kind: 'template', ...wanted }, guest);
  if (isOurs && guest.host === wanted.host)
    return effectsOf(change).vm === 'kept' ? [] : lockedTemplate(guests, change, guest);
  return blocker('template-missing', {
    topic: 'template',
    node: change.name,
    ...aboutVm(wanted.vmId),
    object: `template ${wanted.vmId}`,
    message: `${change.name} cannot get a new VM, because its template ${wanted.name ?? wanted.vmId} is not on ${wanted.host}. ${guest ? `The id ${wanted.vmId} belongs to ${guest.name || 'a guest'} on ${guest.host}${guest.template ? '' : ', which is not a template'}` : `Nothing has the id ${wanted.vmId}`}.`,
    next: person(
      !guest
        ? `To recreate the template before any node is drained: ${proxOps('roll')}`
        : isOurs
          ? `Migrate it back to ${wanted.host} in Proxmox.`
          : sentence(OTHER_TEMPLATE_IDS),
    ),
  });
}

/** Proxmox clones no locked template. */
function lockedTemplate(
  guests: SiteGuest[],
  { name, vmId }: NodeChange,
  { vmid, host, lock }: SiteGuest,
): FindingOrList {
  // The same lock on the node's VM has its own finding.
  if (lock === undefined || guests.some((own) => own.vmid === vmId && own.lock === lock)) return [];
  const about = { topic: 'template', node: name, object: `template ${vmid}` } as const;
  if (lock === 'backup')
    return warning('template-in-backup', {
      ...about,
      message: `${name} will get its new VM later, because a Proxmox backup has locked its template ${vmid}.`,
      next: waitForBackup({ vmid, host }),
    });
  return blocker('template-locked', {
    ...about,
    message: `${name} cannot get a new VM, because its template ${vmid} has the lock '${lock}' in Proxmox.`,
    next: person(`Wait until that task ends. Only if it has failed, on ${host}: qm unlock ${vmid}`),
  });
}

/**
 * The id of a new template must be free, or belong to one of our templates that it replaces. If another VM had this id,
 * the provider would reconfigure that VM.
 */
function preparedTemplate(site: ProxmoxSite, wanted: PreparedTemplate): Finding[] {
  const guest = site.guests.find(({ vmid }) => vmid === wanted.vmId);
  const foreign = guest && !looksLikeOurTemplate(wanted.vmId, guest);
  const taken = blocker('template-id-in-use', {
    topic: 'template',
    ...aboutVm(wanted.vmId),
    object: `template ${wanted.vmId}`,
    message: `The template ${wanted.name} cannot be created, because its id ${wanted.vmId} belongs to ${guest?.name || 'a guest'} on ${guest?.host}.`,
    next: person(sentence(OTHER_TEMPLATE_IDS)),
  });
  return [
    foreign ? taken : [],
    refusedId(site, wanted.vmId),
    storage(site, wanted.host, wanted.imageStorage, 'import'),
    sharedImages(site, wanted),
    storage(site, wanted.host, wanted.disk.storage, 'images'),
    room(site, wanted),
  ].flat();
}

function storage(
  { storages, hosts }: ProxmoxSite,
  onHost: string,
  name: string,
  content: string,
  node?: string,
): FindingOrList {
  // Nothing is known about an offline host, which is already reported.
  if (!hosts.some((one) => one.name === onHost && one.online && !one.isStale)) return [];
  const found = storages.find((one) => one.name === name && one.host === onHost);
  if (found?.available && canStore(found, content)) return [];
  const why = !found
    ? 'does not exist'
    : found.available
      ? `does not accept the content type '${content}'`
      : 'is not available';
  return blocker('storage-unusable', {
    ...(node !== undefined && { node }),
    object: `storage ${name} on ${onHost}`,
    message: `${node === undefined ? 'A template' : `The VM of ${node}`} cannot be created, because the storage ${name} on ${onHost} ${why}.`,
    next: person(
      `Correct the storage in Proxmox, or set another one in the stack file. To see its state, run on ${onHost}: pvesm status`,
    ),
  });
}

/** Each host downloads its own images, and images have the same name on every host. */
function sharedImages(
  { storages, hosts }: ProxmoxSite,
  { host: onHost, imageStorage }: PreparedTemplate,
): FindingOrList {
  const found = storages.find((one) => one.name === imageStorage && one.host === onHost);
  if (hosts.length === 1 || found?.shared !== true) return [];
  return warning('image-storage-shared', {
    object: `storage ${imageStorage} on ${onHost}`,
    message: `One host may delete a Talos image that another one reads, because the hosts share the storage ${imageStorage}.`,
    next: person('Set proxmox.imageStorage in the stack file to a storage that is not shared, like local.'),
  });
}

function room({ storages }: ProxmoxSite, { host: onHost, disk, vmId }: PreparedTemplate): FindingOrList {
  const found = storages.find((one) => one.name === disk.storage && one.host === onHost);
  if (found?.free === undefined || found.free >= disk.size * GIB) return [];
  return warning('template-may-not-fit', {
    object: `storage ${disk.storage} on ${onHost}`,
    expected: `${disk.size} GiB for template ${vmId}`,
    found: `${gib(found.free)} free`,
    message: `The template ${vmId} may not fit on the storage ${disk.storage} of ${onHost}. It needs up to ${disk.size} GiB, and ${gib(found.free)} are free.`,
    next: person('Free some space; thin storage may need less.'),
  });
}

/** Proxmox creates a VM with more cores than its host, but does not start it. */
function cores({ hosts }: ProxmoxSite, { name: node, host: onHost, hardware }: NewVm): FindingOrList {
  const found = hosts.find(({ name }) => name === onHost)?.cores;
  if (found === undefined || hardware.cores <= found) return [];
  return blocker('too-few-cores', {
    node,
    object: `cores of host ${onHost}`,
    expected: `at least the ${hardware.cores} cores of the new VM, or it cannot start`,
    found: `${found}`,
    message: `The new VM of ${node} could not start, because it has ${hardware.cores} cores, and its host ${onHost} has only ${found}.`,
    next: person('Set fewer cores for the node in the stack file.'),
  });
}

/** Proxmox creates a VM with a bridge that does not exist, but does not start it. */
function bridges({ hosts }: ProxmoxSite, { name: node, host: onHost, hardware }: NewVm): Finding[] {
  const found = hosts.find(({ name }) => name === onHost)?.bridges;
  if (!found) return [];
  const missing = [...new Set(hardware.bridges)].filter((name) => !found.includes(name));
  return missing.map((name) =>
    blocker('bridge-missing', {
      node,
      object: `bridge ${name} on ${onHost}`,
      message: `The new VM of ${node} could not start, because ${onHost} has no bridge ${name} that the API token may use${found.length === 0 ? '' : `, only ${named(found)}`}.`,
      next: person('Create the bridge in Proxmox, or set another one in the stack file.'),
    }),
  );
}

/** The old VM releases its memory before the new one starts, so only the difference must be free. */
export function memoryFindings(
  { hosts, guests }: ProxmoxSite,
  change: Pick<NodeChange, 'name' | 'vmId' | 'host'>,
  mib: number,
): Finding[] {
  const found = hosts.find(({ name, online, isStale }) => name === change.host && online && !isStale);
  if (found?.memory === undefined || found.memoryUsed === undefined) return [];
  const own = guests.find(({ vmid, host: place, running }) => vmid === change.vmId && place === change.host && running);
  const more = mib * MIB - (own?.memory ?? 0);
  if (more <= 0 || more <= found.memory - found.memoryUsed) return [];
  const neighbours = guests.filter(({ host: place, running }) => place === change.host && running);
  const total = sumBy(neighbours, (guest) => guest.memory) + more;
  const details = {
    node: change.name,
    object: `memory of host ${change.host}`,
    expected: `${gib(more)} more for VM ${change.vmId}`,
    found: `${gib(found.memory - found.memoryUsed)} free of ${gib(found.memory)}`,
    message: `The VM of ${change.name} ${total > found.memory ? 'could' : 'may'} not start, because it needs ${gib(more)} more memory, and ${change.host} has ${gib(found.memory - found.memoryUsed)} free of ${gib(found.memory)}.`,
    next: person('Stop or move another VM, or give this one less memory.'),
  } as const;
  // Used memory includes caches. The new VM surely cannot start only if the VMs need more than the host has.
  return [total > found.memory ? blocker('memory-too-small', details) : warning('memory-scarce', details)];
}
