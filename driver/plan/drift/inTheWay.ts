import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { isHostOnline } from '@prox-ops/operations/clients/proxmox/inventory';
import { mayStopChange } from '@prox-ops/operations/diagnosis/gates';
import { valueOf } from '@prox-ops/operations/runtime/read';
import { settingSubject } from '@prox-ops/operations/preflight/rules/proxmox/lostSettings';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { subjectOn } from '@prox-ops/operations/workloads/accepted';
import { type Difference, differencesOfKind } from '../../../config/planner/differences';
import type { StackConfig } from '../../../config/schema';
import type { PlannedNode } from '../rollPlan';
import { replacesVm, changesSettings, effectsOf, bootsAgain } from '@prox-ops/operations/runtime/contract/nodeChange';
import { ACTIONS } from './actions';
import { SIZES } from './manualChanges';
import type { Comparison } from './compare';
import { changeBy, isUnapplied, type ManualChange, valuesText, firstOn } from './manualChange';
import { isAboutTag } from './tags';
import { propertyWith } from '@prox-ops/operations/vmOptions/optionTable';
import { topProperty } from '../../../config/planner/vmProperties';
import { type ResourceChange, isTouched } from '../../engine/pulumi/changes';
import { CONFIGURATION_TYPE, VM_TYPE } from '../../engine/state/state';
import { unanswered } from '../unanswered';
import { planKeepsDisk } from '@prox-ops/operations/preflight/rules/storage/plannedFate';

type Compared = Pick<Comparison, 'manualChanges' | 'sides' | 'unread'> &
  Partial<Pick<Comparison, 'causes' | 'unmanaged'>>;

/** Whether the user has asked a rollout to undo this manual change. */
export function isAcceptedLoss({ rollout }: StackConfig, { node, of, setting }: NodeDifference): boolean {
  const isPossible = ['release', 'image', 'configuration', 'hardware'].includes(of);
  return isPossible && (rollout.acceptMissing ?? []).includes(subjectOn(node, settingSubject(setting)));
}

/**
 * The manual changes that stay. They block a run that would undo them.
 * @param changes of this run.
 * @param updated the resources that it updates in place.
 */
export function findingsOfPlan(
  config: StackConfig,
  machines: Compared,
  changes: PlannedNode[],
  updated: ResourceChange[],
): Finding[] {
  const { unmanaged = [], sides } = machines;
  const manualChanges = [...machines.manualChanges, ...unmanaged].flatMap((manual): Finding | [] => {
    const { node, of } = manual.difference;
    const own = changes.filter(({ name }) => name === node);
    // A new VM gets its options and its kernel arguments, but changes no object in Kubernetes.
    if (isUnapplied(manual))
      return own.some(replacesVm) && (of === 'image' || manual.topic === 'proxmox') ? [] : manual;
    const isAccepted = isAcceptedLoss(config, manual.difference);
    if (isAccepted && own.length > 0) return [];
    const host = own.find(replacesVm)?.vm.host;
    const isLeft = host !== undefined && host !== sides.get(node)?.wanted.host;
    if (manual.action === 'move-data-disk' && isLeft) return beforeOtherHost(manual, host);
    if (isProtectedBy(own, manual)) return [];
    // The gates decide about a node that is down. If it gets a new VM, that is the way out.
    if (of === 'power') return own.every((one) => effectsOf(one).vm === 'kept') ? manual : [];
    if (of === 'release' && own.some(({ action }) => action === 'roll back')) return [];
    if (blocksDeletion(own, manual) || wouldUndo(own, manual.difference)) return blocking(manual);
    if (!isAccepted && overwrites(updated, manual.difference)) return blocking(manual);
    return unmanaged.includes(manual) ? [] : manual;
  });
  return [
    ...manualChanges,
    ...unreadFindings(config, machines, [
      ...changes.map(({ name }) => name),
      ...updated.filter(isTouchedMachine).map(({ node }) => node),
    ]),
  ];
}

/** The edited nodes whose update may be refused, for a command that makes no plan. */
export function hinderedNodes({ edits, manualChanges, causes, facts }: Comparison): string[] {
  const site = valueOf(facts.proxmox);
  const mayBlock = ({ action, difference }: ManualChange): boolean =>
    action === 'migrate'
      ? site !== undefined && !isHostOnline(site, difference.wanted)
      : action !== undefined && ACTIONS[action].outcome === 'blocks';
  const hindered = [...causes.filter(mayStopChange), ...manualChanges.filter(mayBlock)].map(({ node }) => node);
  return [...new Set(edits.map(({ node }) => node))].filter((node) => hindered.includes(node));
}

