import { nodeInLease } from './oneNodeFirst';
import { NO_TROUBLE, type Call, type System, type Trouble } from './process';
import type { SimulatedSite } from './site';
import type { OutsideService } from './world/outside';
import type { Defect } from './world/vm';

const MINUTE = 60_000;
const CEPH = '/apis/ceph.rook.io/v1/namespaces/rook-ceph/cephclusters/ceph';

/** What can go wrong. Times are in seconds. */
export type Fault =
  /** SIGKILL for the driver, for its engine, or for both with everything that they started. */
  | { kind: 'kill'; who: 'driver' | 'engine' | 'both' }
  /** The machine that runs prox-ops is suspended. */
  | { kind: 'sleep'; seconds: number }
  | { kind: 'Ctrl-C' }
  /** Its clock jumps. */
  | { kind: 'clock'; seconds: number }
  /** This request reaches its system late. */
  | { kind: 'late'; seconds: number }
  /** This request is done, but its answer is lost. */
  | { kind: 'lost answer' }
  /** This request is refused with an error. */
  | { kind: 'refused write' }
  /** The same for any request, except those for Flux, whose failure is only a notice. */
  | { kind: 'refused request' }
  /** A webhook refuses all writes of this kind: a key of WRITES. */
  | { kind: 'broken webhook'; step: string; seconds: number }
  /** A system answers nobody. */
  | { kind: 'silent'; system: System; seconds: number }
  /** Another machine of the cluster loses its power. */
  | { kind: 'power cut'; node: string; seconds: number }
  /** A machine that boots meanwhile waits for it. */
  | { kind: 'outside'; lacks: OutsideService; seconds: number }
  /** The next machine that gets a release has a defect with it. */
  | { kind: 'bad machine'; how: Defect }
  /** Templates cannot be built, or each takes hours. */
  | { kind: 'bad templates'; how: 'fail' | 'hang' }
  /** A disk is full: of a node, or all storage pools. */
  | { kind: 'full disk'; node?: string; seconds: number }
  /** DRBD makes no progress. */
  | { kind: 'stuck sync'; seconds: number }
  /** Ceph copies data, and reports that it is not healthy. */
  | { kind: 'Ceph recovers'; seconds: number }
  /** A workload keeps data only on the node's own disk. */
  | { kind: 'local data'; node: string }
  /** Someone edits the stack file, or starts the next command in a shell with an old variable. */
  | { kind: 'wrong setting'; what: 'storage pool' | 'no LINSTOR section' | 'teardown variable' }
  /** Someone restores a state from when the node was half replaced. */
  | { kind: 'old state'; node: string }
  /** A colleague runs a command on another machine. */
  | { kind: 'colleague'; command: 'roll' | 'abort' }
  | { kind: 'colleague'; command: 'reboot'; node: string }
  /** Someone works on the cluster by hand, or an operator does. */
  | {
      kind: 'by hand';
      what: 'uncordon' | 'cordon' | 'delete node' | 'move VM' | 'unlock stack' | 'restart VM';
      node: string;
    };

export interface Event {
  /** What a process does then: `deleting w1-drain`; the phase of its run: `drain w1`; or what it writes: `writing nodes`. */
  step: string;
  /** The number of requests that were sent in this step, in all runs. */
  request: number;
  fault: Fault;
}

/** Rare writes, which a fault in a random step would hardly ever meet. */
export const WRITES: Record<string, RegExp> = {
  'writing nodes': /^(PATCH|DELETE) \/api\/v1\/nodes\//,
  'writing Flux': /\/kustomizations\//,
  'writing Longhorn': /^(PATCH|DELETE) \/apis\/longhorn/,
  'writing LINSTOR': /^linstor /,
  'writing etcd': /^talosctl etcd/,
};

/** The step of every request for a new template. */
export const BUILDING = 'building a template';

/** These happen with the next write. */
const WRITES_ONLY: Fault['kind'][] = ['lost answer', 'refused write'];

/** Makes the planned faults happen. */
export class Faults {
  /** Undoes what would not end without help. */
  private readonly repairs: (() => void)[] = [];
  private readonly counts = new Map<string, number>();
  private readonly silent = new Map<System, number>();
  /** Until when writes of a kind are refused. */
  private readonly refused = new Map<string, number>();
  private left: Event[];
  private over = false;

