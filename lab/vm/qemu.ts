import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Duplex, Readable, Writable } from 'node:stream';
import { LabError } from '../daemon/errors.js';
import { command } from '../real/command.js';
import { BRIDGE } from '../real/sandbox.js';
import { debianProgram, LIBRARIES } from './debian.js';

export interface VmDisk {
  /** For example scsi0. */
  slot: string;
  file: string;
  serial?: string | undefined;
}

export interface VmDevices {
  uuid: string;
  /** MiB. */
  memory: number;
  /** It boots from the first one. */
  disks: VmDisk[];
  macs: string[];
  /** Without it, the CD-ROM drive is empty. */
  cloudInit?: string;
  /** File for its serial console. */
  console: string;
}

interface Message {
  id?: string;
  error?: { desc: string };
  event?: string;
  data?: { reason?: string };
}

/** With `-icount`, the guest's clock follows its work. Otherwise, on a busy host, its timers use up its one CPU. */
const EMULATION = [
  '-accel',
  'tcg',
  '-icount',
  'shift=0',
  '-cpu',
  'qemu64,+aes,+pclmulqdq,+popcnt,+pni,+sse4.1,+sse4.2,+ssse3,+rdrand',
];

/** A VM with the devices that Proxmox gives it: q35, SeaBIOS, virtio-scsi-single and virtio NICs. */
export class Qemu {
  /** Why the VM was reset or switched off, in order. For example guest-reset or guest-shutdown. */
  readonly powerEvents: string[] = [];
  private readonly answers = new EventEmitter();
  private readonly ended: Promise<unknown>;
  private requests = 0;

  private constructor(
    private readonly child: ChildProcessByStdio<Writable, Readable, null>,
    private readonly taps: string[],
  ) {
    this.ended = once(child, 'close');
    // `ask` reports that QEMU has ended.
    child.stdin.on('error', () => undefined);
    createInterface(child.stdout).on('line', (line) => {
      const message = JSON.parse(line) as Message;
      if (message.id !== undefined) this.answers.emit(message.id, message);
      if (message.data?.reason && ['RESET', 'SHUTDOWN'].includes(message.event ?? ''))
        this.powerEvents.push(message.data.reason);
    });
  }

  /** The VM ends with this process. */
  static async start(debian: string, devices: VmDevices): Promise<Qemu> {
    const taps = devices.macs.map((_, index) => `tap${index}`);
    for (const tap of taps) {
      await command('ip', ['tuntap', 'add', tap, 'mode', 'tap']);
      await command('ip', ['link', 'set', tap, 'master', BRIDGE, 'up']);
    }
    const firmware = ['qemu', 'seabios'].flatMap((name) => ['-L', join(debian, 'usr/share', name)]);
    const [program, args] = debianProgram(debian, 'qemu-system-x86_64', ...firmware, ...EMULATION, ...options(devices));
    const child = spawn('setpriv', ['--pdeathsig=KILL', program, ...args], {
      env: { ...process.env, QEMU_MODULE_DIR: join(debian, LIBRARIES, 'qemu') },
      stdio: ['pipe', 'pipe', 'inherit', 'pipe'],
    }) as ChildProcessByStdio<Writable, Readable, null>;
    const serial = child.stdio[3] as Duplex;
    serial.pipe(createWriteStream(devices.console, { flags: 'a' }));
    skipBootMenu(serial);
    const qemu = new Qemu(child, taps);
    await qemu.ask('qmp_capabilities');
    return qemu;
  }

  get isOff(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  async growDisk(slot: string, bytes: number): Promise<void> {
    await this.ask('block_resize', { device: `drive-${slot}`, size: bytes });
  }

  /** Also removes the VM's links from the bridge. */
  async cutPower(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.ended;
    for (const tap of this.taps.splice(0)) await command('ip', ['link', 'delete', tap]);
  }

  private async ask(execute: string, args: object = {}): Promise<void> {
    const id = `request-${this.requests++}`;
    const answer = once(this.answers, id) as Promise<[Message]>;
    this.child.stdin.write(`${JSON.stringify({ execute, arguments: args, id })}\n`);
    const ended = this.ended.then((): [Message] => [{ error: { desc: 'it has ended' } }]);
    const [{ error }] = await Promise.race([answer, ended]);
    if (error) throw new LabError(`QEMU did not run ${execute}: ${error.desc}`);
  }
}

/** Presses Enter for GRUB's default entry. It counts down in a busy loop, and 3 s of that take an emulated CPU minutes. */
function skipBootMenu(serial: Duplex): void {
  let seen = '';
  serial.on('error', () => undefined);
  serial.on('data', (chunk: Buffer) => {
    seen = seen.slice(-100) + chunk.toString();
    if (!seen.includes('executed automatically in')) return;
    seen = '';
    serial.write('\r');
  });
}

function options({ uuid, memory, disks, macs, cloudInit }: VmDevices): string[] {
  return [
    ...[
      '-machine',
      'q35,graphics=off',
      '-m',
      `${memory}`,
      '-smbios',
      `type=1,uuid=${uuid}`,
      '-nodefaults',
      '-display',
      'none',
    ],
    ...['-qmp', 'stdio', '-chardev', 'socket,id=console,fd=3', '-serial', 'chardev:console'],
    ...[
      '-drive',
      `${cloudInit === undefined ? '' : `file=${cloudInit},`}if=none,id=drive-ide2,media=cdrom`,
      '-device',
      'ide-cd,bus=ide.1,drive=drive-ide2',
    ],
    ...disks.flatMap(({ slot, file, serial }, index) => [
      ...['-device', `virtio-scsi-pci,id=virtio${slot}`],
      ...['-drive', `file=${file},if=none,id=drive-${slot},format=raw,discard=on,detect-zeroes=unmap,cache=unsafe`],
      '-device',
      [
        `scsi-hd,bus=virtio${slot}.0,lun=${slot.slice('scsi'.length)},drive=drive-${slot},device_id=drive-${slot}`,
        ...(serial === undefined ? [] : [`serial=${serial}`]),
        ...(index === 0 ? ['bootindex=100'] : []),
      ].join(','),
    ]),
    // Proxmox puts the NICs into the slots from 18 on of this bridge, which decides their names.
    ...['-device', 'i82801b11-bridge,id=pcidmi,bus=pcie.0,addr=0x1e'],
    ...['-device', 'pci-bridge,id=pci.0,bus=pcidmi,addr=0x1,chassis_nr=1'],
    ...macs.flatMap((mac, index) => [
      ...['-netdev', `tap,id=net${index},ifname=tap${index},script=no,downscript=no`],
      ...[
        '-device',
        `virtio-net-pci,netdev=net${index},mac=${mac},bus=pci.0,addr=0x${(18 + index).toString(16)},romfile=`,
      ],
    ]),
  ];
}
