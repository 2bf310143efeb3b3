import { sumBy } from 'es-toolkit/math/sumBy';
import { named } from '@prox-ops/operations/runtime/words';
import { hardwareOf, usesTrunkBridge, type PlacementKey } from '../nodes/placement';
import { Problem } from '../problem';
import type { HostConfig, NodeConfig, StackConfig } from '../schema';
import { claimedTwice, nodeEntries, rule, nodeRule, type StackFileRule } from './rule';
import { vmArgumentsOf } from '../nodes/vmArguments';

type Placed = [name: string, node: NodeConfig, host: HostConfig];
type Part = Pick<StackConfig, 'proxmox' | 'roles' | 'nodes'>;

/** Each Proxmox host has what its nodes need. */
export const HOST_RULES: StackFileRule[] = [
  rule(['proxmox'], ({ proxmox: { hosts } }) => {
    const claims = hosts.map(({ name }, index) => ({
      at: ['proxmox', 'hosts', index, 'name'],
      value: name,
      owner: `host ${index + 1}`,
    }));
    return claimedTwice('name', claims);
  }),

  nodeRule(['proxmox'], function* (name, { host }, config) {
    const names = config.proxmox.hosts.map((one) => one.name);
    if (!names.includes(host)) yield new Problem(['nodes', name, 'host'], `one of ${names.join(', ')}`, host);
  }),

  rule(['proxmox', 'networks', 'nodes'], (config) => [
    ...missing(config, 'bridges', 'bridge', () => true),
    ...missing(config, 'bridges', 'trunkBridge', (node) => usesTrunkBridge(config, node)),
    ...placed(config).flatMap(([name, node, host]) =>
      Object.keys(node.networks).flatMap((network) =>
        notOn(host, 'bridges', ['nodes', name, 'networks', network], config.networks[network]?.bridge),
      ),
    ),
  ]),

  rule(['proxmox', 'roles', 'nodes'], (config) => [
    ...missing(config, 'storages', 'storage', () => true),
    ...missing(config, 'storages', 'imageStorage', () => true),
    ...missing(config, 'storages', 'dataStorage', (node) => ownStorages(config, node).includes(undefined)),
    ...placed(config).flatMap(([name, node, host]) =>
      ownStorages(config, node).flatMap((storage) =>
        notOn(host, 'storages', ['nodes', name, 'hardware', 'dataDisk'], storage),
      ),
    ),
  ]),

  // Proxmox refuses to start such a VM.
  rule(['proxmox', 'roles', 'nodes'], function* (config) {
    for (const [name, node, host] of placed(config)) {
      const { cores, sockets } = hardwareOf(config, node);
      if (cores * sockets > host.cores)
        yield new Problem(
          ['nodes', name, 'hardware', 'cores'],
          `at most the ${host.cores} cores of ${host.name}`,
          String(cores * sockets),
          `${name} would not start, because it has ${cores * sockets} cores${origin(node, 'cores')} and ` +
            `${host.name} has only ${host.cores}. Set a lower nodes.${name}.hardware.cores.`,
        );
    }
  }),

  rule(['proxmox', 'roles', 'nodes'], function* (config) {
    for (const [index, host] of config.proxmox.hosts.entries()) yield* memoryOf(config, host, index);
  }),

  rule(['proxmox', 'roles', 'nodes'], (config) => [...mappings(config, 'pci'), ...mappings(config, 'usb')]),
];

/** The stack file may not have the key that a message names. */
function origin({ hardware, role }: NodeConfig, key: 'cores' | 'memory'): string {
  return hardware[key] === undefined ? ` (from roles.${role})` : '';
}

/** A mapping has devices on each of its hosts. Each serves one VM, unless it is split into mediated devices. */
function* mappings(config: Part, kind: 'pci' | 'usb'): Generator<Problem> {
  const what = `${kind.toUpperCase()} mapping`;
  const users = new Map<string, string[]>();
  for (const [name, node, host] of placed(config))
    for (const [index, mapping] of node[kind].entries()) {
      const at = ['nodes', name, kind, index];
      // A host need not list its USB mappings: the preflight asks Proxmox.
      const devices = kind === 'usb' && host.usb.length === 0 ? 1 : host[kind].filter((one) => one === mapping).length;
      if (devices === 0)
        yield new Problem(at, `a ${what} of ${host.name} (${host[kind].join(', ') || 'it has none'})`, mapping);
      else if (kind === 'usb' || vmArgumentsOf(config, node).hostpcis?.[`hostpci${index}`]?.mdev === undefined) {
        const earlier = users.get(`${host.name} ${mapping}`) ?? [];
        users.set(`${host.name} ${mapping}`, [...earlier, name]);
        if (earlier.length >= devices)
          yield new Problem(
            at,
            `a ${what} with a free device on ${host.name}`,
            `${mapping}, already used by ${earlier.join(', ')}`,
            `${name} would not start, because ${mapping} on ${host.name} is already used by ${named(earlier)}. ` +
              'Give each node its own device.',
          );
      }
    }
}