  constructor(
    private readonly site: SimulatedSite,
    events: readonly Event[],
  ) {
    this.left = [...events];
    site.world.trouble = (call) => this.trouble(call);
  }

  add(event: Event): void {
    this.left.push(event);
  }

  /** All faults end, and what people broke is repaired. */
  end(): void {
    this.over = true;
    this.left = [];
    this.silent.clear();
    this.refused.clear();
    const { machines } = this.site.world;
    machines.nextDefect = undefined;
    for (const vm of machines.vms.values()) {
      if (vm.broken === undefined) continue;
      vm.broken = undefined;
      if (vm.running) machines.reboot(vm);
    }
    // The last change first: a later one may have saved what an earlier one had left.
    for (const repair of this.repairs.splice(0).reverse()) repair();
    const { world } = this.site;
    const { buildTemplate } = world;
    // Nothing keeps a node that has its VM from returning now.
    world.buildTemplate = () => {
      const node = nodeInLease(world);
      if (node !== undefined && machines.of(node))
        world.truth.violate(`${node} is out of service while a template is built`);
      return buildTemplate();
    };
  }

  private trouble(call: Call): Trouble {
    const { process, system, request, writes } = call;
    const { machines } = this.site.world;
    const isQuiet = this.left.length + this.silent.size + this.refused.size === 0 && machines.nextDefect === undefined;
    if (this.over || isQuiet) return NO_TROUBLE;
    const steps = stepsOf(call);
    for (const step of steps) this.counts.set(step, (this.counts.get(step) ?? 0) + 1);
    const due = this.left.filter(
      ({ step, request: number }) => steps.includes(step) && number <= (this.counts.get(step) ?? 0),
    );
    let trouble = NO_TROUBLE;
    for (const event of due) {
      if (WRITES_ONLY.includes(event.fault.kind) && !writes) continue;
      if (event.fault.kind === 'refused request' && request.includes('/kustomizations')) continue;
      this.left = this.left.filter((other) => other !== event);
      this.site.world.tell(`*** ${describe(event.fault)}, at ${process.name}'s request: ${request}`);
      trouble = { ...trouble, ...this.begin(event.fault, process) };
    }
    const started = request.startsWith('start VM') && machines.vms.get(Number(request.slice(9)));
    if (started) machines.spoil(started);
    const now = this.site.world.clock.now();
    if ((this.silent.get(system) ?? 0) > now) return { ...trouble, answer: 'no' };
    if (steps.some((step) => (this.refused.get(step) ?? 0) > now)) return { ...trouble, answer: 'refused' };
    return trouble;
  }

  private begin(fault: Fault, process: Call['process']): Trouble {
    const { world } = this.site;
    switch (fault.kind) {
      case 'kill':
        this.site.kill(process, fault.who);
        return {};
      case 'Ctrl-C':
        process.driver.interrupt.abort();
        return {};
      case 'sleep':
        for (const one of world.processes.values()) if (one.host === process.host) one.suspend(1000 * fault.seconds);
        return {};
      case 'clock':
        for (const one of world.processes.values()) if (one.host === process.host) one.ahead += 1000 * fault.seconds;
        return {};
      case 'late':
        return { late: 1000 * fault.seconds };
      case 'lost answer':
        return { answer: 'lost' };
      case 'refused request':
      case 'refused write':
        return { answer: 'refused' };
      case 'silent':
        this.silent.set(fault.system, world.clock.now() + 1000 * fault.seconds);
        return {};
      case 'broken webhook':
        this.refused.set(fault.step, world.clock.now() + 1000 * fault.seconds);
        return {};
      case 'bad machine':
        world.machines.nextDefect = fault.how;
        return {};
      case 'bad templates':
        this.repairs.push(this.spoilTemplates(fault.how));
        return {};
      case 'colleague':
        if (fault.command === 'reboot') this.site.colleague('reboot', fault.node);
        else this.site.colleague(fault.command);
        return {};
      case 'local data':
        this.repairs.push(this.site.world.addLocalVolume(fault.node));
        return {};
      case 'wrong setting':
        this.repairs.push(this.site.misconfigure(fault.what));
        return {};
      case 'old state':
        this.repairs.push(this.site.restoreOldState(fault.node));
        return {};
      case 'by hand':
        this.byHand(fault.what, fault.node);
        return {};
      default:
        return this.forSomeTime(fault);
    }
  }

