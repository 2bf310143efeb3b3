import type { ProxmoxSite, SiteStorage } from '../clients/proxmox/inventory.js';
import { outwaitVmLock } from '../clients/proxmox/locks.js';
import type { StorageRow } from '../clients/proxmox/reads.js';
import { volumeExists } from '../clients/proxmox/volumes.js';
import { eachDisk, keyOf, slotAt } from '../clients/diskSlots.js';
import { checkHandOver, checkOwnedDisk } from '../dataDisk/handOver.js';
import { proxmoxCause } from '../diagnosis/causes.js';
import { causeFindings } from '../diagnosis/gates.js';
import { describeUnavailableVolume, findUnavailableVolume } from '../diagnosis/unavailableVolume.js';
import type { VmNeeds } from '../runtime/contract/contract.js';
import { refusalsAbout, refuseBlockers } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { commandAfter } from '../runtime/findings/ways.js';
import { tryRead, valueOf } from '../runtime/read.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { type Step, successorOf } from '../step/step.js';
import { stepKeepsDisk, userOf } from '../storageSteps/stepFate.js';
import { plannedVm } from '../vm/plannedVm.js';
import { refuseAbsentDevices } from '../preflight/rules/proxmox/hostDevices.js';
import type { NodeChange } from '../preflight/request.js';
import { creatableFindings } from '../preflight/rules/proxmox/creatable.js';
import { takenIdFindings, vmFindings } from '../preflight/rules/proxmox/proxmox.js';
import { templateDiskFindings } from '../preflight/rules/proxmox/template.js';
import { nextVmOf } from '../runtime/contract/nodeChange.js';

const refusal = refusalsAbout('storage');

/**
 * Call before a node leaves etcd or its VM is deleted for a replacement. Asks the preflight's gates and rules for the next VM
 * again: the plan may be hours old, a direct `pulumi up` has none, and the state only knows what earlier updates have seen.
 * @returns whether it had to wait for a lock on the template. Then the caller's earlier checks may be outdated.
 * @throws Refusal. @throws ProxmoxError if Proxmox cannot show it.
 */
export async function refuseImpossibleVm(step: Step): Promise<boolean> {
  const { session, ctx, report } = step;
  const site = await refuseClosedGate(step);
  await refuseAbsentDevices(step);
  const needs = nextVmOf(ctx.change)?.needs;
  if (!needs) return false;
  const { templateVmId, volumes = {} } = needs;
  const { name, host } = successorOf(step);
  const request = { changes: [nextVm(step, needs)], prepare: [], settings: step.settings };
  const storages = await withFreeSpace(step, site, host, needs.storages[0]);
  const findings = [
    ...vmFindings({ ...site, storages }, request, []),
    ...takenIdFindings(site, request.changes),
    ...creatableFindings(site, request.changes),
  ];
  refuseBlockers(
    findings.filter(({ code }) => code !== 'template-locked'),
    { next: 'retry' },
  );
  refuseBlockers(await templateDiskFindings(session.proxmox.writer, name, { vmId: templateVmId, host }), {
    next: 'retry',
  });
  await refuseOtherVolumes(step, host, volumes);
  // A step waits for the lock of a template, which blocks a plan. Last, because a backup job may reach the template at any moment.
  const hasWaited = await outwaitVmLock(session.proxmox, templateVmId, {
    clock: ctx.clock,
    signal: ctx.signal,
    report,
  });
  if (hasWaited) await refuseImpossibleVm(step);
  return hasWaited;
}

/**
 * Call before a VM is stopped or deleted. Without a quorum, Proxmox still stops a VM, but neither deletes nor starts one.
 * @returns Proxmox as it is now. @throws Refusal.
 */
export async function refuseClosedGate({ session, node }: Step): Promise<ProxmoxSite> {
  const site = await session.proxmox.site();
  const causes = [proxmoxCause({ value: site }) ?? []].flat();
  refuseBlockers(causeFindings(causes, { command: 'roll', changes: [{ name: node.name }] }), { next: 'retry' });
  return site;
}

