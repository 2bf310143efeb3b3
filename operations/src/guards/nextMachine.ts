import { signOfUse } from '../clients/neighbours.js';
import { TalosError } from '../clients/talos.js';
import { otherControlPlanes } from '../etcd/onlyControlPlane.js';
import { nodeState } from '../node/status.js';
import { lostEndpoint } from '../preflight/rules/cluster/endpoint.js';
import { configurationRefusal, refusalOfMachine } from '../preflight/rules/cluster/refusedConfiguration.js';
import { usedAddresses } from '../preflight/rules/cluster/usedAddresses.js';
import {
  firewallNeeds,
  membershipFindings,
  missingPrivileges,
  readAccess,
  type TokenAccess,
} from '../preflight/rules/proxmox/privileges.js';
import { memoryFindings } from '../preflight/rules/proxmox/proxmox.js';
import { volumesInUse } from '../preflight/rules/storage/volumesInUse.js';
import { parse } from '../preflight/rules/versions/fleet.js';
import type { NextMachine } from '../runtime/contract/contract.js';
import { nextVmOf } from '../runtime/contract/nodeChange.js';
import { onError } from '../runtime/errors.js';
import { findingsAbout } from '../runtime/findings/finding.js';
import { refuseBlockers } from '../runtime/findings/refusal.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { person } from '../runtime/findings/ways.js';
import { valueAt } from '../runtime/values.js';
import { type Step, successorOf } from '../step/step.js';
import { documentsOf } from '../talosForm/documents.js';
import { mainDocument } from '../talosForm/mainDocument.js';
import { nameOf, newParts, readsNewForm } from '../talosForm/newParts.js';
import { failureFindings, readLiveUnlessDown } from './directUpdate.js';
import type { LeavingNode } from './rule.js';
import { askedMachineOfStep, unlessDown } from '../node/unlessDown.js';
import { goneNames, lostWithImage, renamedNicFindings } from '../preflight/rules/proxmox/renamedNics.js';
import { macsOf } from '../vmOptions/nicNames.js';
import { liveOptions } from '../vmOptions/vmOptions.js';

/*
 * What a plan asks about the stack file, for the first step of a direct `pulumi up`. The program describes the node's next machine
 * for that. Each of these throws a Refusal.
 */

const { blocker } = findingsAbout('node');

function machineOf({ ctx }: Step): NextMachine | undefined {
  return nextVmOf(ctx.change)?.machine;
}

export function refuseFailingConfiguration(step: Step): void {
  refuseBlockers(failureFindings(machineOf(step)?.failures ?? []));
}

export async function refuseTooMuchMemory(step: Step, { view }: LeavingNode): Promise<void> {
  const { memory } = machineOf(step) ?? {};
  if (memory === undefined) return;
  const { name, vmId } = step.node;
  refuseBlockers(memoryFindings(await view.site(), { name, vmId, host: successorOf(step).host }, memory));
}

export async function refuseUsedAddress(step: Step): Promise<void> {
  const { node, deps, ctx } = step;
  const machine = machineOf(step);
  if (!machine) return;
  const change = {
    name: node.name,
    action: 'replace',
    address: successorOf(step).address,
    vm: { address: node.address },
  } as const;
  const ports = { signOfUse: deps.signOfUse ?? signOfUse, delay: (ms: number) => ctx.clock.delay(ms, ctx.signal) };
  refuseBlockers(await usedAddresses([change], { vip: undefined, macs: machine.nics.macs }, ports));
}

export async function refuseRenamedNics(step: Step): Promise<void> {
  const { node, session, settings } = step;
  const next = machineOf(step)?.nics;
  const config = next && (await session.proxmox.vm(node.vmId))?.config;
  if (!next || !config) return;
  const options = liveOptions(config, node.vmId);
  const renaming = { macs: macsOf(options), options, ofImage: (now: boolean) => lostWithImage(next, now) };
  const gone = await unlessDown(askedMachineOfStep(step), 'whether a NIC would lose its name', () =>
    goneNames(session.talos, node, next, renaming),
  );
  if (gone?.size) refuseBlockers(await renamedNicFindings(node.name, gone, next, session.kubernetes, settings));
}