/** Nodes on hosts that exist. */
function placed(config: Pick<StackConfig, 'proxmox' | 'nodes'>): Placed[] {
  return nodeEntries(config).flatMap(([name, node]): Placed[] => {
    const host = config.proxmox.hosts.find((candidate) => candidate.name === node.host);
    return host ? [[name, node, host]] : [];
  });
}

/** The storage of each data disk, if it names one. */
function ownStorages(config: Pick<StackConfig, 'roles'>, node: NodeConfig): (string | undefined)[] {
  const disks = [hardwareOf(config, node).dataDisk ?? []].flat().filter((disk) => disk !== 0);
  return disks.map((disk) => (typeof disk === 'number' ? undefined : disk.storage));
}

type Kind = 'bridges' | 'storages';

function notOn(host: HostConfig, kind: Kind, at: PropertyKey[], wanted: string | undefined): Problem[] {
  if (wanted === undefined || host[kind].includes(wanted)) return [];
  return [new Problem(at, `one of the ${kind} of ${host.name} (${host[kind].join(', ')})`, wanted)];
}

/** Bridges or storages that a host lacks: those that it or a node sets, and that of `proxmox` for all other nodes. */
function missing(
  config: Pick<StackConfig, 'proxmox' | 'nodes'>,
  kind: Kind,
  key: PlacementKey,
  needs: (node: NodeConfig) => boolean,
): Problem[] {
  const ownOf = (node: NodeConfig): string | undefined => (key === 'imageStorage' ? undefined : node[key]);
  // The template of a node has the bridge and storage of its host.
  const ofTemplate = key === 'bridge' || key === 'storage';
  const others = placed(config).filter(
    ([, node, host]) => needs(node) && host[key] === undefined && (ofTemplate || ownOf(node) === undefined),
  );
  return [
    ...config.proxmox.hosts.flatMap((host, index) => notOn(host, kind, ['proxmox', 'hosts', index, key], host[key])),
    ...placed(config).flatMap(([name, node, host]) => notOn(host, kind, ['nodes', name, key], ownOf(node))),
    ...missingDefault(config.proxmox, kind, key, others),
  ];
}

/** One problem for a bridge or storage that no host has; else one for each node whose host lacks it. */
function* missingDefault(proxmox: Part['proxmox'], kind: Kind, key: PlacementKey, nodes: Placed[]): Generator<Problem> {
  const wanted = proxmox[key];
  if (wanted === undefined) return;
  const what = kind === 'bridges' ? 'bridge' : 'storage';
  const known = [...new Set(proxmox.hosts.flatMap((host) => host[kind]))];
  if (!known.includes(wanted))
    yield new Problem(['proxmox', key], `a ${what} that a host has (${known.join(', ')})`, wanted);
  else
    for (const [name, , host] of nodes.filter(([, , host]) => !host[kind].includes(wanted)))
      yield new Problem(
        ['nodes', name, 'host'],
        `a host with the ${what} ${wanted} (proxmox.${key}), or with another one in proxmox.hosts[].${key}`,
        `${host.name}, which has ${host[kind].join(', ')}`,
        `${name} cannot be created, because ${host.name} has no ${what} ${wanted} (proxmox.${key}). ` +
          `Set ${key} of this host in proxmox.hosts to one that it has: ${host[kind].join(', ')}.`,
      );
}

function* memoryOf(config: Part, host: HostConfig, index: number): Generator<Problem> {
  const nodes = placed(config).filter(([, , { name }]) => name === host.name);
  const sizes = nodes.map(([name, node]) => ({ name, node, memory: hardwareOf(config, node).memory }));
  const tooLarge = sizes.filter(({ memory }) => memory > host.memory);
  for (const { name, node, memory } of tooLarge)
    yield new Problem(
      ['nodes', name, 'hardware', 'memory'],
      `at most the ${host.memory} MiB of ${host.name}`,
      `${memory} MiB`,
      `${name} does not fit, because it has ${memory} MiB of memory${origin(node, 'memory')} and ` +
        `${host.name} has only ${host.memory} MiB. Set a lower nodes.${name}.hardware.memory.`,
    );
  const names = sizes.map(({ name }) => name);
  const sum = sumBy(sizes, ({ memory }) => memory);
  if (tooLarge.length === 0 && sum > host.memory)
    yield new Problem(
      ['proxmox', 'hosts', index, 'memory'],
      `at least the ${sum} MiB of its nodes (${names.join(', ')})`,
      `${host.memory} MiB`,
      `${host.name} has ${host.memory} MiB of memory, but ${named(names)} need ${sum} MiB together. ` +
        'Give them less memory, or move a node to another host.',
    );
}
