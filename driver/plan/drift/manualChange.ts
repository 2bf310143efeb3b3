import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import type { Finding, FindingWith, Ways, StackEdit, WayOut } from '@prox-ops/operations/runtime/findings/finding';
import type { BlockerCode } from '@prox-ops/operations/runtime/findings/findingCodes';
import { aboutSetting } from '@prox-ops/operations/runtime/findings/subject';
import { choiceOf, commandAfter } from '@prox-ops/operations/runtime/findings/ways';
import { type ActionId, ACTIONS } from './actions';

/** The finding about a change that was made outside of prox-ops. It is a warning until a plan would undo it. */
export type ManualChange = FindingWith<'code' | 'node' | 'difference' | 'ways' | 'next'> & {
  /** What was done in Proxmox. */
  action?: ActionId;
};

/** The MAC address of the NIC in the cluster's network. */
export const FIRST_MAC = 'net0.macaddr';

/** @param message absent: it names the values. */
export function manualChange(
  difference: NodeDifference,
  ways: Ways,
  message = `${valuesText(difference)}. The difference comes from outside of prox-ops.`,
): ManualChange {
  const { node, of, setting, found = 'none', wanted: expected = 'none' } = difference;
  // A plan that would lose the setting has the same code.
  const code: BlockerCode = of === 'configuration' ? 'setting-lost' : 'changed-by-hand';
  const topic = of === 'release' ? 'version' : 'node';
  const about = { node, ...aboutSetting(setting), difference, expected, found };
  return { code, severity: 'warning', topic, ...about, message, ways, next: choiceOf(ways) };
}

/**
 * What the stack file and the state have, but what does not run, and what no rollout applies. Like a manual change, it stays a
 * difference until the owner acts.
 */
export function unapplied(
  difference: Pick<NodeDifference, 'node' | 'of' | 'setting'>,
  message: string,
  toApply: WayOut,
): ManualChange {
  return {
    ...manualChange({ ...difference, hidesValues: true }, { undo: toApply }, message),
    code: UNAPPLIED,
    expected: 'what the stack file has',
    found: message,
  };
}

const UNAPPLIED = 'setting-only-stored';

export function isUnapplied({ code, difference }: Finding): boolean {
  return code === UNAPPLIED && difference !== undefined;
}

/** A manual change that an action in Proxmox has made. The row of that action has its code. */
export function changeBy(
  action: ActionId,
  difference: NodeDifference,
  message: string | undefined,
  ways: Ways,
): ManualChange {
  const { code = 'changed-by-hand', refusedAs } = ACTIONS[action];
  return {
    ...manualChange(difference, ways, message),
    code,
    topic: 'proxmox',
    action,
    ...(refusedAs && { refusedAs }),
  };
}

/** What the node has and what the stack file has, as a sentence without its full stop. */
export function valuesText({ node, of, setting, found, wanted }: NodeDifference): string {
  const file = wanted === undefined ? 'does not' : `has ${wanted}`;
  if (of === 'release')
    return `${node} runs ${setting === 'talos' ? 'Talos' : 'Kubernetes'} ${found}, but the stack file ${file}`;
  return `${node} has ${found === undefined ? `no ${setting}` : `${setting}: ${found}`}, but the stack file ${file}`;
}

/** A rollout with the node on its present host, before it gets another one. @param purpose follows "To". */
export function firstOn(
  node: string,
  host: string,
  purpose: string,
  run = (lead: string): WayOut => commandAfter(lead, 'roll'),
): WayOut {
  const key = `nodes.${node}.host`;
  return {
    ...run(`To ${purpose} first, set ${key}: ${host}, and run`),
    edits: [{ key, value: host }],
  };
}

/** The next rollout records the edit, and restarts the node if the change waits for that. */
export function wayToKeep(how: string, edits?: StackEdit[]): WayOut {
  return { text: `To keep it, ${how}`, ...(edits && { edits, command: ['prox-ops', 'roll'] }) };
}
