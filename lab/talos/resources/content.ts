import { randomUUID } from 'node:crypto';
import { parseAllDocuments } from 'yaml';
import type { Hardware } from '../../world/world.js';
import type { Affiliate } from '../discovery.js';
import type { Membership } from '../etcd/service.js';
import { atLeast } from '../factory/version.js';
import type { MachineStatus } from '../status.js';
import type { Service } from '../services.js';
import type { Content } from './store.js';
import { definitions } from './definitions.js';
import { TYPES, type ResourceType } from './types.js';

/** The data that a machine's resources are created from. */
export interface Facts {
  status: MachineStatus;
  hostname: string;
  /** Absent in maintenance mode. */
  nodename?: string;
  role?: 'controlplane' | 'worker';
  /** The active machine configuration; absent in maintenance mode. */
  configuration?: string;
  /** The one that was written to the disk during this boot. */
  persisted?: string;
  /** Addresses in the machine configuration in CIDR notation, by MAC address in lower case. */
  configured: Record<string, string[]>;
  /** The VIP in CIDR notation, while the machine has it. */
  vip: string[];
  /** The first address and where it is from, unless that is DHCP. */
  fixed: Record<string, object>;
  gateways: string[];
  nameservers: string[];
  /** Specs by id. */
  staticPods: Record<string, object>;
  staticPodStatuses: Record<string, object>;
  manifests: Record<string, object>;
  kernelParams: Record<string, object>;
  talosVersion: string;
  schematic: string;
  /** Undefined for an image that the factory has not built. */
  schematicText: string | undefined;
  platform: string;
  secureBoot: boolean;
  /** In the order of the NICs. */
  nicNames: string[];
  /** Extensions with their versions. */
  extensions: { name: string; version: string }[];
  hardware: Hardware;
  /** What Talos has found on each volume, as fields of its status. */
  opened: ReadonlyMap<string, object>;
  services: Service[];
  etcd: Membership | undefined;
  /** Cluster members that the discovery service reports. */
  members: Affiliate[];
}

type Contents = ReadonlyMap<string, Content>;

/** All resources by type. Includes types without resources, so that clients can list them. */
export function resourcesOf(facts: Facts): [ResourceType, Contents][] {
  const all: [ResourceType, Contents][] = [
    [
      TYPES.machineConfig,
      new Map([...machineConfig('v1alpha1', facts.configuration), ...machineConfig('persistent', facts.persisted)]),
    ],
    [TYPES.machineStatus, new Map([['machine', machineStatus(facts.status)]])],
    [TYPES.extension, extensions(facts)],
    [TYPES.security, plain({ securitystate: { secureBoot: facts.secureBoot, bootedWithUKI: facts.hardware.uefi } })],
    [TYPES.platform, plain({ platformmetadata: { platform: facts.platform } })],
    [TYPES.kernelParam, plain(facts.kernelParams)],
    [TYPES.diagnostic, new Map()],
    [TYPES.service, new Map(facts.services.map((service) => [service.id, serviceContent(service)]))],
    [TYPES.etcdMembership, plain(facts.etcd ? { etcd: facts.etcd } : {})],
    [TYPES.hostname, new Map([['hostname', hostname(facts.hostname)]])],
    [TYPES.nodename, facts.nodename === undefined ? new Map() : new Map([['nodename', nodename(facts.nodename)]])],
    [TYPES.staticPod, plain(facts.staticPods)],
    [TYPES.staticPodStatus, plain(facts.staticPodStatuses)],
    [TYPES.manifest, plain(facts.manifests)],
    [TYPES.address, addresses(facts)],
    [TYPES.addressSpec, plain(facts.fixed)],
    [TYPES.route, new Map(facts.gateways.map((gateway) => [gateway, { yaml: { dst: '', gateway, table: 'main' } }]))],
    [TYPES.resolver, plain({ resolvers: { dnsServers: facts.nameservers } })],
    [TYPES.link, links(facts)],
    [TYPES.member, new Map(facts.members.map((member) => [member.node, memberContent(member)]))],
    [TYPES.system, new Map([['systeminformation', systemInformation(facts.hardware)]])],
    [TYPES.volume, new Map([...volumes(facts), ...userVolumes(facts)])],
    [TYPES.mount, mounts(facts)],
    [TYPES.disk, disks(facts.hardware)],
    [TYPES.discovered, discovered(facts.hardware)],
  ];
  const known = all.filter(([{ since = 0 }]) => atLeast(facts.talosVersion, 1, since));
  return [[TYPES.definition, definitions([TYPES.definition, ...known.map(([type]) => type)])], ...known];
}

