import { sumBy } from 'es-toolkit/math/sumBy';
import { DATA_DISK_KEY, keyOf } from '@prox-ops/operations/clients/diskSlots';
import { cpuTypeProblem } from '@prox-ops/operations/vmOptions/cpuTypes';
import { memoize } from 'es-toolkit/function/memoize';
import { furtherDataDisk, plannedDataDisks, hardwareOf, placeOf } from '../nodes/placement';
import { planNics, type NicPlan } from '../plan';
import { Problem } from '../problem';
import { valueAt } from '../reading/values';
import type { Hardware, NodeConfig, StackConfig } from '../schema';
import { scratchDisksOf } from '../nodes/scratchDisks';
import type { VmArguments } from '../shapes/vm';
import { systemDiskSlot, templateDiskSlot, vmArgumentsOf } from '../nodes/vmArguments';
import { nodeEntries, rule, type StackFileRule } from './rule';
import { refusedCombinations, type WrongArgument as Wrong } from './vmDevices';

type Part = Pick<StackConfig, 'cluster' | 'proxmox' | 'networks' | 'roles' | 'nodes'>;

/** Proxmox accepts most wrong combinations, and then does not start the VM. The old one is deleted by then. */
export const VM_ARGUMENT_RULES: StackFileRule[] = [
  rule(['cluster', 'proxmox', 'networks', 'roles', 'nodes'], (config) => {
    // Once for each template, because it looks at all nodes.
    const sharedSlot = memoize((node: NodeConfig) => templateDiskSlot(config, node), {
      getCacheKey: ({ host, variant }) => `${host}/${variant}`,
    });
    const problems = nodeEntries(config).flatMap(([name, node]) => {
      const [vm, nics] = [vmArgumentsOf(config, node), planNics(config, name, node)];
      const wrong = [
        ...absentDevices(config, node, nics),
        ...sharedTemplate(node, systemDiskSlot(vm), sharedSlot(node)),
        ...machine(vm, node),
        ...memory(vm, hardwareOf(config, node)),
        ...disks(vm),
        ...scratchDisks(config, name, node, vm),
        ...shares(vm),
        ...models(vm, nics),
        ...refusedCombinations(vm),
      ].map(
        ([path, expected, found, sentence]) =>
          new Problem(origin(config, name, node, path), expected, String(found), sentence),
      );
      return [...wrong, ...takenSlots(config, name, node, vm)];
    });
    // Several nodes have the arguments of their role.
    return [...new Map(problems.map((problem) => [`${problem.path} ${problem.message}`, problem])).values()];
  }),
];

/** Where the stack file sets the argument. */
function origin(config: Part, name: string, { role }: NodeConfig, path: string): string[] {
  const keys = ['vm', ...path.split('.')];
  const places = [['nodes', name], ['roles', role], ['proxmox']].map((place) => [...place, ...keys]);
  return places.find((at) => valueAt(config, at) !== undefined) ?? ['nodes', name, ...keys];
}

/** Arguments for several nodes may name a device that only some of them have. */
function* absentDevices(config: Part, node: NodeConfig, nics: NicPlan[]): Generator<Wrong> {
  const numbered = (kind: string, devices: unknown[]): string[] => devices.map((_, index) => `${kind}${index}`);
  // A size of 0 takes the scratch disk of the role away.
  const sized = Object.entries(vmArgumentsOf(config, node).disks ?? {}).flatMap(([slot, disk]) =>
    'size' in disk ? slot : [],
  );
  const present = [
    ['disks', ['system', ...plannedDataDisks(config, node).map(keyOf), ...sized]],
    ['networkDevices', numbered('net', nics)],
    ['hostpcis', numbered('hostpci', node.pci)],
    ['usbs', numbered('usb', node.usb)],
  ] as const;
  for (const [kind, slots] of present)
    for (const slot of Object.keys(node.vm?.[kind] ?? {}))
      if (!slots.includes(slot) && (kind !== 'disks' || isDisk(slot)))
        yield [`${kind}.${slot}`, `a device of the node (${slots.join(', ') || 'it has none'})`, slot];
}

function isDisk(slot: string): boolean {
  return slot === 'system' || DATA_DISK_KEY.test(slot);
}

function* sharedTemplate(node: NodeConfig, own: string, shared: string): Generator<Wrong> {
  if (own !== shared)
    yield [
      'disks.system.interface',
      `${shared} or another variant, because the ${node.variant} nodes on ${node.host} share a template`,
      own,
      `The system disk cannot be ${own}, because the ${node.variant} nodes on ${node.host} share a ` +
        `template whose disk is ${shared}. Use ${shared}, or another variant.`,
    ];
}

function* machine({ machine: type = 'q35', cpu, hostpcis }: VmArguments, { pci }: NodeConfig): Generator<Wrong> {
  const problem = cpuTypeProblem(cpu?.type ?? '');
  if (problem) yield ['cpu.type', problem.expected, problem.found];
  const isExpress = pci.some((_, index) => hostpcis?.[`hostpci${index}`]?.pcie !== false);
  if (isExpress && !type.includes('q35'))
    yield [
      'machine',
      'q35 on a node with PCI Express devices',
      type,
      `The VM would not start, because the machine type ${type} has no PCI Express for its devices. Use q35.`,
    ];
}

