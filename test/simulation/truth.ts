import { type Act, ShownRun } from '../../lab/monitor/shown-run.js';
import { watchCopies } from './copies';
import type { ClusterPlan } from '../../config/plan';
import type { Call, Process, Surroundings } from './process';
import type { Backend } from './engine/backend';
import type { ApiServer } from './world/apiServer';
import type { LinstorWorld } from './world/linstor';
import type { Machines } from './world/machines';
import type { Release, Vm } from './world/vm';
import type { Workloads } from './world/workloads';

/** What the rules look at. */
interface World extends Surroundings {
  plan: ClusterPlan;
  api: ApiServer;
  machines: Machines;
  workloads: Workloads;
  linstor: LinstorWorld;
  isApiUp(): boolean;
  tell(what: string): void;
}

/** Rollouts suspend it. */
export const KUSTOMIZATION = '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/apps';
const LEASE = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/prox-ops-rollout';
/** Milliseconds between the last look at the lease and the end of a write. */
const GRACE = 1_000;
/** Not those that only report or clean up. */
const NEEDS_LEASE = /eviction$|^linstor |^talosctl (etcd|reboot|upgrade|restart|service)|^delete VM/;
/** What a lifecycle step changes under the lease. */
const FENCED = /eviction$|^linstor |^talosctl (etcd|reboot|upgrade|restart|service)/;
const POWER = /^talosctl shutdown|\/status\/(start|stop|shutdown)/;
const CORDONED_BY = 'prox-ops.io/cordoned-by';

/** The rules that no run may break, whatever else goes wrong. It looks at the world itself, not at what a client shows. */
export class Truth {
  readonly violations: string[] = [];
  private holder: { run: string | undefined; since: number } = { run: undefined, since: 0 };
  /** Nodes that may be out of service at the same time. */
  batch: readonly string[] = [];
  /** A request was late or failed. The VIP may then stay on a node that leaves, or return to it. */
  hadTrouble = false;
  hadPowerCut = false;
  /** In a shutdown: when the workers' half of the time ends. Then control planes stop, also if workers still run. */
  workersUntil = Infinity;
  /** Nodes whose VM a run has deleted, until they serve again. */
  private readonly deleted = new Set<string>();

  /** By node: how many pods had been created when its last checks began. */
  private readonly lastChecks = new Map<string, number>();
  /** Nodes for which the lease was released after their last checks had begun. */
  private readonly released = new Set<string>();
  private readonly steps = new Map<Process, string>();
  /** Which releases a run may take back. */
  rollback: 'automatic' | 'manual' | 'requested' = 'automatic';
  /** How often a process has read the lease at that moment, without the writes that followed. */
  private readonly looks = new WeakMap<Process, { at: number; count: number }>();
  private readonly written = new WeakMap<Process, Set<string>>();
  private readonly runs = new WeakMap<Process, ShownRun>();

  /** When Flux was resumed last. Another run may do that while this one takes the lease. */
  private resumedAt = -Infinity;
  /** Outside LINSTOR. */
  private readonly noteDeletion: ReturnType<typeof watchCopies>;

  constructor(private readonly world: World) {
    this.noteDeletion = watchCopies(world.api, (what) => this.violate(what));
  }

  violate(what: string): void {
    if (!this.violations.includes(what)) this.violations.push(what);
    this.world.tell(`VIOLATION: ${what}`);
  }

  /** I15. @returns what must get the events of this driver. */
  watchRun(driver: Process, command: string): ShownRun {
    const run = new ShownRun(command, (what) => this.violate(`I15: ${what}`));
    this.runs.set(driver, run);
    return run;
  }

  /** Call when a process does this to a machine. One that has no configuration yet is no node. */
  noteAct({ driver }: Process, vm: Vm | undefined, act: Act): void {
    if (vm?.stage === 'running' && act === 'stopped') vm.wasStoppedWithoutApi = !this.world.isApiUp();
    if (vm?.node) this.runs.get(driver)?.onAct(vm.node.name, act);
  }

