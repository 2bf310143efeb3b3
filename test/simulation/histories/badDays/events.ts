import type { OutageCause } from '../../../../driver/run/results';
import type { CauseKind } from '@prox-ops/operations/runtime/findings/causeKinds';
import type { Random } from '../../random';
import { OUTSIDE_SERVICES } from '../../world/outside';
import { VIP } from '../../world/symptoms';
import { edited, type StackView } from '../edits';
import type { ProxmoxHistory } from '../proxmoxHistory';
import type { Scene } from '../scene';
import { inject } from './inject';
import type { Outages } from './outages';
import { flawsOfAdvice } from './unknownDay';
import { type UnknownFault, UNKNOWN_FAULTS } from './unknownFaults';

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
  'lost outside service': lostOutsideService,
  'corrupt etcd': corruptEtcd,
  'missing medium': missingMedium,
  'host that stays off': hostStaysOff,
  'unknown fault': unknownFault,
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

/** Machines boot while the gateway, the name server, the time or the registry is away. None of them may lose its VM for that. */
async function lostOutsideService(setting: Setting): Promise<void> {
  const { site, scene, random, outages, tell, attempt, lasts } = setting;
  const { machines, truth } = site.site.world;
  const [service, vm] = [random.pick([...OUTSIDE_SERVICES]), scene.nodeVm()];
  const node = scene.nodeIn(vm);
  // Only a new machine needs the registry.
  const moment = service === 'registry' ? 'rollout' : random.pick(['power cut', 'reset', 'rollout']);
  tell(`the ${service} is lost before a ${moment} of ${node}`);
  machines.outside.lose(service);
  if (moment === 'rollout') await attempt(['roll', '--replace', node]);
  else if (moment === 'reset') await site.shell(['qm', 'reset', String(vm.vmid)], undefined);
  else {
    outages.cutPower();
    await outages.restorePower();
    await attempt(['start']);
  }
  const waiting = [...machines.vms.values()].filter((one) => machines.outside.waits(one));
  if (waiting.length === 0) return machines.outside.restore();
  if (moment !== 'rollout') await carryOn(setting, node);
  for (const one of waiting.filter((it) => machines.vms.get(it.vmId) !== it))
    truth.violate(`${one.name} has lost its VM, although it only waited for the ${service}`);
  lasts({
    kinds: [`no ${service}`, 'etcd quorum lost'],
    names: `Bring the ${service}`,
    end: () => site.inProxmox(() => machines.outside.restore()),
  });
}

/** etcd crashes at each start on the disks of one control plane or two. A restart does not help. */
async function corruptEtcd(setting: Setting): Promise<void> {
  const { site, scene, random, outages, tell, attempt, lasts } = setting;
  const vms = scene.nodeVms('controlplane').slice(random.pick([1, 2]));
  const nodes = vms.map((vm) => scene.nodeIn(vm));
  tell(`a power cut damages etcd on ${nodes.join(', ')}`);
  outages.cutPower();
  for (const node of nodes)
    Object.assign(site.site.world.machines.of(node)!, { hasOldEtcd: true, hasCorruptEtcd: true });
  await outages.restorePower();
  await attempt(['start']);
  const restore = (): Promise<void> =>
    site.inProxmox(async () => {
      for (const vm of vms) {
        await scene.qm(vm, 'stop ID');
        await scene.restore(scene.backupOf(vm), vm, { force: 1 });
      }
    });
  if (nodes.length > 1)
    lasts({ kinds: ['etcd quorum lost'], names: 'restore them with the same VM ids', end: restore });
  else lasts({ kinds: ['etcd member down'], end: ({ way }) => attempt(way.command!.slice(1)) });
}

/** A VM has an ISO in its CD drive. That file is deleted, or its NAS dies. Then the VM is stopped, or a run wants to stop it. */
async function missingMedium({ site, scene, random, outages, tell, attempt, lasts }: Setting): Promise<void> {
  const vm = scene.nodeVm();
  const node = scene.nodeIn(vm);
  const isDeleted = random.chance(0.5);
  tell(`${node} has an ISO ${isDeleted ? 'that was deleted' : 'on a NAS that dies'}`);
  vm.config['ide0'] = 'nas:iso/rescue.iso,media=cdrom';
  if (!isDeleted) await outages.failStorage(vm.host, 'nas');
  const isStopped = random.chance(0.3);
  if (isStopped) await site.shell(['qm', 'stop', String(vm.vmid)], undefined);
  else site.text = edited(site.text, [{ key: `nodes.${node}.hardware.memory`, value: 10_240 }]);
  await attempt(isStopped ? ['start'] : ['roll']);
  if (!isStopped && !vm.power) site.site.world.truth.violate(`${node} was stopped, although it could not start again`);
  lasts({
    kinds: ['volume unavailable'],
    names: 'ide0',
    end: async ({ way }) => {
      await site.shell(way.command!, way.host);
      await outages.reviveStorage(vm.host, 'nas');
    },
  });
}

/** All disks are shared. The nodes of a dead host start on a free one, as by HA. The holders of their data disks stay behind. */
async function hostStaysOff({ site, scene, stack, tell, attempt }: Setting): Promise<void> {
  const [host, free] = [scene.host(), stack.hosts.find((one) => scene.nodesOn(one).length === 0)];
  const vms = scene.nodeVms().filter((vm) => vm.host === host);
  tell(`${host} dies, and its nodes move to ${free}`);
  await site.inProxmox(() => site.proxmox.byHand.killHost(host));
  for (const { vmid } of vms)
    await site.shell(['mv', `/etc/pve/nodes/${host}/qemu-server/${vmid}.conf`, `/etc/pve/nodes/${free}/qemu-server/`]);
  await attempt(['start']);
  site.text = edited(
    site.text,
    vms.map((vm) => ({ key: `nodes.${scene.nodeIn(vm)}.host`, value: free })),
  );
}

/** The owner repairs the fault, once prox-ops has shown it. It may begin while a run has its node out of service. */
async function unknownFault({ site, scene, random, outages, tell, attempt }: Setting): Promise<void> {
  const [name, fault] = random.pick(Object.entries<UnknownFault>(UNKNOWN_FAULTS));
  const node = fault.of === VIP ? VIP : scene.nodeIn(random.pick(scene.nodeVms(fault.of)));
  let repair: (() => void) | undefined;
  const begin = (): void => {
    tell(`${node}: ${name}`);
    repair = inject(site, node, fault.symptoms);
  };
  if (node !== VIP && random.chance(0.3)) {
    outages.before(new RegExp(`\\|talosctl reboot ${node}$`), () => site.site.world.clock.after(1000, begin));
    await attempt(['reboot', node]);
  }
  if (!repair) await site.inProxmox(begin);
  for (const flaw of await flawsOfAdvice(site, fault)) site.site.world.truth.violate(flaw);
  await site.inProxmox(repair!);
}
