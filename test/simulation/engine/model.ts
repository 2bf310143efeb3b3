/** A resource in the state. */
export interface Entry {
  urn: string;
  type: string;
  id: string;
  parent?: string;
  inputs: Record<string, unknown>;
  outputs: Record<string, unknown>;
  /** The old one was deleted, and the new one does not exist yet. */
  pendingReplacement?: boolean;
  /** Its creation or last update failed half way. The next update changes it in place. */
  initErrors?: string[];
  /** Only the order of these times counts. */
  created?: string;
  dependencies?: string[];
  /** Only the driver stores an empty list here (`withApplied`). An update and a refresh remove it. */
  propertyDependencies?: Record<string, string[]>;
  /** Its replacement exists, and the end of an update deletes this old copy. */
  delete?: true;
}

/** What an update stores of a resource's inputs. */
export function registered(inputs: Entry['inputs']): Pick<Entry, 'inputs' | 'propertyDependencies'> {
  return { inputs, propertyDependencies: {} };
}

/** A provider failed after it had made the resource. */
export class HalfMade extends Error {
  constructor(
    readonly id: string,
    message: string,
  ) {
    super(message);
  }
}

export interface Pending {
  type: 'creating' | 'deleting' | 'updating';
  resource: { urn: string; type: string; parent?: string; inputs: Record<string, unknown> };
}

interface Made {
  id: string;
  outputs?: Record<string, unknown>;
  initErrors?: string[];
}

export interface Provider {
  /** The inputs that the state gets: with defaults, and without changes that are ignored. A new resource has no `olds`. */
  check?(news: Record<string, unknown>, olds?: Record<string, unknown>): Record<string, unknown>;
  diff(
    olds: Record<string, unknown>,
    news: Record<string, unknown>,
    outputs: Record<string, unknown>,
  ): 'same' | 'update' | 'replace';
  /** The paths that differ, for the engine's events. */
  paths?(outputs: Record<string, unknown>, news: Record<string, unknown>): string[];
  create(inputs: Record<string, unknown>): Promise<{ id: string; outputs?: Record<string, unknown> }>;
  /** May return further outputs. */
  update?(
    inputs: Record<string, unknown>,
    olds: Record<string, unknown>,
    oldInputs: Record<string, unknown>,
  ): Promise<object | void>;
  delete(outputs: Record<string, unknown>): Promise<void>;
}

/** A resource that the program describes. */
export interface Goal {
  urn: string;
  type: string;
  parent?: string;
  inputs: Record<string, unknown>;
  /** Inputs that are the id of another resource. When that one is replaced, they are unknown. */
  ids?: Record<string, string>;
  provider: Provider;
  dependencies?: string[];
  /** It is not deleted before it is replaced. */
  createsFirst?: true;
  /** Only for the policies. `Provider.check` does the ignoring. */
  ignoreChanges?: string[];
}

export type Op = 'same' | 'create' | 'update' | 'replace' | 'create-replacement' | 'delete-replaced' | 'delete';

export interface Step {
  op: Op;
  urn: string;
  type: string;
  old?: Entry | undefined;
  new?: Pick<Goal, 'inputs' | 'parent'> | undefined;
  diffs?: string[] | undefined;
}

export interface Host {
  /** Shows a step before it begins, after it has ended, and when it failed. */
  show(when: 'before' | 'after' | 'failed', step: Step, error?: unknown): void;
  /** Runs a provider's work. Never returns when the engine is killed meanwhile. */
  work(label: string, act: () => Promise<unknown>): Promise<unknown>;
  /** False after Ctrl-C, or when another part of the update has failed. */
  mayContinue(): boolean;
}

/** The engine's placeholder for a value that is not known yet. */
export const UNKNOWN = '04da6b54-80e4-46f7-96ec-b56ff0331ba9';

export class Stopped extends Error {}

