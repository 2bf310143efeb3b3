import type { VirtualClock } from './clock';
import type { RollRequest } from './request';
import type { Scenario } from './scenario';
import type { Any } from './world/apiServer';
import type { Session } from './world/session';
import type { Vm } from './world/vm';
import type { World } from './world/world';

export const MINUTE = 60_000;

/** Something that takes long. It begins when it is first looked at. */
export class Work {
  onBegin: () => void = () => undefined;
  private began: number | undefined;

  constructor(
    private readonly clock: VirtualClock,
    readonly isStuck: boolean,
    /** Minutes. By default, much longer than any timeout. */
    readonly takes = 60,
  ) {}

  get minutes(): number {
    return (this.clock.now() - (this.began ?? NaN)) / MINUTE;
  }

  /** From 0 to 1. */
  share(): number {
    if (this.began === undefined) this.onBegin();
    this.began ??= this.clock.now();
    return this.isStuck ? 0 : Math.min(1, this.minutes / this.takes);
  }

  isDone(): boolean {
    return this.share() === 1;
  }

  /** What is left of `all`. Stuck work changes it, too: the cluster keeps writing. */
  left(all: number): number {
    return Math.ceil(all * (1 - this.share())) + (this.isStuck ? Math.floor(this.minutes) : 0);
  }
}

/** Something that a run waits for. */
export interface Wait {
  request: RollRequest;
  arrange: (world: World, work: Work, site: Scenario) => void;
  /** If its progress cannot be measured: the minutes of a slow answer, which comes shortly before the limit. */
  takes?: number;
  /** Of a run in which it is stuck: the least and the most, and what the run says. */
  minutes: [number, number];
  cause: RegExp;
  /** Default: 4. With 0, the run reports the cause and continues. */
  exitCode?: number | RegExp;
  isStorage?: true;
  /** Ctrl-C ends it at once, before the node has left. */
  isPull?: true;
}

/** Whether this is a VM that the run has made. */
export function newVmOf({ machines }: World, node: string): () => Vm | undefined {
  const old = machines.of(node);
  return () => (machines.of(node) === old ? undefined : machines.of(node));
}

/** The new machine pulls an image. @returns whether it is still doing so. */
export function pulling(world: World, work: Work, node: string): () => boolean {
  const newVm = newVmOf(world, node);
  return () => {
    const vm = newVm();
    if (vm) vm.downloaded = Math.floor(work.share() * 2 ** 29);
    return vm !== undefined && !work.isDone();
  };
}

/** Changes what clients read of a kind of objects. */
export function showing({ api }: World, kind: string, change: (objects: Any[]) => Any[]): void {
  const list = api.list.bind(api);
  api.list = (path, query) => (path.endsWith(`/${kind}`) ? change(list(path, query) ?? []) : list(path, query));
}

/** Changes the answers to one request of a client, such as `talos.volumes`. */
export function answering<Client extends keyof Session, Request extends keyof NonNullable<Session[Client]>>(
  world: World,
  client: Client,
  request: Request,
  change: (answer: Any, ...args: Any[]) => unknown,
): void {
  const { onSession } = world;
  world.onSession = (session) => {
    onSession(session);
    const requests: Any = session[client];
    const ask = requests[request].bind(requests);
    requests[request] = async (...args: unknown[]) => change(await ask(...args), ...args);
  };
}
