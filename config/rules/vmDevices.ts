import { SPEED_LIMITS } from '@prox-ops/operations/vmOptions/optionTable';
import { sumBy } from 'es-toolkit/math/sumBy';
import type { VmArguments } from '../shapes/vm';

/** @param path below `vm`, with dots. */
export type WrongArgument = [path: string, expected: string, found: string | number, sentence?: string];

/** The arguments of a VM that Proxmox or QEMU refuses together, on every host and for every node. */
export function* refusedCombinations(vm: VmArguments): Generator<WrongArgument> {
  for (const rule of [consoleDevices, speedLimits, machineRevision, numaRanges, smbiosLength]) yield* rule(vm);
}

function* consoleDevices({ vga = {}, audioDevice }: VmArguments): Generator<WrongArgument> {
  const { type = 'serial0', clipboard, memory = 16 } = vga;
  if (clipboard !== undefined && ['serial0', 'none'].includes(type))
    yield [
      'vga.clipboard',
      'a console with a screen',
      type,
      `Proxmox would refuse the VM, because the console ${type} has no clipboard. Set vga.type to std, or remove clipboard.`,
    ];
  if (audioDevice !== undefined && !['qxl', 'virtio'].includes(type))
    yield [
      'audioDevice',
      'the console qxl or virtio with it',
      type,
      `The VM would not start, because a sound card needs SPICE, which the console ${type} lacks. Set vga.type to qxl or virtio.`,
    ];
  if (type === 'cirrus' && ![4, 8, 16].includes(memory))
    yield ['vga.memory', '4, 8 or 16 for the console cirrus', memory];
}

type SpeedLimit = keyof typeof SPEED_LIMITS;

function* speedLimits({ disks = {} }: VmArguments): Generator<WrongArgument> {
  const bursts = (Object.keys(SPEED_LIMITS) as SpeedLimit[]).filter((key) => key.endsWith('_max'));
  for (const [slot, disk] of Object.entries(disks))
    for (const key of bursts) {
      const usual = key.replace(/_max$/, '') as SpeedLimit;
      const [burst, limit] = [disk[key], disk[usual]];
      if (burst === undefined || (limit !== undefined && limit <= burst)) continue;
      yield [
        `disks.${slot}.${key}`,
        `${usual} with it, of at most ${burst}`,
        limit ?? 'none',
        `The VM would not start, because ${key} is a burst above the limit ${usual}, which is ${limit ?? 'not set'}. ` +
          `Set ${usual} to at most ${burst}, or remove ${key}.`,
      ];
    }
}

/** Proxmox still adds revisions from this version on. */
const OPEN_VERSION = 11;
const LAST_REVISIONS: Record<string, number> = { '9.2': 1, '10.0': 1 };

function* machineRevision({ machine = '' }: VmArguments): Generator<WrongArgument> {
  const [, version, revision] = /-([\d.]+)\+pve(\d+)$/.exec(machine) ?? [];
  if (version === undefined || Number(version) >= OPEN_VERSION) return;
  const last = LAST_REVISIONS[version] ?? 0;
  if (Number(revision) > last) yield ['machine', `at most +pve${last} after the version ${version}`, machine];
}

function* numaRanges({ numas = [] }: VmArguments): Generator<WrongArgument> {
  const rangesIn = (text: string): { first: number; last: number }[] =>
    text.split(';').map((range) => {
      const [first = 0, last = first] = range.split('-').map(Number);
      return { first, last };
    });
  for (const text of numas.flatMap(({ cpus, hostnodes }) => [cpus, hostnodes]))
    if (rangesIn(text).some(({ first, last }) => last < first))
      yield ['numas', 'ranges that begin with their lowest number', text];
  const cores = numas.flatMap(({ cpus, device }) => rangesIn(cpus).map((range) => ({ ...range, device })));
  const shared = cores.find((one) =>
    cores.some((other) => other.device !== one.device && other.first <= one.first && one.first <= other.last),
  );
  if (shared) yield ['numas', 'each core in one NUMA node', `core ${shared.first} in two`];
}

const SMBIOS_LENGTH = 512;

/** The provider sends the texts in Base64, in one option with the UUID. */
function* smbiosLength({ smbios = {} }: VmArguments): Generator<WrongArgument> {
  const texts = sumBy(
    Object.entries(smbios),
    ([key, text]) => `,${key}=${Buffer.from(text).toString('base64')}`.length,
  );
  const length = 'base64=1,uuid='.length + 36 + texts;
  if (length > SMBIOS_LENGTH)
    yield [
      'smbios',
      `at most ${SMBIOS_LENGTH} characters when encoded`,
      length,
      `Proxmox would refuse the VM, because these texts have ${length} characters when encoded, and it takes ${SMBIOS_LENGTH}. Shorten them.`,
    ];
}
