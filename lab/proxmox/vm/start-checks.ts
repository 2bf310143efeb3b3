import { refusal } from '../errors.js';
import { parseProperties, splitList } from '../property-string.js';
import type { Site } from '../site.js';
import { cloudInitKey, ownDrives } from './drives.js';
import type { Config, Vm } from './model.js';

/* What Proxmox accepts in a configuration, and what then makes the start fail. */

/** A start reads the snippets if it writes a cloud-init drive, and runs the hook script. Content types do not matter here. */
export function readSnippets({ volumes }: Site, { vmid, host, config }: Vm): void {
  const exists = (volid: string): boolean => {
    volumes.activate(volid.split(':')[0]!, host);
    return volumes.find(volid, host) !== undefined;
  };
  const snippets = cloudInitKey(config) === undefined ? {} : parseProperties(config.cicustom ?? '', 'user');
  for (const volid of Object.values(snippets)) if (!exists(volid)) throw refusal(`volume '${volid}' does not exist`);
  if (config.hookscript !== undefined && !exists(config.hookscript))
    throw refusal(`hookscript error for ${vmid} on pre-start: script '${config.hookscript}' does not exist`);
}

export function assertQemuStarts({ world }: Site, config: Config): void {
  const [, version] = /^(?:type=)?pc-(?:\w+-)?(\d+\.\d+)/.exec(config.machine ?? '') ?? [];
  if (Number(version) < 5 && world.inventory.release !== '8.4')
    throw refusal(`Unsupported machine version '${version}+pve0'. At least version 5.0 is required.`);
  if ([hasBadConsole, hasBadLimits, hasBadCpus].some((isRefused) => isRefused(config)))
    throw refusal('start failed: QEMU exited with code 1');
}

/** Only two kinds of console bring SPICE, which a sound card needs by default. */
function hasBadConsole({ vga = '', audio0 }: Config): boolean {
  const { type = 'std', memory = '16' } = parseProperties(vga, 'type');
  const needsSpice = audio0 !== undefined && parseProperties(audio0, 'device').driver !== 'none';
  return (needsSpice && !/^(qxl|virtio)/.test(type)) || (type === 'cirrus' && !['4', '8', '16'].includes(memory));
}

function hasBadLimits(config: Config): boolean {
  return ownDrives(config).some(({ drive }) =>
    Object.keys(drive).some((key) => {
      const [burst, limit] = [Number(drive[key]), Number(drive[key.replace(/_max$/, '')] ?? 0)];
      return key.endsWith('_max') && burst > 0 && (limit === 0 || burst < limit);
    }),
  );
}

/** Two flags of Hyper-V depend on others that only Windows gets. A core belongs to one NUMA node. */
function hasBadCpus(config: Config): boolean {
  if (/\+hv-(evmcs|tlbflush)/.test(config.cpu ?? '') && !config.ostype?.startsWith('w')) return true;
  const cores = Object.keys(config)
    .filter((key) => /^numa\d$/.test(key))
    .flatMap((key) => splitList(parseProperties(config[key]!, 'cpus').cpus ?? ''))
    .flatMap((range) => {
      const [first = 0, last = first] = range.split('-').map(Number);
      return Array.from({ length: last - first + 1 }, (_, index) => first + index);
    });
  return new Set(cores).size < cores.length;
}