/**
 * What Pulumi's engine does with resources that are deleted before they are replaced: `recordings.json` has the same
 * updates with the real engine.
 */
export class EngineModel {
  pending: Pending[];

  constructor(
    public entries: Entry[],
    pending: Pending[],
    private readonly host: Host,
  ) {
    // Those of a killed engine stay until someone clears them.
    this.pending = pending.filter(({ type }) => type === 'creating');
  }

  /** Updates a chain of resources, in the order of their dependencies. @throws the error of the first step that failed. */
  async update(goals: Goal[]): Promise<void> {
    const replaced = new Set<string>();
    for (const goal of goals) {
      const old = this.find(goal.urn);
      const op = this.opFor(goal, old, replaced);
      if (op === 'update') await this.change(goal, old as Entry);
      else if (op === 'same') this.noteInputs(goal, old as Entry);
      else {
        if (old && goal.createsFirst)
          this.entries = this.entries.map((one) => (one === old ? { ...old, delete: true } : one));
        // All that depends on it is deleted first, except what an interrupted update has deleted before.
        else if (!replaced.has(goal.urn)) await this.deleteWith(goals, goal, replaced);
        await this.create(goal, old);
      }
      this.noteDependencies(goal);
    }
  }

  /** What an update would do, without doing it. */
  preview(goals: Goal[]): Step[] {
    const replaced = new Set<string>();
    return goals.map((goal) => {
      const old = this.find(goal.urn);
      const op = this.opFor(goal, old, replaced);
      if (op === 'create-replacement' || op === 'replace') replaced.add(goal.urn);
      const inputs = goal.provider.check?.(goal.inputs, old?.inputs) ?? goal.inputs;
      const diffs = old && goal.provider.paths?.(old.outputs, inputs);
      return { op, urn: goal.urn, type: goal.type, old, new: { ...goal, inputs }, diffs };
    });
  }

  /** Deletes a resource that the program lacks, or an old copy. */
  async remove(old: Entry, provider: Pick<Provider, 'delete'>): Promise<void> {
    const step: Step = { op: 'delete', urn: old.urn, type: old.type, old };
    const act = (): Promise<void> => provider.delete({ ...old.inputs, ...old.outputs });
    if (old.pendingReplacement !== true) await this.perform('deleting', step, old.inputs, act);
    this.entries = this.entries.filter((entry) => entry !== old);
  }

  find(urn: string): Entry | undefined {
    return this.entries.find((entry) => entry.urn === urn && entry.delete !== true);
  }

  /** The engine also stores inputs in which the provider sees no difference. */
  private noteInputs(goal: Goal, old: Entry): void {
    const inputs = this.inputsOf(goal, old);
    this.entries = this.entries.map((entry) => (entry === old ? { ...old, ...registered(inputs) } : entry));
  }

  private noteDependencies({ urn, dependencies }: Goal): void {
    const own = dependencies && this.find(urn);
    if (own) this.entries = this.entries.map((entry) => (entry === own ? { ...own, dependencies } : entry));
  }

  private opFor(goal: Goal, old: Entry | undefined, replaced: ReadonlySet<string>): Op {
    if (!old) return 'create';
    if (old.pendingReplacement === true || replaced.has(goal.urn)) return 'create-replacement';
    const verdict = goal.provider.diff(old.inputs, this.inputsOf(goal, old, replaced), old.outputs);
    return verdict === 'same' && old.initErrors ? 'update' : verdict;
  }

  /** The inputs with the ids of other resources, as far as they are known. */
  private inputsOf(
    { inputs, ids = {}, provider }: Goal,
    old?: Entry,
    replaced: ReadonlySet<string> = new Set(),
  ): Record<string, unknown> {
    const found = Object.entries(ids).map(([key, urn]) => {
      const entry = this.find(urn);
      const known = entry && entry.pendingReplacement !== true && !replaced.has(urn);
      return [key, known ? entry.id : UNKNOWN];
    });
    return { ...(provider.check?.(inputs, old?.inputs) ?? inputs), ...Object.fromEntries(found) };
  }

