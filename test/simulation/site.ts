import { KubernetesUnreachable } from '@prox-ops/operations/clients/kubernetes';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/client';
import { StepError } from '@prox-ops/operations/runtime/findings/refusal';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { type ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import type { FailedRelease } from '../../driver/plan/failedReleases';
import type { LoggedEvent } from '../../driver/run/events';
import type { RunLog } from '../../driver/run/runLog';
import { nodeName } from './adopted/shapes';
import { entriesOf, installerOf, withoutRequests } from './builtState';
import type { Entry } from './engine/model';
import { accessOf, VM_TYPE } from './engine/program';
import { schematicIdOf, WholeStack } from './engine/wholeStack';
import { Backend } from './engine/backend';
import { SimulatedStack } from './engine/stack';
import { checkTakenBack, unrecordedSettings } from './oneNodeFirst';
import type { Site } from './ports';
import { Process } from './process';
import { product } from './product';
import { changesSettings, type RollRequest } from './request';
import { HOST, StackFile } from './stackFile';
import { schematicOf } from './world/machines';
import { configurationOf } from './world/settings';
import type { Workload } from './world/workloads';
import { World, type VolumeSpec } from './world/world';
import type { RunSession } from '../../driver/run/session';
import { type RollCall, rollWith } from './flags';

const { rollBackOnRequest } = product('build/driver/rollout/commands/requestedRollback');
const { OWN_PACK } = product('build/driver/engine/policyPacks/policyPacks');
const { reconcile } = product('build/driver/engine/repairs/reconcile');
const { drainHost, readHostPlan, resumeHost } = product('build/driver/features/power/host');
const { shutDownCluster, startCluster } = product('build/driver/features/power/cluster');
const { refuseCauses } = product('build/driver/rollout/guards/causes');
const { readState } = product('build/driver/engine/state/state');
const { CommandError } = product('build/driver/run/exit');
const { progressEvent, showsChange } = product('build/driver/run/runLog');
const { eventText } = product('build/driver/show/text');
const { runAbort } = product('build/driver/cli/commands/abort');
const { runReboot } = product('build/driver/cli/commands/reboot');

const DONE = 'exit code 0';
/** Milliseconds without power. */
const PAUSE = 600_000;

const INSTALLS_CNI = { volumes: [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }] };
const DNS = { 'k8s-app': 'kube-dns' };
const workloads = ({ parallel }: RollRequest): Workload[] => [
  { kind: 'DaemonSet', namespace: 'kube-system', name: 'cni', everywhere: true, spec: INSTALLS_CNI },
  { kind: 'ReplicaSet', namespace: 'kube-system', name: 'coredns', replicas: 2, spare: 1, labels: DNS },
  { kind: 'ReplicaSet', namespace: 'default', name: 'web', replicas: 3, spare: parallel ?? 1 },
  { kind: 'StatefulSet', namespace: 'default', name: 'db', replicas: 1, volume: 'pvc-db' },
];

const volumes = ({ storages }: RollRequest): VolumeSpec[] => [
  { name: 'pvc-db', nodes: ['w1', 'w2'].map((name) => nodeName(storages?.adopted, name)) },
  { name: 'pvc-photos', nodes: ['w2', 'w3'].map((name) => nodeName(storages?.adopted, name)) },
];

/** Nodes that should be replaced at the same time have all copies of a volume. */
const longhornVolumes = ({ nodes, parallel }: RollRequest): VolumeSpec[] => [
  { name: 'music', nodes: ['w1', 'w3'] },
  { name: 'films', nodes: parallel === undefined ? ['w2', 'w4'] : nodes },
];

/** A running command. `result` never settles when the process is killed. */
export interface Run {
  process: Pick<Process, 'ended'>;
  result: Promise<string>;
}

/** A cluster that runs the release of slot a, while the stack file asks for slot b, and the people who operate it. */
export class SimulatedSite implements Site {
  readonly world: World;
  readonly backend = new Backend();
  readonly file: StackFile;
  /** Of all commands. */
  readonly events: LoggedEvent[] = [];
  readonly failedReleases: FailedRelease[] = [];
  /** The texts that runs have saved next to their event logs, by node. */
  readonly attached = new Map<string, string>();
  /** Why the last roll ended, and what to do next. */
  message = '';
  /** Whether the last roll began with no blocker. */
  wasReady = false;
  /** Of the last command that has ended with an error. */
  errorCode = 1;
  onEvent: (event: LoggedEvent, process: Process) => void = () => undefined;
  /** Environment of the commands. */
  variables: Record<string, string> = {};
  /** Commands of colleagues. */
  readonly others: Run[] = [];
  /** The first of two commands has succeeded, and the second has not. */
  private isOff = false;

