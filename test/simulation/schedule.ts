import { BUILDING, WRITES, type Event, type Fault } from './faults';
import type { System } from './process';
import { Random } from './random';
import { changesSettings, SETTINGS as OF_SETTINGS, type RollRequest } from './request';
import { OUTSIDE_SERVICES } from './world/outside';

/** What happens in one simulated rollout. */
export interface Schedule extends RollRequest {
  seed: number;
  events: Event[];
}

const CONTROL_PLANES = ['c1', 'c2', 'c3'];
const WORKERS = ['w1', 'w2', 'w3', 'w4'];
const SYSTEMS: System[] = ['kubernetes', 'talos', 'proxmox', 'linstor'];
/** Seconds: a hiccup, about as long as a lease, and longer than most timeouts. */
const TIMES = [3, 20, 45, 100, 400];
/** A laptop sleeps longer. */
const SLEEPS = [20, 100, 2400];
const HANDS = ['uncordon', 'cordon', 'delete node', 'move VM', 'unlock stack', 'restart VM'] as const;
const SETTINGS = ['storage pool', 'no LINSTOR section', 'teardown variable'] as const;
const DEFECTS = ['kubelet', 'boot', 'API server', 'memory'] as const;
const STEPS = ['turn', 'drain', 'evacuation', 'etcd', 'gate'];
const METHODS = [
  'replace',
  'replace',
  'replace',
  'batch',
  'batch',
  'upgrade',
  'upgrade',
  'upgrade',
  'reboot',
  'kubernetes',
  ...OF_SETTINGS,
  ...OF_SETTINGS,
] as const;
const DRAINED = ['preflight', 'drain', 'evacuate', 'restore', 'uncordon', 'health'];
const REBOOTED = [...DRAINED, 'etcd quorum', 'change', 'join', 'etcd join'];
/** The phases that the driver runs itself. */
const PHASES = {
  replace: [],
  batch: DRAINED,
  reboot: REBOOTED,
  upgrade: [...REBOOTED, 'pull', 'roll back'],
  kubernetes: ['preflight', 'change', 'join', 'health'],
  apply: ['preflight', 'change', 'configure', 'configure', 'health', 'roll back'],
  drain: [...REBOOTED, 'configure', 'configure', 'roll back'],
  staged: [...REBOOTED, 'configure', 'change', 'roll back'],
  restart: [...REBOOTED, 'change', 'roll back'],
};
/** Each such seed drains a host, or shuts the cluster down. */
const POWER_EVERY = 8;
/** Half way between two of those, a seed has the whole stack, with templates that fail, hang or are killed. */
const WITH_TEMPLATES = POWER_EVERY / 2;
/** Requests of a step in which a fault may begin. */
const REQUESTS = 25;
/** Many steps have only some. */
const FIRST_REQUESTS = 5;

/** The same seed always gives the same schedule. */
export function scheduleOf(seed: number): Schedule {
  const random = new Random(seed);
  if (seed % POWER_EVERY === 0) return powerSchedule(seed, random);
  if (seed % POWER_EVERY === WITH_TEMPLATES) return templateSchedule(seed, random);
  const method = random.pick(METHODS);
  const isInPlace = method !== 'replace' && method !== 'batch';
  const oneControlPlane = isInPlace && random.chance(0.15);
  const planes = oneControlPlane ? ['c1'] : CONTROL_PLANES;
  const nodes = [random.pick(method !== 'batch' && random.chance(0.4) ? planes : WORKERS)];
  if (method === 'batch' || (method !== 'reboot' && random.chance(0.15)))
    nodes.push(random.pick(WORKERS.filter((name) => !nodes.includes(name))));
  const events = Array.from({ length: 1 + random.below(4) }, () => eventOf(random, nodes, method));
  const keepsDisks = random.chance(0.5);
  const longhorn = random.chance(0.3);
  const rook = random.chance(0.2);
  if (random.chance(0.5)) events.push(failedWrite(random));
  // The way back is the point of these methods.
  if (changesSettings(method) && random.chance(0.4))
    events.push({ step: 'roll', request: 1, fault: { kind: 'bad machine', how: random.pick(DEFECTS) } });
  const policy: Schedule['longhorn'] = random.chance(0.5) ? true : 'always-allow';
  const cluster = { ...(keepsDisks && { keepsDisks }), ...(longhorn && { longhorn: policy }), ...(rook && { rook }) };
  const manual = random.chance(0.1);
  if (random.chance(0.1)) {
    const fault = { kind: 'outside', lacks: random.pick([...OUTSIDE_SERVICES]), seconds: random.pick(SLEEPS) } as const;
    events.push({ ...eventOf(random, nodes, method), fault });
  }
  const how = { ...(isInPlace && { method }), ...(method === 'batch' && { parallel: 2 }), ...(manual && { manual }) };
  return { seed, nodes, ...how, ...(oneControlPlane && { oneControlPlane }), ...cluster, events };
}