  private async deleteWith(goals: Goal[], goal: Goal, replaced: Set<string>): Promise<void> {
    replaced.add(goal.urn);
    const dependents = goals.filter(({ ids = {} }) => Object.values(ids).includes(goal.urn));
    for (const { urn } of dependents) replaced.add(urn);
    for (const one of [goal, ...dependents].reverse()) {
      const old = this.find(one.urn);
      if (!old || old.pendingReplacement === true) continue;
      await this.delete(old, one.provider);
    }
  }

  private async delete(old: Entry, provider: Provider): Promise<void> {
    const step: Step = { op: 'delete-replaced', urn: old.urn, type: old.type, old };
    await this.perform('deleting', step, old.inputs, () => provider.delete({ ...old.inputs, ...old.outputs }));
    this.entries = this.entries.map((entry) => (entry === old ? { ...entry, pendingReplacement: true } : entry));
  }

  private async create(goal: Goal, old: Entry | undefined): Promise<void> {
    const inputs = this.inputsOf(goal);
    const { urn, type, parent, provider } = goal;
    const step: Step = { op: old ? 'create-replacement' : 'create', urn, type, old, new: { ...goal, inputs } };
    const save = ({ id, outputs = {}, initErrors }: Made): void => {
      const entry = { urn, type, id, ...(parent !== undefined && { parent }), ...(initErrors && { initErrors }) };
      const others = this.entries.filter((one) => one.urn !== urn || one.delete === true);
      const last = Math.max(0, ...this.entries.map((one) => Date.parse(one.created ?? '') || 0));
      const created = new Date(last + 1000).toISOString();
      this.entries = [...others, { ...entry, created, ...registered(inputs), outputs: { ...inputs, ...outputs } }];
    };
    const act = (): Promise<Made> => provider.create(inputs).catch((error: unknown) => this.keepHalfMade(error, save));
    save((await this.perform('creating', step, inputs, act)) as Made);
  }

  private keepHalfMade(error: unknown, save: (made: Made) => void): never {
    if (error instanceof HalfMade) save({ id: error.id, initErrors: [error.message] });
    throw error;
  }

  private async change(goal: Goal, old: Entry): Promise<void> {
    const inputs = this.inputsOf(goal, old);
    const diffs = goal.provider.paths?.(old.outputs, inputs);
    const step: Step = { op: 'update', urn: goal.urn, type: goal.type, old, new: { ...goal, inputs }, diffs };
    const act = (): Promise<object | void> =>
      goal.provider.update?.(inputs, old.outputs, old.inputs) ?? Promise.resolve();
    const more = (await this.perform('updating', step, inputs, act)) as object | undefined;
    const outputs = { ...old.outputs, ...inputs, ...more };
    const whole: Entry = { ...old, ...registered(inputs), outputs };
    delete whole.initErrors;
    this.entries = this.entries.map((entry) => (entry === old ? whole : entry));
  }

  /** A killed engine leaves the operation in the state. */
  private async perform(
    type: Pending['type'],
    step: Step,
    inputs: Record<string, unknown>,
    act: () => Promise<unknown>,
  ): Promise<unknown> {
    if (!this.host.mayContinue()) throw new Stopped('stopped');
    const { urn, type: kind } = step;
    const parent = step.new?.parent ?? step.old?.parent;
    const operation: Pending = { type, resource: { urn, type: kind, ...(parent !== undefined && { parent }), inputs } };
    this.pending = [...this.pending, operation];
    this.host.show('before', step);
    try {
      const result = await this.host.work(`${type} ${urn.split('::').at(-1)}`, act);
      this.host.show('after', step);
      return result;
    } catch (error) {
      this.host.show('failed', step, error);
      throw error;
    } finally {
      this.pending = this.pending.filter((one) => one !== operation);
    }
  }
}