  /** Whether the confirmed plan of this process's run has shown this. */
  isShown({ driver }: Process, node: string, act: Act): boolean {
    const run = this.runs.get(driver);
    return run !== undefined && run.objection(node, act) === undefined;
  }

  noteCall({ process, request, writes }: Call): void {
    // All pods that exist when the last checks of a node begin must be noticed.
    const step = process.engine ? process.step : process.phase;
    if (step !== this.steps.get(process)) {
      this.steps.set(process, step);
      const node = (/^deleting (\S+)-gate/.exec(step) ?? /^(?:last check|etcd quorum) ([\w-]+)/.exec(step))?.[1];
      if (node !== undefined) this.lastChecks.set(node, this.world.workloads.count);
      this.released.delete(node ?? '');
    }
    if (!writes) return;
    // Without an API there is no lease to read, and no other run can take it.
    if (FENCED.test(request) && this.world.isApiUp()) this.checkLook(process, request);
    if (/^talosctl (reboot|upgrade)/.test(request)) this.checkStillOut(process, request);
    if (process.step.startsWith('host ') && POWER.test(request)) {
      this.checkLook(process, request);
      this.checkFence(process, request);
    }
    if (request.endsWith('/eviction')) this.checkFlux(process);
    if (NEEDS_LEASE.test(request)) this.checkFence(process, request);
    if (request.startsWith('PATCH /api/v1/nodes/')) queueMicrotask(() => this.checkOut());
  }

  notePatch(process: Process, path: string): void {
    if (path === KUSTOMIZATION && this.world.api.at(path).spec.suspend !== true) this.checkResumed(process);
  }

  /** Call when a process gets an object. */
  noteRead(process: Process, path: string): void {
    if (path !== LEASE) return;
    const now = this.world.clock.now();
    const { at, count } = this.looks.get(process) ?? { at: now, count: 0 };
    this.looks.set(process, { at: now, count: at === now ? count + 1 : 1 });
  }

  /** A process reads the lease right before each write, except when its client repeats one that was not answered. */
  private checkLook(process: Process, request: string): void {
    const known = this.written.get(process) ?? new Set();
    this.written.set(process, known);
    const look = this.looks.get(process);
    const isFresh = look && look.count > 0 && (look.at === this.world.clock.now() || process.wokeAt >= look.at);
    if (!isFresh && !known.has(request))
      this.violate(`${process.name} did not read the lease right before it sent: ${request}`);
    known.add(request);
    if (look) look.count -= 1;
  }

  /** Only the run that holds the rollout lease may change the cluster, and only while its engine lives. */
  private checkFence(process: Process, request: string): void {
    const lease = this.world.api.at(LEASE);
    const run = lease?.metadata.annotations?.['prox-ops.io/run'] as string | undefined;
    const now = this.world.clock.now();
    // A process sees a change only with its next look at the lease. That is right before each write.
    if (run !== this.holder.run) this.holder = { run, since: now };
    if (process.wokeAt + GRACE > now) return;
    const engine = process.engine;
    if (engine && engine.endedAt + GRACE < now)
      this.violate(`${process.name} continues after its engine was killed: ${request}`);
    const own = runOf(process);
    if (run !== own && this.holder.since + GRACE < now)
      this.violate(`${process.name} (${own}) changes the cluster while ${run ?? 'no run'} has the lease: ${request}`);
  }

  /** A run that finds the lease free in the middle of a change must not take it again: its node was restored. */
  private checkStillOut({ name, phase }: Process, request: string): void {
    const annotations = this.world.api.at(LEASE)?.metadata.annotations ?? {};
    if (phase.startsWith('change ') && this.released.has(phase.slice(7)) && annotations['prox-ops.io/node'])
      this.violate(`${name} continues with a node that was restored: ${request}`);
  }

  /** Flux stays suspended while another run changes nodes. */
  private checkResumed(process: Process): void {
    const { spec, metadata } = this.world.api.at(LEASE) ?? {};
    this.resumedAt = this.world.clock.now();
    if (!spec?.holderIdentity || this.isResumedWhileTaken()) return;
    const run = metadata.annotations['prox-ops.io/run'] as string;
    if (run !== runOf(process)) this.violate(`${process.name} resumes Flux while ${run} has the lease`);
  }

