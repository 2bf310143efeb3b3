import type { Finding } from '../runtime/finding.js';
import { type Cause, findingOf, firstCause, isNamedBy, LAYERS } from './cause.js';

/** `plan` shows what blocks `roll`. `status`, `health`, `verify` and `shutdown` only name causes. */
export type Command = 'up' | 'roll' | 'reboot' | 'rollback' | 'abort' | 'start' | 'host drain';

/** The commands that a cause blocks: always, if they change its node, or if they change another one. */
interface Gate {
  all?: Command[];
  own?: Command[];
  others?: Command[];
  /** Only a new VM cures it, so it blocks every change of its node that keeps the VM. */
  needsNewVm?: true;
}

const DRAINS: Command[] = ['roll', 'reboot', 'rollback', 'host drain'];
/** A new VM is a repair, so nothing that gives the node one is blocked. */
const BROKEN: Gate = { others: DRAINS };
const OFF: Gate = { own: ['reboot', 'start'], others: DRAINS };
const OUT_OF_REACH: Gate = { own: ['roll', 'reboot', 'rollback', 'abort', 'start', 'host drain'], others: DRAINS };
const always = (...commands: Command[]): Gate => ({ all: commands });

/** Which cause blocks which command. Every other command names it, and continues. */
export const GATES: Record<Cause['kind'], Gate> = {
  'proxmox silent': always('roll', 'host drain'),
  'token refused': always('roll', 'host drain'),
  'certificate authority': always('roll', 'host drain'),
  'certificate name': always('roll', 'host drain'),
  'certificate time': always('roll', 'host drain'),
  'no quorum': always('roll'),
  'no third vote': always('roll'),
  'clock wrong': always(...DRAINS),
  'certificates expired': always(...DRAINS),
  'state outdated': always('up', 'roll', 'reboot', 'rollback', 'abort'),
  'etcd quorum lost': always(...DRAINS),
  'etcd lost': always('abort', 'start', ...DRAINS),
  'host changed': { own: ['start'] },
  'host statistics': { own: ['roll', 'rollback'] },
  'host removed': OUT_OF_REACH,
  'host lost': OFF,
  'host offline': OUT_OF_REACH,
  'host silent': { own: ['roll', 'reboot', 'rollback', 'host drain'] },
  'vm changed': { own: ['reboot', 'start'] },
  'disk changed': { own: ['reboot', 'start'] },
  'vm missing': OFF,
  'vm paused': { own: ['reboot', 'abort', 'start'], others: DRAINS },
  'vm hibernates': OFF,
  'etcd too old': { ...OFF, needsNewVm: true },
  'vm stopped': { own: ['reboot'], others: DRAINS },
  'release does not boot': { own: ['reboot', 'abort', 'start'], others: DRAINS, needsNewVm: true },
  'release reverted': {},
  'other authorities': always('up', 'abort', 'start', ...DRAINS),
  'no configuration': OFF,
  'machine silent': { own: ['reboot'], others: DRAINS },
  'talos silent': { own: ['reboot'], others: DRAINS },
  'etcd member down': BROKEN,
  'etcd full': always(...DRAINS),
  'etcd nearly full': {},
  'no leader': always(...DRAINS),
  'api server down': BROKEN,
  'api refuses': always('roll', 'reboot', 'host drain'),
  'api silent': always('roll', 'host drain'),
  unregistered: BROKEN,
  'leftover node': BROKEN,
  'not ready': BROKEN,
  pressure: BROKEN,
};

export interface Intent {
  command: Command;
  /** The nodes that it changes. */
  nodes: readonly string[];
  /** Those of them that keep their VM in a rollout. */
  kept?: readonly string[];
  /** Other nodes that do not block it, whatever is wrong with them. */
  excused?: readonly string[];
  /** The Kubernetes API does not answer. Then only what keeps it from returning blocks a rescue. */
  lacksApi?: boolean;
}

const NEED_API: Command[] = ['reboot', 'rollback', 'abort'];

export function blocks(cause: Cause, { command, nodes, kept = [], excused = [], lacksApi = false }: Intent): boolean {
  const { kind, node, layer, stopsApi } = cause;
  const { all = [], own = [], others = [], needsNewVm = false } = GATES[kind];
  if (node === undefined || all.includes(command)) return all.includes(command);
  // An API server that does not answer may only be late, but a machine that does not run stays so.
  if (lacksApi && stopsApi && NEED_API.includes(command) && LAYERS.indexOf(layer) < LAYERS.indexOf('talos'))
    return true;
  if (nodes.includes(node)) return own.includes(command) || (needsNewVm && kept.includes(node));
  return !lacksApi && others.includes(command) && nodes.length > 0 && !excused.includes(node);
}

/**
 * A finding for each cause that none of `named` has. What comes before a cause that blocks is a blocker, too: it is the first
 * step for that node. @param intent absent: all are warnings.
 */
export function causeFindings(causes: readonly Cause[], intent?: Intent, named: readonly Finding[] = []): Finding[] {
  const blocking = causes.filter((cause) => intent !== undefined && blocks(cause, intent));
  const first = blocking.flatMap(({ node }) => (node === undefined ? [] : (firstCause(causes, node) ?? [])));
  const blockers = named.filter(({ severity }) => severity === 'blocker');
  return causes
    .filter((cause) => !isNamedBy(blocking.includes(cause) && GATES[cause.kind].needsNewVm ? blockers : named, cause))
    .map((cause) => findingOf(cause, blocking.includes(cause) || first.includes(cause) ? 'blocker' : 'warning'));
}
