import type { StackEdit, WayOut, Ways } from '@prox-ops/operations/runtime/findings/finding';
import { Random } from '../random';
import type { Step } from './draw';
import { edited, EDITS, type EditKind, type EditName, otherPatch, StackView } from './edits';
import type { Blocker, ByHand, Ended, HistorySite, Meanwhile, Status, TrueNode } from './site';
import { Undecided } from './undecided';

/** A history has broken I13, I14 or I15 of docs/guarantees.md, or a safety rule. */
export class Broken extends Error {}

/** prox-ops refuses or stops, and the owner cannot follow its advice. */
export class Stuck extends Broken {}

type Difference = Status['differences'][number];

const BLOCKED = 2;
/** Each change by hand and each refused edit may need a round. */
const ROUNDS = 25;

/** The blockers that refuse the edit itself. After any other, the edit is valid, and the advice must lead on with it. */
const REFUSES_EDIT = ['last-copy', 'control-plane-address', 'talos-minor-skipped'];

/** The losses that the owner accepts to get on. A volume or a data disk is never one of them. */
const CAN_SPARE = /^(vmSnapshot:|oneHost:|emptyDir:|[\w-]+:\/)/;

/**
 * Lives through a history. To get anywhere, it has only what prox-ops prints. It takes the commands from the JSON, and only
 * those whose text was printed.
 */
export class Owner {
  /** The stack file before each edit since the cluster last matched it. */
  private earlier: string[] = [];
  /** By node: the release that it ran before its current one. */
  private readonly ranBefore = new Map<string, string>();
  /** Nodes with a release that was set by hand, and that the stack file has not got. */
  private readonly withManualRelease = new Set<string>();
  private readonly undecided = new Undecided();
  /** No run has succeeded since one was killed. */
  private wasKilled = false;
  /** How often the owner has accepted losses. */
  private consents = 0;
  private view: StackView | undefined;

  constructor(
    protected readonly site: HistorySite,
    protected readonly tell: (line: string) => void,
  ) {}

  /** @throws Broken. */
  async take(step: Step): Promise<void> {
    this.tell(`--- ${step.does}`);
    const random = new Random(step.seed);
    if (step.does === 'edit') for (const kind of step.kinds) await this.edit(kind, new Random(step.seed + kind.length));
    else if (step.does === 'take back') this.takeBack();
    else if (step.does === 'by hand') await this.byHand(step.what, random);
    else if (step.does === 'refresh') await this.refresh();
    else if (step.does === 'whole run') await this.roll([]);
    else if (step.does === 'edit in a run') await this.editInRun(step.kinds, step.seed);
    else if (step.does === 'partial run') await this.partialRun(random);
    else if (step.does === 'killed run') await this.killedRun(random);
    else if (step.does === 'rollback') await this.rollback(random);
    else if (step.does === 'settle') await this.settle(random);
    else await this.inProxmox(step, random);
    const violations = this.site.violations();
    if (violations.length > 0) throw new Broken(violations.join('; '));
  }

  /** Only `ProxmoxOwner` takes these steps. */
  protected inProxmox(...[{ does }]: [Step, Random]): Promise<void> {
    return Promise.reject(new Error(`this cluster has no step '${does}'`));
  }

  /** Its machine is no longer what the owner has left. */
  protected forget(node: string): void {
    this.undecided.decide(node);
    this.ranBefore.delete(node);
  }

  /** These edits stay when earlier ones are taken back. */
  protected editForGood(edits: StackEdit[]): void {
    this.site.text = edited(this.site.text, edits);
    this.earlier = this.earlier.map((text) => edited(text, edits));
  }

  /** A refusal takes these edits back. */
  protected editForNow(edits: StackEdit[]): void {
    this.earlier.push(this.site.text);
    this.site.text = edited(this.site.text, edits);
  }

  protected get stack(): StackView {
    if (this.view?.text !== this.site.text) this.view = new StackView(this.site.text);
    return this.view;
  }