  /** Only rollouts suspend it, because they take long. */
  private checkFlux({ name, driver }: Process): void {
    if (
      ['reboot', 'rollback', 'host drain'].includes(driver.step) ||
      this.world.api.at(KUSTOMIZATION).spec.suspend === true
    )
      return;
    if (!this.isResumedWhileTaken()) this.violate(`${name} evicts pods while Flux is not suspended`);
  }

  private isResumedWhileTaken(): boolean {
    const taken = Date.parse(this.world.api.at(LEASE)?.spec.acquireTime as string);
    return Math.abs(this.resumedAt - taken) < GRACE;
  }

  /** Call when a command has ended without a notice that Flux is still suspended. Another run may need that. */
  checkFluxAfter(process: Process): void {
    const { spec, metadata } = this.world.api.at(LEASE) ?? {};
    const isOther = spec?.holderIdentity && metadata.annotations['prox-ops.io/run'] !== runOf(process);
    const isLast = [...this.world.processes.values()].every(({ alive, engine }) => !alive || engine !== undefined);
    if (isLast && !isOther && this.world.api.at(KUSTOMIZATION).spec.suspend === true)
      this.violate(`${process.name} ended, and did not report that Flux is still suspended`);
  }

  /** At most one node, or one batch, is out of service because of us. */
  private checkOut(): void {
    for (const name of this.deleted)
      if (this.world.machines.serves(name) && !this.isCordoned(name)) this.deleted.delete(name);
    // Also those that were added since.
    const registered = [...this.world.machines.vms.values()].flatMap(({ node }) => node?.name ?? []);
    const out = [...new Set([...this.world.plan.nodes.map(({ name }) => name), ...registered, ...this.deleted])].filter(
      (name) => this.deleted.has(name) || this.isCordoned(name),
    );
    if (out.length > 1 && !out.every((name) => this.batch.includes(name)))
      this.violate(`nodes ${out.join(' and ')} are out of service at the same time`);
  }

  private isCordoned(name: string): boolean {
    const node = this.world.api.at(`/api/v1/nodes/${name}`);
    return node?.metadata.annotations?.[CORDONED_BY] !== undefined;
  }

  /** Call when a node has left the cluster for good. */
  noteRemoved(name: string): void {
    this.deleted.delete(name);
  }

  /** Call before a member leaves. */
  private checkApi(address: string): void {
    const { machines, plan } = this.world;
    const name = machines.at(address)?.name;
    if (machines.controlPlanes.vip.holder === name && !this.hadTrouble) this.violate(`${name} left etcd with the VIP`);
    for (const other of plan.controlPlanes)
      if (other.name !== name && machines.of(other.name)?.broken === 'API server')
        this.violate(`${name} left etcd while the API server of ${other.name} crashes`);
  }

  leaveEtcd(process: Process, address: string): void {
    const { etcd } = this.world.machines;
    const before = etcd.hasQuorum();
    this.world.tell(`${process.name} removes ${this.world.machines.at(address)?.name ?? address} from etcd`);
    this.checkApi(address);
    etcd.leave(address);
    if (before && !etcd.hasQuorum()) this.violate('etcd lost its quorum when a member was removed');
  }

  /**
   * Call when a process deletes the VM with this id.
   * @param meant the machine that its state describes.
   */
  destroy(process: Process, vmId: number, meant: { name: string; uuid: string }): void {
    const vm = this.world.machines.vms.get(vmId);
    if (!vm) return;
    this.world.tell(`${process.name} deletes VM ${vmId} (${vm.name})`);
    this.noteAct(process, vm, 'deleted');
    if (vm.uuid !== '' && vm.uuid !== meant.uuid)
      this.violate(`VM ${vmId} was deleted for ${meant.name}, but it is ${vm.name} with the UUID ${vm.uuid}`);
    if (vm.disks?.unused0 !== undefined) this.violate(`VM ${vmId} was deleted with the data disk that it holds`);
    if (vm.node && vm.stage !== 'maintenance') this.checkLoss(vm, vm.node.name);
    this.checkRollback(vm);
    const { etcd } = this.world.machines;
    const before = etcd.hasQuorum();
    this.world.machines.destroy(vm);
    if (before && !etcd.hasQuorum()) this.violate(`etcd lost its quorum when VM ${vmId} was deleted`);
    if (vm.node) this.deleted.add(vm.node.name);
    this.checkOut();
  }

