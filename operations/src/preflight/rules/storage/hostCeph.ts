import type { CephCheck, HostCeph } from '../../../clients/proxmox/ceph.js';
import type { Proxmox } from '../../../clients/proxmox/client.js';
import { ATTACHED, fileIn } from '../../../dataDisk/holder.js';
import type { Settings } from '../../../runtime/contract/contract.js';
import { listed } from '../../../runtime/errors.js';
import { findingsAbout, type Finding } from '../../../runtime/findings/finding.js';
import { refuseBlockers } from '../../../runtime/findings/refusal.js';
import { proxOps } from '../../../runtime/findings/remedy.js';
import type { Step } from '../../../step/step.js';
import {
  cephAdvice,
  isAcceptable,
  isHarmless,
  isUnknown,
  lacksCopies,
  meaningOf,
  stopsClients,
} from '../../../storage/cephCodes.js';
import { ended, capitalized } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';

const { blocker, warning } = findingsAbout('storage');

type Source = Pick<Proxmox, 'ceph' | 'vm'>;
type Accepted = Pick<Settings, 'acceptedCephWarnings'>;

const OBJECT = 'Ceph on the Proxmox hosts';
/** The code with which `acceptedCephWarnings` accepts a Ceph that does not answer. */
const NO_STATUS = 'NO_STATUS';
/** The same for pools whose CRUSH rule does not separate hosts. */
const COPIES_ON_ONE_HOST = 'COPIES_ON_ONE_HOST';

/** A VM that will be deleted. */
interface Deleted {
  name: string;
  vmId: number;
  /** Of the disks of its next VM. */
  storages?: string[];
}

/**
 * A deleted VM takes no copy away from Ceph, so missing copies only warn. What blocks is a Ceph that cannot read and write:
 * the node would stay away. @throws ProxmoxError if Proxmox does not answer.
 */
export async function cephBeforeDelete(proxmox: Source, vms: Deleted[], settings: Accepted): Promise<Finding[]> {
  const ceph = vms.length > 0 ? await proxmox.ceph?.() : undefined;
  if (!ceph) return [];
  const checks = relevant(ceph, settings).filter(({ isMuted }) => !isMuted);
  if (checks.length === 0 && !ceph.unread) return [];
  const affected: string[] = [];
  for (const { name, vmId, storages = [] } of vms) {
    const drives = Object.entries((await proxmox.vm(vmId))?.config ?? {}).filter(([key]) => ATTACHED.test(key));
    const used = [...storages, ...drives.map(([, drive]) => fileIn(drive)?.split(':')[0] ?? '')];
    if (used.some((storage) => ceph.storages.includes(storage))) affected.push(name);
  }
  if (affected.length === 0) return [];
  const refusal = `No VM is deleted for ${listed(affected)}`;
  if (ceph.unread) return unread(ceph.unread, refusal, settings);
  const grave = checks.filter(stopsClients);
  if (grave.length === 0) return onlyWarn(checks);
  const mute = `If no pool of these VMs is affected: ${grave.map(({ code }) => `ceph health mute ${code}`).join('; ')}`;
  return [refuse('ceph-unusable', refusal, grave.map(inWords), `${cephAdvice(grave)} ${mute}`)];
}

/** Whether Ceph can do without the monitors and OSDs of a host. @throws ProxmoxError if Proxmox does not answer. */
export async function cephBeforeHostDrain(proxmox: Source, host: string, settings: Accepted): Promise<Finding[]> {
  const ceph = await proxmox.ceph?.(host);
  if (!ceph) return [];
  const refusal = `${host} must stay up`;
  if (ceph.unread) return unread(ceph.unread, refusal, settings);
  const own = ceph.daemons.filter((daemon) => daemon.host === host);
  if (own.length === 0) return [];
  const checks = relevant(ceph, settings);
  const grave = checks.filter(
    (check) => stopsClients(check) || isUnknown(check) || lacksCopiesElsewhere(check, ceph, host),
  );
  const monitors = ceph.daemons.filter(({ kind }) => kind === 'mon');
  const left = monitors.filter((monitor) => monitor.isUp && monitor.host !== host).length;
  const needed = [
    ...(left * 2 > monitors.length ? [] : [`${left} of ${monitors.length} monitors left`]),
    ...ceph.needed,
  ];
  const orStop = `Or stop the whole cluster: ${proxOps('shutdown')}`;
  if (grave.length > 0)
    return [refuse('ceph-weakened', refusal, grave.map(inWords), `${cephAdvice(grave)}${toAccept(grave)} ${orStop}`)];
  if (needed.length > 0)
    return [refuse('ceph-needs-host', refusal, needed, `add copies or monitors elsewhere. ${orStop}`)];
  const osds = own.filter(({ kind, isUp }) => kind === 'osd' && isUp).map(({ id }) => id);
  if (ceph.crowdedPools?.length && !settings.acceptedCephWarnings?.includes(COPIES_ON_ONE_HOST)) {
    const wayOut = `give these pools a CRUSH rule with the failure domain host. If ceph osd ok-to-stop ${osds.join(' ')} agrees, you can add ${COPIES_ON_ONE_HOST} to rollout.acceptedCephWarnings instead. ${orStop}`;
    return [refuse('ceph-copies-share-host', refusal, ceph.crowdedPools, wayOut)];
  }
  const rebuilds = osds.length > 0 && !hasNoout(ceph, host);
  return [...onlyWarn(checks), ...(rebuilds ? [withoutNoout(host)] : [])];
}