  private async edit(kind: EditName, random: Random): Promise<void> {
    const before = this.site.text;
    const release = this.save(kind, random);
    if (!release) return;
    await this.run(['release', ...release]);
    if (this.site.text !== before) this.earlier.push(before);
  }

  /** Edits the file. @returns the arguments of `prox-ops release` instead, if that command makes the edit. */
  private save(kind: EditName, random: Random): string[] | undefined {
    const before = this.site.text;
    const drawn = (EDITS[kind] as EditKind).draw(this.stack, random);
    this.tell(`${kind}: ${JSON.stringify(drawn)}`);
    if ('release' in drawn) return drawn.release;
    this.site.text = edited(before, drawn);
    if (this.site.text !== before) this.earlier.push(before);
    return undefined;
  }

  private takeBack(): boolean {
    const text = this.earlier.pop();
    if (text === undefined) return false;
    this.tell('the last edit is taken back');
    this.site.text = text;
    return true;
  }

  private async byHand(what: ByHand['what'], random: Random): Promise<void> {
    const nodes = await this.site.nodes();
    const status = await this.site.status().catch(() => undefined);
    // A machine that a run has left half changed, or a second one that is down, is a fault from outside.
    if (!status || status.isUnfinished || Object.values(nodes).some(({ runs }) => !runs)) return;
    const names = this.stack
      .names(what === 'stop' || what === 'kubelet' ? 'worker' : undefined)
      .filter((name) => name in nodes);
    if (names.length === 0) return;
    const node = random.pick(names);
    const { talos, kubernetes, memory, host } = nodes[node]!;
    if (!talos) return;
    const changes: Record<ByHand['what'], ByHand> = {
      upgrade: { what: 'upgrade', talos: otherPatch(talos, random) },
      kubelet: { what: 'kubelet', version: otherPatch(kubernetes, random) },
      patch: { what: 'patch', sysctl: 'vm.swappiness', value: String(1 + random.below(90)) },
      memory: { what: 'memory', memory: memory + 512 },
      migrate: { what: 'migrate', host: random.pick(this.stack.hosts.filter((one) => one !== host)) },
      stop: { what: 'stop' },
    };
    this.tell(`${node}: ${JSON.stringify(changes[what])}`);
    await this.site.byHand(node, changes[what]);
    this.undecided.add(node, changes[what], nodes[node]!);
    if (what === 'upgrade' || what === 'kubelet') this.withManualRelease.add(node);
    this.ranBefore.delete(node);
  }

  /** Pulumi refuses it while a killed run has the lock. */
  private async refresh(): Promise<void> {
    if (!this.wasKilled) await this.site.refresh();
  }

  /** Saves edits while `roll` runs, or switches to a branch that lacks the last one. */
  private async editInRun(kinds: EditName[], seed: number): Promise<void> {
    const random = new Random(seed);
    let saved: string | undefined;
    const act = (): void => {
      if (saved !== undefined) return;
      if (!(random.chance(0.25) && this.takeBack()))
        for (const kind of kinds) this.save(kind, new Random(seed + kind.length));
      saved = this.site.text;
    };
    await this.roll([], undefined, { phases: random.below(8), act });
    if (saved !== undefined && saved !== this.site.text) throw new Broken('the run has overwritten an edit');
  }

  private async partialRun(random: Random): Promise<void> {
    await this.roll(random.chance(0.5) ? ['--max-nodes', '1'] : ['--nodes', random.pick(this.stack.names())]);
  }

  private async killedRun(random: Random): Promise<void> {
    const { exitCode } = await this.roll([], 1 + random.below(14));
    this.ranBefore.clear();
    if (exitCode === 'killed' && random.chance(0.4)) await this.run(['abort']);
  }

