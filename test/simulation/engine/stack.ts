import { runContext } from '@prox-ops/operations';
import { ConcurrentUpdateError, type EngineEvent, type Stack } from '@pulumi/pulumi/automation';
import type { StackConfig } from '../../../config/schema';
import { currentProcess, Process } from '../process';
import { product } from '../product';
import type { World } from '../world/world';
import { EngineModel, type Entry, type Goal, type Pending, type Step } from './model';
import { describeNodes, PREFIX, TOKEN } from './program';

const { forgetAnnouncements } = product('operations/dist/lifecycle/planRefusal');
const stackFile = product('build/driver/stack/stackFile');

/** Milliseconds that a provider's process lives on when its engine was killed. */
const OUTLIVES = 2_000;

export interface Lock {
  id: string;
  engine: Process;
  since: Date;
}

/** What all machines share: the stack's state, and its locks. */
export class Backend {
  entries: Entry[] = [];
  pending: Pending[] = [];
  locks: Lock[] = [];
  private count = 0;

  lock(engine: Process, now: number): Lock {
    const lock = { id: `lock-${this.count++}`, engine, since: new Date(now) };
    this.locks.push(lock);
    return lock;
  }

  unlock({ id }: Pick<Lock, 'id'>): void {
    this.locks = this.locks.filter((lock) => lock.id !== id);
  }
}

type Options = {
  target?: string[];
  onEvent?: (event: EngineEvent) => void;
  signal?: AbortSignal;
};

/** The program's resources for a configuration and a run. */
interface Described {
  config: StackConfig;
  key: string;
  nodes: Map<string, Goal[]>;
}

/** Replaces the Automation API's stack: its engine is the model, and its program the cluster's resources. */
export class SimulatedStack {
  readonly name = 'simulated';
  readonly workspace;
  private described: Described | undefined;

  constructor(
    private readonly world: World,
    readonly backend: Backend,
    directory: string,
    /** The nodes that the program describes. */
    private readonly nodes: string[],
  ) {
    this.workspace = {
      workDir: directory,
      envVars: {} as Record<string, string>,
      projectSettings: () => Promise.resolve({ name: 'prox-ops', runtime: 'nodejs' }),
    };
  }

  asStack(): Stack {
    return this as unknown as Stack;
  }

  getAllConfig(): Promise<object> {
    return Promise.resolve({ 'prox-ops:proxmoxToken': { value: TOKEN, secret: true } });
  }

  async exportStack(): Promise<object> {
    await currentProcess().awake();
    const { pending } = this.backend;
    // The driver changes the resources that it gets.
    const entries = this.backend.entries.map((entry) => ({ ...entry }));
    return { version: 3, deployment: { resources: [STACK, BOOTSTRAP, ...entries], pending_operations: pending } };
  }

  /** Replaces the state. */
  write({ deployment }: { deployment: object }): void {
    const { resources = [], pending_operations: pending = [] } = deployment as {
      resources?: Entry[];
      pending_operations?: Pending[];
    };
    this.backend.entries = resources.filter(({ urn }) => urn !== STACK.urn && urn !== BOOTSTRAP.urn);
    this.backend.pending = pending;
  }

  async preview({ onEvent }: Options): Promise<void> {
    await currentProcess().awake();
    const nodes = await this.describe();
    const model = new EngineModel(this.backend.entries, [], IDLE);
    for (const step of this.planned(model, nodes)) onEvent?.(eventOf('before', step));
  }

  /** @throws Error when another process holds the stack's lock, or a step failed. */
  async up(options: Options): Promise<void> {
    const driver = currentProcess();
    await driver.awake();
    const { backend, world } = this;
    if (backend.locks.length > 0)
      throw new ConcurrentUpdateError({ toString: () => 'the stack is currently locked' } as never);
    const engine = new Process(world, driver.host, 'engine', driver);
    engine.env = { ...driver.env, ...this.workspace.envVars };
    const lock = backend.lock(engine, world.clock.now());
    const nodes = await this.describe();
    const killed = engine.ended.then(() => Promise.reject(new Error('pulumi up was ended by SIGKILL')));
    const update = engine.run(() => this.update(engine, nodes, options)).finally(() => backend.unlock(lock));
    await Promise.race([update, killed]).finally(() => driver.awake());
  }