/** The same for a step whose VM will be deleted. @throws Refusal. */
export async function refuseWeakCeph({ session: { proxmox }, node, settings }: Step): Promise<void> {
  refuseBlockers(await cephBeforeDelete(proxmox, [node], settings));
}

/** Whether Ceph keeps the OSDs of the host although they are down, instead of copying their data to other hosts. */
export function hasNoout({ checks }: HostCeph, host: string): boolean {
  return checks.some(({ code, message, details }) =>
    code === 'OSDMAP_FLAGS'
      ? message.includes('noout')
      : code === 'OSD_FLAGS' && details.some((line) => line.startsWith(`host ${host} `) && line.includes('noout')),
  );
}

/** Without reminders, accepted warnings, and the flags that people set for maintenance. */
function relevant({ checks }: HostCeph, { acceptedCephWarnings = [] }: Accepted): CephCheck[] {
  return checks.filter((check) => {
    const { code, isMuted } = check;
    if (isAcceptable(check) && (isMuted || acceptedCephWarnings.includes(code))) return false;
    return stopsClients(check) || !(isHarmless(check) || ['OSD_FLAGS', 'OSDMAP_FLAGS'].includes(code));
  });
}

/** A host whose own OSD has failed must be able to go down for the repair. Monitors are counted on their own. */
function lacksCopiesElsewhere({ code }: CephCheck, { daemons }: HostCeph, host: string): boolean {
  const down = daemons.filter(({ kind, isUp }) => kind === 'osd' && !isUp);
  const isOwnFault = down.length > 0 && down.every((osd) => osd.host === host);
  return lacksCopies({ code }) && !(isOwnFault && meaningOf(code).followsOsds);
}

/** A token that may not read the status blocks nothing: earlier releases did not ask Ceph. */
function unread({ reason, isDenied }: NonNullable<HostCeph['unread']>, refusal: string, settings: Accepted): Finding[] {
  const about = { object: OBJECT, found: reason };
  if (isDenied) {
    const message = 'Ceph is not checked, because the API token may not read its status.';
    const next = person('Check it with ceph status, or give the token Sys.Audit on /.');
    return [warning('ceph-status-denied', { ...about, message, next })];
  }
  if (settings.acceptedCephWarnings?.includes(NO_STATUS)) return [];
  const message = `${refusal}, because Ceph does not report its status: ${ended(reason)}`;
  const next = person(`Repair Ceph (ceph status).${toAccept([{ code: NO_STATUS }])}`);
  return [blocker('ceph-status-missing', { ...about, message, next })];
}

const CAUSES = {
  'ceph-unusable': 'Ceph may be unable to delete and create disks',
  'ceph-weakened': 'Ceph is already weakened',
  'ceph-needs-host': 'all disks on Ceph would hang without it',
  'ceph-copies-share-host': 'the disks in pools that allow several copies on one host may hang without it',
};

function refuse(code: keyof typeof CAUSES, refusal: string, facts: string[], wayOut: string): Finding {
  const message = `${refusal}, because ${CAUSES[code]}: ${listed(facts)}.`;
  return blocker(code, { object: OBJECT, message, next: person(capitalized(wayOut)) });
}

function onlyWarn(checks: CephCheck[]): Finding[] {
  if (checks.length === 0) return [];
  const found = listed(checks.map(inWords));
  const message = `Ceph has warnings, but its disks stay usable: ${found}.`;
  const next = person('To see why, run on a Proxmox host: ceph health detail');
  return [warning('ceph-warns', { object: OBJECT, expected: 'HEALTH_OK', found, message, next })];
}

function withoutNoout(host: string): Finding {
  return warning('ceph-noout-unset', {
    object: OBJECT,
    message: `If ${host} is down for more than ten minutes, Ceph copies its data to the other hosts.`,
    next: person('To prevent that, run before the reboot: ceph osd set noout\nAfterwards, run: ceph osd unset noout'),
  });
}

function toAccept(checks: Pick<CephCheck, 'code'>[]): string {
  const codes = checks.map(({ code }) => code);
  return checks.every(isAcceptable)
    ? ` To accept the risk, add ${codes.join(', ')} to rollout.acceptedCephWarnings.`
    : '';
}

function inWords({ code, message }: CephCheck): string {
  return `${code} (${message})`;
}
