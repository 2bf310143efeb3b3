/** What a run can do to a node. A reboot counts as a stop, and other hardware as a new configuration. */
export type Act = 'drained' | 'reconfigured' | 'stopped' | 'deleted';

/** The fields of a line in a run's event log that I15 needs. */
export interface ShownEvent {
  type: string;
  command?: string;
  arguments?: readonly string[];
  nodes?: readonly (string | { name: string; actions?: string[] | undefined })[];
  inProgress?: string[] | undefined;
  node?: string | undefined;
  phase?: string;
  outcome?: string;
  what?: string;
  message?: string | undefined;
}

const IN_PLACE: Act[] = ['drained', 'reconfigured', 'stopped'];
const EVERYTHING: Act[] = [...IN_PLACE, 'deleted'];
const POWER: Act[] = ['drained', 'stopped'];

/** What each action of a plan announces. An unknown one announces nothing. */
const OF_ACTION: Record<string, Act[]> = {
  apply: ['reconfigured'],
  kubernetes: ['reconfigured'],
  drain: ['drained', 'reconfigured'],
  reboot: IN_PLACE,
  restart: IN_PLACE,
  upgrade: IN_PLACE,
  add: IN_PLACE,
  finish: IN_PLACE,
  replace: EVERYTHING,
  'roll back': EVERYTHING,
  remove: EVERYTHING,
};

/** For a plan that has only the names of its nodes. Up to 0.6.0, that of `roll` is one, and only its report limits it. */
const OF_COMMAND: Record<string, Act[]> = {
  up: ['reconfigured'],
  roll: EVERYTHING,
  upgrade: IN_PLACE,
  reboot: POWER,
  'host drain': POWER,
  'host resume': POWER,
  shutdown: POWER,
  start: POWER,
};

/** The user confirms these commands for all nodes at once. */
const OF_WHOLE_CLUSTER = ['destroy', 'rebuild'];

/** What each outcome in a report admits. */
const OF_OUTCOME: Record<string, Act[]> = {
  updated: ['reconfigured'],
  configured: ['drained', 'reconfigured'],
  rebooted: IN_PLACE,
  restarted: IN_PLACE,
  upgraded: IN_PLACE,
  added: IN_PLACE,
  finished: IN_PLACE,
  restored: IN_PLACE,
  replaced: EVERYTHING,
  removed: EVERYTHING,
  'rolled back': EVERYTHING,
  unfinished: EVERYTHING,
};

/** No other event announces the new configuration that may cure a node. */
const CURE = 'the new machine configuration is applied first';
/** This is confirmed with a plan that ends before any run starts. */
const HALF_CREATED = 'removing the half created VM';
const TAKES_BACK = /reverting it first|returning (it|them) to service/;

/** I15 for one run. It gets the run's events and what really happens to the nodes, both in their order. */
export class ShownRun {
  /** By node: what the plan has announced, and what the way back from a failure needs. */
  private readonly planned = new Map<string, Act[]>();
  /** By node whose change is under way: what was done to it, which its outcome has to admit. */
  private readonly open = new Map<string, Set<Act>>();
  /** By node: what the run has announced for the time before the node's own change. */
  private readonly first = new Map<string, Act[]>();
  /** Nodes that an earlier run has left out of service, and that this one says it returns. */
  private readonly resumed = new Set<string>();
  /** Nodes that have their new VM already. Only their rollback may delete it. */
  private readonly finishes = new Set<string>();
  /** Nodes that `abort` has changed, and not reported yet. */
  private readonly aborted = new Set<string>();

  constructor(
    private readonly command: string,
    private readonly violate: (what: string) => void,
  ) {}

