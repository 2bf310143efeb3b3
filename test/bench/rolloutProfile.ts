import Table from 'cli-table3';
import type { LoggedEvent } from '../../driver/run/events';
import type { Phase } from '../../driver/run/phases';
import { reportOf } from '../../driver/run/runReport';
import { REALISTIC, type Durations } from '../../lab/world/durations';
import { seconds } from './report';

export type Strategy = 'in-place' | 'replace';

type Waits = (keyof Durations)[];

/** Phases of a node, and what its machine does in them, one thing after the other. */
interface NodePart {
  what: string;
  phases: Phase[];
  controlplane?: Waits;
  worker?: Waits;
}

const forBoth = (...waits: Waits): Pick<NodePart, 'controlplane' | 'worker'> => ({
  controlplane: waits,
  worker: waits,
});

const CHECKS: NodePart = { what: 'checks before each node', phases: ['preflight', 'pull'] };
/** Its time depends on the disruption budgets of the pods that it meets, so it counts as unavoidable, as in `away`. */
const DRAIN: NodePart = { what: 'drain', phases: ['drain'] };
const LEAVE: Phase[] = ['evacuate', 'etcd leave', 'etcd quorum', 'last check'];
const JOIN: Phase[] = ['join', 'etcd join', 'restore', 'uncordon'];
/** The node is Ready once the pod of its network runs. */
const WORKER_STARTS: Waits = ['kubelet', 'podStart', 'satellite'];
const API_SERVER_STARTS: Waits = ['staticPods', 'podStart'];
const HEALTH: NodePart = { what: 'checks after each node', phases: ['health'] };

const NODE_PARTS: Record<Strategy, NodePart[]> = {
  'in-place': [
    CHECKS,
    DRAIN,
    { what: 'storage and etcd', phases: LEAVE },
    { what: 'installation and reboot', phases: ['change'], ...forBoth('install', 'reboot', 'boot') },
    { what: 'join', phases: JOIN, controlplane: API_SERVER_STARTS, worker: WORKER_STARTS },
    HEALTH,
  ],
  replace: [
    CHECKS,
    DRAIN,
    // Only a VM with a data disk needs a shutdown.
    { what: 'storage, etcd and shutdown', phases: LEAVE, worker: ['shutdown'] },
    { what: 'old VM', phases: ['delete VM'], ...forBoth('destroy') },
    { what: 'new VM', phases: ['create VM', 'configure'], ...forBoth('linkedClone', 'boot') },
    {
      what: 'join',
      phases: JOIN,
      controlplane: ['install', 'etcdJoin', 'etcdPromote', ...API_SERVER_STARTS],
      worker: ['install', ...WORKER_STARTS],
    },
    HEALTH,
  ],
};

/** All hosts download, import and convert at the same time. An upgrade in place needs no template. */
const TEMPLATES: Record<Strategy, Waits> = { 'in-place': [], replace: ['download', 'templateTask', 'templateTask'] };

/** Milliseconds of a part of a rollout. */
export interface ProfileRow {
  what: string;
  ms: number;
  unavoidable: number;
}

export const sum = (values: number[]): number => values.reduce((all, value) => all + value, 0);
const timeOf = (waits: Waits = []): number => sum(waits.map((wait) => REALISTIC[wait]));

/**
 * Divides the time of a rollout by its events. The rows add up to the whole time.
 * @param began when the command was started, and `ended` when it exited, in milliseconds since the epoch.
 */
export function profileOf(strategy: Strategy, events: LoggedEvent[], began: number, ended: number): ProfileRow[] {
  const { nodes } = reportOf(events);
  const times = (type: LoggedEvent['type']): number[] =>
    events.filter((event) => event.type === type).map(({ at }) => Date.parse(at));
  const [confirmed = NaN] = times('run.started');
  const [firstNodeBegan = NaN] = times('node.started');
  const lastNodeEnded = times('node.finished').at(-1) ?? NaN;
  const inNodes = sum(nodes.map(({ ms }) => ms));
  const inPhases = NODE_PARTS[strategy].map((part) => {
    const ms = sum(nodes.flatMap(({ phases }) => part.phases.map((phase) => phases[phase] ?? 0)));
    const machines = sum(nodes.map(({ role }) => timeOf(role === 'worker' ? part.worker : part.controlplane)));
    return { what: part.what, ms, unavoidable: part === DRAIN ? ms : machines };
  });
  const own = (what: string, ms: number): ProfileRow => ({ what, ms, unavoidable: 0 });
  return [
    own('preview, plan and preflight', confirmed - began),
    { what: 'before the first node', ms: firstNodeBegan - confirmed, unavoidable: timeOf(TEMPLATES[strategy]) },
    ...inPhases,
    own('Pulumi and the state, for each node', inNodes - sum(inPhases.map(({ ms }) => ms))),
    own('between the nodes', lastNodeEnded - firstNodeBegan - inNodes),
    own('after the last node', ended - lastNodeEnded),
  ];
}

export function profileTable(title: string, rows: ProfileRow[]): string {
  const table = new Table({ style: { head: [], border: [] }, head: [title, 'measured', 'unavoidable', 'beyond'] });
  for (const { what, ms, unavoidable } of rows) table.push([what, ...[ms, unavoidable, ms - unavoidable].map(seconds)]);
  return table.toString();
}
