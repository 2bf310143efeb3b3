import { type ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { type TalosCli, TalosError } from '@prox-ops/operations/clients/talos';
import type { KubernetesClient } from '@prox-ops/operations/clients/kubernetes';
import type { ProxmoxVm } from '@prox-ops/operations/clients/proxmox/client';
import { valueAt } from '@prox-ops/operations/runtime/values';
import type { PolicyPorts } from '../../driver/engine/policyPacks/policyConfig';
import type { AccessPorts } from '../../driver/engine/access/access';
import type { StackLock, StackLocks } from '../../driver/engine/locks/store';
import type { BackendPorts, ClusterPorts } from '../../driver/engine/access/ports';
import type { RenderPorts } from '../../driver/plan/machines/render';
import type { PlanPorts } from '../../driver/plan/ports';
import type { FailedRelease } from '../../driver/plan/failedReleases';
import type { LoggedEvent } from '../../driver/run/events';
import type { filePorts } from '../../driver/stack/stackFile';
import type { Backend, Lock } from './engine/backend';
import { accessOf } from './engine/program';
import type { Process } from './process';
import { product } from './product';
import { StackFile } from './stackFile';
import { linksOf } from './world/clients';
import { ProxmoxTasks } from './world/proxmoxTasks';
import { stepPortsOf } from './world/stepPorts';
import type { World } from './world/world';

const { neededPrivileges } = product('build/config/machines/privileges');
const FILES = [new StackFile({ nodes: [] }), new StackFile({ nodes: ['w1'], method: 'host' })];
const NEEDED = FILES.flatMap((file) => neededPrivileges(file.read().config));
const GRANTED: Record<string, Record<string, 1>> = {};
for (const { path, privilege } of NEEDED) (GRANTED[path] ??= {})[privilege] = 1;
const ALL = Object.fromEntries(NEEDED.map(({ privilege }) => [privilege, 1]));
/** Nodes of a history may get any VM id. */
const EVERYTHING = new Proxy(GRANTED, { get: () => ALL });

/** What all machines that run prox-ops share. */
export interface Site {
  world: World;
  backend: Backend;
  file: StackFile;
  /** The event logs of all commands. */
  events?: LoggedEvent[];
  failedReleases?: FailedRelease[];
}

export type Ports = ReturnType<typeof filePorts> &
  AccessPorts &
  BackendPorts &
  ClusterPorts &
  PlanPorts &
  PolicyPorts &
  RenderPorts;

/** Everything outside one driver's process. It waits at each port while it is suspended, and forever if it was killed. */
export function portsOf({ world, backend, file, events = [], failedReleases = [] }: Site, process: Process): Ports {
  const { clock, deps, session } = stepPortsOf(world, process);
  const proxmox = Object.assign(new ProxmoxTasks(world, process), session.proxmox, {
    runningConfig: ({ vmid, config }: ProxmoxVm) => {
      const memory = world.settings.of(world.machines.vms.get(vmid))?.memory;
      return Promise.resolve({ ...config, ...(memory !== undefined && { memory }) });
    },
  });
  const awake = <T>(act: () => T): Promise<T> => process.awake().then(act);
  const nothing = (): Promise<undefined> => Promise.resolve(undefined);
  const locks: Omit<StackLocks, 'files'> = {
    list: () => awake(() => backend.locks.map(viewOf)),
    remove: (lock) => awake(() => backend.unlock(lock)),
    add: () => awake(() => viewOf(backend.lock(process, world.clock.now()))),
  };
  return {
    clock,
    deps,
    proxmox: () => (world.proxmox ? session.proxmox : proxmox) as unknown as ProxmoxClient,
    talos: () =>
      ({
        ...session.talos,
        machineConfigurations: async (address: string) => {
          const active = await session.talos.machineConfiguration(address);
          const own = world.settings.of(world.machines.at(address));
          return { active, stored: own?.isWritten ? own.persisted : undefined };
        },
        secretsOf: () => Promise.resolve(''),
        links: (address: string) => {
          const vm = world.machines.at(address);
          return vm ? Promise.resolve(linksOf(world, vm)) : Promise.reject(new TalosError('unreachable', 'no machine'));
        },
      }) as unknown as TalosCli,
    kubernetes: () => session.kubernetes as KubernetesClient,
    provideTalosctl: nothing,
    renderMachine: (config, node, _secrets, patches) => awake(() => world.render(config, node, installerIn(patches))),
    readAccess: (_stack, config) => awake(() => accessOf(config, backend.isWhole ? file.read().plan : world.plan)),

    readStackFile: () => awake(() => file.read().config),
    writeIfValid: (_path, edits) => awake(() => file.write(edits)),

    lockStore: () => Promise.resolve(locks as StackLocks),
    ownership: ({ pid, host }) => {
      if (host !== process.host) return 'elsewhere';
      const lock = backend.locks.find(({ engine }) => engine.pid === pid);
      if (lock?.engine.alive !== true) return 'gone';
      return lock.engine.engine?.alive === false ? 'orphaned' : 'at work';
    },
    stateWithoutCli: () => awake(() => backend.exported()),
    entriesWithoutCli: nothing,
    configWithoutCli: nothing,
    requireCurrentLayout: nothing,
    writeState: (_files, _stack, state) => awake(() => backend.write(state)),
    installPlugins: nothing,
    // The simulated engine takes the text in place of the path.
    secretFile: (_name, text) => Promise.resolve({ path: text, remove: () => undefined }),

    readHistory: () => Promise.resolve([]),
    readRecentEvents: () => Promise.resolve(events),
    readFailedReleases: () => Promise.resolve(failedReleases),
    latestSnapshot: nothing,
    // As if a file were edited after each plan, so that no update leaves out the policies.
    planDigest: () => String(events.filter(({ type }) => type === 'run.started').length),
    programDigest: () => '',
    factoryList: nothing,
    readArpTable: () => Promise.resolve(new Map()),
    readTokenAccess: () =>
      Promise.resolve({ id: 'prox-ops', granted: backend.isWhole ? EVERYTHING : GRANTED, memberships: new Map() }),
  };
}

function installerIn(patches: object[]): string {
  const imageIn = (patch: object) =>
    valueAt(patch, ['machine', 'install', 'image']) ?? valueAt(patch, ['installer', 'image']);
  return patches.map(imageIn).findLast(Boolean) as string;
}

function viewOf({ id, engine, since }: Lock): StackLock {
  return { id, since, user: 'admin', host: engine.host, pid: engine.pid };
}