function plain(specs: Record<string, object>): Contents {
  return new Map(Object.entries(specs).map(([id, yaml]) => [id, { yaml }]));
}

/** sda, sdb ... in the order of the disks' slots. */
export function deviceName(all: Hardware['disks'], index: number): string {
  const prefixes = all.map(({ slot }) => (slot.startsWith('virtio') ? 'vd' : 'sd'));
  const earlier = prefixes.slice(0, index).filter((prefix) => prefix === prefixes[index]);
  return `${prefixes[index]}${String.fromCharCode('a'.charCodeAt(0) + earlier.length)}`;
}

/** The spec is a YAML string, because a configuration can have several documents. The annotation marks that. */
function machineConfig(id: string, text: string | undefined): Contents {
  if (text === undefined) return new Map();
  return new Map([[id, { yaml: text, annotations: { 'talos.dev/yaml-spec': '1' } }]]);
}

/** The index is the stage's number in protobuf. */
const STAGES = [
  'unknown',
  'booting',
  'installing',
  'maintenance',
  'running',
  'rebooting',
  'shutting down',
  'resetting',
  'upgrading',
];

function machineStatus({ stage, ready, unmet }: MachineStatus): Content {
  return {
    yaml: { stage, status: { ready, unmetConditions: unmet } },
    proto: { stage: STAGES.indexOf(stage), status: { ready, unmet_conditions: unmet } },
  };
}