  /** Call when a process reboots the machine. @param talos the release that it has installed before. */
  reboot(process: Process, vm: Vm, talos?: string, schematic?: string): void {
    const { machines } = this.world;
    this.world.tell(`${process.name} reboots ${vm.name}${talos === undefined ? '' : ` into ${talos}`}`);
    this.noteAct(process, vm, 'stopped');
    // Other reboots are of a machine that has stalled, or has left etcd.
    const isChange = /^(change|roll back) /.test(process.phase);
    if (isChange) this.checkPods(vm, 'rebooted');
    if (talos !== undefined && talos !== vm.release.talos) this.checkRollback(vm);
    if (talos === undefined) machines.reboot(vm);
    else machines.upgrade(vm, talos, schematic);
  }

  /** Call when a process shuts the machine down through Talos. */
  shutDown(process: Process, vm: Vm): void {
    const { machines, plan } = this.world;
    const hadQuorum = machines.etcd.hasQuorum();
    const isDrain = process.step !== 'shutdown';
    this.world.tell(`${process.name} shuts ${vm.name} down`);
    this.noteAct(process, vm, 'stopped');
    if (isDrain) this.checkPods(vm, 'shut down');
    const working = plan.nodes.filter(({ name, role }) => role === 'worker' && machines.serves(name));
    const isEarly = working.length > 0 && this.world.clock.now() < this.workersUntil;
    if (!isDrain && vm.node?.role === 'controlplane' && isEarly && !this.hadTrouble)
      this.violate(`${vm.name} was shut down before the workers`);
    machines.shutDown(vm);
    // Another member may fail between the last check and the request.
    if (isDrain && hadQuorum && !machines.etcd.hasQuorum() && !this.hadPowerCut && plan.controlPlanes.length > 1)
      this.violate(`etcd lost its quorum when ${vm.name} was shut down`);
  }

  /** Call when `host drain` has succeeded. */
  checkDrained(host: string, nodes: readonly string[]): void {
    for (const name of nodes) {
      const vm = this.world.machines.of(name);
      // It may have been migrated by hand.
      if (vm?.host !== host) continue;
      if (vm.running) this.violate(`its host is drained, but ${name} runs`);
      if (vm.ha === 'started') this.violate(`its host is drained, but Proxmox HA starts ${name} again`);
    }
  }

  /** Call before a machine loses its release. */
  private checkRollback(vm: Vm): void {
    const old = this.world.plan.nodes.find(({ name }) => name === vm.name)?.release.talos;
    if (vm.release.talos === old || !vm.node || this.rollback === 'requested') return;
    if (this.rollback === 'manual') this.violate(`${vm.name} lost its new release, although rollbacks are manual`);
    else if (vm.wasBroken !== true && this.world.machines.serves(vm.name))
      this.violate(`${vm.name} had its new release already, and lost it although it is healthy`);
  }

  /** Call when a command has ended. A free lease means that all changes of the nodes were undone. */
  checkRestored(): void {
    const { api, plan, linstor, machines } = this.world;
    if (api.at(LEASE)?.spec.holderIdentity) return;
    for (const node of this.lastChecks.keys()) this.released.add(node);
    for (const { name } of plan.nodes)
      if (this.isCordoned(name)) this.violate(`the rollout lease is free, but ${name} is still cordoned`);
    for (const { name, nextBoot } of machines.vms.values())
      if (nextBoot) this.violate(`the rollout lease is free, but ${name} boots another Talos next: ${nextBoot.talos}`);
    for (const name of linstor.closedNodes())
      this.violate(`the rollout lease is free, but LINSTOR places no replica on ${name}`);
    for (const setting of [...linstor.heldSettings(), ...machines.storage.flatMap((one) => one.heldSettings())])
      this.violate(`the rollout lease is free, but ${setting}`);
  }