  onEvent(event: ShownEvent): void {
    const { type, node = '' } = event;
    if (type === 'run.started') this.onPlan(event);
    // It asks about the one node that it was given, and then attaches a disk to its VM.
    else if (type === 'run.opened' && this.command === 'restore-disk')
      this.first.set(event.arguments?.[0] ?? '', ['reconfigured']);
    else if (type === 'node.started') this.open.set(node, this.open.get(node) ?? new Set());
    else if (type === 'node.finished') this.onOutcome(node, event.outcome ?? '');
    else if (type === 'rollback.started') this.onRollback(node);
    else if (type === 'phase.started' && event.phase === 'roll back' && this.planned.has(node))
      this.allow(node, IN_PLACE);
    else if (type === 'run.finished')
      for (const name of this.aborted) this.violate(`${name} was changed, but the report of abort does not name it`);
    else this.onAnnouncement(event);
  }

  /** @returns why the run may not do this now; undefined if it may. */
  objection(node: string, act: Act): string | undefined {
    if (OF_WHOLE_CLUSTER.includes(this.command) || this.isAnnouncedFirst(node, act)) return undefined;
    if (!this.planned.get(node)?.includes(act))
      return `${node} was ${act}, although the plan of ${this.command} did not show that`;
    if (this.open.has(node) || this.resumed.has(node)) return undefined;
    return `${node} was ${act} while ${this.command} reported no change of it`;
  }

  onAct(node: string, act: Act): void {
    const objection = this.objection(node, act);
    if (objection !== undefined) this.violate(objection);
    else if (this.command === 'abort') this.aborted.add(node);
    else if (!OF_WHOLE_CLUSTER.includes(this.command)) this.open.get(node)?.add(act);
  }

  /** Another run has taken the node over. */
  forget(node: string): void {
    this.open.delete(node);
    this.first.delete(node);
    this.resumed.delete(node);
    this.aborted.delete(node);
  }

  isChanging(node: string): boolean {
    return this.open.has(node);
  }

  private isAnnouncedFirst(node: string, act: Act): boolean {
    // `abort` has no plan: it only takes back what another run has begun.
    const acts = this.command === 'abort' ? IN_PLACE : this.first.get(node);
    return !this.open.has(node) && acts?.includes(act) === true;
  }

  private onPlan({ nodes = [], inProgress = [] }: ShownEvent): void {
    this.planned.clear();
    for (const node of nodes.filter((one) => typeof one !== 'string')) {
      const acts = node.actions?.flatMap((action) => OF_ACTION[action] ?? []);
      this.allow(node.name, acts ?? OF_COMMAND[this.command] ?? []);
      if (node.actions?.includes('finish')) this.finishes.add(node.name);
    }
    for (const node of inProgress) if (this.planned.has(node)) this.allow(node, IN_PLACE);
  }

  private onAnnouncement({ type, node = '', what = '', message = '' }: ShownEvent): void {
    if (type === 'progress' && message.startsWith(CURE))
      for (const name of node.split(', ')) this.first.set(name, this.first.get(name) ?? ['reconfigured']);
    if (type === 'progress' && message.startsWith(HALF_CREATED)) this.first.set(node, ['stopped', 'deleted']);
    if (type !== 'run.reconciled' || !TAKES_BACK.test(what)) return;
    // Only this sentence has the names. Its other words are no nodes, so they allow nothing.
    for (const name of what.split(/[ ,:]+/)) {
      this.first.set(name, IN_PLACE);
      this.resumed.add(name);
    }
  }

  /** A node that was to keep its VM also keeps it on its way back. */
  private onRollback(node: string): void {
    if (this.command === 'rollback' || this.finishes.has(node)) this.allow(node, EVERYTHING);
  }

  private onOutcome(node: string, outcome: string): void {
    for (const act of this.open.get(node) ?? [])
      if (!OF_OUTCOME[outcome]?.includes(act))
        this.violate(`${node} was ${act}, but the report of ${this.command} calls it ${outcome}`);
    this.forget(node);
  }

  private allow(node: string, acts: Act[]): void {
    this.planned.set(node, [...(this.planned.get(node) ?? []), ...acts]);
  }
}
