import type { Board } from '../daemon/board.js';
import type { Route } from '../daemon/control-server.js';
import type { LabEnvironment } from '../daemon/environment.js';
import { LabError } from '../daemon/errors.js';
import type { LabStatus } from '../daemon/status.js';
import { makeMachines } from '../handmade/machines.js';
import type { HandmadeSpec } from '../handmade/spec.js';
import type { ProxmoxCluster } from '../proxmox/index.js';
import type { ImageFactory } from '../talos/index.js';
import { adminOf } from './admin.js';
import type { ReservedLease, Router } from './dhcp-server.js';
import { dataDiskResources } from './disks.js';
import type { RealFleet } from './fleet.js';
import type { Image } from './images.js';
import type { RealMachine } from './machine.js';
import type { RealRelease } from './site.js';
import type { Traffic } from './traffic.js';
import type { BareMetal } from '../world/bare-metal.js';

export interface RealStatus extends Pick<LabStatus, 'failures'> {
  firstRelease: RealRelease;
  /** The running ones. A new VM with the same id has a higher generation. Memory is in MiB. */
  machines: {
    node: string;
    vmid: number;
    generation: number;
    host: string;
    address: string;
    talos: string;
    memory: number;
  }[];
}

/** What the lab adds to the answer of `talosctl get`. */
export interface StandIns {
  resources: object[];
  /** The machine's own answer is left out. */
  only?: true;
}

export interface RealComposition {
  environment: LabEnvironment;
  firstRelease: RealRelease;
  board: Board;
  proxmox: ProxmoxCluster;
  metal: BareMetal;
  images: ImageFactory;
  fleet: RealFleet;
  traffic: Traffic;
  router: Router;
  /** Further images of the registry, by name. */
  addedImages: Map<string, Image>;
}

/** The control API of a lab with real machines. /machine/VERB is the stand-in for `talosctl VERB`. */
export function realRoutes(lab: RealComposition): Record<string, Route> {
  const { fleet, traffic } = lab;
  const machine = (node: unknown): RealMachine => fleet.find(String(node));
  return {
    'GET /environment': () => lab.environment,
    'GET /status': () => status(lab),
    'GET /requests': () => traffic.requests,
    'POST /monitor/wait': async () => {
      const admin = await adminOf(fleet.running().flatMap((one) => one.configuration() ?? []));
      if (!admin) throw new LabError('No control plane is running. Build the cluster first.');
      await traffic.start(admin);
    },
    'POST /images': ({ name, image }) => void lab.addedImages.set(String(name), image as Image),
    'POST /handmade': ({ spec }) => makeMachines(lab, spec as HandmadeSpec),
    'POST /vm': ({ vmid }) => lab.proxmox.site.vms.find(Number(vmid))?.config,
    'POST /power-cut': ({ node }) => lab.metal.guestPowerOff(machine(node).hardware.vmid),
    'POST /lost-host': ({ host }) => {
      lab.proxmox.byHand.removeHost(String(host));
      lab.proxmox.byHand.removeHostFolder(String(host));
    },
    'POST /leases': async ({ leases }) => {
      await lab.router.start(leases as ReservedLease[]);
      for (const { mac, address } of leases as ReservedLease[])
        lab.proxmox.site.dhcp.leases.set(mac.toUpperCase(), address);
    },
    'POST /console': ({ host, words }) => lab.proxmox.console.run(words as string[], String(host)),
    'POST /machine/get': ({ address, kind }) => standIns(machine(address), String(kind)),
    'POST /machine/reboot': ({ address }) => machine(address).reboot(),
    'POST /machine/shutdown': ({ address }) => machine(address).shutDown(),
    'POST /machine/image': ({ image }) => fleet.installer(String(image)),
    'POST /machine/upgrade': ({ address, image }) => {
      machine(address).disk.content.image = fleet.installer(String(image));
      machine(address).reboot();
    },
  };
}

function standIns({ hardware }: RealMachine, kind: string): StandIns {
  if (kind === 'systeminformation')
    return { resources: [{ metadata: { id: kind }, spec: { uuid: hardware.uuid } }], only: true };
  if (!kind.startsWith('platformmetadata')) return { resources: dataDiskResources(hardware, kind) };
  const spec = { platform: hardware.metal ? 'metal' : 'nocloud' };
  return { resources: [{ metadata: { id: 'platformmetadata' }, spec }], only: true };
}

function status({ fleet, board, firstRelease }: RealComposition): RealStatus {
  const machines = fleet.running().map(({ hardware: { name, vmid, generation, host, memory }, address, disk }) => {
    return { node: name, vmid, generation, host, address, memory, talos: disk.content.image?.version ?? '' };
  });
  return { firstRelease, machines: machines.sort((a, b) => a.vmid - b.vmid), failures: board.failures() };
}
