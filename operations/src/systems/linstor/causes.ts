import type { LinstorResource } from './client/types.js';
import { listed } from '../../runtime/errors.js';
import type { StorageKind } from '../../runtime/findings/causeKinds.js';
import type { FindingWith } from '../../runtime/findings/finding.js';
import * as runbook from '../../runtime/findings/runbooks.js';
import { person } from '../../runtime/findings/ways.js';
import { counted, ended, named } from '../../runtime/words.js';
import {
  faults,
  hasFlag,
  isAmongNames,
  isLeftover,
  isOnline,
  nodeFaults,
  runningSyncs,
  type Satellites,
} from './rules.js';

/* What is wrong with LINSTOR, each with its cure. The diagnosis names these causes, and the storage rule blocks on them. */

type LinstorCause = FindingWith<'code' | 'message' | 'next' | 'cause'>;
type About = Pick<LinstorCause, 'code' | 'object'>;

export const CONTROLLER_NAME = "LINSTOR's controller";
const IF_NOT = '\nIf that does not help:';

/** The first row that fits the states of a resource names its cause. */
const OF_REPLICAS: [kind: StorageKind, states: RegExp, advice: string][] = [
  [
    'split brain',
    /StandAlone/,
    'Waiting does not help: DRBD has disconnected them for good, usually after a split brain. Choose the replica to keep, and ' +
      `discard the changes of the other one: ${runbook.SPLIT_BRAIN}`,
  ],
  [
    'replicas disconnected',
    / to /,
    `Unless they connect within a minute, check that these nodes reach each other on DRBD's ports, from 7000 upwards.${IF_NOT} ${runbook.FAULTY_REPLICA}`,
  ],
  [
    'replicas syncing',
    /Sync|WFBitMap/,
    `Wait until synchronisation ends (linstor resource list --faulty).${IF_NOT} ${runbook.FAULTY_REPLICA}`,
  ],
  [
    'replica failed',
    /./,
    `Check the storage pool and the disk of that node (linstor error-reports list).${IF_NOT} replace the replica: ${runbook.FAULTY_REPLICA}`,
  ],
];

/**
 * Causes with the replicas. Those that follow from an offline satellite get its cure.
 * @param away nodes that are expected to be offline.
 */
export function replicaCauses({ nodes, resources }: Satellites, away: readonly string[]): LinstorCause[] {
  const offline = [...new Set(resources.map(({ node_name: node }) => node))].filter(
    (node) => !isOnline(nodes, node) && !isAmongNames(node, away),
  );
  const faulty = [...Map.groupBy(resources, ({ name }) => name).values()].filter((one) => faults(one, away).length > 0);
  const rowOf = (replicas: LinstorResource[]): (typeof OF_REPLICAS)[number] | undefined => {
    const own = faults(replicas, [...away, ...offline]);
    const states = [...own, ...replicas.flatMap(runningSyncs)].join();
    return own.length > 0 ? OF_REPLICAS.find(([, pattern]) => pattern.test(states)) : undefined;
  };
  return [undefined, ...OF_REPLICAS].flatMap((row) => {
    const found = faulty.filter((replicas) => rowOf(replicas) === row).flatMap((replicas) => faults(replicas, away));
    if (found.length === 0) return [];
    const what = `LINSTOR has ${counted(found.length, 'faulty replica')} (${listed(found, 8)})`;
    const about = { code: 'linstor-faulty', object: `${found.length} LINSTOR resource(s)` } as const;
    if (!row) return describeOffline(offline, about, what);
    const [kind, , advice] = row;
    return describe(kind, about, what, advice);
  });
}

/** Satellites that are offline, or that have flags. @param away see `nodeFaults`. */
export function satelliteCauses(view: Satellites, away: readonly string[]): LinstorCause[] {
  return view.nodes.flatMap((node) =>
    nodeFaults({ ...view, nodes: [node] }, away).map((found) => {
      const about = { code: 'linstor-satellite-unready', object: 'LINSTOR' } as const;
      return node.connection_status === 'ONLINE' || hasFlag(node, 'EVACUATE', 'EVICTED')
        ? describe('satellite flagged', about, `LINSTOR cannot use its ${found}`, removeFlags(node.name))
        : describeOffline([node.name], about, `LINSTOR cannot use its ${found}`);
    }),
  );
}

/** They never block. */
export function leftoverSatellites(view: Satellites, away: readonly string[]): LinstorCause[] {
  const names = view.nodes
    .map(({ name }) => name)
    .filter((name) => isLeftover(view, name) && !isAmongNames(name, away));
  if (names.length === 0) return [];
  const what = `LINSTOR lists ${counted(names.length, 'offline satellite')} without any data (${named(names)})`;
  const commands = names.map((name) => `linstor node delete ${name}`).join('; ');
  const advice = `That blocks nothing. If a satellite should run there, see ${runbook.OFFLINE_SATELLITE}\nOtherwise, run: ${commands}`;
  return [describe('satellite leftover', { code: 'linstor-satellite-leftover', object: 'LINSTOR' }, what, advice)];
}

export function silentController(trouble: string): LinstorCause {
  const what = `LINSTOR's controller does not answer, so no node can be changed safely: ${trouble}`;
  const advice = `Look at its pod, and at the Service in front of it.${IF_NOT} ${runbook.SILENT_LINSTOR}`;
  const cause = describe('linstor silent', { code: 'unreachable', object: CONTROLLER_NAME }, what, advice);
  return { ...cause, topic: 'reachability' };
}

export function removeFlags(node: string): string {
  return `Find out who set its flags, then remove them: linstor node restore ${node}`;
}

function describeOffline(satellites: string[], about: About, what: string): LinstorCause {
  const advice = `Start the machine of ${named(satellites)}, or repair its satellite pod.${IF_NOT} ${runbook.OFFLINE_SATELLITE}`;
  return { ...describe('satellite offline', about, what, advice), offlineSatellites: satellites };
}

function describe(kind: StorageKind, about: About, what: string, advice: string): LinstorCause {
  return {
    ...about,
    severity: 'warning',
    topic: 'storage',
    message: ended(what),
    next: person(advice),
    cause: storageCause(kind),
  };
}

export function storageCause(kind: StorageKind): LinstorCause['cause'] {
  return { kind, layer: 'storage', isDown: false, stopsApi: false };
}
