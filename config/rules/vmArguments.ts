import { cpuTypeProblem } from '@prox-ops/operations/vmOptions/cpuTypes';
import { dataDisksOf, hardwareOf, placeOf } from '../nodes/placement';
import { planNics, type NicPlan } from '../plan';
import { Problem } from '../problem';
import type { Hardware, NodeConfig, StackConfig } from '../schema';
import { scratchDisksOf } from '../nodes/scratchDisks';
import type { VmArguments } from '../shapes/vm';
import { systemDiskSlot, templateDiskSlot, vmArgumentsOf } from '../nodes/vmArguments';
import { nodesOf, rule, type Rule } from './rule';

/** @param path below `vm`, with dots. */
type Wrong = [path: string, expected: string, found: string | number, sentence?: string];
type Part = Pick<StackConfig, 'cluster' | 'proxmox' | 'networks' | 'roles' | 'nodes'>;

const LAST_SLOT = 30;

/** Proxmox accepts most wrong combinations, and then does not start the VM. The old one is deleted by then. */
export const VM_ARGUMENT_RULES: Rule[] = [
  rule(['cluster', 'proxmox', 'networks', 'roles', 'nodes'], (config) => {
    const problems = nodesOf(config).flatMap(([name, node]) => {
      const [vm, nics] = [vmArgumentsOf(config, node), planNics(config, name, node)];
      return [
        ...absentDevices(config, node, nics),
        ...sharedTemplate(config, node, vm),
        ...machine(vm, node),
        ...memory(vm, hardwareOf(config, node)),
        ...disks(vm),
        ...scratchDisks(config, name, node, vm),
        ...shares(vm),
        ...models(vm, nics),
      ].map(
        ([path, expected, found, sentence]) =>
          new Problem(origin(config, name, node, path), expected, String(found), sentence),
      );
    });
    // Several nodes have the arguments of their role.
    return [...new Map(problems.map((problem) => [`${problem.path} ${problem.message}`, problem])).values()];
  }),
];

/** Where the stack file sets the argument. */
function origin(config: Part, name: string, { role }: NodeConfig, path: string): string[] {
  const keys = ['vm', ...path.split('.')];
  const places = [['nodes', name], ['roles', role], ['proxmox']].map((place) => [...place, ...keys]);
  const valueAt = (at: string[]): unknown =>
    at.reduce<unknown>((inner, key) => (inner as Record<string, unknown> | undefined)?.[key], config);
  return places.find((at) => valueAt(at) !== undefined) ?? ['nodes', name, ...keys];
}

/** Arguments for several nodes may name a device that only some of them have. */
function absentDevices(config: Part, node: NodeConfig, nics: NicPlan[]): Wrong[] {
  const numbered = (kind: string, devices: unknown[]): string[] => devices.map((_, index) => `${kind}${index}`);
  // A size of 0 takes the scratch disk of the role away.
  const sized = Object.entries(vmArgumentsOf(config, node).disks ?? {}).flatMap(([slot, disk]) =>
    'size' in disk ? slot : [],
  );
  const present = [
    ['disks', ['system', ...dataDisksOf(config, node).map(({ slot }) => `scsi${slot}`), ...sized]],
    ['networkDevices', numbered('net', nics)],
    ['hostpcis', numbered('hostpci', node.pci)],
    ['usbs', numbered('usb', node.usb)],
  ] as const;
  return present.flatMap(([kind, slots]) =>
    Object.keys(node.vm?.[kind] ?? {})
      .filter((slot) => !slots.includes(slot) && (kind !== 'disks' || isDisk(slot)))
      .map((slot): Wrong => [`${kind}.${slot}`, `a device of the node (${slots.join(', ') || 'it has none'})`, slot]),
  );
}

function isDisk(slot: string): boolean {
  return /^(system|scsi[1-9]\d?)$/.test(slot);
}

function sharedTemplate(config: Part, node: NodeConfig, vm: VmArguments): Wrong[] {
  const [own, shared] = [systemDiskSlot(vm), templateDiskSlot(config, node)];
  const expected = `${shared} or another variant, because the ${node.variant} nodes on ${node.host} share a template`;
  return own === shared
    ? []
    : [
        [
          'disks.system.interface',
          expected,
          own,
          `The system disk cannot be ${own}, because the ${node.variant} nodes on ${node.host} share a ` +
            `template whose disk is ${shared}. Use ${shared}, or another variant.`,
        ],
      ];
}

function machine({ machine: type = 'q35', cpu, hostpcis }: VmArguments, { pci }: NodeConfig): Wrong[] {
  const wrong: Wrong[] = [];
  const problem = cpuTypeProblem(cpu?.type ?? '');
  if (problem) wrong.push(['cpu.type', problem.expected, problem.found]);
  const isExpress = pci.some((_, index) => hostpcis?.[`hostpci${index}`]?.pcie !== false);
  if (isExpress && !type.includes('q35'))
    wrong.push([
      'machine',
      'q35 on a node with PCI Express devices',
      type,
      `The VM would not start, because the machine type ${type} has no PCI Express for its devices. Use q35.`,
    ]);
  return wrong;
}

