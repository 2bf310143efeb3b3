import type { OutageCause } from '../../../../driver/run/results';
import type { CauseKind } from '@prox-ops/operations/runtime/findings/causeKinds';
import type { Random } from '../../random';
import type { StackView } from '../edits';
import type { ProxmoxHistory } from '../proxmoxHistory';
import type { Scene } from '../scene';
import type { Outages } from './outages';

/** An outage that only a person can end. The owner does that only if the first advice names it. */
export interface Lasting {
  /** The kinds of cause that name it. */
  kinds: CauseKind[];
  /** What the message must contain besides. */
  names?: string;
  end: (cause: OutageCause) => Promise<void> | void;
  /** Default: once `end` was called. */
  isOver?: () => boolean;
}

/** What an event of a bad day can do. */
export interface Setting {
  site: ProxmoxHistory;
  outages: Outages;
  random: Random;
  stack: StackView;
  scene: Scene;
  tell: (line: string) => void;
  /** A command of an owner who does not know yet what is wrong. It may refuse or fail. */
  attempt: (args: string[]) => Promise<void>;
  lasts: (outage: Lasting) => void;
}

type Event = (setting: Setting) => Promise<void>;

/** These need a cluster that uses DHCP. */
export const OF_ADDRESSES = {
  'swapped addresses': swappedAddresses,
  'new addresses': newAddresses,
  'new address after a reboot': newAddressAfterReboot,
} satisfies Record<string, Event>;

export const EVENTS = {
  ...OF_ADDRESSES,
  'lost system disk': lostSystemDisk,
  'replaced disk': replacedDisk,
  'dead storage': deadStorage,
  'lost uplink': lostUplink,
  'lost quorum': lostQuorum,
  'loss in a drain': lossInDrain,
  'stopped in a change': stoppedInChange,
} satisfies Record<string, Event>;

export type EventName = keyof typeof EVENTS;

/** The owner may look first, or continue as on any other day. */
async function carryOn({ random, attempt }: Setting, node: string): Promise<void> {
  const commands = [['roll'], ['roll', '--nodes', node], ['roll', '--replace', node], ['reboot', node], ['start']];
  if (random.chance(0.75)) await attempt(random.pick(commands));
}

async function swappedAddresses(setting: Setting): Promise<void> {
  const { stack, random, outages, tell } = setting;
  const one = random.pick(stack.names());
  const other = random.pick(stack.names().filter((name) => name !== one));
  tell(`${one} and ${other} get each other's address`);
  await outages.swapAddresses(one, other);
  untilReserved(setting);
  await carryOn(setting, one);
}

async function newAddresses(setting: Setting): Promise<void> {
  const { stack, random, outages, tell } = setting;
  const first = random.pick(stack.names());
  const share = random.pick([0, 0, 0.3, 1]);
  const nodes = stack.names().filter((name) => name === first || random.chance(share));
  const addresses = Object.fromEntries(nodes.map((name, index) => [name, freeAddress(index)]));
  tell(`DHCP gives ${JSON.stringify(addresses)}`);
  await outages.changeAddresses(addresses);
  untilReserved(setting);
  await carryOn(setting, first);
}

async function newAddressAfterReboot(setting: Setting): Promise<void> {
  const { site, stack, random, outages, tell, attempt } = setting;
  const node = random.pick(stack.names());
  tell(`at its next boot, ${node} gets ${freeAddress(0)}`);
  outages.setLeases({ [node]: freeAddress(0) });
  await attempt(random.pick([['reboot', node], ['roll'], ['roll', '--nodes', node]]));
  const { address } = site.site.world.machines.of(node) ?? {};
  if (address !== undefined) outages.setLeases({ [node]: address });
  untilReserved(setting);
}

function freeAddress(index: number): string {
  return `127.251.0.${201 + index}`;
}

/** The owner reserves the addresses and restarts the VMs that the advice names, and no others. */
function untilReserved({ site, stack, tell, lasts }: Setting): void {
  const { machines } = site.site.world;
  const hasOwn = (name: string): boolean =>
    [undefined, stack.nodes[name]!.address].includes(machines.of(name)?.address);
  lasts({
    kinds: ['other address', 'machines silent', 'api silent', 'etcd quorum lost'],
    isOver: () => stack.names().every(hasOwn),
    end: async ({ way: { text } }) => {
      for (const [, address, mac] of text.matchAll(/([\d.]+) for the MAC address ([\dA-F:]{17})/gi))
        site.hosts.leases.set(mac!.toUpperCase(), address!);
      const named = [...text.matchAll(/qm reboot (\d+)/g)].map(([, vmId]) => vmId!);
      // Without a command, the advice is to restart the machines whose consoles show another address.
      const shown = stack.names().flatMap((name) => (hasOwn(name) ? [] : String(stack.nodes[name]!.vmId)));
      for (const vmId of named.length > 0 ? named : shown) {
        tell(`qm reboot ${vmId}`);
        await site.shell(['qm', 'reboot', vmId], undefined);
      }
    },
  });
}