function* memory(vm: VmArguments, { memory: total, cores, sockets }: Hardware): Generator<Wrong> {
  const [floating, numas] = [vm.memory?.floating ?? 0, vm.numas ?? []];
  if (floating > total) yield ['memory.floating', `at most the ${total} MiB of the node`, floating];
  if (numas.length === 0) return;
  if (vm.cpu?.numa !== true)
    yield ['numas', 'cpu.numa: true with them', 'false', 'numas works only with NUMA turned on. Set cpu.numa to true.'];
  const sum = sumBy(numas, (one) => one.memory);
  if (sum !== total)
    yield [
      'numas',
      `the ${total} MiB of the node in all`,
      `${sum} MiB`,
      `The VM would not start, because its NUMA nodes have ${sum} MiB in all and the node has ${total} ` +
        'MiB. Make the two equal.',
    ];
  const highest = Math.max(...numas.flatMap(({ cpus }) => cpus.split(/[;-]/).map(Number)));
  if (highest >= cores * sockets) yield ['numas', `cpus from 0 to ${cores * sockets - 1}`, highest];
  const devices = numas.map(({ device }) => device);
  if (devices.some((device, index) => device !== `numa${index}`))
    yield ['numas', 'devices that count from numa0', devices.join(', ')];
}

function* disks(vm: VmArguments): Generator<Wrong> {
  for (const [slot, { aio, cache = 'none', ssd, iothread }] of Object.entries(vm.disks ?? {})) {
    if (!isDisk(slot))
      yield [`disks.${slot}`, 'system, or a slot from scsi1 to scsi30, virtio0 to virtio15 or sata0 to sata5', slot];
    // The provider does not send these, and would report a difference each time.
    const key = slot === 'system' ? systemDiskSlot(vm) : slot;
    if (key.startsWith('virtio') && ssd === true)
      yield [
        `disks.${slot}.ssd`,
        `false on ${key}`,
        'true',
        `A disk on ${key} cannot be marked as an SSD. Remove ssd.`,
      ];
    if (key.startsWith('sata') && iothread === true)
      yield [`disks.${slot}.iothread`, `false on ${key}`, 'true', `A disk on ${key} has no thread. Remove iothread.`];
    if (aio === 'native' && cache.startsWith('write'))
      yield [
        `disks.${slot}.cache`,
        'none or directsync, because aio is native',
        cache,
        `The VM would not start, because aio: native does not work with the cache mode ${cache}. Use none or directsync.`,
      ];
  }
}

function takenSlots(config: Part, name: string, node: NodeConfig, vm: VmArguments): Problem[] {
  const further = [...plannedDataDisks(config, node), ...scratchDisksOf({ vm, storage: '' })];
  const keys = [systemDiskSlot(vm), ...further.map(keyOf)];
  // On SCSI, only a scratch disk can be in the way, which has its own rule.
  const taken = keys.filter((key, index) => !key.startsWith('scsi') && keys.indexOf(key) < index);
  return taken.map(
    (key) =>
      new Problem(
        ['nodes', name],
        'a slot for each disk',
        `two disks on ${key}`,
        `${name} cannot have two disks on ${key}. Give one of them another interface.`,
      ),
  );
}

/** The storage checks count everything outside of the system disk as kept if a node has a data disk. */
function* scratchDisks(config: Part, name: string, node: NodeConfig, vm: VmArguments): Generator<Wrong> {
  const storages = config.proxmox.hosts.find((host) => host.name === node.host)?.storages;
  const usual = placeOf(config, node, 'storage');
  for (const [slot, disk] of Object.entries(vm.disks ?? {}))
    if ('datastoreId' in disk && !('size' in disk))
      yield [
        `disks.${slot}.datastoreId`,
        'a size with it, for a scratch disk',
        'none',
        'datastoreId is only for a scratch disk, and a scratch disk needs a size. Add size, or remove datastoreId.',
      ];
  for (const { slot, size, storage } of scratchDisksOf({ vm, storage: usual })) {
    const [at, { serial } = {}] = [`disks.${keyOf({ slot })}`, vm.disks?.[keyOf({ slot })]];
    if (serial !== undefined)
      yield [`${at}.serial`, 'none', serial, 'A scratch disk cannot have its own serial number. Remove serial.'];
    if (plannedDataDisks(config, node).length > 0)
      yield [
        `${at}.size`,
        `0 for ${name}, because data on a scratch disk would count as kept on a node with a data disk`,
        size,
        `${name} cannot have both a scratch disk and a data disk, because data on the scratch disk would ` +
          `count as kept and then be deleted. Make it a further data disk, with ${furtherDataDisk(config, name, node, size).setting}, ` +
          `and set this size to 0 for ${name}.`,
      ];
    if (storage !== usual && storages?.includes(storage) === false)
      yield [`${at}.datastoreId`, `one of the storages of ${node.host} (${storages.join(', ')})`, storage];
  }
}

/** The provider checks this only after it has cloned the VM. */
function* shares({ virtiofs = [] }: VmArguments): Generator<Wrong> {
  const sentence = 'exposeAcl works only together with exposeXattr. Set exposeXattr to true.';
  for (const [index, { exposeAcl, exposeXattr }] of virtiofs.entries())
    if (exposeAcl === true && exposeXattr !== true)
      yield [`virtiofs.${index}`, 'exposeXattr: true with exposeAcl', 'false', sentence];
}

function* models({ networkDevices = {} }: VmArguments, nics: NicPlan[]): Generator<Wrong> {
  for (const [index, { mtu }] of nics.entries()) {
    const { model = 'virtio' } = networkDevices[`net${index}`] ?? {};
    const sentence = `This NIC has an MTU, which Proxmox cannot set on the model ${model}. Use virtio.`;
    if (mtu !== undefined && model !== 'virtio')
      yield [`networkDevices.net${index}.model`, 'virtio, because the NIC has an MTU', model, sentence];
  }
}
