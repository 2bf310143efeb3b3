import { isDeepStrictEqual } from 'node:util';
import { parseAllDocuments } from 'yaml';

/* Compares a machine before and after its replacement. It shares no code with the plan, which it judges. */

export interface Machine {
  /** As Proxmox stores it. */
  vm: Record<string, string>;
  /** The output of `talosctl get machineconfig v1alpha1 -o json`. */
  configuration: string;
}

export interface PlanOutput {
  differences: { node: string; setting: string }[];
  blockers: { node?: string; object: string; remedy: string }[];
}

/** Defaults of Proxmox, which one VM spells out and the other one does not. */
const DEFAULTS =
  `acpi=1 aio=io_uring backup=1 balloon=0 bios=seabios cache=none discard=ignore enabled=0 firewall=0 format=raw
  fstrim_cloned_disks=0 iothread=0 keyboard=en-us machine=pc memory=16 numa=0 onboot=0 pre-enrolled-keys=0 protection=0 replicate=1
  sockets=1 ssd=0 tablet=1 template=0 type=virtio vga=std x-vga=0 base64=1`.split(/\s+/);

function vmSettings({ vm }: Machine): [string, unknown][] {
  const options = Object.entries(vm).filter(
    ([key, value]) => !/^(meta|vmgenid|digest)$/.test(key) && !value.includes('cdrom'),
  );
  return options.flatMap(([key, value]) => {
    const option = key.replace(/^(scsi|virtio)0$/, 'system');
    if (key === 'description') {
      const ownersNotes = value.replace(/^Talos v.*/, '').trim();
      return ownersNotes === '' ? [] : [[key, ownersNotes]];
    }
    if (key === 'tags') return value.split(';').map((tag): [string, unknown] => [`tags.${tag}`, true]);
    const text = value.replace(/:vm-\d+-disk-\d+|;ide\d|cputype=|enabled=(?=1)|file=/g, '');
    return (key === 'vga' ? text.replace('type=', '') : text)
      .split(',')
      .filter((part) => !DEFAULTS.includes(part.includes('=') ? part : `${key}=${part}`))
      .map((part): [string, unknown] => [part.includes('=') ? `${option}.${part.split('=')[0]}` : option, part]);
  });
}

function leaves(value: unknown, path: string[], macs: string[]): [string, unknown][] {
  if (Array.isArray(value) && path.at(-1) === 'interfaces')
    return value.flatMap(({ interface: name, deviceSelector, ...rest }: Record<string, unknown>, index) => {
      const selector = JSON.stringify(name ?? deviceSelector);
      const mac = macs.find((one, slot) => selector.includes(one) || name === `eth${slot}`) ?? macs[index];
      return leaves({ ...rest, selector: [name ?? deviceSelector] }, [...path, mac ?? ''], macs);
    });
  if (Array.isArray(value)) return value.length > 0 ? [[path.join('.'), value]] : [];
  if (typeof value !== 'object') return [[path.join('.'), value]];
  return Object.entries(value ?? {}).flatMap(([key, inner]) => leaves(inner, [...path, key], macs));
}

/** The plan names a setting by its place in the main document, also if the machine has it in a document of Talos 1.14. */
const IN_MAIN_DOCUMENT = {
  'SysctlConfig.params': 'machine.sysctls',
  'UnattendedInstallConfig.installer.image': 'machine.install.image',
  'KubeletConfig.image': 'machine.kubelet.image',
  'KubeAPIServerConfig.image': 'cluster.apiServer.image',
  'KubeControllerManagerConfig.image': 'cluster.controllerManager.image',
  'KubeSchedulerConfig.image': 'cluster.scheduler.image',
  'KubeProxyConfig.image': 'cluster.proxy.image',
};

function settingsIn(document: { kind?: string }, macs: string[]): [string, unknown][] {
  const moved = Object.entries(IN_MAIN_DOCUMENT).find(([place]) => place.startsWith(`${document.kind}.`));
  const all = leaves(document, document.kind ? [document.kind] : [], macs);
  if (!moved) return all;
  return all
    .filter(([key]) => !/^\w+\.(apiVersion|kind)$/.test(key))
    .map(([key, value]) => [key.replace(...moved), value]);
}

function settingsOf(machine: Machine): Map<string, unknown> {
  const macs = [0, 1, 2].flatMap(
    (slot) => /(\w\w:){5}\w\w/.exec(machine.vm[`net${slot}`] ?? '')?.[0].toLowerCase() ?? [],
  );
  const { spec } = JSON.parse(machine.configuration) as { spec: string };
  const documents = parseAllDocuments(spec).map((one) => one.toJS() as { kind?: string });
  return new Map<string, unknown>([
    // The default of Talos, which one configuration spells out and the other one does not.
    ['cluster.network.cni.name', 'flannel'],
    ...vmSettings(machine),
    ...documents.flatMap((one) => settingsIn(one, macs)),
  ]);
}

/** Settings that changed although the plan did not name them, and those that it named in vain. */
export function surprises(node: string, before: Machine, after: Machine, { differences }: PlanOutput): string[] {
  const [was, is] = [settingsOf(before), settingsOf(after)];
  const changed = [...new Set([...was.keys(), ...is.keys()])].filter(
    (key) => !isDeepStrictEqual(was.get(key), is.get(key)),
  );
  const named = differences.filter((one) => one.node === node).map(({ setting }) => setting);
  const covers = (name: string, key: string): boolean => `${key}.`.startsWith(`${name}.`);
  return [
    ...changed.filter((key) => !named.some((name) => covers(name, key))).map((key) => `${node}: ${key} changed`),
    ...named.filter((name) => !changed.some((key) => covers(name, key))).map((name) => `${node}: ${name} stayed`),
  ];
}
