import { ProxmoxClient } from '../clients/proxmox/client.js';
import { machines, type ProxmoxRow } from '../clients/proxmox/guests.js';
import { assertIdIsAllowed } from '../clients/proxmox/ids.js';
import { outwaitVmLock } from '../clients/proxmox/locks.js';
import { uuidIn, sizeIn, tagsIn } from '../clients/proxmox/options.js';
import type { ProxmoxSite } from '../clients/proxmox/inventory.js';
import { ProxmoxWriter } from '../clients/proxmox/writer.js';
import { ATTACHED, fileIn, isCsiVolume, otherUser, sharedDiskText } from '../dataDisk/holder.js';
import { creationProblems } from '../preflight/rules/proxmox/creatable.js';
import { hostProblems, OTHER_TEMPLATE_IDS } from '../preflight/rules/proxmox/proxmox.js';
import { LOST_STATE } from '../runtime/findings/runbooks.js';
import { realClock } from '../runtime/time/clock.js';
import { messageOf } from '../runtime/errors.js';
import type { VmDevices } from '../preflight/rules/proxmox/hostDevices.js';
import { findLeftoverDrive, removeLeftoverDrive } from './leftoverDrive.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { named } from '../runtime/words.js';
import { nodeInRun } from '../runtime/contract/runContext.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutVm } from '../runtime/findings/subject.js';
import { looksLikeOurs, looksLikeOurTemplate } from '../deletion/identity.js';
import type { Report } from '../runtime/contract/progress.js';

export interface ProxmoxAccess {
  /** https://host:8006 */
  endpoint: string;
  /** USER@REALM!ID=UUID */
  token: string;
}

/** A VM or template as the program describes it. */
export interface GuardedVm extends VmDevices {
  vmId: number;
  name: string;
  /** The node whose VM it is. Default: `name`. An adopted VM may have another name than its node. */
  node?: string;
  host: string;
  template: boolean;
  /** Sizes in GiB. `path`: of an existing disk that belongs to another VM. */
  disks: { interface: string; size: number; storage: string; path?: string }[];
  cores: number;
  /** Absent for a template, which never boots. */
  cpuType?: string;
  bridges: string[];
  /** SMBIOS system UUID, when it is given. */
  uuid?: string;
  /** Absent for a template, which has no cloud-init drive. */
  cloudInitStorage?: string;
}

/**
 * Call right before a VM or template is created. The provider does not check the id: it treats "already exists" on its
 * retry as success, and would then reconfigure and resize the machine that has the id.
 * @throws Error with the machine that has the id. @throws ProxmoxError when Proxmox does not answer.
 */
export async function assertIdIsFree(access: ProxmoxAccess, vm: GuardedVm): Promise<void> {
  const api = new ProxmoxClient(access.endpoint, access.token);
  await assertIdIsAllowed(api, vm.vmId);
  if (await api.isIdFree(vm.vmId)) return;
  // The list omits machines that the token may not see, so the holder may be unknown.
  const holder = (await api.list()).find((row) => row.vmid === vm.vmId);
  throw taken(vm, holder);
}

/**
 * Call right before a VM is created that gets an existing data disk: a person may have attached the disk to another VM.
 * @throws Error with that VM. @throws ProxmoxError when Proxmox does not answer.
 */
export async function assertDisksAreFree({ endpoint, token }: ProxmoxAccess, vm: GuardedVm): Promise<void> {
  const api = new ProxmoxWriter(endpoint, token, realClock);
  for (const { storage, path = '' } of vm.disks) {
    const volume = `${storage}:${path}`;
    const other = path === '' ? undefined : await otherUser(api, await machines(api), vm, volume);
    if (!other) continue;
    throw refusalsAbout('proxmox')('data-disk-not-transferable', {
      ...aboutVm(vm.vmId),
      message: `No VM was created for ${vm.name}. ${sharedDiskText(vm.name, volume, other.row)}`,
      remedy: { fix: other.detach },
    }).spelledOut();
  }
}

/**
 * Deletes the cloud-init drive that an earlier VM with this id has left behind. A preview only checks that it may.
 * @returns the volume that was deleted. @throws Error if it is not provably ours.
 */