  /** The way back is what the node ran. */
  private async rollback(random: Random): Promise<void> {
    const [stack, nodes] = [this.stack, await this.site.nodes()];
    const wanted = (name: string): boolean =>
      name in stack.nodes && releaseOf(stack.release(name)) === releaseOf(nodes[name]);
    const names = [...this.ranBefore.keys()].filter(wanted);
    if (names.length === 0) return;
    const node = random.pick(names);
    const before = this.ranBefore.get(node);
    const ended = await this.run(['rollback', node]);
    if (ended.exitCode === BLOCKED) return;
    if (ended.exitCode !== 0) throw new Broken(`the rollback of ${node} ended with ${ended.exitCode}\n${ended.output}`);
    const now = releaseOf((await this.site.nodes())[node]);
    if (now !== before) throw new Broken(`${node} was rolled back to ${now}, but it ran ${before}`);
    this.ranBefore.delete(node);
    this.earlier = [];
  }

  protected async settle(random: Random): Promise<void> {
    for (let round = 1; round <= ROUNDS; round++) {
      const status = await this.site.status().catch(() => undefined);
      const first = status && this.firstAdvice(status);
      const cause = status?.causes.find(({ isDown, way: { command } }) => isDown && command);
      const way = first?.ways ? chosen(first.ways, random) : cause?.way;
      if (way) mustBePrinted(way, status?.printed);
      const isOnly = status?.differences.length === 1 && !status.isUnfinished;
      const mustNotRestart = isOnly && way === first?.ways?.keep && first !== undefined && isKeptAsItRuns(first);
      if (!status?.isUnfinished) this.undecided.decide(first?.node);
      const ended =
        way && !status?.isUnfinished
          ? await this.follow(way, first ?? {}, mustNotRestart)
          : await this.rollPastLosses([]);
      if (status && matches(status) && ended.begun.length > 0)
        throw new Broken(`status calls all nodes up to date, but roll changes ${ended.begun.join(', ')}`);
      if (ended.exitCode !== 0) await this.getPast(ended, random);
      else if (await this.isSettled(way === undefined)) return;
    }
    throw new Broken(`the advice goes in circles: ${JSON.stringify(await this.site.status())}`);
  }

  /** `status` names a node that is down first, and no other advice until it runs. */
  protected firstAdvice({ differences }: Status): Difference | undefined {
    const isKept = ({ ways }: Difference): number => Number(ways?.keep !== undefined);
    return differences.filter(({ ways }) => ways).sort((left, right) => isKept(left) - isKept(right))[0];
  }

  /** @param mustNotRestart it keeps the only difference of the cluster. */
  protected async follow(
    ...[way, , mustNotRestart]: [way: WayOut, about: Blocker, mustNotRestart: boolean]
  ): Promise<Ended> {
    const { text, edits = [], first = [], command } = way;
    this.tell(text);
    if (!command) throw new Broken(`a script cannot follow this advice: ${text}`);
    const boots = async (): Promise<string> =>
      JSON.stringify(Object.values(await this.site.nodes()).map(({ boot }) => boot));
    const before = await boots();
    this.site.text = edited(this.site.text, edits);
    for (const words of first) {
      const { exitCode, output } = await this.enter(words, way);
      if (exitCode !== 0) throw new Broken(`this advice fails: ${text}\n${output}`);
    }
    const ended = await this.enter(command, way);
    if (command[1] !== 'roll' && ended.exitCode !== 0) throw new Broken(`this advice fails: ${text}\n${ended.output}`);
    if (mustNotRestart && (await boots()) !== before) throw new Broken(`a node was restarted for this advice: ${text}`);
    return ended;
  }

  private enter(command: string[], way: WayOut): Promise<Ended> {
    const [program, ...args] = command;
    if (program !== 'prox-ops') return this.shell(command, way);
    return args[0] === 'roll' ? this.rollPastLosses(args.slice(1)) : this.run(args);
  }

