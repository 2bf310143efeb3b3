import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { UpdateMemory } from '@prox-ops/operations/lifecycle/updateMemory';
import type { EngineEvent, Stack } from '@pulumi/pulumi/automation';
import { ConcurrentUpdateError } from '@pulumi/pulumi/automation/errors';
import { portsOf, type Ports, type Site } from '../ports';
import { previewCreation } from '../proxmox/vmPlugin';
import { Process } from '../process';
import { EngineModel, type Goal, type Step } from './model';
import { violationsOf } from './policies';
import { describeNodes, TOKEN, VM_TYPE } from './program';
import { targeted } from './targets';
import { WholeStack } from './wholeStack';

/** Milliseconds that a provider's process lives on when its engine was killed. */
const OUTLIVES = 2_000;

type Options = {
  target?: string[];
  replace?: string[];
  onEvent?: (event: EngineEvent) => void;
  signal?: AbortSignal;
  /** Only our own pack is known. */
  policyPackConfigs?: string[];
};

/** Replaces the Automation API's stack: its engine is the model, and its program the cluster's resources. */
export class SimulatedStack {
  readonly name = 'simulated';
  /** Its folder does not exist. */
  readonly workspace = { workDir: '/simulated', envVars: {} as Record<string, string> };
  readonly ports: Ports;

  constructor(
    private readonly site: Site,
    private readonly driver: Process,
    /** The nodes that the program describes. */
    private readonly nodes: string[],
  ) {
    this.ports = portsOf(site, driver);
  }

  asStack(): Stack {
    return this as unknown as Stack;
  }

  getAllConfig(): Promise<object> {
    return Promise.resolve({ 'prox-ops:proxmoxToken': { value: TOKEN, secret: true } });
  }

  /** A copy of everything that a repair of the state changes. */
  async exportStack(): Promise<object> {
    await this.driver.awake();
    const { backend } = this.site;
    return backend.exported(
      backend.entries.map((entry) => (entry.type === VM_TYPE ? structuredClone(entry) : { ...entry })),
    );
  }

  async preview(options: Options): Promise<void> {
    const { onEvent, replace, target } = options;
    // A preview runs its providers in the driver's process here, but in a new one in the world.
    this.driver.memory = new UpdateMemory();
    await this.driver.awake();
    const model = new EngineModel(this.site.backend.entries, [], IDLE);
    const whole = this.whole(this.driver, target, { replace, isPreview: true });
    await whole?.compareDisks(model);
    const ofNodes = this.planned(model, whole?.nodes ?? this.describe(this.driver, replace).values());
    for (const step of whole?.preview(model, ofNodes) ?? ofNodes) onEvent?.(eventOf('before', step));
    const { proxmox } = this.site.world;
    for (const step of ofNodes)
      if (proxmox && step.new && step.type === VM_TYPE && /^(create|replace)/.test(step.op))
        await previewCreation(
          proxmox,
          this.driver,
          this.env,
          step.new.inputs,
          /::([^:]+)-vm$/.exec(step.urn)?.[1],
        ).catch((error: unknown) => {
          onEvent?.(eventOf('failed', step, error));
          throw error;
        });
    this.enforcePolicies(options, this.driver, whole);
  }

  /** @throws Error for a mandatory violation. The real engine may have begun with other resources by then. */
  private enforcePolicies(options: Options, process: Process, whole: WholeStack | undefined): void {
    const { policyPackConfigs: [configuration] = [], target: targets, replace, onEvent } = options;
    if (configuration === undefined) return;
    const events = violationsOf({
      goals: whole?.goals ?? [...this.describe(process, replace).values()].flat(),
      entries: this.site.backend.entries,
      targets,
      isPartial: !whole,
      stackFile: this.site.file.text,
      env: this.env,
      configuration,
    });
    for (const event of events) onEvent?.(event);
    if (events.some(({ policyEvent = {} }) => !('exceptions' in policyEvent))) throw new Error('update failed');
  }

  private get env(): Process['env'] {
    return { ...this.driver.env, ...this.workspace.envVars };
  }

  private whole(process: Process, target: Options['target'], how: ConstructorParameters<typeof WholeStack>[4]) {
    return this.site.backend.isWhole ? new WholeStack(this.site, process, this.env, target, how) : undefined;
  }

  /** @throws Error when another process holds the stack's lock, or a step failed. */
  async up(options: Options): Promise<void> {
    const { driver } = this;
    await driver.awake();
    const { backend, world } = this.site;
    if (backend.locks.length > 0)
      throw new ConcurrentUpdateError({ toString: () => 'the stack is currently locked' } as never);
    const engine = new Process(world, driver.host, 'engine', driver);
    engine.env = this.env;
    const lock = backend.lock(engine, world.clock.now());
    const killed = engine.ended.then(() => Promise.reject(new Error('pulumi up was ended by SIGKILL')));
    const update = this.update(engine, options).finally(() => backend.unlock(lock));
    await Promise.race([update, killed]).finally(() => driver.awake());
  }

  /** @param process runs the providers. */
  private describe(process: Process, replace: string[] = []): Map<string, Goal[]> {
    const { world, file } = this.site;
    const { env } = this;
    const { nodes = {}, instead: { releases = {} } = {}, scope: { onlyNodes = this.nodes } = {} } = runContext(env);
    const run = { scope: { onlyNodes }, nodes, instead: { releases } };
    return describeNodes({ world, process, env, replace }, file.read().config, run);
  }

  /** Diffs all nodes at once. The providers refuse an update that would replace two nodes. */
  private planned(model: EngineModel, chains: Iterable<Goal[]>): Step[] {
    return [...chains].flatMap((goals) => model.preview(goals));
  }

  private async update(engine: Process, options: Options): Promise<void> {
    const { target, replace, onEvent, signal } = options;
    const { backend, world } = this.site;
    // A separate process runs the lifecycle steps. It does not end with its engine.
    const provider = new Process(world, engine.host, 'provider', engine);
    provider.env = engine.env;
    void engine.ended.then(() => world.clock.after(OUTLIVES, () => provider.kill()));
    const whole = this.whole(provider, target, { replace });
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
        const result = await act().finally(() => engine.awake());
        return result;
      },
      mayContinue: () => !failed && signal?.aborted !== true && engine.engine?.alive === true,
    });
    const updateNodes = async (): Promise<void> => {
      const nodes = whole?.nodes ?? [...this.describe(provider, replace).values()];
      const chains = nodes.map((goals) => (target ? targeted(model, goals, target) : goals));
      this.planned(model, chains);
      const results = await Promise.allSettled(chains.map((goals) => model.update(goals)));
      const wrong = results.find((result) => result.status === 'rejected');
      if (wrong) throw wrong.reason instanceof Error ? wrong.reason : new Error(String(wrong.reason));
    };
    const updateAll = async (): Promise<void> => {
      await whole?.compareDisks(model);
      this.enforcePolicies(options, provider, whole);
      await (whole?.update(model, updateNodes) ?? updateNodes());
    };
    await updateAll().finally(() => {
      provider.kill();
      backend.entries = model.entries;
      backend.pending = model.pending;
    });
  }
}

const IDLE = { show: () => undefined, work: () => Promise.resolve(), mayContinue: () => true };

function eventOf(when: 'before' | 'after' | 'failed', step: Step, error?: unknown): EngineEvent {
  const metadata = { ...step, diffs: step.diffs ?? [], keys: [], logical: true, provider: '' };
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
