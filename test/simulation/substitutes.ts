import type { Clock } from '@prox-ops/operations';
import type { Processes } from '../../operations/src/runtime/processes';
import promises from 'node:fs/promises';
import { frozen } from './frozen';
import { currentProcess, hasProcess, type Process } from './process';
import type { ClusterPlan } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { accessOf } from './engine/program';
import { product } from './product';
import type { Backend, SimulatedStack } from './engine/stack';
import { proxmoxOf, sessionOf, talosOf } from './world/clients';
import { ProxmoxTasks } from './world/proxmoxTasks';
import type { World } from './world/world';

/** The simulated machines that run prox-ops, and what they share. */
export interface Site {
  world: World;
  backend: Backend;
  /** The stack file's text. */
  file: string;
}

let site: Site | undefined;

/** Lets the simulated processes see this site. */
export function enter(next: Site): void {
  site = next;
}

function here(): Site {
  if (!site) throw new Error('expected a simulated site');
  return site;
}

/** Replaces a function for simulated processes only: all other tests in this process get the original. */
function substitute<T extends object, K extends keyof T>(module: T, name: K, act: T[K]): void {
  const original = module[name] as (...args: unknown[]) => unknown;
  const simulated = act as (...args: unknown[]) => unknown;
  const chosen = function (this: unknown, ...args: unknown[]): unknown {
    if (!hasProcess()) return new.target ? Reflect.construct(original, args) : original.apply(this, args);
    return new.target ? Reflect.construct(simulated, args) : simulated.apply(this, args);
  };
  module[name] = chosen as T[K];
}

/** The same for a value. */
function property<T extends object, K extends keyof T>(object: T, name: K, simulated: () => T[K]): void {
  const original = object[name];
  Object.defineProperty(object, name, { get: () => (hasProcess() ? simulated() : original), enumerable: true });
}

const clock = {
  now: () => here().world.clock.now() + currentProcess().ahead,
  elapsed: () => here().world.clock.now(),
  delay: (ms, signal) => here().world.clock.delay(ms, signal),
} satisfies Clock;

/** Each process has its own object: the steps keep under it what they know of that process. */
function processesOf(process: Process): Processes {
  const known = processTables.get(process) ?? tableFor(process);
  processTables.set(process, known);
  return known;
}
const processTables = new WeakMap<Process, Processes>();

const tableFor = (process: Process): Processes => ({
  self: () => {
    const engine = process.engine ? [{ pid: process.engine.pid, start: '' }] : [];
    return { host: process.host, scope: '', pid: process.pid, start: '', engine };
  },
  engineAlive: () => process.engine?.alive ?? true,
  endWithEngine: () => undefined,
  engineDestroys: () => false,
  gone: ({ host, pid, engine }) => {
    if (host !== process.host) return undefined;
    return ![pid, ...engine.map((one) => one.pid)].every((id) => here().world.isAlive(id));
  },
});

/** A timer's callback belongs to the process that set it, and ends with it. */
function every(ms: number, callback: () => void): () => void {
  const process = currentProcess();
  const stop = here().world.clock.every(ms, () => {
    if (process.alive) process.run(callback);
    else stop();
  });
  return stop;
}

const connect: ReturnType<typeof product<'operations/dist/clients/session'>>['connect'] = () => {
  const process = currentProcess();
  const known = sessions.get(process) ?? sessionOf(here().world, process);
  sessions.set(process, known);
  return Promise.resolve(known);
};
const sessions = new WeakMap<Process, ReturnType<typeof sessionOf>>();

function replaceOperations(): void {
  substitute(product('operations/dist/clients/session'), 'connect', connect);
  const { realClock } = product('operations/dist/runtime/clock');
  substitute(realClock, 'now', clock.now);
  substitute(realClock, 'elapsed', clock.elapsed);
  substitute(realClock, 'delay', clock.delay);
  const { realProcesses } = product('operations/dist/runtime/processes');
  const { realDeps, OWN_RUN } = product('operations/dist/lifecycle/step');
  substitute(realProcesses, 'engineDestroys', () => false);
  substitute(realProcesses, 'endWithEngine', () => undefined);
  substitute(realProcesses, 'gone', (holder) => processesOf(currentProcess()).gone(holder));
  property(realDeps, 'processes', () => processesOf(currentProcess()));
  property(OWN_RUN, 'processes', () => processesOf(currentProcess()));
  property(realDeps, 'env', () => currentProcess().env);
  substitute(realDeps, 'connect', connect);
  substitute(realDeps, 'every', every);
  substitute(product('operations/dist/clients/proxmox'), 'ProxmoxClient', clientOf(proxmoxApi) as never);
  substitute(product('operations/dist/clients/proxmoxWriter'), 'ProxmoxWriter', clientOf(proxmoxApi) as never);
  substitute(product('operations/dist/clients/talos'), 'TalosCli', clientOf(talosOf) as never);
  // The file is tested elsewhere.
  substitute(product('operations/dist/etcd/snapshot'), 'takeSnapshot', async ({ session }, address) => {
    await session.talos.etcdSnapshot(address, '');
    return 'snapshot';
  });
}

function proxmoxApi(world: World, process: Process): object {
  return Object.assign(new ProxmoxTasks(world, process), proxmoxOf(world, process));
}

