import { existsSync } from 'node:fs';
import type { Boot } from './context.js';
import type { MachineConfiguration } from './configuration.js';

/** Sysctls of Talos' kernel that the lab's host may lack, or hide in a container. */
const ALWAYS =
  /^(net\.core\.(bpf_jit_\w+|[rw]mem_(max|default)|netdev_max_backlog)|net\.(bridge|netfilter)\.|dev\.i915\.|sunrpc\.|vm\.nr_hugepages$)/;
/** Milliseconds between restarts of a failed controller. */
const BACKOFF = { first: 500, factor: 1.5, longest: 60_000 };

/** Specs of the KernelParamStatus resources, by id. A sysctl that does not exist has none. */
export function kernelParamStatuses(configuration: MachineConfiguration | undefined): Record<string, object> {
  const written = Object.entries(configuration?.sysctls ?? {}).filter(([key]) => exists(key));
  return Object.fromEntries(
    written.map(([key, value]) => [`proc.sys.${key}`, { current: String(value), default: '0', unsupported: false }]),
  );
}

/** Logs the failures of Talos' controller for as long as the active configuration has sysctls that do not exist. */
export async function logMissingSysctls(boot: Boot, configuration: MachineConfiguration): Promise<void> {
  const missing = Object.keys(configuration.sysctls).filter((key) => !exists(key));
  if (missing.length === 0) return;
  const count = missing.length === 1 ? '1 error' : `${missing.length} errors`;
  const errors = missing.map((key) => `\t* open ${pathOf(key)}: no such file or directory\n`).join('');
  for (let pause = BACKOFF.first; boot.configuration === configuration; pause *= BACKOFF.factor) {
    const wait = Math.min(pause, BACKOFF.longest);
    boot.logs.controllerFailed('runtime.KernelParamSpecController', `${count} occurred:\n${errors}\n`, wait);
    await boot.fleet.world.clock.delay(wait, boot.signal);
  }
}

function exists(key: string): boolean {
  return ALWAYS.test(key) || existsSync(pathOf(key));
}

/** As in sysctl.d: if the first separator is a dot, dots and slashes change places. */
function pathOf(key: string): string {
  const swapped = key.replaceAll(/[./]/g, (separator) => (separator === '.' ? '/' : '.'));
  return `/proc/sys/${/^[^.]*\//.test(key) ? key : swapped}`;
}
