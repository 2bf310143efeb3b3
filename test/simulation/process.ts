import { UpdateMemory } from '@prox-ops/operations/lifecycle/updateMemory';
import { KubernetesError } from '@prox-ops/operations/clients/kubernetes';
import { LinstorUnreachable } from '@prox-ops/operations/systems/linstor/client/client';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/client';
import { TalosError } from '@prox-ops/operations/clients/talos';
import type { VirtualClock } from './clock';

export type System = 'kubernetes' | 'talos' | 'proxmox' | 'linstor';

export interface Call {
  process: Process;
  system: System;
  /** `PATCH /api/v1/nodes/w1` */
  request: string;
  writes: boolean;
}

/** What may go wrong with a request. */
export interface Trouble {
  /** Milliseconds before the request is sent. */
  late?: number;
  /** no: the system does not get the request. lost: it does, but the answer is lost. refused: it answers with an error. */
  answer?: 'no' | 'lost' | 'refused';
}

export const NO_TROUBLE: Trouble = {};

/** Everything that processes share. */
export interface Surroundings {
  clock: VirtualClock;
  processes: Map<number, Process>;
  /** Called before each request. */
  onCall: (call: Call) => Trouble;
}

const ANSWERS = { no: 'no answer', lost: 'connection reset', refused: 'internal error' };

/** A new promise each time: one for all would keep everything that ever waited for it in memory. */
const never = (): Promise<never> => new Promise(() => undefined);

/**
 * A process that operates the cluster: a driver, or the engine that it started. Nothing of it can be seen but its
 * requests. So a killed process is one whose requests never return, and a suspended one has to wait with its next one.
 */
export class Process {
  alive = true;
  readonly pid: number;
  /** What it does now: `leave drain w1`. */
  step: string;
  /** Of a driver: the phase that it has logged last, as `drain w1`. */
  phase = '';
  /** Of a driver: Ctrl-C. */
  readonly interrupt = new AbortController();
  /** Milliseconds that its machine's clock is ahead. */
  ahead = 0;
  env: Record<string, string | undefined> = {};
  /** Of the providers that it runs. */
  memory = new UpdateMemory();
  /** Resolves when it was killed. */
  readonly ended: Promise<void>;
  private end: () => void = () => undefined;
  /** When it was killed, and when it last woke up, on the clock of the simulation. */
  endedAt = Infinity;
  wokeAt = -Infinity;
  private suspended: Promise<void> | undefined;

  constructor(
    private readonly world: Surroundings,
    /** Its machine. Only there can another process find out whether it has ended. */
    readonly host: string,
    step: string,
    /** The engine that started it. */
    readonly engine?: Process,
  ) {
    this.step = step;
    this.pid = world.processes.size + 1;
    world.processes.set(this.pid, this);
    this.ended = new Promise((resolve) => (this.end = resolve));
  }

  get driver(): Process {
    return this.engine?.driver ?? this;
  }

  get name(): string {
    return `${this.host}:${this.pid}`;
  }

  kill(): void {
    if (this.alive) this.endedAt = this.world.clock.now();
    this.alive = false;
    this.end();
  }

  suspend(ms: number): void {
    const until = this.world.clock.delay(ms).then(() => {
      this.wokeAt = this.world.clock.now();
      if (this.suspended === until) this.suspended = undefined;
    });
    this.suspended = until;
  }

  /** Returns when the process may continue; never if it was killed. */
  async awake(): Promise<void> {
    while (this.suspended) await this.suspended;
    if (!this.alive) await never();
  }

  /** Sends a request. `refused` makes the error of a client whose request was not answered. */
  ask<T>(
    system: System,
    request: string,
    writes: boolean,
    act: () => T | Promise<T>,
    refused: (why: string) => Error,
  ): Promise<T> {
    if (!this.alive) return never();
    const trouble = this.world.onCall({ process: this, system, request, writes });
    // Most requests are answered at once, and there are hundreds of them in each rollout.
    if (trouble === NO_TROUBLE && !this.suspended && this.alive) return answerOf(act);
    return this.askInTrouble(
      trouble,
      request,
      act,
      trouble.answer === 'refused' ? refusalBy(system, request) : refused,
    );
  }

  private async askInTrouble<T>(
    { late = 0, answer }: Trouble,
    request: string,
    act: () => T | Promise<T>,
    refused: (why: string) => Error,
  ): Promise<T> {
    await this.awake();
    if (late > 0) await this.world.clock.delay(late);
    if (answer !== 'no' && answer !== 'refused') {
      const result = await answerOf(act).finally(() => this.awake());
      if (answer === undefined) return result;
    }
    throw refused(`${request}: ${ANSWERS[answer]}`);
  }
}

/** The error of a system that does not do what it was asked for. */
function refusalBy(system: System, request: string): (why: string) => Error {
  if (system === 'kubernetes') return () => new KubernetesError(500, 'InternalError', 'a webhook failed', request);
  if (system === 'talos') return (why) => new TalosError('other', why);
  if (system === 'proxmox') return (why) => new ProxmoxError(why, 500);
  return (why) => new LinstorUnreachable(why);
}

function answerOf<T>(act: () => T | Promise<T>): Promise<T> {
  try {
    return Promise.resolve(act());
  } catch (error) {
    return Promise.reject(error instanceof Error ? error : new Error(String(error)));
  }
}
