import type { StackEdit } from '@prox-ops/operations/runtime/findings/finding';
import { parse, parseDocument } from 'yaml';
import type { Random } from '../random';

interface Node {
  role: 'controlplane' | 'worker';
  vmId: number;
  host: string;
  address: string;
  release?: 'a' | 'b';
  hardware?: { memory?: number; cores?: number; disk?: number; dataDisk?: number };
  [key: string]: unknown;
}

type Release = { talos: string; kubernetes: string };

/** A stack file as its owner reads it. */
export class StackView {
  private readonly config: Record<string, unknown>;

  constructor(readonly text: string) {
    this.config = (parse(text) as { config: Record<string, unknown> }).config;
  }

  at<T>(key: string): T | undefined {
    return `prox-ops:${key}`.split('.').reduce<unknown>((value, part) => (value as never)?.[part], this.config) as T;
  }

  get nodes(): Record<string, Node> {
    return this.at('nodes')!;
  }

  get hosts(): string[] {
    return this.at<{ name: string }[]>('proxmox.hosts')!.map(({ name }) => name);
  }

  names(role?: Node['role']): string[] {
    return Object.keys(this.nodes).filter((name) => this.nodes[name]!.role === (role ?? this.nodes[name]!.role));
  }

  /** Of a node, or the active one. */
  release(node?: string): Release {
    return this.at(`releases.${this.nodes[node ?? '']?.release ?? this.at<string>('releases.active')}`)!;
  }

  size(node: string, key: keyof NonNullable<Node['hardware']>): number {
    const { hardware, role } = this.nodes[node]!;
    return hardware?.[key] ?? this.at<number>(`roles.${role}.${key}`) ?? 0;
  }

  /** A machine that no node has had in this history. */
  unused(random: Random): Pick<Node, 'vmId' | 'address'> & { number: number; mac?: string } {
    const { vmId, address } = Object.values(this.nodes)[0]!;
    for (;;) {
      const number = 30 + random.below(60);
      const found = {
        number,
        vmId: vmId - (vmId % 100) + number,
        address: address.replace(/\d+$/, String(100 + number)),
        // The owner reserves the address for it.
        ...(this.at('cluster.dhcp') === true && { mac: `BC:24:11:5A:01:${number}` }),
      };
      if (Object.values(this.nodes).every((one) => one.vmId !== found.vmId && one.address !== found.address))
        return found;
    }
  }
}

export function edited(text: string, edits: StackEdit[]): string {
  const document = parseDocument(text);
  for (const { key, value, appends } of edits) {
    const path = ['config', ...`prox-ops:${key}`.split('.')];
    const before = appends ? (new StackView(String(document)).at<unknown[]>(key) ?? []) : undefined;
    if (value !== undefined) document.setIn(path, document.createNode(before ? [...before, ...(value as [])] : value));
    else if (document.hasIn(path)) document.deleteIn(path);
  }
  return document.toString({ lineWidth: 0 });
}

export interface EditKind {
  /** Its row in docs/config-changes.md: the key and the change. */
  row: [string, string];
  /** Only the real program knows it. */
  onlyLab?: true;
  /** Only the histories about belongings make it. */
  isRare?: true;
  /** The edits of the stack file, or the arguments of `prox-ops release`. Empty: it does not fit this cluster. */
  draw(stack: StackView, random: Random): StackEdit[] | { release: string[] };
}

const set = (key: string, value: unknown): StackEdit[] => [{ key, value }];
const toggle = (stack: StackView, key: string, value: unknown): StackEdit[] =>
  set(key, JSON.stringify(stack.at(key)) === JSON.stringify(value) ? undefined : value);

/** Changes a key of a random node, or takes that change back. */
const ofNode =
  (key: string, value: unknown): EditKind['draw'] =>
  (stack, random) =>
    toggle(stack, `nodes.${random.pick(stack.names())}.${key}`, value);

function resized(key: 'memory' | 'cores' | 'disk', steps: number[]): EditKind['draw'] {
  return (stack, random) => {
    const node = random.pick(stack.names());
    const least = stack.at<number>(`roles.${stack.nodes[node]!.role}.${key}`)!;
    return set(`nodes.${node}.hardware.${key}`, Math.max(least, stack.size(node, key) + random.pick(steps)));
  };
}

export function otherPatch(version: string, random: Random): string {
  const patch = Number(version.split('.')[2]);
  return version.replace(/\d+$/, String(random.pick([1, 2, 3, 4, 5, 6, 7, 8].filter((one) => one !== patch))));
}