export async function freeCloudInitDrive(
  { endpoint, token }: ProxmoxAccess,
  { cloudInitStorage: storage, ...vm }: GuardedVm,
  isPreview: boolean,
): Promise<string | undefined> {
  if (storage === undefined) return undefined;
  const api = new ProxmoxWriter(endpoint, token, realClock);
  const next = { ...vm, storage, hadDrive: nodeInRun(vm.node ?? vm.name).found?.hadDrive };
  if (!isPreview) return removeLeftoverDrive(api, next, realClock);
  await findLeftoverDrive(api, next);
  return undefined;
}

let listing: Promise<ProxmoxRow[]> | undefined;

/**
 * The same check in a preview, while the VM that will be replaced still has its id. Reads the list once for each preview.
 * @returns a warning when it could not be checked. @throws Error when another machine has the id.
 */
export async function previewIdIsOurs(access: ProxmoxAccess, vm: GuardedVm): Promise<string | undefined> {
  listing ??= new ProxmoxClient(access.endpoint, access.token).list();
  let holder: ProxmoxRow | undefined;
  try {
    holder = (await listing).find((row) => row.vmid === vm.vmId);
  } catch (error) {
    return `could not check whether VM id ${vm.vmId} is free for ${vm.name}: ${messageOf(error)}`;
  }
  if (holder !== undefined && !isOurs(vm, holder) && !(await isSameMachine(access, vm))) throw taken(vm, holder);
  return undefined;
}

let site: Promise<ProxmoxSite | undefined> | undefined;

/**
 * Proxmox creates a VM without a bridge or PCI device that it needs, but does not start it. Call this in the preview, while
 * the old VM still runs. Reads Proxmox once for each preview or update. If any host does not answer, it checks nothing: that
 * must not stop the creation of a VM on another host.
 * @throws Error with everything that the host lacks.
 */
export async function assertHostHasParts(access: ProxmoxAccess, vm: GuardedVm): Promise<void> {
  site ??= new ProxmoxClient(access.endpoint, access.token).site().catch(() => (site = undefined));
  const known = await site;
  if (!known) return;
  const { name, disks, cores, bridges } = vm;
  const missing = [
    ...hostProblems(known, { ...vm, hardware: { disks, cores, bridges } }),
    ...creationProblems(known, vm),
  ];
  if (missing.length === 0) return;
  const lines = missing.map((one) => `${one.message} ${one.next?.text ?? ''}`);
  throw new Error(`The VM of ${name} was not created.\n${lines.join('\n')}`);
}

/** An adopted machine may have another name, so its SMBIOS UUID decides. */
async function isSameMachine(access: ProxmoxAccess, { vmId, uuid, template }: GuardedVm): Promise<boolean> {
  if (uuid === undefined || template) return false;
  const config = await new ProxmoxClient(access.endpoint, access.token).configOf(vmId);
  return uuidIn(config?.['smbios1']) === uuid.toLowerCase();
}

/** Guests on an offline host have no name in the list. They count as ours. */
function isOurs(vm: GuardedVm, holder: ProxmoxRow): boolean {
  if (holder.name === undefined) return true;
  return vm.template
    ? looksLikeOurTemplate(vm.vmId, holder)
    : looksLikeOurs({ kind: 'node', vmId: vm.vmId, name: vm.name }, { name: holder.name });
}

function taken(vm: GuardedVm, holder: ProxmoxRow | undefined): Error {
  const who = holder
    ? `${holder.name ?? 'a machine without a name'} (${holder.type}${holder.status === undefined ? '' : `, ${holder.status}`}) on ${holder.node}`
    : 'a machine that the API token may not see';
  const ofKilledRun = `\nIf a run was killed while it created that VM, remove it with ${proxOps('up')}\nIf the VM is in use, the state was lost: see ${LOST_STATE}`;
  const next = vm.template ? OTHER_TEMPLATE_IDS : `set another vmId for ${vm.name} in the stack file`;
  const isNode = !vm.template && holder?.name !== vm.name && tagsIn(holder?.tags).includes('prox-ops');
  const renamed = isNode
    ? `\nIf it is this node under an earlier name, a node cannot be renamed. For the steps: ${proxOps('plan')}`
    : '';
  const message = `${vm.name} cannot get the VM id ${vm.vmId}, because ${who} has it. That machine was not touched.`;
  return refusalsAbout('proxmox')(vm.template ? 'template-id-in-use' : 'vm-id-in-use', {
    ...aboutVm(vm.vmId),
    ...(holder?.name === vm.name ? { message: message + ofKilledRun } : { message, remedy: next + renamed }),
  }).spelledOut();
}