/** A patch release is installed in place, and a minor release replaces the nodes. */
function templateSchedule(seed: number, random: Random): Schedule {
  const [release, method] = random.pick([
    ['v1.12.5', 'upgrade'],
    ['v1.12.5', 'upgrade'],
    ['v1.13.0', 'replace'],
  ] as const);
  const nodes = [random.pick(random.chance(0.4) ? CONTROL_PLANES : WORKERS)];
  if (random.chance(0.5)) nodes.push(random.pick(WORKERS.filter((name) => !nodes.includes(name))));
  const kill = (): Fault => ({ kind: 'kill', who: random.pick(['driver', 'engine', 'both'] as const) });
  const ofTemplates = random.pick<Fault>([
    { kind: 'bad templates', how: 'fail' },
    { kind: 'bad templates', how: 'hang' },
    kill(),
  ]);
  const ofNode = eventOf(random, nodes, method);
  const fault = random.pick<Fault>([kill(), kill(), { kind: 'bad machine', how: 'kubelet' }, { kind: 'Ctrl-C' }]);
  const events = [
    { step: BUILDING, request: 1 + random.below(2), fault: ofTemplates },
    ofNode.fault.kind === 'kill' ? ofNode : { ...ofNode, fault },
  ];
  return { seed, nodes, method: 'history', release, keepsDisks: true, events };
}

function powerSchedule(seed: number, random: Random): Schedule {
  const method = random.chance(0.75) ? 'host' : 'shutdown';
  const nodes = [...(random.chance(0.7) ? [random.pick(CONTROL_PLANES)] : []), random.pick(WORKERS)];
  const commands = method === 'host' ? ['host drain', 'host resume'] : ['shutdown', 'start'];
  const events = Array.from({ length: 1 + random.below(3) }, (): Event => {
    let fault = faultOf(random, nodes);
    while (!isOfPower(fault, method)) fault = faultOf(random, nodes);
    if (method === 'shutdown' || random.chance(0.3))
      return { step: random.pick(commands), request: 1 + random.below(8 * REQUESTS), fault };
    return { step: `${random.pick(REBOOTED)} ${random.pick(nodes)}`, request: 1 + random.below(REQUESTS), fault };
  });
  const flags = (['keepsDisks', 'longhorn', 'rook', 'ha', 'onBoot'] as const).filter(() => random.chance(0.4));
  return { seed, nodes, method, ...Object.fromEntries(flags.map((flag) => [flag, true])), events };
}

/** No release and no state changes. A shutdown has no lease that would keep colleagues out. */
function isOfPower({ kind }: Fault, method: 'host' | 'shutdown'): boolean {
  if (kind === 'old state' || kind === 'bad machine' || kind === 'wrong setting') return false;
  return method === 'host' || (kind !== 'colleague' && kind !== 'by hand');
}