  /** Accepts by name what it can spare, in turns with `--set` and in the stack file, and repeats the command. */
  private async rollPastLosses(flags: string[], named: string[] = []): Promise<Ended> {
    const key = 'rollout.expendableVolumes';
    const ended = await this.roll([...flags, ...(named.length > 0 ? ['--set', `${key}=${named.join(',')}`] : [])]);
    const losses = (ended.blockers ?? []).filter(({ lost }) => lost?.length);
    const names = [...new Set(losses.flatMap(({ lost = [] }) => lost))];
    if (names.length === 0 || !names.every((name) => CAN_SPARE.test(name))) return ended;
    const again = names.find((name) => [...named, ...(this.stack.at<string[]>(key) ?? [])].includes(name));
    if (again !== undefined) throw new Broken(`${again} is named, but its loss still blocks\n${ended.output}`);
    mustBePrinted(losses[0]!.next ?? { text: key }, ended.output);
    this.tell(`the owner gives up ${names.join(', ')}`);
    if (this.consents++ % 2 === 0) return this.rollPastLosses(flags, [...named, ...names]);
    this.editForGood([{ key, value: names, appends: true }]);
    return this.rollPastLosses(flags, named);
  }

  /** The only advice for a host's shell that these changes by hand get: `qm migrate ID HOST`. */
  protected async shell(...[[, , id = '', host = '']]: [command: string[], way: WayOut]): Promise<Ended> {
    const node = this.stack.names().find((name) => String(this.stack.nodes[name]!.vmId) === id);
    await this.site.byHand(node ?? id, { what: 'migrate', host });
    return { exitCode: 0, begun: [], output: '' };
  }

  /** A blocker either has its ways out, or it refuses an edit. */
  protected async getPast({ blockers = [], output }: Ended, random: Random): Promise<void> {
    const first = blockers.find((one) => one.ways) ?? blockers.find(({ next }) => next?.command);
    this.undecided.decide(first?.node);
    const way = first?.ways ? chosen(first.ways, random) : first?.next;
    if (way) mustBePrinted(way, output);
    if (first && way) return void (await this.follow(way, first, false));
    // Taking the edit back would hide that the plan has asked the wrong machine.
    const isUnanswered = blockers.some(({ code }) => code === 'check-unanswered');
    if (isUnanswered && Object.values(await this.site.nodes()).every(({ runs }) => runs))
      throw new Broken(`a check got no answer, although all machines run\n${output}`);
    const isRefusedEdit = blockers.some(({ code = '' }) => REFUSES_EDIT.includes(code));
    if ((isRefusedEdit && this.takeBack()) || (await this.clearRollback())) return;
    throw new Stuck(`a dead end: ${blockers.map(({ code }: Blocker) => code).join(', ')}\n${output}`);
  }

  /** `status` advises this for every node that the stack file keeps on the other slot. */
  private async clearRollback(): Promise<boolean> {
    const node = this.stack.names().find((name) => this.stack.nodes[name]!.release !== undefined);
    return node !== undefined && (await this.run(['rollback', node, '--clear'])).exitCode === 0;
  }

  /** @param hasRolled a whole `roll` has just succeeded. */
  protected async isSettled(hasRolled: boolean): Promise<boolean> {
    const status = await this.site.status();
    const edits = status.differences.filter(({ ways }) => !ways);
    if (hasRolled && edits.length > 0)
      throw new Broken(`roll has succeeded, but status still advises it for ${JSON.stringify(edits)}`);
    if (!matches(status)) return false;
    const plan = await this.site.plan();
    const found = plan && [...plan.nodes, ...plan.blockers, ...plan.warnings.filter(({ ways }) => ways)];
    if (found?.length !== 0)
      throw new Broken(`status calls all nodes up to date, but plan has ${JSON.stringify(found)}`);
    const wrong = await this.untruths();
    if (wrong.length > 0) throw new Broken(`status calls all nodes up to date, but ${wrong.join('; ')}`);
    this.earlier = [];
    return true;
  }