/** A message that only names two values does not say why they block. */
function blocking(manual: ManualChange): Finding {
  const { difference, cause } = manual;
  const namesValues = ['release', 'hardware'].includes(difference.of) && !isAboutTag(difference) && !cause;
  const undone = `The rollout would undo a change that was made outside of prox-ops: ${valuesText(difference)}.`;
  return { ...manual, severity: 'blocker', message: namesValues ? undone : manual.message };
}

/** The row of the action decides. A node that leaves its data disk behind needs nothing of that disk. */
function blocksDeletion(changes: PlannedNode[], { action, difference: { of } }: ManualChange): boolean {
  // Either machine may get the requests for the node.
  if (action === 'clone-start') return changes.length > 0;
  // An upgrade in place asks the holder, too, and without it the plan does not know whether the disk is left behind.
  if (action === 'holder-unreachable') return changes.some((one) => one.action !== 'apply');
  const [replacement] = changes.filter(replacesVm);
  // The machine would not return with its disks.
  const stops = changes.some(bootsAgain);
  if (stops && of === 'disk' && action !== undefined && ACTIONS[action].beforeStart) return true;
  if (!replacement || action === undefined) return false;
  const isOfDataDisk = of === 'disk' && action !== 'unused-disk' && action !== 'detach-system-disk';
  return ACTIONS[action].outcome === 'blocks' && (!isOfDataDisk || planKeepsDisk(replacement));
}

/** A restart and a replacement give a data disk back to its holder. */
function isProtectedBy(changes: PlannedNode[], { action, ways }: ManualChange): boolean {
  const stops = changes.some((one) => effectsOf(one).boot === 'power cycle' || replacesVm(one));
  return action === 'move-data-disk' && stops && ways.keep?.command !== undefined;
}

/** A VM on another host finds a data disk only through its holder. */
function beforeOtherHost({ node, difference, message: moved }: ManualChange, host: string): Finding {
  const message = `${node} cannot get a VM on another host yet, which would have an empty data disk. ${moved}`;
  return blocking(changeBy('move-data-disk', difference, message, { undo: firstOn(node, host, 'protect the disk') }));
}

function isTouchedMachine(change: ResourceChange): boolean {
  return [VM_TYPE, CONFIGURATION_TYPE].includes(change.type) && isTouched(change);
}

/**
 * No one knows which manual changes these nodes have. One that is not Ready has its own findings, and must stay
 * replaceable.
 */
function unreadFindings(
  config: StackConfig,
  { unread, sides, causes }: Compared,
  changed: (string | undefined)[],
): Finding[] {
  return unread.flatMap((node) => {
    const { isReady, image, vmTrouble } = sides.get(node)?.live ?? {};
    const why = vmTrouble ?? (image && 'trouble' in image && !image.hasNone ? image.trouble : undefined);
    if (!isReady || why === undefined) return [];
    return unanswered({ config, causes }, node, 'what was changed outside of prox-ops', why, changed.includes(node));
  });
}

/** The provider sends a property as a whole: all tags for a new one, or the cores with the type of the CPU. */
function overwrites(updated: ResourceChange[], { node, of, setting }: NodeDifference): boolean {
  // Even for a new label, the machine gets its whole configuration, which names the images of Kubernetes.
  if (of === 'release' && setting === 'kubernetes')
    return updated.some((one) => one.node === node && one.type === CONFIGURATION_TYPE && isTouched(one));
  const { paths = [] } = updated.find((one) => one.node === node && one.type === VM_TYPE) ?? {};
  return of === 'hardware' && paths.some((path) => topProperty(path) === propertyWith(setting.replace(/\..*/, '')));
}

/** The comparison with a node's next machine finds the other losses. @param changes of its node. */
function wouldUndo(changes: PlannedNode[], { of, setting }: NodeDifference): boolean {
  const differences = changes.flatMap((change) => change.differences);
  const has = (...kinds: Difference['kind'][]): boolean => differences.some(({ kind }) => kinds.includes(kind));
  if (of === 'hardware')
    return SIZES.includes(setting) && differencesOfKind(differences, 'vm').some(({ sizes }) => sizes);
  if (of !== 'release') return false;
  if (setting === 'talos') return has('talos', 'schematic') || changes.some(({ action }) => action === 'replace');
  return has('setting') || !changes.every(changesSettings);
}