  /** @returns the repair. */
  private spoilTemplates(how: 'fail' | 'hang'): () => void {
    const { world } = this.site;
    const { buildTemplate } = world;
    world.buildTemplate = () =>
      how === 'hang' ? world.clock.delay(120 * MINUTE) : Promise.reject(new Error('no space left on device'));
    return () => void (world.buildTemplate = buildTemplate);
  }

  private forSomeTime(fault: Lasting): Trouble {
    const { world } = this.site;
    const [begin, end] = this.states(fault);
    begin();
    this.repairs.push(end);
    world.clock.after(1000 * fault.seconds, end);
    return {};
  }

  private states(fault: Lasting): [() => void, () => void] {
    const { machines, linstor, api } = this.site.world;
    const setLinstor = (trouble: { stuck: boolean } | { full: boolean }) => () => {
      Object.assign(linstor, trouble);
      linstor.update();
    };
    if (fault.kind === 'stuck sync') return [setLinstor({ stuck: true }), setLinstor({ stuck: false })];
    if (fault.kind === 'outside') return [() => machines.outside.lose(fault.lacks), () => machines.outside.restore()];
    if (fault.kind === 'Ceph recovers') {
      const report = (health: string, details: object) => () =>
        api.put(CEPH, { status: { ceph: { health, details } } });
      return [report('HEALTH_WARN', { PG_DEGRADED: { message: 'degraded data redundancy' } }), report('HEALTH_OK', {})];
    }
    if (fault.kind === 'power cut') {
      const vm = machines.of(fault.node);
      this.site.world.truth.hadPowerCut = true;
      return [() => vm && machines.stop(vm), () => vm && machines.vms.get(vm.vmId) === vm && machines.start(vm)];
    }
    const { node } = fault;
    if (node === undefined) return [setLinstor({ full: true }), setLinstor({ full: false })];
    const path = `/api/v1/nodes/${node}`;
    const conditions = (full: boolean) => () => {
      const ready = { type: 'Ready', status: machines.serves(node) ? 'True' : 'Unknown' };
      const pressure = full ? [{ type: 'DiskPressure', status: 'True' }] : [];
      if (api.at(path)) api.change(path, { status: { conditions: [ready, ...pressure] } });
    };
    return [conditions(true), conditions(false)];
  }

  private byHand(what: Extract<Fault, { kind: 'by hand' }>['what'], node: string): void {
    const { world, backend } = this.site;
    const { api, machines, workloads } = world;
    const path = `/api/v1/nodes/${node}`;
    const vm = machines.of(node);
    if (what === 'unlock stack') backend.locks = [];
    else if (what === 'restart VM') {
      if (vm?.running === true) machines.reboot(vm);
    } else if (what === 'move VM') {
      if (!vm) return;
      const { host } = vm;
      vm.host = world.hosts.find((other) => other !== host) ?? host;
      this.repairs.push(() => void (vm.host = host));
    } else if (!api.at(path)) return;
    else if (what === 'delete node') {
      api.remove(path);
      // Its kubelet registers it again.
      world.clock.after(MINUTE, () => {
        const now = machines.of(node);
        if (now?.stage === 'running' && now.node && !api.at(path)) machines.register(now, now.node);
      });
    } else {
      api.change(path, { spec: { unschedulable: what === 'cordon' ? true : null } });
      if (what === 'uncordon') workloads.place('web', node);
      if (what === 'cordon')
        this.repairs.push(() => {
          if (api.at(path)) api.change(path, { spec: { unschedulable: null } });
          workloads.react();
        });
    }
    workloads.react();
  }
}

function stepsOf({ process, request, writes }: Call): string[] {
  if (request === 'import a template') return [BUILDING];
  if (!writes) return [process.step, process.driver.phase];
  return [process.step, process.driver.phase, ...Object.keys(WRITES).filter((step) => WRITES[step]?.test(request))];
}

type Lasting = Extract<Fault, { kind: 'power cut' | 'outside' | 'full disk' | 'stuck sync' | 'Ceph recovers' }>;

/** For the story of a failure. */
export function describe(fault: Fault): string {
  const { kind, ...details } = fault;
  const values = Object.entries(details).map(([key, value]) => (key === 'seconds' ? `${value} s` : String(value)));
  return [kind, ...values].join(', ');
}