  constructor(private readonly request: RollRequest) {
    this.file = new StackFile(request);
    this.world = new World(
      this.file.read().plan,
      request.keepsDisks,
      request.storages && this.file.read().config.proxmox.hosts.map(({ name }) => name),
    );
    const isWhole = request.method === 'history';
    this.world.build(
      (node) => ({
        ...node.release,
        schematic: isWhole ? schematicIdOf(this.file.read().config) : schematicOf(node.variant),
      }),
      workloads(request),
      volumes(request),
    );
    if (request.longhorn) this.world.addLonghorn(longhornVolumes(request), request.longhorn);
    // This Longhorn has no zones, so it may rebuild a copy next to the other one.
    if (request.longhorn) this.file.edit('expendableVolumes: [', "expendableVolumes: ['oneHost:*', ");
    if (request.rook) this.world.addRook();
    const { config, plan } = this.file.read();
    if (changesSettings(request.method) || isWhole)
      for (const node of plan.nodes)
        this.world.settings.add(
          this.world.machines.of(node.name)!,
          configurationOf(config, node, installerOf(config, node, this.world)),
          node.hardware.memory,
        );
    if (isWhole) this.describeWholeStack();
    else this.backend.entries = entriesOf(this.world, this.file, request);
    if (request.method === 'kubernetes' || request.metal || isWhole) this.world.showApiServerVersions();
    if (changesSettings(request.method)) this.file.changeSettings(request.method);
    else if (!['reboot', 'host', 'shutdown', 'history'].includes(request.method ?? ''))
      this.file.edit('active: a', 'active: b');
    if (request.release !== undefined) {
      this.file.edit(/(?<=b: \{ talos: )[^,]+/, request.release);
      this.file.edit('active: a', 'active: b');
    }
    if (request.manual) this.world.truth.rollback = 'manual';
    if (request.parallel !== undefined || request.method === 'host') this.world.truth.batch = request.nodes;
    if (request.ha) for (const node of request.nodes) this.world.machines.of(node)!.ha = 'started';
  }

  private describeWholeStack(): void {
    const { world, backend } = this;
    backend.isWhole = world.showsOptions = true;
    backend.hasSecrets = world.proxmox !== undefined;
    // On the lab's Proxmox, the first build takes time.
    if (world.proxmox) return;
    backend.entries = new WholeStack(this, withoutRequests(world), {}, undefined, {}).built();
    for (const { inputs } of backend.entries.filter(({ type }) => type === VM_TYPE)) {
      const vm = world.machines.vms.get(Number(inputs['vmId']))!;
      if (vm.template) vm.release.schematic = schematicIdOf(this.file.read().config);
      else vm.inputs = inputs;
    }
  }

  /** What is wrong at the end of a rollout. */
  unhealthy(): string[] {
    return [...this.world.truth.unhealthy(this.backend), ...unrecordedSettings(this.world, this.backend.entries)];
  }

  /** Runs the command of the request's method. */
  change(): Run {
    const { method, nodes } = this.request;
    if (method === 'host')
      return this.offAndOn(
        () => this.drain(),
        () => this.resume(),
      );
    if (method === 'shutdown')
      return this.offAndOn(
        () => this.shutdown(),
        () => this.start(),
      );
    return method === 'reboot' ? this.reboot('laptop', nodes[0]!) : this.roll();
  }

  /** Runs `prox-ops host drain HOST --yes`. */
  drain(host = HOST): Run {
    return this.run('laptop', 'host drain', async (options) => {
      const exitCode = await this.exitCodeOf(async () =>
        drainHost(options, host, await readHostPlan(options.stack, host)),
      );
      if (exitCode === DONE) this.world.truth.checkDrained(host, this.request.nodes);
      return exitCode;
    });
  }

  /** Runs `prox-ops host resume HOST`. */
  resume(machine = 'laptop', givesUp = false): Run {
    return this.run(machine, 'host resume', (options) => this.exitCodeOf(() => resumeHost(options, HOST, givesUp)));
  }

  /** Runs `prox-ops shutdown --yes`. */
  shutdown(): Run {
    const seconds = 180;
    this.world.truth.workersUntil = this.world.clock.now() + (1000 * seconds) / 2;
    return this.run('laptop', 'shutdown', (options) =>
      this.exitCodeOf(async () => shutDownCluster(await this.powerRun(options), seconds)),
    );
  }

  /** Runs `prox-ops start`. */
  start(): Run {
    return this.run('laptop', 'start', (options) =>
      this.exitCodeOf(async () => startCluster(await this.powerRun(options))),
    );
  }

  private async powerRun(options: Options): Promise<Parameters<typeof startCluster>[0]> {
    const built = this.backend.isWhole ? (await readState(options.stack)).builtNodes() : undefined;
    return { ...options, access: this.access(), built };
  }

  /** The hosts have booted. Proxmox leaves HA resources to its HA manager. */
  startOnBoot(): void {
    const { machines } = this.world;
    for (const vm of machines.vms.values()) if (vm.node && vm.ha === undefined) machines.start(vm);
  }

  private access(): ClusterAccess {
    return { ...accessOf(this.file.read().config, this.world.plan), talosconfig: 'talosconfig', proxmoxToken: 'token' };
  }

  private async exitCodeOf(act: () => Promise<number>): Promise<string> {
    try {
      return `exit code ${await act()}`;
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      this.message = error.message;
      this.world.tell(error.message);
      if (DEFECT.test(error.message)) this.world.truth.violate(`a defect: ${error.message}`);
      return `exit code ${error.exitCode}`;
    }
  }

  /** Two commands with a pause. The one that has failed is the one that is run again. */
  private offAndOn(off: () => Run, on: () => Run): Run {
    const ended = ({ result, process }: Run) => Promise.race([result, process.ended.then(() => 'killed')]);
    const both = async (): Promise<string> => {
      if (!this.isOff) {
        const result = await ended(off());
        if (result !== DONE) return result;
        await this.world.clock.delay(PAUSE);
        if (this.request.onBoot) this.startOnBoot();
      }
      const result = await ended(on());
      this.isOff = result !== DONE;
      return result;
    };
    return { process: { ended: new Promise(() => undefined) }, result: both() };
  }

  /** Runs `prox-ops rollback NODE --yes`. */
  rollback(node: string): Run {
    this.world.truth.rollback = 'requested';
    return this.run('laptop', 'rollback', async (options) => {
      await refuseCauses(options, 'rollback', [node]);
      await reconcile({ ...options, neededTemplates: [] });
      return `exit code ${await rollBackOnRequest(options, node, () => Promise.resolve(true))}`;
    });
  }

  /** Runs `prox-ops roll --yes`. */
  roll(host = 'laptop', call: RollCall = {}): Run {
    const { nodes, parallel = 1 } = this.request;
    return this.run(
      host,
      'roll',
      async (options) => `exit code ${await rollWith(options, { nodes, parallel, ...call })}`,
    );
  }

  /** Runs `prox-ops abort --yes`. */
  abort(host = 'laptop'): Run {
    return this.run(host, 'abort', async (options) => {
      await refuseCauses(options, 'abort', []);
      return `exit code ${await runAbort(options.stack, inSession(options), undefined, { yes: true })}`;
    });
  }

  /** Runs `prox-ops rollback NODE --clear`: workers cannot have a newer kubelet than a control plane that was rolled back. */
  clearRollbacks(): void {
    this.file.edit(/, release: [ab]/g, '');
  }

  /** Runs `prox-ops unlock`. No other run can find out whether one on another machine has ended. */
  unlock(): void {
    this.backend.locks = this.backend.locks.filter(({ engine }) => engine.alive);
  }

  /** Runs `prox-ops reboot NODE --yes`. */
  reboot(host: string, node: string): Run {
    return this.run(host, 'reboot', async (options) => {
      await refuseCauses(options, 'reboot', [node]);
      return `exit code ${await runReboot(options.stack, inSession(options), node, { mode: 'default', yes: true })}`;
    });
  }

  colleague(...[command, node]: ['roll' | 'abort'] | ['reboot', string]): void {
    this.others.push(command === 'reboot' ? this.reboot('desktop', node) : this[command]('desktop'));
  }

  /** @returns a function that corrects the setting. */
  misconfigure(what: 'storage pool' | 'no LINSTOR section' | 'teardown variable'): () => void {
    const { file, variables } = this;
    const [section = ''] = /^ {2}prox-ops:linstor:\n( {4}.*\n)+/m.exec(file.text) ?? [];
    if (what === 'teardown variable') this.variables = { PROX_OPS_TEARDOWN: 'simulated' };
    else if (what === 'storage pool') this.file.edit('storagePool: lvm-thick', 'storagePool: lvm-thin');
    else this.file.edit(section, '');
    // A rollback may have written to the file meanwhile.
    return () => {
      this.variables = variables;
      if (what === 'storage pool') this.file.edit('storagePool: lvm-thin', 'storagePool: lvm-thick');
      else if (!file.text.includes('prox-ops:linstor:')) this.file.edit('config:\n', `config:\n${section}`);
    };
  }

  /** In that state, the node's VM was deleted. @returns a function that restores the newest state. */
  restoreOldState(node: string): () => void {
    const { entries } = this.backend;
    const isOf = ({ urn, type }: Entry): boolean => urn.includes(`::${node}-`) && !type.endsWith('NodeIdentity');
    this.backend.entries = entries.map((entry) => (isOf(entry) ? { ...entry, pendingReplacement: true } : entry));
    const vm = this.world.machines.of(node);
    return () => {
      if (!vm || this.world.machines.of(node) !== vm) return;
      this.backend.entries = [...this.backend.entries.filter((entry) => !isOf(entry)), ...entries.filter(isOf)];
    };
  }

  /** Kills a driver, its engine or both. */
  kill(process: Process, who: 'driver' | 'engine' | 'both'): void {
    const { driver } = process;
    const engine = [...this.world.processes.values()].find(
      (one) => one.engine === driver && one.alive && one.step === 'engine',
    );
    if (who !== 'engine') driver.kill();
    if (who !== 'driver') engine?.kill();
    if (who === 'both')
      for (const one of this.world.processes.values()) if (one.engine === engine && engine) one.kill();
  }

  run(host: string, command: string, act: (options: Options) => Promise<string>): Run {
    const process = new Process(this.world, host, command);
    this.message = '';
    this.wasReady = false;
    process.env = { ...this.variables, ...runEnvironment({ command: { name: command } }) };
    const { world, backend, events, failedReleases } = this;
    const site = { world, backend, events, failedReleases, file: this.file.kept() };
    const stack = new SimulatedStack(site, process, this.request.nodes).asStack();
    const notices: string[] = [];
    const log = this.log(process, notices);
    const { signal } = process.interrupt;
    this.world.tell(`${process.name}: prox-ops ${command}`);
    const holder = process.name;
    const result = act({ stack, log, runId: `run-${process.pid}`, holder, signal, process, policyPacks: [OWN_PACK] })
      .catch((error: unknown) => {
        if (!EXPECTED.some((kind) => error instanceof kind)) throw error;
        this.errorCode = error instanceof CommandError ? error.exitCode : 1;
        return (error as Error).message;
      })
      .then((text) => {
        this.world.tell(`${process.name}: ${command} ended: ${text}`);
        this.world.truth.checkRestored();
        checkTakenBack(this.world);
        process.kill();
        // A run that could not ask the API does not know whether an earlier one left Flux suspended.
        if (
          ![...notices, this.message, text].some((notice) =>
            /suspended|✗ The Kubernetes API (does not answer|refuses)/.test(notice),
          )
        )
          this.world.truth.checkFluxAfter(process);
        return text;
      });
    return { process, result };
  }

  private log(process: Process, notices: string[]): RunLog {
    let plans = 0;
    const events: LoggedEvent[] = [];
    const shown = this.world.truth.watchRun(process, process.step);
    const emit = (untimed: LoggedEvent): void => {
      const event = { ...untimed, at: new Date(this.world.clock.now()).toISOString() };
      if (process.alive) shown.onEvent(event);
      if (event.type === 'preflight' && plans++ === 0) this.wasReady = event.blockers.length === 0;
      this.events.push(event);
      events.push(event);
      this.onEvent(event, process);
      if (event.type === 'phase.started') process.phase = `${event.phase} ${event.node}`;
      if (event.type === 'node.finished') process.phase = '';
      // The procedure treats every error as a failure of its node.
      if ('message' in event && DEFECT.test(event.message ?? ''))
        this.world.truth.violate(`a defect: ${event.message}`);
      if (event.type === 'notice') notices.push(event.message);
      if (event.type === 'run.finished') this.message = event.message ?? '';
      const text = this.world.story && process.alive ? eventText(event) : undefined;
      if (text !== undefined) this.world.tell(`${process.name}: ${text}`);
    };
    const unused = { listen: () => undefined, noteChange: () => undefined };
    const progress = (message: string, node?: string): void => emit({ type: 'progress', node, message } as LoggedEvent);
    const report: RunLog['report'] = (one) => emit(progressEvent(one) as LoggedEvent);
    const reconciled = (what: string): void => emit({ type: 'run.reconciled', what } as LoggedEvent);
    const notice = (subject: string, message: string): void =>
      emit({ type: 'notice', subject, message } as LoggedEvent);
    const hasChanged = (): boolean => showsChange(events);
    const attach = (node: string, text: string): string => {
      this.attached.set(node, text);
      return `${node}.log`;
    };
    return { events, emit, reconciled, progress, report, notice, attach, hasChanged, ...unused } as unknown as RunLog;
  }
}

/** What a command prints as a message. Any other error is a defect. */
const EXPECTED = [CommandError, StepError, ProxmoxError, KubernetesUnreachable, TalosError];

const DEFECT = /Cannot (read|assign|delete|destructure)|is not (a function|iterable)/;

export interface Options {
  process: Process;
  stack: ReturnType<SimulatedStack['asStack']>;
  log: RunLog;
  runId: string;
  holder: string;
  signal: AbortSignal;
  policyPacks: string[];
}

/** No live view has to make room for a prompt. */
function inSession(options: Options): RunSession {
  return { ...options, aside: (ask) => ask() };
}
