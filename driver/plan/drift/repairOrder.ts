import { type Diagnosed, firstCause } from '@prox-ops/operations/diagnosis/cause';
import { type DiagnosisFacts, lacksVm, type NodeFacts } from '@prox-ops/operations/diagnosis/facts';
import { valueOf } from '@prox-ops/operations/runtime/read';
import { type ActionId, ACTIONS } from './actions';
import { FIRST_MAC, type ManualChange, manualChange } from './manualChange';
import { isAboutTag } from './tags';

/*
 * Some advice works only after other advice was followed. For example, a VM whose data disk was detached must get that disk
 * back before it is started.
 */

/** In the order in which their ways out work. Others may need a storage, or a new VM and so its template. */
export function inRepairOrder(changes: ManualChange[]): ManualChange[] {
  const rank = (change: ManualChange): number => {
    const isBlocking = change.action !== undefined && ACTIONS[change.action].outcome === 'blocks';
    if (change.difference.of === 'site' && isBlocking) return 0;
    if (comesBeforeStart(change, changes)) return 1;
    if (change.difference.of === 'power') return 2;
    return isBlocking ? 3 : 4;
  };
  return changes.toSorted((left, right) => rank(left) - rank(right));
}

/** Whether it must be put right before its VM is started. @param all of the cluster. */
function comesBeforeStart({ node, action, difference, ways }: ManualChange, all: ManualChange[]): boolean {
  // What a reboot undoes comes later: a reboot drains its node, which is refused while another one is down.
  if (action === undefined || ways.undo.command?.[1] === 'reboot') return false;
  // Only a MAC address that the node's address depends on is set back on the host.
  if (difference.setting === FIRST_MAC) return ways.undo.host !== undefined;
  // `restore-disk` refuses a VM with snapshots.
  if (action === 'snapshot') return all.some((one) => one.node === node && one.action === 'remove-data-disk');
  return ACTIONS[action].beforeStart === true;
}

const BREAK_TEMPLATE: (ActionId | undefined)[] = ['template-disk', 'template-migrate', 'template-rename'];

/** Gives the diagnosis, for each node, the manual changes that must be put right before that node can run again. */
export function withObstacles(facts: DiagnosisFacts, changes: ManualChange[]): DiagnosisFacts {
  const ordered = inRepairOrder(changes);
  return { ...facts, nodes: facts.nodes.map((node) => ({ ...node, obstacles: obstaclesOf(node, facts, ordered) })) };
}

/** Gives each node the options of its VM that were changed manually. Any of them may be why it does not work. */
export function withChangedOptions(facts: DiagnosisFacts, changes: ManualChange[]): DiagnosisFacts {
  const nodes = facts.nodes.map((node): NodeFacts => {
    const changedOptions = changes.filter(
      ({ difference }) =>
        difference.node === node.member.name && difference.of === 'hardware' && !isAboutTag(difference),
    );
    if (changedOptions.length === 0) return node;
    // Its silence says nothing about its disk until Proxmox has set these back.
    const isInDoubt = node.damage?.is === 'dead' && changedOptions.some(({ ways }) => ways.undo.host !== undefined);
    return { ...node, changedOptions, damage: isInDoubt ? undefined : node.damage };
  });
  return { ...facts, nodes };
}

function obstaclesOf(node: NodeFacts, facts: DiagnosisFacts, changes: ManualChange[]): ManualChange[] {
  const hostOf = (name: string): string | undefined =>
    facts.nodes.find(({ member }) => member.name === name)?.member.nextHost;
  // The nodes of a host share their template, so only the first one that needs it names it.
  const needsTemplate =
    node === facts.nodes.find((one) => one.member.nextHost === node.member.nextHost && needsNewVm(facts, one));
  return changes.filter((change) =>
    BREAK_TEMPLATE.includes(change.action)
      ? needsTemplate && hostOf(change.node) === node.member.nextHost
      : change.node === node.member.name && comesBeforeStart(change, changes),
  );
}

/** Whether its VM, or the system disk of its VM, is gone, although no run has the node out of service. */
export function needsNewVm({ proxmox }: DiagnosisFacts, { member, vm }: NodeFacts): boolean {
  if (member.isOut || !member.vm) return false;
  return valueOf(vm)?.lacksSystemDisk ?? lacksVm(valueOf(proxmox), member.vm);
}

/** A node that does not run differs from the stack file, too. That cannot be kept, and the first step for the node undoes it. */
export function nodesThatAreOff(causes: Diagnosed[]): ManualChange[] {
  return causes.flatMap(({ difference, message, cause }): ManualChange | [] => {
    if (difference?.of !== 'power') return [];
    const change = manualChange(difference, { undo: firstCause(causes, difference.node)!.next }, message);
    return difference.setting === 'power'
      ? { ...change, code: 'vm-down', topic: 'proxmox', cause }
      : { ...change, cause };
  });
}
