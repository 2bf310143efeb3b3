import type { Clock } from '@prox-ops/operations/runtime/contract/contract';
import type { StepDeps } from '@prox-ops/operations/step/step';
import type { Processes } from '@prox-ops/operations/runtime/processes/processes';
import type { Process } from '../process';
import { sessionOf } from './clients';
import { type Session } from './session';
import type { World } from './world';

export interface StepPorts {
  clock: Clock;
  deps: StepDeps;
  session: Session;
}

/** The world as the lifecycle steps of one process see it. */
export function stepPortsOf(world: World, process: Process): StepPorts {
  const session = sessionOf(world, process);
  const clock: Clock = {
    now: () => world.clock.now() + process.ahead,
    elapsed: () => world.clock.now(),
    delay: (ms, signal) => world.clock.delay(ms, signal),
  };
  const deps: StepDeps = {
    connect: () => Promise.resolve(session),
    proxmox: () => session.proxmox,
    talos: () => ({
      ...session.talos,
      recoverEtcd: () => Promise.reject(new Error('the simulation has no snapshots')),
    }),
    // The file is tested elsewhere.
    keepSnapshot: (talos, address) => talos.etcdSnapshot(address, '').then(() => 'snapshot'),
    processes: processesOf(world, process),
    isStopping: () => process.driver.interrupt.signal.aborted,
    every: (ms, callback) => {
      const stop = world.clock.every(ms, () => (process.alive ? callback() : stop()));
      return stop;
    },
    env: process.env,
  };
  return { clock, deps, session };
}

function processesOf(world: World, process: Process): Processes {
  return {
    self: () => {
      const engine = process.engine ? [{ pid: process.engine.pid, start: '' }] : [];
      return { host: process.host, scope: '', pid: process.pid, start: '', engine };
    },
    engineAlive: () => process.engine?.alive ?? true,
    endWithEngine: () => undefined,
    engineDestroys: () => false,
    gone: ({ host, pid, engine }) => {
      if (host !== process.host) return undefined;
      return ![pid, ...engine.map((one) => one.pid)].every((id) => world.isAlive(id));
    },
  };
}
