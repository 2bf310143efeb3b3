import type { Node } from '../clients/kubernetesObjects.js';
import type { Proxmox } from '../clients/proxmox.js';
import { optionParts } from '../clients/proxmoxOptions.js';
import type { Settings } from '../lifecycle/contract.js';
import { PreconditionFailed } from '../runtime/errors.js';
import type { Step } from '../lifecycle/step.js';
import { howToAccept, isAccepted, subjectOn } from '../workloads/accepted.js';
import { devicesOf } from '../workloads/served.js';
import { unreadable } from './dataDisks.js';
import { findingsAbout, type Finding } from './finding.js';
import type { PreflightRequest } from './request.js';

const { blocker, warning } = findingsAbout('proxmox');

type Device = [key: string, value: string];

/** Devices of the host that a VM has, and that the next VM of its node does not get. */
export async function vmDeviceFindings(
  proxmox: Pick<Proxmox, 'vm'>,
  { changes, settings }: Pick<PreflightRequest, 'changes' | 'settings'>,
  nodes: Node[],
): Promise<Finding[]> {
  const replaced = changes.filter(({ action, keepsVm }) => action === 'replace' && !keepsVm);
  const found = replaced.map(async ({ name, vmId, pci }) => {
    const devices = Object.entries((await proxmox.vm(vmId).catch(unreadable))?.devices ?? {});
    return lostDevices(name, devices, pci, nodes, settings);
  });
  return (await Promise.all(found)).flat();
}

/** The same for the first step of a replacement. @throws PreconditionFailed. */
export async function refuseLostDevices({ session, node, settings, ctx, report }: Step, nodes: Node[]): Promise<void> {
  if (ctx.keepsVm || ctx.successor === null) return;
  const devices = Object.entries((await session.proxmox.vm(node.vmId))?.devices ?? {});
  for (const { severity, expected, found, remedy } of lostDevices(node.name, devices, ctx.nextPci, nodes, settings)) {
    if (severity === 'blocker') throw new PreconditionFailed(expected, found, remedy);
    report(`the next VM lacks ${found}: ${remedy}`);
  }
}

/** @param pci the mappings of the next VM; undefined if they are not known. */
function lostDevices(
  name: string,
  devices: Device[],
  pci: string[] | undefined,
  nodes: Node[],
  settings: Settings,
): Finding[] {
  const offered = nodes
    .filter(({ metadata }) => metadata.name === name)
    .flatMap((node) => Object.keys(devicesOf(node)));
  // A card that is given by its address may be the one of a mapping, so only their numbers can be compared.
  const cards = devices.filter(isPci);
  const lost = pci && cards.length > pci.length ? cards.filter((card) => !pci.includes(mappingOf(card) ?? '')) : [];
  return [
    ...devices.filter((device) => !isPci(device)).map((device) => lostDevice(name, device, settings)),
    ...lost.map((card) => lostCard(name, card, offered, settings)),
  ];
}

function lostDevice(node: string, [key, value]: Device, settings: Settings): Finding {
  const subject = subjectOn(node, key);
  const about = {
    node,
    object: `device ${key}`,
    expected: 'only devices that the next VM gets, too',
    found: `${key}: ${value}, which the stack file does not have`,
  };
  const again = 'add it to the new VM in Proxmox, if you still need it';
  if (isAccepted(subject, settings)) return warning({ ...about, remedy: again });
  return blocker({
    ...about,
    remedy: `prox-ops roll ${howToAccept([subject])}, then ${again}. Or keep the VM: prox-ops upgrade`,
  });
}

/** @param offered the node's extended resources: the health checks wait for them, and some may come from this card. */
function lostCard(node: string, card: Device, offered: string[], settings: Settings): Finding {
  const finding = lostDevice(node, card, settings);
  const keep = `to keep it, add its mapping to nodes.${node}.pci`;
  if (finding.severity === 'warning' || (mappingOf(card) !== undefined && offered.length === 0))
    return { ...finding, severity: 'warning', remedy: keep };
  const subjects = [card[0], ...offered].map((name) => subjectOn(node, name));
  const only = offered.length > 1 ? ' (leave out the resources of other devices)' : '';
  return { ...finding, remedy: `${keep}. To give it up: prox-ops roll ${howToAccept(subjects)}${only}` };
}

function isPci([key]: Device): boolean {
  return key.startsWith('hostpci');
}

function mappingOf([, value]: Device): string | undefined {
  return optionParts(value)['mapping'];
}