  /** How the world differs from the stack file. */
  private async untruths(): Promise<string[]> {
    const [stack, nodes] = [this.stack, await this.site.nodes()];
    return [...new Set([...stack.names(), ...Object.keys(nodes)])].flatMap((name) => {
      const { talos, kubernetes, host, memory, runs } = nodes[name] ?? {};
      const node = stack.nodes[name];
      const wanted = node && {
        ...stack.release(name),
        host: node.host,
        memory: stack.size(name, 'memory'),
        runs: true,
      };
      const [is, should] = [{ talos, kubernetes, host, memory, runs }, wanted].map((one) => JSON.stringify(one));
      return is === should ? [] : `${name} is ${is}, not ${should}`;
    });
  }

  /** I13: a plan without blockers runs to its end. */
  protected async roll(flags: string[], killedAt?: number, meanwhile?: Meanwhile): Promise<Ended> {
    const before = await this.site.nodes();
    for (const name of this.withManualRelease)
      if (name in this.stack.nodes && releaseOf(this.stack.release(name)) === releaseOf(before[name]))
        this.withManualRelease.delete(name);
    const ended = await this.run(['roll', ...flags], killedAt, meanwhile);
    // A release that was set by hand and is undone or overtaken has never been one of the stack file, so it is no way back.
    const isUndone = (name: string): boolean =>
      this.withManualRelease.has(name) || flags.some((flag) => flag.includes(`acceptMissing=${name}:`));
    // Nor is the release of a new VM that a killed run has left before it joined.
    const interrupted = this.wasKilled ? ended.begun[0] : undefined;
    this.wasKilled = ended.exitCode === 'killed' || (this.wasKilled && ended.exitCode !== 0);
    for (const [name, now] of Object.entries(await this.site.nodes()))
      if (
        before[name]?.runs &&
        now.runs &&
        !isUndone(name) &&
        name !== interrupted &&
        releaseOf(before[name]) !== releaseOf(now)
      )
        this.ranBefore.set(name, releaseOf(before[name]));
    if (ended.blockers?.length === 0 && ended.exitCode !== 0 && ended.exitCode !== 'killed')
      throw new Stuck(`the plan had no blocker, but roll ended with ${ended.exitCode}\n${ended.output}`);
    return ended;
  }

  protected async run(args: string[], killedAt?: number, meanwhile?: Meanwhile): Promise<Ended> {
    this.undecided.follow(this.stack);
    const ended = await this.site.run(args, killedAt, meanwhile);
    const codes = ended.blockers?.map(({ code }) => code).join(', ');
    this.tell(
      `prox-ops ${args.join(' ')}: ${ended.exitCode}${codes ? ` (${codes})` : ''} ${[...new Set(ended.begun)].join(' ')}`,
    );
    const lost = await this.undecided.lost(() => this.site.nodes());
    if (lost.length > 0) throw new Broken([...lost, ...this.site.violations()].join('; '));
    return ended;
  }
}

function mustBePrinted({ text }: WayOut, printed = text): void {
  const missing = text.split('\n').find((line) => !printed.includes(line));
  if (missing !== undefined) throw new Broken(`this advice is only in the JSON: ${missing}\n${printed}`);
}

function matches({ differences, unread, causes, isUnfinished }: Status): boolean {
  return differences.length + unread.length + causes.length === 0 && !isUnfinished;
}

/** Either way, as long as a script can follow it. */
function chosen({ keep, undo }: Ways, random: Random): WayOut {
  return keep?.command && (random.chance(0.5) || !undo.command) ? keep : undo;
}

/** Other hardware, a larger disk and the protection of a data disk need a restart. */
function isKeptAsItRuns({ text, action }: Difference): boolean {
  return !text.startsWith('memory') && [undefined, 'migrate', 'move-system-disk'].includes(action);
}

function releaseOf(node: Pick<TrueNode, 'talos' | 'kubernetes'> | undefined): string {
  return `${node?.talos} ${node?.kubernetes}`;
}