function failedWrite(random: Random): Event {
  const step = random.pick(Object.keys(WRITES));
  const faults: Fault[] = [
    { kind: 'lost answer' },
    { kind: 'refused write' },
    { kind: 'broken webhook', step, seconds: random.pick(TIMES) },
  ];
  return { step, request: 1 + random.below(6), fault: random.pick(faults) };
}

function eventOf(random: Random, nodes: string[], method: keyof typeof PHASES): Event {
  const node = random.pick(nodes);
  const isOfEngine = method === 'replace' || (method === 'batch' && random.chance(0.6));
  const step = isOfEngine
    ? stepOf(random, node)
    : random.chance(0.1)
      ? 'roll'
      : `${random.pick(PHASES[method])} ${node}`;
  const request = 1 + random.below(step.includes('vm') ? 3 : random.chance(0.5) ? FIRST_REQUESTS : REQUESTS);
  let fault = faultOf(random, nodes);
  // No change in place leaves a state in which a VM is deleted.
  while (fault.kind === 'old state' && !isOfEngine) fault = faultOf(random, nodes);
  // Proxmox deletes the VM whenever the request arrives: between the last look and the delete, only a kill is survivable.
  const isDelete = step.startsWith('deleting') && step.endsWith('vm');
  return { step, request, fault: isDelete ? { kind: 'kill', who: random.pick(['driver', 'engine', 'both']) } : fault };
}

function stepOf(random: Random, node: string): string {
  const place = random.next();
  if (place < 0.15) return 'roll';
  if (place < 0.2) return `deleting ${node}-vm`;
  if (place < 0.3) return `creating ${node}-vm`;
  if (place < 0.35) return `creating ${node}-config`;
  const step = random.pick(STEPS.filter((name) => name !== 'etcd' || node.startsWith('c')));
  return `${place < 0.75 ? 'deleting' : 'creating'} ${node}-${step}`;
}

function faultOf(random: Random, nodes: string[]): Fault {
  const seconds = random.pick(TIMES);
  const others = [...CONTROL_PLANES, ...WORKERS].filter((name) => !nodes.includes(name));
  const faults: (() => Fault)[] = [
    () => ({ kind: 'kill', who: random.pick(['driver', 'engine', 'both'] as const) }),
    () => ({ kind: 'kill', who: random.pick(['driver', 'engine', 'both'] as const) }),
    () => ({ kind: 'sleep', seconds: random.pick(SLEEPS) }),
    () => ({ kind: 'clock', seconds: random.chance(0.5) ? seconds : -seconds }),
    () => ({ kind: 'late', seconds: random.pick(TIMES.slice(0, 4)) }),
    () => ({ kind: 'lost answer' }),
    () => ({ kind: 'refused write' }),
    () => ({ kind: 'silent', system: random.pick(SYSTEMS), seconds }),
    () => ({ kind: 'power cut', node: random.pick(others), seconds }),
    () => ({ kind: 'bad machine', how: random.pick(DEFECTS) }),
    () => ({ kind: 'Ctrl-C' }),
    () => ({ kind: 'refused request' }),
    () => ({ kind: 'full disk', ...(random.chance(0.5) && { node: random.pick(others) }), seconds }),
    () => ({ kind: 'stuck sync', seconds: random.pick(TIMES.slice(0, 4)) }),
    () => ({ kind: 'Ceph recovers', seconds }),
    () => ({ kind: 'local data', node: random.pick(nodes) }),
    () => ({ kind: 'wrong setting', what: random.pick(SETTINGS) }),
    () => ({ kind: 'old state', node: random.pick(nodes) }),
    () => ({ kind: 'colleague', command: random.pick(['roll', 'abort'] as const) }),
    () => ({ kind: 'by hand', what: random.pick(HANDS), node: random.pick(nodes) }),
    () => ({ kind: 'by hand', what: random.pick(HANDS), node: random.pick(nodes) }),
  ];
  return random.pick(faults)();
}
