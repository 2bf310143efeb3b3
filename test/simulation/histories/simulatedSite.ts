import { parseArgs } from 'node:util';
import { parseDocument } from 'yaml';
import { publishedCause, publishedDifferences } from '@prox-ops/operations/runtime/findings/published';
import { VM_TYPE } from '../engine/program';
import { readVm } from '../engine/providers';
import { product } from '../product';
import type { RollRequest } from '../request';
import { type Options, type Run, SimulatedSite } from '../site';
import { HOST } from '../stackFile';
import { edited } from './edits';
import {
  type ByHand,
  type Ended,
  type HistorySite,
  type Meanwhile,
  type Plan,
  type Status,
  sysctlsIn,
  type TrueNode,
} from './site';
import { planWith, rollWith } from '../flags';

const { signLines } = product('build/driver/show/signs');
const { readStackStatus, statusText } = product('build/driver/cli/commands/status');
const { situationText } = product('build/driver/cli/situation/read');
const { readState } = product('build/driver/engine/state/state');
const { releaseEdits } = product('build/driver/stack/stackFile');

const MINUTE = 60_000;
/** Only a rollout has to report that a killed run has left Flux suspended. */
const NO_ROLLOUT = 'suspended or not';
const FLAGS = {
  strategy: { type: 'string' },
  nodes: { type: 'string', multiple: true },
  replace: { type: 'string', multiple: true },
  set: { type: 'string', multiple: true },
  'max-nodes': { type: 'string' },
  parallel: { type: 'string' },
  kubernetes: { type: 'string' },
  clear: { type: 'boolean' },
} as const;

/** The commands of prox-ops with the simulated world, whose engine has the whole stack. */
export class SimulatedHistory implements HistorySite {
  readonly site: SimulatedSite;

  /** @param keepsDisks and `storages`: see `RollRequest`. */
  constructor(keepsDisks: boolean, story?: string[], storages?: RollRequest['storages'], oneControlPlane = false) {
    this.site = new SimulatedSite({
      nodes: [],
      method: 'history',
      ...(keepsDisks && { keepsDisks }),
      ...(storages && { storages }),
      ...(oneControlPlane && { oneControlPlane }),
    });
    this.site.world.story = story;
    this.site.world.truth.rollback = 'requested';
  }

  get text(): string {
    return this.site.file.text;
  }

  set text(text: string) {
    this.site.file.text = text;
  }

  async run(args: string[], killedAt?: number, meanwhile?: Meanwhile): Promise<Ended> {
    const { site } = this;
    const { values, positionals } = parseArgs({ args, options: FLAGS, allowPositionals: true });
    const [command = '', operand = ''] = positionals;
    const first = site.events.length;
    let phases = 0;
    const start = (): Run => {
      if (command === 'abort') return site.abort();
      if (command === 'reboot') return site.reboot('laptop', operand);
      if (command === 'start' || command === 'shutdown') return site[command]();
      if (command === 'host') return operand === 'drain' ? this.drain() : site.resume();
      if (command === 'rollback' && !values.clear) return site.rollback(operand);
      return site.run('laptop', command, async (options) => {
        if (command === 'release') await this.release(options, operand, values.kubernetes ?? '');
        else if (values.clear) this.text = edited(this.text, [{ key: `nodes.${operand}.release`, value: undefined }]);
        if (command !== 'roll') return `exit code 0, ${NO_ROLLOUT}`;
        const maxNodes = values['max-nodes'] !== undefined && { maxNodes: Number(values['max-nodes']) };
        const { strategy, ...others } = values;
        const exitCode = await rollWith(options, {
          ...others,
          ...(strategy !== undefined && { strategy: strategy as 'auto' | 'in-place' | 'replace' }),
          ...maxNodes,
          // The option takes all words that follow it.
          ...(values.replace && { replace: [...values.replace, ...positionals.slice(1)] }),
          ...(values.nodes && { nodes: values.nodes.flatMap((list) => list.split(',')) }),
          parallel: Number(values.parallel ?? 1),
        });
        return `exit code ${exitCode}`;
      });
    };
    site.onEvent = (event, process) => {
      if (event.type === 'phase.started' && ++phases === killedAt) site.kill(process, 'both');
      if (event.type === (phases === 0 ? 'run.started' : 'phase.started') && phases === meanwhile?.phases)
        meanwhile.act();
    };
    const result = await this.ended(start);
    const events = site.events.slice(first);
    const preflights = events.filter((event) => event.type === 'preflight');
    const blockers = preflights.length > 0 && preflights.flatMap((event) => event.blockers);
    const code = /^exit code (\d+)/.exec(result)?.[1];
    return {
      exitCode: result === 'killed' ? result : Number(code ?? site.errorCode),
      ...(blockers && { blockers: blockers }),
      begun: events.flatMap((event) => (event.type === 'node.started' ? event.node : [])),
      output: `${result}\n${site.message}`,
    };
  }

  /** The provider also rewrites the inputs. */
  async refresh(): Promise<void> {
    const { backend, world } = this.site;
    backend.entries = backend.entries.map((entry) => {
      const vm = entry.type === VM_TYPE ? world.machines.vms.get(Number(entry.id)) : undefined;
      if (!vm?.inputs) return entry;
      const inputs = readVm(world, vm, entry.inputs);
      return { ...entry, inputs, propertyDependencies: {}, outputs: readVm(world, vm, entry.outputs) };
    });
  }