function nextMinor(version: string, last: string): string | undefined {
  return version.startsWith(last) ? undefined : `v1.${Number(version.split('.')[1]) + 1}.1`;
}

function release(stack: StackView, changed: { talos?: string | undefined; kubernetes?: string | undefined }) {
  const { talos, kubernetes } = { ...stack.release(), ...changed };
  return talos === undefined || kubernetes === undefined ? [] : { release: [talos, '--kubernetes', kubernetes] };
}

function added(stack: StackView, random: Random, role: Node['role']): StackEdit[] {
  const { number, ...machine } = stack.unused(random);
  // With the lowest VM id, a control plane becomes the first one.
  const name = `${stack.names(role)[0]!.replace(/\d+$/, '')}${number}`;
  return name in stack.nodes ? [] : set(`nodes.${name}`, { role, ...machine, host: random.pick(stack.hosts) });
}

export const EDITS = {
  'Talos patch': {
    row: ['releases.a.talos', 'a patch release of Talos'],
    draw: (stack, random) => release(stack, { talos: otherPatch(stack.release().talos, random) }),
  },
  'Talos minor': {
    row: ['releases', 'a minor release of Talos (`prox-ops release`)'],
    draw: (stack) => release(stack, { talos: nextMinor(stack.release().talos, 'v1.14') }),
  },
  'Kubernetes patch': {
    row: ['releases.a.kubernetes', 'a patch release of Kubernetes'],
    draw: (stack, random) => release(stack, { kubernetes: otherPatch(stack.release().kubernetes, random) }),
  },
  'Kubernetes minor': {
    row: ['releases', 'a minor release of Kubernetes'],
    draw: (stack) => release(stack, { kubernetes: nextMinor(stack.release().kubernetes, 'v1.35') }),
  },
  // As a pull request does it, which cannot see what the nodes run.
  'merged release': {
    row: ['releases.b', 'a release in the other slot, not active'],
    draw: (stack, random) => {
      const slot = stack.at('releases.active') === 'a' ? 'b' : 'a';
      const { talos, kubernetes } = stack.release();
      const pins = stack.names().flatMap((name) => set(`nodes.${name}.release`, undefined));
      const activate = random.chance(0.8) ? set('releases.active', slot) : [];
      return [...set(`releases.${slot}`, { talos: otherPatch(talos, random), kubernetes }), ...pins, ...activate];
    },
  },
  'other slot': {
    row: ['nodes.<name>.release', 'the other slot for one node'],
    draw: (stack, random) => {
      const slot = stack.at('releases.active') === 'a' ? 'b' : 'a';
      return stack.at(`releases.${slot}`)
        ? toggle(stack, `nodes.${random.pick(stack.names('worker'))}.release`, slot)
        : [];
    },
  },
  extension: {
    row: ['talos.extensions', 'a system extension'],
    draw: (stack, random) => {
      const [all, one] = [
        stack.at<string[]>('talos.extensions.standard')!,
        random.pick(['iscsi-tools', 'util-linux-tools']),
      ];
      const name = `siderolabs/${one}`;
      return set('talos.extensions.standard', all.includes(name) ? all.filter((it) => it !== name) : [...all, name]);
    },
  },
  memory: { row: ['nodes.<name>.hardware.memory', 'more memory'], draw: resized('memory', [1024, 2048, -1024]) },
  cores: { row: ['nodes.<name>.hardware.cores', 'more cores'], draw: resized('cores', [1, 2, -1]) },
  tag: { row: ['nodes.<name>.tags', 'a tag added'], draw: ofNode('tags', ['rack-2']) },
  label: { row: ['nodes.<name>.labels', 'a node label'], draw: ofNode('labels', { rack: 'two' }) },
  'kubelet argument': {
    row: ['talos.kubelet.extraArgs', 'a kubelet argument'],
    draw: (stack) => toggle(stack, 'talos.kubelet', { extraArgs: { 'max-pods': '200' } }),
  },
  sysctl: {
    row: ['talos.patches.cluster', 'a patch that needs no reboot (`machine.sysctls`)'],
    draw: (stack) =>
      toggle(stack, 'talos.patches.cluster', [{ machine: { sysctls: { 'vm.max_map_count': '262144' } } }]),
  },
  'boot patch': {
    row: ['nodes.<name>.patches', 'the same for one node'],
    draw: ofNode('patches', [{ machine: { env: { TZ: 'UTC' } } }]),
  },
  host: {
    row: ['nodes.<name>.host', 'another Proxmox host'],
    draw: (stack, random) => set(`nodes.${random.pick(stack.names('worker'))}.host`, random.pick(stack.hosts)),
  },
  address: {
    row: ['nodes.<name>.address', 'another address'],
    draw: (stack, random) => set(`nodes.${random.pick(stack.names('worker'))}.address`, stack.unused(random).address),
  },
  'worker added': {
    row: ['nodes', 'a node added'],
    draw: (stack, random) =>
      stack.names('worker').length < (stack.names().length > 5 ? 5 : 2) ? added(stack, random, 'worker') : [],
  },
  'worker removed': {
    row: ['nodes', 'a node removed'],
    draw: (stack, random) =>
      stack.names('worker').length > (stack.names().length > 5 ? 3 : 1)
        ? set(`nodes.${random.pick(stack.names('worker'))}`, undefined)
        : [],
  },
  'control plane exchanged': {
    row: ['nodes', 'a node removed'],
    draw: (stack, random) => {
      const [old, next] = [random.pick(stack.names('controlplane')), added(stack, random, 'controlplane')];
      if (stack.names('controlplane').length < 3 || next.length === 0) return [];
      return [...next, ...set(`${next[0]!.key}.host`, stack.nodes[old]!.host), ...set(`nodes.${old}`, undefined)];
    },
  },
  'data disk removed': {
    row: ['nodes.<name>.hardware.dataDisk', 'a data disk removed'],
    isRare: true,
    draw: (stack, random) => set(`nodes.${random.pick(stack.names('worker'))}.hardware.dataDisk`, 0),
  },
  'add-on': {
    row: ['addons.driverAccess', 'switched off'],
    draw: (stack) => toggle(stack, 'addons.driverAccess', false),
  },
  timeout: { row: ['rollout', 'timeouts, attempts'], draw: (stack) => toggle(stack, 'rollout.drainTimeout', 400) },
  'system disk': {
    row: ['nodes.<name>.hardware.disk', 'a larger system disk'],
    onlyLab: true,
    draw: resized('disk', [5, 5, -5]),
  },
  'data disk': {
    row: ['nodes.<name>.hardware.dataDisk', 'a larger data disk'],
    onlyLab: true,
    draw: (stack, random) => {
      const node = random.pick(stack.names('worker'));
      return set(`nodes.${node}.hardware.dataDisk`, stack.size(node, 'dataDisk') + 5);
    },
  },
  'cache mode': {
    row: ['nodes.<name>.vm', 'another cache mode'],
    onlyLab: true,
    draw: ofNode('vm', { disks: { system: { cache: 'writeback' } } }),
  },
  UEFI: { row: ['nodes.<name>.bios', 'UEFI'], onlyLab: true, draw: ofNode('bios', 'ovmf') },
  'startup order': {
    row: ['nodes.<name>.startup', 'another startup order'],
    onlyLab: true,
    draw: ofNode('startup', { order: 7 }),
  },
  taint: {
    row: ['nodes.<name>.taints', 'a node taint'],
    onlyLab: true,
    draw: (stack, random) =>
      toggle(stack, `nodes.${random.pick(stack.names('worker'))}.taints`, { own: 'it:PreferNoSchedule' }),
  },
  'name server': {
    row: ['cluster.nameservers', 'another name server'],
    onlyLab: true,
    draw: (_stack, random) => set('cluster.nameservers', [random.pick(['1.1.1.1', '1.0.0.1', '9.9.9.9'])]),
  },
  'kernel argument': {
    row: ['talos.kernelArgs', 'a kernel argument'],
    onlyLab: true,
    draw: (stack) => toggle(stack, 'talos.kernelArgs', { standard: ['iommu=pt'] }),
  },
  'VM id': {
    row: ['nodes.<name>.vmId', 'another VM id'],
    onlyLab: true,
    draw: (stack, random) => set(`nodes.${random.pick(stack.names('worker'))}.vmId`, stack.unused(random).vmId),
  },
} satisfies Record<string, EditKind>;

export type EditName = keyof typeof EDITS;

export function editNames(isLab: boolean): EditName[] {
  return (Object.keys(EDITS) as EditName[]).filter(
    (name) => !('isRare' in EDITS[name]) && (isLab || !('onlyLab' in EDITS[name])),
  );
}
