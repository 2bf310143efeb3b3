import type { RequestOptions } from 'node:http';
import { createRequire } from 'node:module';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import { pluginClock } from '../../../lab/plugins/protocol/timing.js';
import type { VirtualClock } from '../clock';
import type { Hosts } from './hosts';

const load = createRequire(__filename);

/**
 * Providers, hooks and the VM plugin create their own clients, with the real clock. While `act` runs, their requests
 * reach the simulated hosts, and their waits take virtual time.
 */
export async function wiredTo<T>(hosts: Hosts, clock: VirtualClock, act: () => Promise<T>): Promise<T> {
  const exchange = (_request: unknown, { method = '', path, headers }: RequestOptions): Promise<unknown> => {
    const { authorization = '' } = headers as Record<string, string>;
    return hosts.send(authorization.replace('PVEAPIToken=', ''), method, String(path).replace('/api2/json', ''));
  };
  const setTimeout = (ms: number, _value: unknown, options?: { signal?: AbortSignal }): Promise<void> =>
    clock.delay(ms, options?.signal);
  const now = (): number => clock.now();
  const undo = [
    replace(load('@prox-ops/operations/clients/http') as object, { exchange }),
    replace(load('node:timers/promises') as object, { setTimeout }),
    replace(realClock, { now, elapsed: now }),
    replace(pluginClock, { now }),
  ];
  try {
    return await act();
  } finally {
    for (const one of undo) one();
  }
}

/** @returns a function that undoes it. */
export function replace(target: object, members: object): () => void {
  const before = Object.entries(target).filter(([key]) => key in members);
  Object.assign(target, members);
  return () => void Object.assign(target, Object.fromEntries(before));
}