  async status(): Promise<Status> {
    const { status, situation, printed } = await this.readStatus();
    if (!status) throw new Error(printed);
    const { unread, causes = [], state } = status;
    const isUnfinished = (state.lease?.inProgress.length ?? 0) > 0 || situation?.kind === 'half rolled';
    return {
      differences: publishedDifferences(status.edits, status.manualChanges),
      unread,
      causes: causes.map(publishedCause),
      isUnfinished,
      printed,
    };
  }

  /** What `prox-ops status` finds and prints. */
  readStatus(): Promise<Awaited<ReturnType<typeof readStackStatus>> & { printed: string }> {
    return this.read('status', async ({ stack }) => {
      const { status, situation, signs } = await readStackStatus(stack);
      const lines = status
        ? [statusText(status, situation, undefined, signs)]
        : [situationText(situation!), ...signLines(signs)];
      return { status, situation, signs, printed: lines.join('\n') };
    });
  }

  plan(): Promise<Plan | undefined> {
    const plan = this.read('plan', async ({ stack }) => {
      const { plan: planned, report } = await planWith(stack);
      return { nodes: planned.nodes.map(({ name, action }) => ({ name, action })), ...report };
    });
    return plan.catch(() => undefined);
  }

  async byHand(node: string, change: ByHand): Promise<void> {
    const { machines, settings } = this.site.world;
    const vm = machines.of(node)!;
    const own = settings.of(vm)!;
    if (change.what === 'upgrade') machines.upgrade(vm, change.talos);
    else if (change.what === 'migrate') vm.host = change.host;
    else if (change.what === 'stop') machines.stop(vm);
    else if (change.what === 'memory') {
      own.configuredMemory = change.memory;
      vm.inputs = { ...vm.inputs, memory: { ...(vm.inputs?.['memory'] as object), dedicated: change.memory } };
    } else {
      const [machine = '', ...others] = own.active.split('\n');
      const document = parseDocument(machine);
      if (change.what === 'patch') document.setIn(['machine', 'sysctls', change.sysctl], change.value);
      else document.setIn(['machine', 'kubelet', 'image'], `ghcr.io/siderolabs/kubelet:${change.version}`);
      settings.apply(
        vm,
        [`machine: ${JSON.stringify((document.toJS() as { machine: object }).machine)}`, ...others].join('\n'),
        change.what === 'patch' ? (change.mode ?? 'auto') : 'auto',
      );
    }
    await this.wait();
  }

  async nodes(): Promise<Record<string, TrueNode>> {
    const { machines, settings } = this.site.world;
    const vms = [...machines.vms.values()].filter(({ node, isClone }) => node && !isClone);
    return Object.fromEntries(
      vms.map((vm) => {
        const { name, release, host, running: runs, bootId: boot } = vm;
        const memory = settings.of(vm)?.configuredMemory ?? 0;
        const sysctls = sysctlsIn(settings.of(vm)?.persisted);
        return [name, { talos: release.talos, kubernetes: release.kubernetes, host, memory, sysctls, runs, boot }];
      }),
    );
  }

  /** The kubelet of the next new machine never reports. */
  spoilNextMachine(): void {
    const { machines } = this.site.world;
    const { onBoot } = machines;
    machines.onBoot = (vm) => {
      machines.onBoot = onBoot;
      machines.nextDefect = 'kubelet';
      machines.spoil(vm);
    };
  }

  /** Nodes whose VM the provider wants to replace in every update, but in no preview. */
  get wrongDiffs(): Set<string> {
    return this.site.world.wrongDiffs;
  }

  violations(): string[] {
    return this.site.world.truth.violations;
  }

  private drain(): Run {
    const { machines, truth, hosts } = this.site.world;
    hosts.push(HOST);
    truth.batch = [...machines.vms.values()].filter(({ host }) => host === HOST).map(({ name }) => name);
    return this.site.drain();
  }

  private async release({ stack }: Options, talos: string, kubernetes: string): Promise<void> {
    const [state, { file }] = [await readState(stack), this.site];
    const running = state.joinedNodes().flatMap(({ name }) => state.releaseOf(name) ?? []);
    file.write(releaseEdits(file.read().config, { talos, kubernetes }, undefined, running).edits);
  }

  /** @throws Error if the command fails. */
  async read<T>(command: string, act: (options: Options) => Promise<T>): Promise<T> {
    let found: T | undefined;
    const result = await this.ended(() =>
      this.site.run('laptop', command, async (options) => {
        found = await act(options);
        return NO_ROLLOUT;
      }),
    );
    if (found === undefined) throw new Error(`${command}: ${result}`);
    return found;
  }

  private async ended(start: () => Run): Promise<string> {
    await this.wait();
    const ended = this.site.world.clock.delay(0).then(() => {
      const { result, process } = start();
      return Promise.race([result, process.ended.then(() => 'killed')]);
    });
    return this.passing(ended, 48 * 60 * MINUTE);
  }

  /** People do not type at once. */
  protected wait(): Promise<void> {
    return this.passing(this.site.world.clock.delay(2 * MINUTE));
  }

  /** Lets time pass until the work is done. */
  protected passing<T>(work: Promise<T>, limit = 60 * MINUTE): Promise<T> {
    return this.site.world.clock.run(work, limit);
  }
}