  /** What is wrong at the end of a rollout. */
  unhealthy({ locks, pending, entries }: Backend): string[] {
    const { plan, machines, api, linstor } = this.world;
    const nodes = plan.nodes.flatMap(({ name }) => {
      if (!machines.serves(name)) return [`${name} does not run`];
      return api.at(`/api/v1/nodes/${name}`)?.spec.unschedulable === true ? [`${name} is cordoned`] : [];
    });
    const { members } = machines.etcd;
    const voters = members.filter(({ learner }) => !learner).length;
    const wanted = plan.controlPlanes.length;
    const holder = api.at(LEASE)?.spec.holderIdentity as string | undefined;
    return [
      ...nodes,
      ...(voters === wanted && members.length === wanted
        ? []
        : [`etcd has ${voters} voters of ${members.length} members`]),
      ...linstor.closedNodes().map((name) => `LINSTOR places no replica on ${name}`),
      ...linstor.withoutQuorum().map((name) => `${name} has lost its quorum`),
      ...(api.at(KUSTOMIZATION).spec.suspend === true ? ['Flux is suspended'] : []),
      ...[...linstor.shortOfCopies(), ...machines.storage.flatMap((one) => one.incomplete())].map(
        (name) => `${name} has lost a copy`,
      ),
      ...entries.flatMap(({ urn, inputs }) => {
        const vm = urn.endsWith('-gate') ? machines.of((inputs['node'] as { name: string }).name) : undefined;
        const { talos, kubernetes } = (inputs['release'] ?? {}) as Partial<Release>;
        const differs = vm && (vm.release.talos !== talos || vm.release.kubernetes !== kubernetes);
        return differs ? [`${vm.name} does not run the release that the state has`] : [];
      }),
      ...(holder ? [`the rollout lease is held by ${holder}`] : []),
      ...(locks.length > 0 ? ["the stack's lock is held"] : []),
      ...(pending.length > 0 ? ['the state has pending operations'] : []),
      ...entries.filter((entry) => entry.pendingReplacement === true).map(({ urn }) => `${urn} is missing`),
    ];
  }

  /** No data and no running pod may go with the VM. */
  private checkLoss(vm: Vm, node: string): void {
    const { vmId } = vm;
    const { linstor, api, machines } = this.world;
    const isKept = machines.keepsData(vm);
    if (isKept && vm.running) this.violate(`VM ${vmId} (${node}) was deleted before it had written its data disk`);
    this.noteDeletion(node, isKept);
    const last = isKept ? [] : linstor.lastCopiesOn(node);
    if (last.length > 0) this.violate(`VM ${vmId} (${node}) was deleted with the last copy of ${last.join(', ')}`);
    const local = api.at(`/api/v1/persistentvolumes/local-${node}`);
    // Data that appears after the last look cannot be protected.
    if (local && Date.parse(local.metadata.creationTimestamp as string) + GRACE < this.world.clock.now())
      this.violate(`VM ${vmId} (${node}) was deleted with the only copy of default/cache`);
    this.checkPods(vm, 'deleted');
  }

  private checkPods({ vmId, name: node }: Vm, how: 'deleted' | 'rebooted' | 'shut down'): void {
    const { workloads, api } = this.world;
    if (!api.at(`/api/v1/nodes/${node}`)) return;
    const noticed = this.lastChecks.get(node) ?? Infinity;
    const pods = workloads
      .evictable(node)
      .filter(({ metadata: { uid, deletionTimestamp } }) => deletionTimestamp === undefined && numberOf(uid) < noticed);
    const names = pods.map(({ metadata }) => metadata.name as string);
    if (names.length > 0) this.violate(`VM ${vmId} (${node}) was ${how} with running pods: ${names.join(', ')}`);
  }
}

/** The id of the run that this process belongs to: a driver, or what its engine started. */
function runOf({ engine, pid }: Process): string {
  return `run-${engine?.engine?.pid ?? pid}`;
}

/** web-7 -> 7 */
function numberOf(uid: string): number {
  return Number(uid.slice(uid.lastIndexOf('-') + 1));
}