/** Call right before a VM is changed in place: the provider fails at once if it is locked. @throws Refusal. */
export async function waitUntilChangeable(
  { endpoint, token }: ProxmoxAccess,
  vmId: number,
  report: Report,
): Promise<void> {
  await outwaitVmLock(new ProxmoxClient(endpoint, token), vmId, { clock: realClock, report });
}

/**
 * Call right before a VM is changed in place. After a failed creation the state shows the planned VM, not the real one:
 * the next update would start an unconfigured machine and report success.
 * @throws Error with what is missing. @throws ProxmoxError when Proxmox does not answer.
 */
export async function assertComplete(access: ProxmoxAccess, vm: GuardedVm): Promise<void> {
  const config = await new ProxmoxClient(access.endpoint, access.token).configOf(vm.vmId);
  const missing = config ? missingParts(config, vm) : [];
  if (missing.length === 0) return;
  // Never suggest `pulumi up --replace`: no check would keep it from deleting a person's VM that has the id of a template.
  if (vm.template && config?.['name'] === vm.name)
    throw new Error(
      `The template ${vm.name} (VM ${vm.vmId}) is incomplete, because its creation failed: ${missing.join('; ')}.\n` +
        `To remove it and create it again, run ${proxOps('up')}\nIf that stops here, too, it may be another template: ${OTHER_TEMPLATE_IDS}`,
    );
  const next = vm.template
    ? `If you do not need this VM, delete it in Proxmox, then run ${proxOps('up')}`
    : `To remove a VM whose creation was interrupted, run ${proxOps('up')}\nTo replace a VM in use, run ${proxOps(`roll --replace ${vm.node ?? vm.name}`)}`;
  throw new Error(
    `VM ${vm.vmId} (${String(config?.['name'])}) is not a complete ${vm.name}: ${missing.join('; ')}. It was not changed.\n${next}`,
  );
}

/**
 * Call right before disks of a VM are changed in place. The provider then detaches all disks that are not in the program, while
 * the machine runs: those that a person has attached, and volumes of Proxmox CSI.
 * @throws Error with these disks. @throws ProxmoxError when Proxmox does not answer.
 */
export async function assertNoOtherDisks({ endpoint, token }: ProxmoxAccess, vm: GuardedVm): Promise<void> {
  const { vmId, name, disks } = vm;
  const config = (await new ProxmoxClient(endpoint, token).configOf(vmId)) ?? {};
  const others = Object.keys(config)
    .filter((slot) => ATTACHED.test(slot) && !String(config[slot]).includes('media=cdrom'))
    .filter((slot) => isCsiVolume(config[slot], vmId) || !disks.some((disk) => disk.interface === slot))
    .map((slot) => `${slot} (${fileIn(config[slot])})`);
  if (others.length === 0) return;
  throw refusalsAbout('proxmox')('setting-lost', {
    ...aboutVm(vmId),
    message: `VM ${vmId} (${name}) was not changed, because a change of its disks would detach ${named(others)} from the running machine. The stack file does not have these.`,
    remedy: `undo the change of its disks in the stack file.\nTo drain and replace the node instead, run ${proxOps(`roll --replace ${vm.node ?? name}`)}`,
  }).spelledOut();
}

/** Planned settings that a VM lacks, usually because its creation failed. */
export function missingParts(
  config: Record<string, unknown>,
  vm: Pick<GuardedVm, 'template' | 'uuid'> & { disks: { interface: string; size: number }[] },
): string[] {
  const missing: string[] = [];
  if (vm.template && Number(config['template'] ?? 0) !== 1) missing.push('it is not a template');
  const uuid = uuidIn(config['smbios1']);
  if (vm.uuid !== undefined && uuid !== vm.uuid.toLowerCase())
    missing.push(`it has ${uuid === undefined ? 'no UUID' : `the UUID ${uuid}`} instead of ${vm.uuid}`);
  for (const disk of vm.disks) {
    const found = sizeIn(config[disk.interface]);
    if (found === undefined) missing.push(`it lacks the disk ${disk.interface}`);
    else if (found < disk.size) missing.push(`its disk ${disk.interface} has ${found} GiB instead of ${disk.size}`);
  }
  return missing;
}