/**
 * Call before a VM is stopped that must start again. One that is off loses nothing by that.
 * @throws Refusal. @throws ProxmoxError if Proxmox cannot show it.
 */
export async function refuseUnstartableVm({ session: { proxmox }, node }: Step): Promise<void> {
  const [vm, site] = await Promise.all([proxmox.vm(node.vmId), proxmox.site()]);
  const found = vm?.config && (await findUnavailableVolume(proxmox.writer, site, vm.host, vm.config));
  if (!vm || !found || (await proxmox.isOff(node.vmId))) return;
  const details = describeUnavailableVolume(node.name, { vmId: node.vmId, host: vm.host }, found);
  refuseBlockers([{ ...details, severity: 'blocker', topic: 'proxmox', node: node.name }], { next: 'retry' });
}

/** The figures in the cluster's list are some seconds old, and the other VMs may fill a thin pool in that time. */
async function withFreeSpace(
  { session }: Step,
  { storages }: ProxmoxSite,
  host: string,
  name: string | undefined,
): Promise<SiteStorage[]> {
  const path = `/nodes/${host}/storage/${name}/status`;
  const status = valueOf(await tryRead(() => session.proxmox.writer.call<StorageRow>('GET', path)));
  if (status?.active !== 1 || status.avail === undefined) return storages;
  const free = status.avail;
  return storages.map((one) => (one.name === name && one.host === host ? { ...one, free } : one));
}

/** As `finish`, the rules ask only about the next VM. The steps check the present one and the devices themselves. */
function nextVm(step: Step, needs: VmNeeds): NodeChange {
  const { node } = step;
  const { name, role, host, vmId } = successorOf(step);
  const { templateVmId, storages, bridges, pool, cores = 0, systemDisk = 0, mtus = [] } = needs;
  const disks = storages.map((storage, index) => ({ storage, size: index === 0 ? systemDisk : 0 }));
  return {
    ...{ action: 'finish', name, role, host, vmId: node.vmId, nextVmId: vmId },
    ...{ vm: {}, from: undefined, edits: [], alwaysEvacuates: false },
    wanted: {
      ...{ pci: [], usb: [], directories: [], dataSlots: [], mtus },
      ...(pool !== undefined && { pool }),
      template: { vmId: templateVmId, host },
      hardware: { cores, memory: 0, disks, bridges },
    },
  };
}

/** The next VM must name the volumes that will have the node's data, and not earlier copies of them. */
async function refuseOtherVolumes(step: Step, host: string, named: Record<string, string>): Promise<void> {
  const { node, session } = step;
  const kept = stepKeepsDisk(step) ? eachDisk(userOf(step)) : [];
  for (const disk of kept) {
    const [next, { volume }] = [named[keyOf(disk)], await checkHandOver(session.proxmox.writer, disk)];
    if (next === undefined || next === volume) continue;
    throw refusal('data-disk-unprotected', {
      ...aboutNode(node.name),
      message: `The next VM of ${node.name} would get ${next}, but Proxmox has its data disk as ${volume}.`,
      remedy:
        host === node.host
          ? commandAfter('to record where the disk is', 'roll')
          : {
              text: `keep the node where its disk is, with nodes.${node.name}.host: ${node.host}`,
              edits: [{ key: `nodes.${node.name}.host`, value: node.host }],
            },
    });
  }
  for (const [key, volume] of Object.entries(named)) {
    if (kept.some((disk) => keyOf(disk) === key) || (await volumeExists(session.proxmox.writer, host, volume)))
      continue;
    // On shared storage, the disk gets this name right before its VM is deleted.
    const disk = { ...userOf(step), slot: slotAt(key) ?? 1 };
    if ((await plannedVm(step)) && (await checkOwnedDisk(session.proxmox.writer, disk))?.volume === volume) continue;
    throw refusal('data-disk-missing', {
      ...aboutNode(node.name),
      message: `${node.name} cannot get a new VM, because its data disk ${volume} does not exist on ${host}.`,
      remedy: `to see what has happened to it: ${proxOps('status')}`,
    });
  }
}