/** One layer per extension, then a layer for the schematic, whose version is the schematic's id. */
function extensions({ extensions: named, schematic, schematicText, talosVersion }: Facts): Contents {
  const layers = [...named, ...(schematicText === undefined ? [] : [{ name: 'schematic', version: schematic }])];
  if (named.length > 0) layers.push({ name: 'modules.dep', version: talosVersion });
  return new Map(
    layers.map(({ name, version }, index): [string, Content] => {
      const image = `${index}.sqsh`;
      const author = name.startsWith('own/') ? 'A user' : 'Sidero Labs';
      const metadata = { name: name.replace(/^.*\//, ''), version, author, description: '' };
      const shown = { ...metadata, ...(name === 'schematic' && { extraInfo: schematicText }) };
      return [String(index), { yaml: { image, metadata: shown }, proto: { image, metadata } }];
    }),
  );
}

function serviceContent({ state, healthy }: Service): Content {
  return { yaml: { running: state === 'Running', healthy: healthy === true, unknown: healthy === undefined } };
}

function hostname(name: string): Content {
  return { yaml: { hostname: name, domainname: '' }, proto: { hostname: name, domainname: '' } };
}

function nodename(name: string): Content {
  return {
    yaml: { nodename: name, hostnameVersion: '1', skipNodeRegistration: false },
    proto: { nodename: name, hostname_version: '1', skip_node_registration: false },
  };
}

/** Addresses from cloud-init and from the machine configuration. */
function addresses({ hardware, configured, vip, nicNames }: Facts): Contents {
  const { nics, ipConfigs } = hardware;
  const places = Array.from({ length: Math.max(nics.length, ipConfigs.length) }, (_, index) => index);
  const own = places.flatMap((index) => {
    const platform = ipConfigs[index]?.address;
    const given = configured[nics[index]?.mac.toLowerCase() ?? ''] ?? [];
    return [...new Set([...(platform === undefined ? [] : [platform]), ...given, ...(index === 0 ? vip : [])])].map(
      (address) => ({
        link: nicNames[index] ?? `eth${index}`,
        address,
        index,
      }),
    );
  });
  return new Map(
    [{ link: 'lo', address: '127.0.0.1/8', index: -1 }, ...own].map(({ link, address, index }): [string, Content] => [
      `${link}/${address}`,
      {
        yaml: {
          address,
          linkIndex: index + 2,
          linkName: link,
          family: address.includes(':') ? 'inet6' : 'inet4',
          scope: link === 'lo' ? 'host' : 'global',
          flags: 'permanent',
          priority: 0,
        },
      },
    ]),
  );
}

function links({ hardware: { nics }, nicNames }: Facts): Contents {
  const ethernet = nics.map(({ mac }, index) => ({
    id: nicNames[index]!,
    type: 'ether',
    mac: mac.toLowerCase(),
    index,
  }));
  const all = [{ id: 'lo', type: 'loopback', mac: '00:00:00:00:00:00', index: -1 }, ...ethernet];
  return new Map(
    all.map(({ id, type, mac, index }): [string, Content] => [
      id,
      {
        yaml: {
          index: index + 2,
          type,
          flags: 'UP,BROADCAST,RUNNING,MULTICAST,LOWER_UP',
          hardwareAddr: mac,
          permanentAddr: mac,
          mtu: id === 'lo' ? 65536 : 1500,
          operationalState: id === 'lo' ? 'unknown' : 'up',
          kind: '',
          driver: id === 'lo' ? '' : 'virtio_net',
          linkState: true,
        },
      },
    ]),
  );
}

function memberContent({ identity, node, address, role, talosVersion }: Facts['members'][number]): Content {
  return {
    yaml: {
      nodeId: identity,
      addresses: [address],
      hostname: node,
      machineType: role,
      operatingSystem: `Talos (${talosVersion})`,
      ...(role === 'controlplane' ? { controlPlane: { port: 6443 } } : {}),
    },
  };
}

function systemInformation({ uuid }: Hardware): Content {
  const fixed = { manufacturer: 'QEMU', version: 'pc-q35-10.1' };
  return {
    yaml: { ...fixed, productName: 'Standard PC (Q35 + ICH9, 2009)', uuid, wakeUpType: 'Power Switch' },
    proto: { ...fixed, product_name: 'Standard PC (Q35 + ICH9, 2009)', uuid, wake_up_type: 'Power Switch' },
  };
}

const MIB = 2 ** 20;
/** Sizes of the fixed partitions in bytes. EPHEMERAL gets the remaining space. */
const PARTITIONS = { EFI: 2200 * MIB, META: MIB, STATE: 100 * MIB };
const READY = 6;
const FAILED = 1;
const DIRECTORY = 3;
const XFS = 1;

function volumes({ hardware, opened }: Facts): Contents {
  const [system] = hardware.disks;
  if (!system) return new Map();
  const device = `/dev/${deviceName(hardware.disks, 0)}`;
  const fixed = Object.values(PARTITIONS).reduce((sum, size) => sum + size, 0);
  const partitions = [...Object.entries(PARTITIONS), ['EPHEMERAL', system.bytes - fixed] as const];
  return new Map(
    partitions.map(([label, size], index): [string, Content] => {
      const location = `${device}${index + 1}`;
      const filesystem = label === 'STATE' || label === 'EPHEMERAL' ? 'xfs' : 'none';
      return [
        label,
        {
          yaml: {
            phase: 'ready',
            type: 'partition',
            location,
            parentLocation: device,
            size,
            prettySize: pretty(size),
            filesystem,
            ...opened.get(label),
          },
          proto: {
            phase: phaseOf(opened.get(label)),
            type: 0,
            location,
            parent_location: device,
            size,
            pretty_size: pretty(size),
            filesystem: filesystem === 'xfs' ? XFS : 0,
          },
        },
      ];
    }),
  );
}

/** Talos finds a user volume by its label, or creates it on the data disk. Without that disk, it fails. */
function userVolumes({ configuration = '', hardware, opened }: Facts): Contents {
  const data = hardware.disks[1] && `/dev/${deviceName(hardware.disks, 1)}`;
  const documents = parseAllDocuments(configuration).map((document) => document.toJS() as Record<string, unknown>);
  const found = documents.filter((document) => document?.['kind'] === 'UserVolumeConfig');
  return new Map(
    found.map(({ name, volumeType }, index): [string, Content] => {
      const place = data && volumeType !== 'directory' ? [data, `${data}${index + 1}`] : ['', ''];
      const [parentLocation, location] = place;
      const fails = !data && volumeType !== 'directory';
      const type = volumeType === 'directory' ? 'directory' : 'partition';
      const id = `u-${String(name)}`;
      return [
        id,
        {
          yaml: {
            phase: fails ? 'failed' : 'ready',
            type,
            location,
            parentLocation,
            filesystem: 'xfs',
            ...(fails ? { errorMessage: 'no disks matched selector for volume' } : opened.get(id)),
          },
          proto: {
            phase: fails ? FAILED : phaseOf(opened.get(id)),
            type: type === 'directory' ? DIRECTORY : 0,
            location,
            parent_location: parentLocation,
            filesystem: XFS,
          },
        },
      ];
    }),
  );
}

function phaseOf(found: object = {}): number {
  return 'errorMessage' in found ? FAILED : READY;
}

function mounts(facts: Facts): Contents {
  return new Map(
    [...userVolumes(facts)].flatMap(([id, { yaml }]): [string, Content][] => {
      const { phase, location: source } = yaml as { phase: string; location: string };
      return phase === 'ready' ? [[id, { yaml: { source, target: `/var/mnt/${id.slice(2)}` } }]] : [];
    }),
  );
}

/** Every disk has a partition table. That of a data disk keeps its UUID, whatever VM it is attached to. */
function discovered({ disks: all }: Hardware): Contents {
  const tables = all.map(({ bytes: size, content }, index): [string, Content] => {
    const uuid = (content.state['partitionTable'] ??= randomUUID()) as string;
    const name = deviceName(all, index);
    return [name, { yaml: { dev_path: `/dev/${name}`, type: 'disk', size, name: 'gpt', uuid } }];
  });
  const parent = deviceName(all, 0);
  const state = `${parent}${Object.keys(PARTITIONS).indexOf('STATE') + 1}`;
  const partition = { dev_path: `/dev/${state}`, type: 'partition', name: 'xfs', parent, partition_label: 'STATE' };
  // A test gives the first disk a file system of another system.
  const name = all[0]?.content.state['foreignFileSystem'];
  const foreign = { dev_path: `/dev/${parent}1`, type: 'partition', name, parent };
  return new Map([...tables, name ? [`${parent}1`, { yaml: foreign }] : [state, { yaml: partition }]]);
}

/** A VirtIO disk has a link by its id only if it has a serial number. */
function linksOf(slot: string): string[] {
  if (slot.startsWith('virtio')) return [];
  const port = String(5 + 2 * Number(slot.at(-1))).padStart(5, '0');
  const id = slot.startsWith('sata') ? `ata-QEMU_HARDDISK_QM${port}` : `scsi-0QEMU_QEMU_HARDDISK_drive-${slot}`;
  return [`/dev/disk/by-id/${id}`];
}

function disks({ disks: all }: Hardware): Contents {
  return new Map(
    all.map(({ slot, bytes }, index): [string, Content] => {
      const common = {
        size: bytes,
        readonly: false,
        model: 'QEMU HARDDISK',
        transport: 'virtio',
        // The real one reports neither serial nor wwid for disks of virtio-scsi.
        symlinks: linksOf(slot),
      };
      const dev_path = `/dev/${deviceName(all, index)}`;
      return [
        deviceName(all, index),
        {
          yaml: { dev_path, pretty_size: pretty(bytes), io_size: 512, sector_size: 512, ...common },
          proto: { dev_path, pretty_size: pretty(bytes), io_size: 512, sector_size: 512, ...common },
        },
      ];
    }),
  );
}

/** Formats a size with decimal units, like Talos. */
function pretty(bytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  const power = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  const value = bytes / 1000 ** power;
  return `${value < 10 && power > 0 ? value.toFixed(1) : Math.round(value)} ${units[power]}`;
}