function memory(vm: VmArguments, { memory: total, cores, sockets }: Hardware): Wrong[] {
  const wrong: Wrong[] = [];
  const [floating, numas] = [vm.memory?.floating ?? 0, vm.numas ?? []];
  if (floating > total) wrong.push(['memory.floating', `at most the ${total} MiB of the node`, floating]);
  if (numas.length === 0) return wrong;
  if (vm.cpu?.numa !== true)
    wrong.push([
      'numas',
      'cpu.numa: true with them',
      'false',
      'numas works only with NUMA turned on. Set cpu.numa to true.',
    ]);
  const sum = numas.reduce((all, one) => all + one.memory, 0);
  if (sum !== total)
    wrong.push([
      'numas',
      `the ${total} MiB of the node in all`,
      `${sum} MiB`,
      `The VM would not start, because its NUMA nodes have ${sum} MiB in all and the node has ${total} ` +
        'MiB. Make the two equal.',
    ]);
  const highest = Math.max(...numas.flatMap(({ cpus }) => cpus.split(/[;-]/).map(Number)));
  if (highest >= cores * sockets) wrong.push(['numas', `cpus from 0 to ${cores * sockets - 1}`, highest]);
  const devices = numas.map(({ device }) => device);
  if (devices.some((device, index) => device !== `numa${index}`))
    wrong.push(['numas', 'devices that count from numa0', devices.join(', ')]);
  return wrong;
}

function disks(vm: VmArguments): Wrong[] {
  const wrong: Wrong[] = [];
  for (const [slot, { aio, cache = 'none' }] of Object.entries(vm.disks ?? {})) {
    if (!isDisk(slot)) wrong.push([`disks.${slot}`, 'system, or the slot of a data disk like scsi1', slot]);
    if (aio === 'native' && cache.startsWith('write'))
      wrong.push([
        `disks.${slot}.cache`,
        'none or directsync, because aio is native',
        cache,
        `The VM would not start, because aio: native does not work with the cache mode ${cache}. ` +
          'Use none or directsync.',
      ]);
  }
  // The provider does not send it, and would report a difference each time.
  if (systemDiskSlot(vm) === 'virtio0' && vm.disks?.system?.ssd === true)
    wrong.push([
      'disks.system.ssd',
      'false on virtio0',
      'true',
      'A disk on virtio0 cannot be marked as an SSD. Remove ssd.',
    ]);
  return wrong;
}

/** The storage checks count everything outside of the system disk as kept if a node has a data disk. */
function scratchDisks(config: Part, name: string, node: NodeConfig, vm: VmArguments): Wrong[] {
  const storages = config.proxmox.hosts.find((host) => host.name === node.host)?.storages;
  const usual = placeOf(config, node, 'storage');
  const wrong = Object.entries(vm.disks ?? {}).flatMap(([slot, disk]): Wrong[] =>
    'datastoreId' in disk && !('size' in disk)
      ? [
          [
            `disks.${slot}.datastoreId`,
            'a size with it, for a scratch disk',
            'none',
            'datastoreId is only for a scratch disk, and a scratch disk needs a size. ' +
              'Add size, or remove datastoreId.',
          ],
        ]
      : [],
  );
  for (const { slot, size, storage } of scratchDisksOf({ vm, storage: usual })) {
    const at = `disks.scsi${slot}`;
    if (slot > LAST_SLOT) wrong.push([at, `a slot up to scsi${LAST_SLOT}`, `scsi${slot}`]);
    if (dataDisksOf(config, node).length > 0)
      wrong.push([
        `${at}.size`,
        `0 for ${name}, because data on a scratch disk would count as kept on a node with a data disk`,
        size,
        `${name} cannot have both a scratch disk and a data disk, because data on the scratch disk would ` +
          `count as kept and then be deleted. Set this size to 0 for ${name}.`,
      ]);
    if (storage !== usual && storages?.includes(storage) === false)
      wrong.push([`${at}.datastoreId`, `one of the storages of ${node.host} (${storages.join(', ')})`, storage]);
  }
  return wrong;
}

/** The provider checks this only after it has cloned the VM. */
function shares({ virtiofs = [] }: VmArguments): Wrong[] {
  return virtiofs.flatMap(({ exposeAcl, exposeXattr }, index): Wrong[] =>
    exposeAcl === true && exposeXattr !== true
      ? [
          [
            `virtiofs.${index}`,
            'exposeXattr: true with exposeAcl',
            'false',
            'exposeAcl works only together with exposeXattr. Set exposeXattr to true.',
          ],
        ]
      : [],
  );
}

function models({ networkDevices = {} }: VmArguments, nics: NicPlan[]): Wrong[] {
  return nics.flatMap(({ mtu }, index): Wrong[] => {
    const { model = 'virtio' } = networkDevices[`net${index}`] ?? {};
    if (mtu === undefined || model === 'virtio') return [];
    return [
      [
        `networkDevices.net${index}.model`,
        'virtio, because the NIC has an MTU',
        model,
        `This NIC has an MTU, which Proxmox cannot set on the model ${model}. Use virtio.`,
      ],
    ];
  });
}
