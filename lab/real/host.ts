import { existsSync, readFileSync } from 'node:fs';
import { release, totalmem } from 'node:os';
import { delimiter, join } from 'node:path';
import { EXIT, LabError } from '../daemon/errors.js';

/** What decides whether this host can run real machines. */
export interface Host {
  platform: string;
  kernel: string;
  uid: number | undefined;
  /** Bytes. */
  memory: number;
  cgroup: string | undefined;
  hasFile(path: string): boolean;
  hasProgram(name: string): boolean;
}

/** Programs, and where they come from. */
const PROGRAMS: Record<string, string> = {
  unshare: 'util-linux',
  nsenter: 'util-linux',
  setpriv: 'util-linux',
  pivot_root: 'util-linux',
  ip: 'iproute2',
  gcc: 'gcc and libc6-dev',
  'apt-get': 'Debian',
  micromamba: 'https://mamba.readthedocs.io',
  go: 'https://go.dev/dl',
};
const MEMORY_GIB = 12;

/** @throws LabError with everything that the host lacks. */
export function checkHost(host: Host = thisHost()): void {
  const memory = Math.round(host.memory / 2 ** 30);
  const needs: [met: boolean, text: string][] = [
    [host.platform === 'linux/x64', `Linux on x86-64, found ${host.platform}`],
    // From 6.6 on, a user namespace can have overlays on a tmpfs.
    [host.kernel.localeCompare('6.6', 'en', { numeric: true }) >= 0, `Linux 6.6 or later, found ${host.kernel}`],
    [host.uid === 0, `root, to give the nodes their own user ids, found user ${host.uid}`],
    [memory >= MEMORY_GIB, `${MEMORY_GIB} GiB of memory, found ${memory}`],
    [host.cgroup !== undefined, 'a mounted cgroup2 file system'],
    [host.hasFile('/proc/sys/net/bridge'), 'the kernel module br_netfilter (modprobe br_netfilter)'],
    ...Object.entries(PROGRAMS).map(([name, source]): [boolean, string] => [
      host.hasProgram(name),
      `${name} on PATH (${source})`,
    ]),
  ];
  const missing = needs.flatMap(([met, text]) => (met ? [] : [`  - ${text}`]));
  if (missing.length === 0) return;
  const next = 'Provide these, or leave out --machines real to use emulated machines.';
  throw new LabError(['real machines need what this host lacks:', ...missing, next].join('\n'), EXIT.usage);
}

/** The folder of this process' control group, in version 2 of the hierarchy. */
export function ownCgroup(): string | undefined {
  if (process.platform !== 'linux') return undefined;
  const mount = /^\S+ (\S+) cgroup2 /m.exec(readFileSync('/proc/self/mounts', 'utf8'))?.[1];
  const path = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
  return mount && path && join(mount, path);
}

function thisHost(): Host {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return {
    platform: `${process.platform}/${process.arch}`,
    kernel: release(),
    uid: process.getuid?.(),
    memory: totalmem(),
    cgroup: ownCgroup(),
    hasFile: existsSync,
    hasProgram: (name) => folders.some((folder) => existsSync(join(folder, name))),
  };
}