/** A constructor that ignores its arguments: each process has one client. */
function clientOf(make: (world: World, process: Process) => object): object {
  const clients = new WeakMap<Process, object>();
  return function (this: object): object {
    const process = currentProcess();
    const client = clients.get(process) ?? make(here().world, process);
    clients.set(process, client);
    return client;
  };
}

function replaceDriver(): void {
  substitute(product('build/driver/engine/programs'), 'installPlugins', () => Promise.resolve());
  const direct = product('build/driver/engine/directRead');
  substitute(direct, 'stateWithoutCli', () => Promise.resolve(undefined));
  substitute(direct, 'configWithoutCli', () => Promise.resolve(undefined));
  const locks = product('build/driver/engine/locks/store');
  substitute(locks, 'lockStore', () => Promise.resolve(lockStore() as never));
  substitute(product('build/driver/engine/locks/owner'), 'ownership', ({ pid, host }) => {
    if (host !== currentProcess().host) return 'elsewhere';
    const lock = here().backend.locks.find(({ engine }) => engine.pid === pid);
    if (lock?.engine.alive !== true) return 'gone';
    return lock.engine.engine?.alive === false ? 'orphaned' : 'at work';
  });
  const files = product('build/driver/engine/stateFile');
  substitute(files, 'requireCurrentLayout', () => Promise.resolve());
  substitute(files, 'writeState', async (_files, stack, state) => {
    await currentProcess().awake();
    (stack as unknown as SimulatedStack).write(state);
  });
  substitute(product('build/driver/plan/history'), 'readHistory', () => Promise.resolve([]));
  substitute(product('build/driver/plan/planDigest'), 'planDigest', () => '');
  substitute(product('build/driver/engine/access'), 'clusterAccess', async (_stack, config) => {
    await currentProcess().awake();
    return accessOf(config, planOf(config));
  });
  const privileges = product('build/driver/plan/privileges');
  substitute(privileges, 'readTokenAccess', () =>
    Promise.resolve({ id: 'prox-ops', granted: {}, memberships: new Map() }),
  );
  substitute(privileges, 'missingPrivileges', () => []);
}

/** The plan of each configuration. The product computes it many times, which would take a third of the simulation. */
const plans = new WeakMap<object, ClusterPlan>();
const plan = product('build/config/plan');
const { planCluster } = plan;

function planOf(config: StackConfig): ClusterPlan {
  const known = plans.get(config) ?? planCluster(config);
  plans.set(config, known);
  return known;
}

const stackDocument = product('build/driver/stack/stackDocument');
const { checkStackText } = stackDocument;
const checked = new Map<string, ReturnType<typeof checkStackText>>();

/** The result for each text. */
function checkOnce(text: string, directory?: string): ReturnType<typeof checkStackText> {
  const known = checked.get(text) ?? checkStackText(text, directory);
  checked.set(text, known);
  return known;
}

const stackFile = product('build/driver/stack/stackFile');
const { requireValid } = stackFile;
const configurations = new Map<string, StackConfig>();

/** The configuration is frozen, because all simulated processes share it. */
function configurationOf(text: string): StackConfig {
  const known = configurations.get(text) ?? frozen(requireValid(checkStackText(text), 'the stack file'));
  configurations.set(text, known);
  return known;
}

function shareConfigurations(): void {
  substitute(stackDocument, 'checkStackText', checkOnce);
  substitute(plan, 'planCluster', planOf);
  substitute(stackFile, 'stackConfig', async () => {
    await currentProcess().awake();
    return configurationOf(here().file);
  });
}

function lockStore(): object {
  const { backend, world } = here();
  const viewOf = ({ id, engine, since }: Backend['locks'][number]): object => ({
    id,
    since,
    user: 'admin',
    host: engine.host,
    pid: engine.pid,
  });
  return {
    files: {},
    list: async () => {
      await currentProcess().awake();
      return backend.locks.map(viewOf);
    },
    remove: async (lock: { id: string }) => {
      await currentProcess().awake();
      backend.unlock(lock);
    },
    add: async () => {
      await currentProcess().awake();
      return viewOf(backend.lock(currentProcess(), world.clock.now()));
    },
  };
}

/** The folder of the simulated stack files. It does not exist. */
export const PROJECT = '/simulated';

function replaceFiles(): void {
  substitute(promises, 'readFile', (async () => {
    await currentProcess().awake();
    return here().file;
  }) as never);
  substitute(promises, 'writeFile', (async (_path: string, text: string) => {
    await currentProcess().awake();
    here().file = text;
  }) as never);
}

/** Durations in events and reports. */
function replaceDate(): void {
  substitute(Date, 'now', clock.now);
}

/** Copies plain data. The original takes several times as long for the small state of the simulation. */
function copyOf<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOf) as T;
  const copy = { ...value };
  for (const key in copy) if (typeof copy[key] === 'object') copy[key] = copyOf(copy[key]);
  return copy;
}

/** What a lifecycle step prints. The engine shows it to the driver. */
function replaceOutput(): void {
  substitute(process.stdout, 'write', (text: unknown) => {
    here().world.tell(String(text).trimEnd());
    return true;
  });
}

replaceOutput();
replaceDate();
substitute(globalThis, 'structuredClone', copyOf);
replaceOperations();
replaceDriver();
replaceFiles();
shareConfigurations();