/** The documents that mount a volume under /var/mnt. */
const MOUNTS = ['UserVolumeConfig', 'ExistingVolumeConfig', 'ExternalVolumeConfig'];

export async function refuseRemovedVolumes(step: Step, { view, storage }: LeavingNode): Promise<void> {
  const machine = machineOf(step);
  const [active] = (machine && (await view.once(readLiveUnlessDown, step))) ?? [];
  if (!machine || active === undefined) return;
  const mountsIn = (text: string): Set<string> =>
    new Set(documentsOf(text).flatMap((one) => (MOUNTS.includes(String(one['kind'])) ? nameOf(one) : [])));
  const removed = mountsIn(active).difference(mountsIn(machine.configuration));
  refuseBlockers(volumesInUse(step.node.name, [...removed], (await storage()).systems));
}

/** A new VM gets its configuration after the old one is gone. An older Talos may just not know a setting, so it is not asked. */
export async function refuseUnacceptedConfiguration(step: Step, { view }: LeavingNode): Promise<void> {
  const { node, session } = step;
  const [machine, own] = [machineOf(step), await view.node(node.name)];
  if (!machine || !own || !readsNewForm(machine.release.talos)) return;
  const { configuration, release } = machine;
  if (parse(nodeState(own).talos)?.minor !== parse(release.talos)?.minor) return;
  if (!documentsOf(configuration).some((one) => newParts(one).length > 0)) return;
  if ((await refusalOfMachine(session.talos, node, configuration))?.refusal === undefined) return;
  // Talos may quote a value, and only a plan knows which values are secrets.
  const { message, remedy } = configurationRefusal(node.name);
  const next = person(`To see why: ${proxOps('plan')}\n${remedy}`);
  refuseBlockers([blocker('configuration-refused', { node: node.name, object: node.name, message, next })]);
}

/** Asks another control plane, because the same update may have given the other nodes a new endpoint. */
export async function refuseLostEndpoint(step: Step): Promise<void> {
  const { node, ctx, session, inputs } = step;
  const next = ctx.change.action === 'replace' ? successorOf(step).address : undefined;
  if (node.role !== 'controlplane' || next === node.address) return;
  for (const other of otherControlPlanes(inputs)) {
    // The rule about etcd refuses a member that does not answer.
    const text = await session.talos.machineConfiguration(other).catch(onError([TalosError], () => undefined));
    if (text === undefined) continue;
    if (endpointHostIn(text) === node.address) refuseBlockers([lostEndpoint(node.name, node.address, next)]);
    return;
  }
}

function endpointHostIn(configuration: string): string | undefined {
  const endpoint = valueAt(mainDocument(documentsOf(configuration)), ['cluster', 'controlPlane', 'endpoint']);
  return URL.parse(String(endpoint))?.hostname.replace(/^\[|\]$/g, '');
}

export async function refuseMissingPrivileges(step: Step, { view }: LeavingNode): Promise<void> {
  const { privileges = [] } = machineOf(step) ?? {};
  if (privileges.length > 0) refuseBlockers(missingPrivileges(await view.once(readToken, step), privileges));
}

export async function refuseStuckMemberships(step: Step, { view }: LeavingNode): Promise<void> {
  const { node, ctx, session } = step;
  const { ha, replication, pool, access } = await session.proxmox.memberships.read(node.vmId);
  if (!ha && !replication && pool === undefined && !access) return;
  const [token, site] = await Promise.all([view.once(readToken, step), view.site()]);
  refuseBlockers(membershipFindings(token, [{ ...node, action: ctx.change.action }], site));
}

export async function refuseLostFirewall(step: Step, { view }: LeavingNode): Promise<void> {
  if (!machineOf(step)?.usesFirewall) return;
  const needed = await firewallNeeds(step.session.proxmox.writer, [step.node]);
  if (needed.length > 0) refuseBlockers(missingPrivileges(await view.once(readToken, step), needed));
}

function readToken({ session: { proxmox }, inputs, node }: Step): Promise<TokenAccess> {
  const reader = { get: <T>(path: string) => proxmox.writer.call<T>('GET', path), memberships: proxmox.memberships };
  return readAccess(reader, inputs.access.proxmoxToken, [node.vmId]);
}