  private async describe(): Promise<Map<string, Goal[]>> {
    const config = await stackFile.stackConfig(this.asStack());
    const { slots, restored, onlyNodes = this.nodes } = runContext(this.workspace.envVars);
    const run = { onlyNodes, ...(slots && { slots }), ...(restored && { restored }) };
    const key = JSON.stringify(run);
    const { described } = this;
    if (described?.config !== config || described.key !== key)
      this.described = { config, key, nodes: describeNodes(this.world, config, run) };
    return (this.described as Described).nodes;
  }

  /** Diffs all nodes at once. The providers refuse an update that would replace two nodes. */
  private planned(model: EngineModel, nodes: Map<string, Goal[]>): Step[] {
    forgetAnnouncements();
    const before = process.env['PROX_OPS_RUN'];
    process.env['PROX_OPS_RUN'] = this.workspace.envVars['PROX_OPS_RUN'] ?? '';
    try {
      return [...nodes.values()].flatMap((goals) => model.preview(goals));
    } finally {
      process.env['PROX_OPS_RUN'] = before ?? '';
      forgetAnnouncements();
    }
  }

  private async update(
    engine: Process,
    nodes: Map<string, Goal[]>,
    { target, onEvent, signal }: Options,
  ): Promise<void> {
    const { backend, world } = this;
    // A separate process runs the lifecycle steps. It does not end with its engine.
    const provider = new Process(world, engine.host, 'provider', engine);
    provider.env = engine.env;
    void engine.ended.then(() => world.clock.after(OUTLIVES, () => provider.kill()));
    let failed = false;
    const model = new EngineModel(backend.entries, backend.pending, {
      show: (when, step, error) => {
        backend.entries = model.entries;
        backend.pending = model.pending;
        if (when === 'failed') failed = true;
        if (engine.engine?.alive === true) onEvent?.(eventOf(when, step, error));
      },
      work: async (label, act) => {
        provider.step = label;
        backend.pending = model.pending;
        const result = await provider.run(act).finally(() => engine.awake());
        return result;
      },
      mayContinue: () => !failed && signal?.aborted !== true && engine.engine?.alive === true,
    });
    this.planned(model, nodes);
    const chains = [...nodes.values()].map((goals) =>
      target ? goals.filter(({ urn }) => target.includes(urn)) : goals,
    );
    const results = await Promise.allSettled(chains.map((goals) => model.update(goals)));
    provider.kill();
    backend.entries = model.entries;
    backend.pending = model.pending;
    const wrong = results.find((result) => result.status === 'rejected');
    if (wrong) throw wrong.reason instanceof Error ? wrong.reason : new Error(String(wrong.reason));
  }
}

const IDLE = { show: () => undefined, work: () => Promise.resolve(), mayContinue: () => true };

/** The program's outputs are in the entry of the stack. */
const STACK = {
  urn: `${PREFIX}::pulumi:pulumi:Stack::prox-ops`,
  type: 'pulumi:pulumi:Stack',
  inputs: {},
  outputs: { kubeconfig: '{}', talosconfig: '{}' },
};

const BOOTSTRAP = {
  urn: `${PREFIX}::talos:machine/bootstrap:Bootstrap::bootstrap`,
  type: 'talos:machine/bootstrap:Bootstrap',
  inputs: {},
  outputs: {},
};

function eventOf(when: 'before' | 'after' | 'failed', step: Step, error?: unknown): EngineEvent {
  const metadata = { ...step, keys: [], logical: true, provider: '' };
  const event =
    when === 'before'
      ? { resourcePreEvent: { metadata } }
      : when === 'after'
        ? { resOutputsEvent: { metadata } }
        : { resOpFailedEvent: { metadata, status: 0, steps: 0 } };
  const message = error instanceof Error ? error.message : String(error);
  const diagnostic = when === 'failed' && { diagnosticEvent: { severity: 'error', message, color: 'never' } };
  return { sequence: 0, timestamp: 0, ...event, ...diagnostic } as unknown as EngineEvent;
}
