import { parse } from 'yaml';
import { KubernetesUnreachable, type Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { LinstorUnreachable, type Linstor } from '@prox-ops/operations/systems/linstor/client/client';
import { ProxmoxError, type Proxmox } from '@prox-ops/operations/clients/proxmox/client';
import type { Link } from '@prox-ops/operations/clients/talosOutput';
import { TalosError, type Talos } from '@prox-ops/operations/clients/talos';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { checkNewSettings } from '../oneNodeFirst';
import type { Process } from '../process';
import type { Any } from './apiServer';
import { membershipStatuses, serviceState, usedBytes } from './etcdReports';
import { VIP } from './symptoms';
import { arpTableOf, logOf, reportedSpecs, servicesOf, symptomsOf, withUnmet } from './talosReports';
import type { Vm } from './vm';
import { ProxmoxTasks } from './proxmoxTasks';
import type { Session } from './session';
import type { World } from './world';

/** Milliseconds until a client gives up. */
const GIVES_UP = { kubernetes: 40_000 };

/** The clients of a process. */
export function sessionOf(world: World, process: Process): Session {
  const session = {
    kubernetes: new KubernetesClient(world, process),
    apiServers: apiServersOf(world),
    talos: talosOf(world, process),
    proxmox: world.proxmox?.clientOf(process) ?? proxmoxOf(world, process),
    linstor: linstorOf(world, process),
  };
  world.onSession(session);
  return session;
}

function apiServersOf({ machines }: World): Session['apiServers'] {
  const { controlPlanes, etcd } = machines;
  return {
    notReady: (address) => {
      if (address === undefined && machines.symptoms.get(VIP)?.breaks) return Promise.resolve('connection refused');
      const node = address === undefined ? controlPlanes.vip.holder : machines.at(address)?.name;
      const isReady = etcd.hasQuorum() && controlPlanes.serving().includes(node ?? '');
      return Promise.resolve(isReady ? undefined : 'connection refused');
    },
    holdsVip: (address) => Promise.resolve(controlPlanes.vip.holder === (machines.at(address)?.name ?? '')),
  };
}

class KubernetesClient implements Kubernetes {
  constructor(
    private readonly world: World,
    private readonly process: Process,
  ) {}

  get(path: string): Promise<Any> {
    return this.ask(`GET ${path}`, false, () => {
      this.world.truth.noteRead(this.process, path);
      return this.world.api.at(path);
    });
  }

  list(path: string, query?: Record<string, string | number>): Promise<Any> {
    return this.ask(`GET ${path}`, false, () => this.world.api.list(path, query));
  }

  readAny(path: string): Promise<Any> {
    return this.get(path);
  }

  create(path: string, body: Any): Promise<Any> {
    const { api, workloads } = this.world;
    return this.ask(`POST ${path}`, true, () =>
      path.endsWith('/eviction')
        ? workloads.evict(path.replace(/\/eviction$/, ''), body.deleteOptions?.preconditions?.uid)
        : api.create(path, body),
    );
  }

  /** This cluster has no admission. */
  dryRun(): Promise<void> {
    return Promise.resolve();
  }

  replace(path: string, body: Any): Promise<Any> {
    return this.ask(`PUT ${path}`, true, () => this.world.api.write('PUT', path, body));
  }

  patch(path: string, body: Any): Promise<Any> {
    return this.ask(`PATCH ${path}`, true, () => {
      const { api, machines, truth } = this.world;
      const cordons = body.spec?.unschedulable === true && api.at(path)?.spec.unschedulable !== true;
      api.write('PATCH', path, body);
      if (cordons) truth.noteAct(this.process, machines.of(path.replace('/api/v1/nodes/', '')), 'drained');
      truth.notePatch(this.process, path);
      // A cordon or a taint of a node changes where pods may run.
      this.world.workloads.react();
    });
  }

  delete(path: string): Promise<Any> {
    return this.ask(`DELETE ${path}`, true, () => {
      this.world.api.remove(path);
      this.world.workloads.react();
    });
  }

  async watch(path: string, query: Record<string, string>, onChange: () => void, signal: AbortSignal): Promise<void> {
    const stop = this.world.api.listen(path, query, onChange);
    await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
    stop();
  }

  openPort(): Promise<never> {
    return Promise.reject(new Error('the simulation has no port-forward'));
  }

  /** Like the real client, it repeats every request that was not answered. */
  private async ask(request: string, writes: boolean, act: () => Any): Promise<Any> {
    const { clock } = this.world;
    const end = clock.now() + GIVES_UP.kubernetes;
    for (let pause = 200; ; pause = Math.min(4000, 2 * pause)) {
      try {
        return await this.process.ask(
          'kubernetes',
          request,
          writes,
          () => (this.world.isApiUp() ? act() : notServed(request)),
          unreachable,
        );
      } catch (error) {
        if (!(error instanceof KubernetesUnreachable) || clock.now() + pause >= end) throw error;
      }
      await clock.delay(pause);
    }
  }
}

const unreachable = (why: string): Error => new KubernetesUnreachable(why);

function notServed(request: string): never {
  throw new KubernetesUnreachable(`${request}: connection refused`);
}

function talosOf(world: World, process: Process): Talos {
  const { machines, settings } = world;
  const { etcd, controlPlanes, outside } = machines;
  const unreachable = (why: string): Error => new TalosError('unreachable', why);
  /** @param insecure whether a machine without a configuration answers. */
  const on = <T>(
    address: string,
    request: string,
    act: (vm: Vm) => T,
    { writes = false, insecure = false } = {},
  ): Promise<T> =>
    process.ask(
      'talos',
      `talosctl ${request} ${machines.at(address)?.node?.name ?? address}`,
      writes,
      () => {
        const vm = machines.at(address);
        if (!vm || !machines.answers(vm) || settings.isCutOff(vm))
          throw unreachable(`dial tcp ${address}:50000: connection refused`);
        if (!insecure && vm.stage === 'maintenance') throw new TalosError('foreign', 'x509: unknown authority');
        return act(vm);
      },
      unreachable,
    );
  const write = { writes: true };
  return {
    machineStatus: (address) =>
      on(address, 'get machinestatus', (vm) => {
        if (outside.waits(vm)) return outside.statusOf(vm);
        return withUnmet(world, vm, { ...statusOf(vm), ...(vm.broken === 'kubelet' && settings.of(vm) && NO_KUBELET) });
      }),
    machineConfiguration: (address, which) =>
      on(address, 'get machineconfig', (vm) => settings.of(vm)?.[which === 'stored' ? 'persisted' : 'active'] ?? ''),
    applyConfiguration: (address, configuration, mode, seconds) => {
      const apply = (vm: Vm): void => {
        world.tell(`${process.name} applies a configuration to ${vm.name}, mode ${mode}`);
        if (settings.isNews(vm, { configuration })) checkNewSettings(world, process, vm);
        if (settings.differs(vm, configuration)) world.truth.noteAct(process, vm, 'reconfigured');
        settings.apply(vm, configuration, mode, seconds);
      };
      return on(address, 'apply-config', apply, write);
    },
    links: (address) => on(address, 'get links', (vm) => linksOf(world, vm) as Link[]),
    logs: (address, source) =>
      on(address, `logs ${source}`, (vm) => [...outside.logOf(vm, source), ...logOf(world, vm, source)]),
    readFile: (address, path) => on(address, `read ${path}`, (vm) => fileOf(world, vm, path)),
    clock: (address, server) =>
      on(address, 'time', (vm) => (outside.queryTime(vm, server), { server: 'ntp', machine: 0, reference: 0 })),
    maintenanceStatus: (address) => on(address, 'get machinestatus', statusOf, { insecure: true }),
    extensions: (address) =>
      on(address, 'get extensions', ({ release }) => [{ name: 'schematic', version: release.schematic }]),
    version: (address) => on(address, 'version', ({ release }) => release.talos),
    bootId: (address) => on(address, 'read boot_id', ({ bootId }) => bootId),
    etcdMembers: (address) =>
      on(address, 'etcd members', () => {
        etcd.at(address);
        return etcd.members.map((member) => ({ ...member, peerUrls: [`https://${member.address}:2380`] }));
      }),
    etcdStatus: (address) => on(address, 'etcd status', () => etcd.status(address)),
    etcdSnapshot: (address) => on(address, 'etcd snapshot', () => void etcd.at(address)),
    etcdForfeitLeadership: (address) => on(address, 'etcd forfeit-leadership', () => void etcd.at(address), write),
    etcdLeave: (address) => on(address, 'etcd leave', () => world.truth.leaveEtcd(process, address), write),
    etcdRemoveMember: (via, id) => on(via, `etcd remove-member ${id}`, () => etcd.remove(id), write),
    serviceState: (address, service) => on(address, `service ${service}`, (vm) => serviceState(machines, vm, service)),
    services: (address) => on(address, 'service', (vm) => servicesOf(world, vm)),
    usedBytes: (address, directory) => on(address, 'usage', (vm) => usedBytes(machines, vm, directory)),
    restartKubelet: (address) =>
      on(
        address,
        'service kubelet restart',
        (vm) => {
          controlPlanes.vip.resign(vm.name);
          if (!world.api.at(`/api/v1/nodes/${vm.name}`)) machines.restartKubelet(vm);
        },
        write,
      ),
    stopContainer: (address) => on(address, 'restart', (vm) => controlPlanes.restartApiServer(vm), write),
    staticPods: (address) =>
      on(address, 'get staticpods', (vm) =>
        controlPlanes.isDefined(vm.name) ? [{ metadata: { name: 'kube-apiserver' } }] : [],
      ),
    manifests: (address) => on(address, 'get manifests', () => new Map()),
    reboot: (address) => on(address, 'reboot', (vm) => world.truth.reboot(process, vm), write),
    shutdown: (address) => on(address, 'shutdown', (vm) => world.truth.shutDown(process, vm), write),
    pullImage: (address) => on(address, 'image pull', () => undefined, write),
    upgrade: (address, image) =>
      on(
        address,
        'upgrade',
        (vm) => {
          if (vm.platform && !image.includes(`/${vm.platform}-installer/`))
            world.truth.violate(`${vm.name} runs the platform ${vm.platform}, but it got the installer ${image}`);
          vm.ignoresImageArguments = !vm.platform && !/grubUseUKICmdline"?: ?true/.test(settings.of(vm)?.active ?? '');
          world.truth.reboot(process, vm, image.split(':').at(-1), /installer\/(\w+):/.exec(image)?.[1]);
        },
        write,
      ),
    kubeconfig: () => Promise.resolve(''),
    specs: (address, kind) =>
      on(address, `get ${kind}`, (vm) =>
        kind === 'etcdmembershipstatuses'
          ? membershipStatuses(machines, vm)
          : (specsOf(world, vm)[kind] ?? reportedSpecs(world, vm)[kind] ?? []),
      ),
    systemUuid: (address) => on(address, 'get systeminformation', ({ uuid }) => uuid, { insecure: true }),
    volumes: (address) =>
      on(address, 'get volumes', (vm) =>
        volumesOf(machines.hasDataDisk(vm)).map((volume) => {
          const error = symptomsOf(world, vm).volumes?.[volume.id];
          return error === undefined ? volume : { ...volume, phase: 'failed', error };
        }),
      ),
    downloadedBytes: (address) => on(address, 'usage', (vm) => vm.downloaded ?? 0),
    loopPools: (address) => on(address, 'get discoveredvolumes', () => []),
    dataDiskContents: (address) =>
      on(address, 'get discoveredvolumes', (vm) => (machines.hasDataDisk(vm) ? [`disk-${machines.dataOf(vm)}`] : [])),
  };
}

function specsOf(
  { schematics, machines }: World,
  { uuid, address, platform, release }: Vm,
): Record<string, Record<string, unknown>[]> {
  const metadata = { name: 'schematic', version: release.schematic, extraInfo: schematics.get(release.schematic) };
  return {
    ...machines.outside.specs,
    systeminformation: [{ uuid }],
    addresses: [{ address: `${address}/24` }],
    ...((platform ?? kernelArgumentsOf(metadata.extraInfo).length > 0) && { extensionstatuses: [{ metadata }] }),
    ...(platform && { platformmetadatas: [{ platform }], securitystates: [{ bootedWithUKI: true }] }),
  };
}

function fileOf(world: World, vm: Vm, path: string): string {
  if (path === '/proc/uptime') return `${(world.clock.now() - (vm.bootedAt ?? 0)) / 1000} 0`;
  if (path === '/proc/meminfo') return 'MemTotal:        3994328 kB\nMemAvailable:    2100000 kB\n';
  return path === '/proc/cmdline' ? commandLineOf(world, vm) : arpTableOf(world, vm);
}

function kernelArgumentsOf(schematic = ''): string[] {
  return schematic.includes('extraKernelArgs') ? parse(schematic).customization.extraKernelArgs : [];
}

function commandLineOf({ schematics }: World, { release, platform = 'nocloud', ignoresImageArguments }: Vm): string {
  const ofImage = ignoresImageArguments ? [] : kernelArgumentsOf(schematics.get(release.schematic));
  return [`talos.platform=${platform}`, ...ofImage.filter((one) => !one.startsWith('-'))].join(' ');
}

/** Only the platform nocloud calls a NIC eth0, unless its image says otherwise. */
export function linksOf({ schematics }: World, { mac, platform, release }: Vm): { name: string; mac: string }[] {
  const isBySlot = platform === 'metal' || schematics.get(release.schematic)?.includes('-net.ifnames');
  return mac === undefined ? [] : [{ name: isBySlot ? 'ens18' : 'eth0', mac: mac.toLowerCase() }];
}

const NO_KUBELET = { ready: false, unmet: ['services: service(s) not healthy: kubelet'] };

function statusOf({ stage }: Vm): { stage: string; ready: boolean; unmet: string[] } {
  return { stage, ready: stage === 'running', unmet: [] };
}

/** Longhorn's directory is on the data disk, if that is kept. */
function volumesOf(hasDataDisk: boolean): { id: string; phase: string; disk: string }[] {
  const system = { id: 'EPHEMERAL', phase: 'ready', disk: '/dev/sda' };
  return hasDataDisk ? [system, { id: 'u-longhorn', phase: 'ready', disk: '/dev/sdb' }] : [system];
}

function linstorOf(world: World, process: Process): Linstor {
  const client = world.linstor.client as unknown as Record<string, (...args: unknown[]) => Promise<unknown>>;
  const writes = ['evacuate', 'restore', 'setProperties', 'lose', 'autoplace', 'deletePool'];
  const refused = (why: string): Error => new LinstorUnreachable(why);
  const asked = Object.entries(client).map(([name, act]) => [
    name,
    (...args: unknown[]) => {
      const request = `linstor ${name} ${typeof args[0] === 'string' ? args[0] : ''}`.trim();
      return process.ask('linstor', request, writes.includes(name), () => act(...args), refused);
    },
  ]);
  return Object.fromEntries(asked) as Linstor;
}

/** The configuration of a VM as Proxmox shows it. */
function optionsOf(
  { watchdog, ...rest }: Record<string, Any>,
  disks: Record<string, string> = {},
): Record<string, string> {
  const inputs = { ...rest, ...(watchdog?.enabled && { watchdog }) };
  const options = Object.entries(plannedOptions(inputs)).map(([option, { interface: slot = option, ...parts }]) => {
    if (option === 'tags') return [option, Object.keys(parts).join(';')];
    const { storage, size, ...others } = parts;
    const volume = size === undefined ? [] : [disks[slot] ?? `${storage}:disk`, `size=${size}G`];
    const texts = Object.entries(others).map(([part, value]) => (part === '' ? value : `${part}=${value}`));
    return [slot, [...volume, ...texts].join(',')];
  });
  return Object.fromEntries(options.filter(([, text]) => text !== '')) as Record<string, string>;
}

function proxmoxOf(world: World, process: Process): Proxmox {
  const { machines } = world;
  const refused = (why: string): Error => new ProxmoxError(`Proxmox did not answer ${why}`);
  const ask = <T>(request: string, act: () => T, writes = false): Promise<T> =>
    process.ask('proxmox', request, writes, act, refused);
  const askAbout = <T>(vmId: number, request: string, act: () => T): Promise<T> => {
    if (vmId === 0) world.truth.violate(`Proxmox was asked about a node without a VM: ${request}`);
    return ask(request, act);
  };
  return {
    vm: (vmId) =>
      askAbout(vmId, `GET VM ${vmId}`, () => {
        const vm = machines.vms.get(vmId);
        const { lock, hotplug } = vm ?? {};
        const memory = world.settings.of(vm)?.configuredMemory;
        const config = {
          ...(memory !== undefined && { memory }),
          name: vm?.name,
          ...(vm?.inputs ? optionsOf(vm.inputs, vm.disks) : vm?.disks),
          ...(lock !== undefined && { lock }),
          ...(hotplug !== undefined && { hotplug }),
        };
        const options = (lock ?? hotplug ?? vm?.inputs) !== undefined && { config };
        return vm && { vmid: vmId, name: vm.name, host: vm.host, uuid: vm.uuid, ...options };
      }),
    isOff: (vmId) => askAbout(vmId, `GET VM ${vmId} status`, () => machines.vms.get(vmId)?.running !== true),
    writer: new ProxmoxTasks(world, process) as unknown as Proxmox['writer'],
    hostState: (host) => ask('GET hosts', () => (world.hosts.includes(host) ? 'online' : 'offline')),
    site: () => ask('GET resources', () => world.site()),
    memberships: {
      read: () => Promise.resolve({}),
      readAll: (ids) => Promise.resolve(new Map(ids.map((id) => [id, {}]))),
      end: () => Promise.resolve(),
      isManaged: (vmId) => Promise.resolve(machines.vms.get(vmId)?.ha !== undefined),
      deadManager: () => Promise.resolve(undefined),
      isKeptRunning: (vmId) => Promise.resolve(machines.vms.get(vmId)?.ha === 'started'),
      backupJobs: () => Promise.resolve([]),
      restore: () => Promise.resolve([]),
    },
  };
}