async function lostSystemDisk(setting: Setting): Promise<void> {
  const { scene, outages, tell } = setting;
  const node = scene.nodeIn(scene.nodeVm());
  tell(`${node} loses its system disk`);
  await outages.loseSystemDisk(node);
  await carryOn(setting, node);
}

/** A worker of a host that has one control plane, and the storage of one of its disks. */
function workerStorage(
  { scene, random, stack }: Setting,
  disks: string[],
): [node: string, host: string, storage: string] {
  const host = scene.host();
  const node = random.pick(scene.nodesOn(host, 'worker'));
  const vm = scene.nodeVms().find(({ vmid }) => vmid === stack.nodes[node]!.vmId)!;
  return [node, host, scene.storageOf(vm, random.pick(disks))];
}

async function replacedDisk(setting: Setting): Promise<void> {
  const [node, host, storage] = workerStorage(setting, ['scsi0', 'scsi0', 'scsi1']);
  if (setting.site.proxmox.site.volumes.storage(storage).shared) return lostSystemDisk(setting);
  setting.tell(`${storage} of ${host} dies, and gets an empty disk`);
  await setting.outages.replaceDisk(host, storage);
  await carryOn(setting, node);
}

async function deadStorage(setting: Setting): Promise<void> {
  const { site, outages, random, tell, lasts } = setting;
  const [node, host, storage] = workerStorage(setting, ['scsi0', 'scsi1']);
  const isLost = !site.proxmox.site.volumes.storage(storage).shared && random.chance(0.5);
  tell(`${host} cannot activate ${storage}`);
  await outages.failStorage(host, storage);
  lasts({
    kinds: ['storage unavailable'],
    names: storage,
    end: () => (isLost ? outages.replaceDisk(host, storage) : outages.reviveStorage(host, storage)),
  });
  await carryOn(setting, node);
}

async function lostUplink(setting: Setting): Promise<void> {
  const { scene, outages, random, tell, lasts } = setting;
  const host = scene.host();
  tell(`the bridge of ${host} loses its uplink`);
  await outages.cutUplink(host);
  lasts({ kinds: ['machines silent'], names: host, end: () => outages.restoreUplink(host) });
  await carryOn(setting, random.pick(scene.nodesOn(host)));
}

async function lostQuorum(setting: Setting): Promise<void> {
  const { stack, random } = setting;
  const node = random.pick(stack.names());
  loseQuorum(setting, stack.nodes[node]!.host);
  await carryOn(setting, node);
}

export function loseQuorum({ site, outages, tell, lasts }: Setting, kept: string): void {
  tell(`Proxmox loses its quorum, and ${kept} still answers`);
  outages.loseQuorum(kept);
  lasts({ kinds: ['no quorum', 'no third vote'], end: () => site.inProxmox(() => outages.regainQuorum()) });
}

/** The preflight has passed, and then the new VM loses something that it needs. The old one must stay in service. */
async function lossInDrain(setting: Setting): Promise<void> {
  const { site, scene, random, outages, tell, attempt } = setting;
  const vm = scene.nodeVm();
  const [node, storage] = [scene.nodeIn(vm), scene.storageOf(vm, 'scsi0')];
  const { hosts, volumes } = site.proxmox.site;
  const host = hosts.find(vm.host)!;
  const { bridges } = host;
  const losses = {
    quorum: () => loseQuorum(setting, host.name),
    bridge: () => void (host.bridges = []),
    // Its running VMs do not notice that yet.
    storage: () => volumes.setActive(storage, host.name, false),
  };
  const what = random.pick(['quorum', 'bridge', 'storage'] as const);
  let generation: number | undefined;
  outages.before(new RegExp(`^drain ${node}\\|`), () => {
    tell(`in the drain of ${node}, ${host.name} loses its ${what}`);
    generation = site.site.world.machines.of(node)?.generation;
    losses[what]();
  });
  await attempt(['roll', '--replace', node]);
  const { machines, truth } = site.site.world;
  if (generation !== undefined && (machines.of(node)?.generation !== generation || !machines.serves(node)))
    truth.violate(`I16: ${node} was stopped or deleted, although ${host.name} had lost its ${what} in the drain`);
  await site.inProxmox(() => {
    host.bridges = bridges;
    volumes.setActive(storage, host.name, true);
  });
}

/** The VM stays off when its node reboots, as on a host that has restarted and does not start its guests. */
async function stoppedInChange({ site, scene, random, outages, tell, attempt }: Setting): Promise<void> {
  const vm = scene.nodeVm();
  const node = scene.nodeIn(vm);
  outages.before(new RegExp(`\\|talosctl (reboot|upgrade) ${node}$`), () => {
    tell(`VM ${vm.vmid} is stopped while it boots`);
    site.site.world.clock.after(1000, () => site.proxmox.byHand.stop(vm.vmid));
  });
  await attempt(random.chance(0.3) ? ['reboot', node] : ['roll', '--nodes', node]);
}
