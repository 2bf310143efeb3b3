import { type Diagnosed, firstCause } from '@prox-ops/operations/diagnosis/cause';
import type { CauseKind } from '@prox-ops/operations/runtime/findings/causeKinds';
import { causesOf, OF_OBSTACLE } from '@prox-ops/operations/diagnosis/causes';
import {
  type DiagnosisFacts,
  guestOf,
  lacksVm,
  type NodeFacts,
  type StartObstacle,
} from '@prox-ops/operations/diagnosis/facts';
import { valueOf } from '@prox-ops/operations/runtime/read';
import { secrets } from '../../run/secretFilter';
import { type ActionId, ACTIONS } from './actions';
import { comesBeforeStart, type Drift, sortDrifts, isManualChange } from './drift';

/* Between the comparison and the diagnosis: a manual change can be a cause, and a node that is down is a difference. */

/** The setting of a node whose machine may run, but that Kubernetes does not know. */
const REGISTRATION = 'registration';

/**
 * @param changes of the nodes. @param ofHosts those of their hosts. They are causes also where they are not `shown`.
 * @param compared the nodes that should be in service.
 */
export function diagnoseDrifts(
  read: DiagnosisFacts,
  { changes, ofHosts, shown }: { changes: Drift[]; ofHosts: Drift[]; shown: boolean },
  compared: string[],
): { facts: DiagnosisFacts; causes: Diagnosed[]; drifts: Drift[] } {
  const facts = withObstacles(read, sortDrifts([...changes, ...ofHosts]));
  const causes = secrets.clean(causesOf(facts));
  const nodes = facts.nodes.filter(({ member }) => compared.includes(member.name));
  const outages = nodes.flatMap((node) => outagesOf(node, facts, causes));
  const differences = withCauses(read, causes, [...changes.map(explainedBy(causes)), ...(shown ? ofHosts : [])]);
  return { facts, causes, drifts: sortDrifts([...differences, ...outages]) };
}

/** What another copy of the state has done looks like a manual change. Undoing it would downgrade the node. */
function explainedBy(causes: Diagnosed[]): (drift: Drift) => Drift {
  const outdated = causes.find(({ cause }) => cause.kind === 'state outdated');
  return (drift) =>
    outdated && isManualChange(drift)
      ? { ...drift, message: outdated.message, ways: { undo: outdated.next }, cause: outdated.cause }
      : drift;
}

function placeOf({ of }: Drift): StartObstacle['of'] {
  return of === 'site' ? 'host' : of === 'disk' ? 'disk' : 'vm';
}

const OF_TEMPLATE: (ActionId | undefined)[] = ['template-disk', 'template-migrate', 'template-rename'];

/** The node that cannot run again before this change is put right. One that needs a new VM needs the template of its host. */
function obstructedBy(drift: Drift, drifts: Drift[], facts: DiagnosisFacts): string | undefined {
  if (comesBeforeStart(drift, drifts)) return drift.node;
  if (!OF_TEMPLATE.includes(drift.action)) return undefined;
  const host = facts.nodes.find(({ member }) => member.name === drift.node)?.member.nextHost;
  return facts.nodes.find((node) => node.member.nextHost === host && needsNewVm(facts, node))?.member.name;
}

/** Whether its VM, or the system disk of its VM, is gone, although no run has the node out of service. */
export function needsNewVm({ proxmox }: DiagnosisFacts, { member, vm }: NodeFacts): boolean {
  if (member.isOut || !member.vm) return false;
  return valueOf(vm)?.lacksSystemDisk ?? lacksVm(valueOf(proxmox), member.vm);
}

/** The facts with the manual changes that keep a VM from starting. */
function withObstacles(facts: DiagnosisFacts, drifts: Drift[]): DiagnosisFacts {
  const obstaclesOf = ({ member }: NodeFacts): StartObstacle[] =>
    drifts
      .filter(isManualChange)
      .filter((drift) => obstructedBy(drift, drifts, facts) === member.name)
      .map((drift) => {
        const { action, setting, message = drift.text, ways } = drift;
        const text = [ways.keep?.text, ways.undo.text].filter(Boolean).join('\n');
        const code = (action && ACTIONS[action].code) ?? 'changed-by-hand';
        const about = { of: placeOf(drift), code, object: setting, message };
        return { ...about, way: { ...(ways.keep ?? ways.undo), text }, isOtherGuest: setting === 'id' };
      });
  return { ...facts, nodes: facts.nodes.map((node) => ({ ...node, obstacles: obstaclesOf(node) })) };
}

/** Lets each such change name its cause. */
function withCauses(facts: DiagnosisFacts, causes: Diagnosed[], drifts: Drift[]): Drift[] {
  return drifts.map((drift) => {
    const node = obstructedBy(drift, drifts, facts);
    const found = causes.find((one) => one.node === node && one.cause.kind === OF_OBSTACLE[placeOf(drift)]);
    return found ? { ...drift, cause: found.cause } : drift;
  });
}

/** What was done in Proxmox, and the state of the VM. */
const OUTAGES: Partial<Record<CauseKind, [action: ActionId, found: string]>> = {
  'host removed': ['host-remove', 'unknown'],
  'host lost': ['host-remove', 'deleted'],
  'host offline': ['host-shutdown', 'unknown'],
  'host silent': ['host-shutdown', 'unknown'],
  'storage unavailable': ['stop', 'stopped'],
  'vm missing': ['delete', 'deleted'],
  'vm paused': ['pause', 'paused'],
  'vm hibernates': ['hibernate', 'stopped'],
  'etcd too old': ['restore', 'stopped'],
  'vm stopped': ['stop', 'stopped'],
};

/** The stack file cannot keep a node off, so there is only one way out: the first step for that node. */
function outagesOf(node: NodeFacts, facts: DiagnosisFacts, causes: Diagnosed[]): Drift[] {
  const { name } = node.member;
  const ways = { undo: firstCause(causes, name)?.next ?? { text: '' } };
  return causes.flatMap(({ cause, message }): Drift | [] => {
    const { kind, node: own, because } = cause;
    if (own !== name) return [];
    const about = {
      node: name,
      of: 'power',
      text: because ?? message,
      message,
      ways,
      cause,
    } as const;
    if (kind === 'unregistered') return { ...about, setting: REGISTRATION, found: 'none', wanted: 'present' };
    const [action, found] = OUTAGES[kind] ?? [];
    if (action === undefined) return [];
    const reset = ['etcd too old', 'vm stopped'].includes(kind) ? valueOf(node.vm)?.wasReset : undefined;
    const runs = kind === 'etcd too old' && guestOf(facts, node.member)?.running;
    const power = runs ? 'running' : valueOf(node.vm)?.lacksSystemDisk ? 'stopped' : found;
    return { ...about, setting: 'power', found: power, wanted: 'running', action: reset ?? action };
  });
}
