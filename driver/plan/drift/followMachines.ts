import { isDeepStrictEqual } from 'node:util';
import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { riskyChanges, type SettingChange, takesEffect } from '@prox-ops/operations/methods/settings/differences';
import { isPermanent } from '@prox-ops/operations/methods/settings/permanent';
import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import { vmDifferences } from '@prox-ops/operations/vmOptions/vmDifferences';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { withoutDefaults } from '@prox-ops/operations/vmOptions/vmArguments';
import {
  type Difference,
  methodOf,
  differencesNeeding,
  differencesOfKind,
  type SizeChange,
} from '../../../config/planner/differences';
import { topProperty } from '../../../config/planner/vmProperties';
import { mappingsInList } from '@prox-ops/operations/talosForm/mainDocument';
import { mapping } from '../../../config/reading/values';
import { isTouched, type ResourceChange } from '../../engine/pulumi/changes';
import { CONFIGURATION_TYPE, VM_TYPE } from '../../engine/state/state';
import { type PlannedNode, releaseInPreview } from '../rollPlan';
import { SIZES } from './manualChanges';
import { awaitsProtection } from './disks';
import { awaitingRestart, liveSchematic, type Sides } from './sides';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import { propertyWith, SYSTEM_DISK } from '@prox-ops/operations/vmOptions/optionTable';
import { changeOfHost } from '@prox-ops/operations/dataDisk/fate';
import { effectsOf } from '@prox-ops/operations/runtime/contract/nodeChange';

/*
 * A preview compares the stack file with the state. The planner must get how the machine differs: nothing that it has
 * already, and the manual changes that the user wants undone.
 */

export interface FollowedMachine {
  sides: Sides;
  /** Its manual changes that `rollout.acceptMissing` lets go. */
  undone: NodeDifference[];
  /** Its resources in the preview. */
  resources: ResourceChange[];
  /** The machine configuration that it would get with its current release, if the machine has another one than the state. */
  next: string | undefined;
}

export function followMachine(node: PlannedNode, machine: FollowedMachine): PlannedNode {
  const placed = onLiveStorage(onLiveHost(node, machine), machine);
  if (machine.sides.isOut || effectsOf(node).vm === 'created') return placed;
  const followed = [
    withoutInstalled,
    withOtherTalos,
    withLiveVm,
    withMovedSystemDisk,
    withRestart,
    withProtection,
    withLiveSettings,
  ].reduce((one, follow) => follow(one, machine), placed);
  const { wanted, recorded } = machine.sides;
  const hasSome =
    node.differences.some((one) => !followed.differences.includes(one)) || recorded.node.home !== undefined;
  const isLeft =
    followed.differences.some((one) => methodOf(one) !== 'none') || (followed.vm.host ?? wanted.host) !== wanted.host;
  // No strategy replaces a machine that has everything already.
  return hasSome && !isLeft && !followed.forced ? { ...followed, action: 'apply' } : followed;
}

function onLiveHost(node: PlannedNode, { sides: { wanted, recorded, live } }: FollowedMachine): PlannedNode {
  const { host, home = host } = recorded.node;
  const now = live.row?.node ?? host;
  if (now === home) return node.vm.host === undefined ? node : { ...node, vm: { ...node.vm, host: now } };
  const differences = node.differences.filter(
    (one) => !(now === wanted.host && one.kind === 'vm' && one.path === 'nodeName'),
  );
  const moved = { ...node, differences, vm: { ...node.vm, host: now } };
  // The preview has compared the stack file with the host in the state, which the VM may have left.
  if (!node.dataDisk || (node.dataDisk.change === 'drop' && node.dataDisk.custody !== 'held')) return moved;
  const change = wanted.dataDisks.length > 0 ? changeOfHost({ host: now, home }, wanted.host) : 'drop';
  return { ...moved, dataDisk: { ...node.dataDisk, change } };
}

/** A person may have moved its system disk. */
function onLiveStorage(node: PlannedNode, { sides: { live } }: FollowedMachine): PlannedNode {
  const storage = live.options?.[SYSTEM_DISK]?.['storage'];
  return storage === undefined ? node : { ...node, vm: { ...node.vm, storage } };
}

/** Leaves out the parts of its wanted release that the machine runs already. */
function withoutInstalled(node: PlannedNode, { sides, resources }: FollowedMachine): PlannedNode {
  const { wanted, live } = sides;
  const schematic = liveSchematic(live);
  // A machine cannot report an own installer.
  const hasImage = schematic === releaseInPreview(resources, 'after')?.schematic && !isOwnInstaller(schematic);
  const without = (one: PlannedNode, ...kinds: Difference['kind'][]): Difference[] =>
    one.differences.filter(({ kind }) => !kinds.includes(kind));
  const left =
    live.talos === wanted.release.talos && hasImage
      ? { ...node, from: live.talos, differences: without(node, 'talos', 'schematic') }
      : { ...node };
  if (live.kubelet !== wanted.release.kubernetes || hasOtherImages(sides)) return left;
  delete left.kubernetes;
  return {
    ...left,
    differences: without(left, 'kubernetes'),
    ...(left.action === 'kubernetes' && { action: 'apply' }),
  };
}

/** Starts from the Talos and the image that the machine got in a manual change. */
function withOtherTalos(
  node: PlannedNode,
  { sides: { wanted, recorded, live }, undone, resources }: FollowedMachine,
): PlannedNode {
  const { talos = recorded.release.talos } = live;
  const isOther = talos !== recorded.release.talos && talos !== wanted.release.talos;
  const isDue = (kind: 'talos' | 'schematic'): boolean =>
    differencesOfKind(node.differences, kind).length > 0 || undone.some(({ setting }) => setting === kind);
  if (!isOther && !undone.some(({ of }) => of === 'image')) return node;
  if (!isDue('talos') && !isDue('schematic')) return { ...node, from: talos, to: talos };
  const differences: Difference[] = [
    ...(talos === node.to ? [] : [{ kind: 'talos' as const, from: talos, to: node.to }]),
    ...(isDue('schematic') ? [{ kind: 'schematic' as const }] : []),
    ...node.differences.filter(({ kind }) => kind !== 'talos' && kind !== 'schematic'),
  ];
  const { id: schematic = recorded.release.schematic } = live.image && 'id' in live.image ? live.image : {};
  const vm = resources.find(({ type }) => type === VM_TYPE);
  // To the engine, nothing may differ.
  const forced = node.action !== 'replace' && vm && { forced: vm.urn };
  const ran = { ...recorded.release, talos, schematic };
  return {
    ...node,
    action: 'replace',
    ...forced,
    from: talos,
    ran,
    unrecorded: { ...node.unrecorded, release: true },
    differences,
  };
}

/** The parts of a control plane get a new Kubernetes before its kubelet, and after it if someone updates them manually. */
function hasOtherImages({ wanted, live: { configuration } }: Sides): boolean {
  const versions = configuration?.match(/(?<=\/kube(let|-apiserver|-scheduler|-controller-manager):)v[\w.-]+/g);
  return !versions || versions.some((version) => version !== wanted.release.kubernetes);
}

function withLiveVm(node: PlannedNode, { sides: { recorded, live }, undone, resources }: FollowedMachine): PlannedNode {
  const { options } = live;
  const [applied, after] = [recorded.vm, resources.find(({ type }) => type === VM_TYPE)?.after];
  if (!options || !applied || !after) return node;
  const waiting = awaitingRestart(live, after).map(({ option }) => propertyWith(option));
  const hasAlready = (property: string): boolean => {
    const next = plannedOptions({ ...applied, [property]: after[property] });
    const edited = vmDifferences(plannedOptions(applied), next).map(({ setting }) => setting);
    const isKnown = edited.length > 0 || hasOnlyOtherDefaults(property);
    return isKnown && !vmDifferences(options, next).some(({ setting }) => edited.includes(setting));
  };
  // Another release of the provider adds other defaults to the same arguments.
  const hasOnlyOtherDefaults = (property: string): boolean =>
    !isDeepStrictEqual(applied[property], after[property]) &&
    isDeepStrictEqual(mapping(withoutDefaults(applied))[property], mapping(withoutDefaults(after))[property]);
  // A larger disk still needs its reboot, and the state has the paths of the disks.
  const mayHave = differencesOfKind(node.differences, 'vm').filter(
    ({ method, path }) =>
      hasOnlyOtherDefaults(topProperty(path)) ||
      (['restart', 'apply'].includes(method) && topProperty(path) !== 'disks'),
  );
  const had = [...new Set(mayHave.map(({ path }) => topProperty(path)))].filter(
    (one) => !waiting.includes(one) && hasAlready(one),
  );
  const liveVm = Object.fromEntries(had.map((property) => [property, after[property]]));
  const differences = node.differences.filter((one) => one.kind !== 'vm' || !had.includes(topProperty(one.path)));
  // Otherwise the provider would not send them, although the VM may have lost them since it was read.
  for (const property of resources.flatMap(({ unseen = [] }) => unseen))
    if (!had.includes(property) && property !== 'disks' && property in applied) liveVm[property] = applied[property];
  for (const { setting, found, wanted } of undone.filter(
    (one) => one.of === 'hardware' && SIZES.includes(one.setting),
  )) {
    const [property, key, unit] = setting === 'memory' ? ['memory', 'dedicated', 1024] : ['cpu', setting, 1];
    const [from, to] = [Number(found ?? 1), Number(wanted ?? 1)];
    liveVm[property] = { ...mapping(liveVm[property] ?? applied[property]), [key]: from };
    const sizes = [{ of: setting as SizeChange['of'], from: from / unit, to: to / unit }];
    differences.push({ kind: 'vm', path: `${property}.${key}`, method: 'restart', sizes });
  }
  return isDeepStrictEqual(liveVm, {})
    ? node
    : { ...node, differences, unrecorded: { ...node.unrecorded, vm: liveVm } };
}

/** Another storage needs a new VM, unless the system disk is already on it. */
function withMovedSystemDisk(
  node: PlannedNode,
  { sides: { recorded, live }, resources }: FollowedMachine,
): PlannedNode {
  const after = resources.find(({ type }) => type === VM_TYPE)?.after;
  const [[system, ...others], [next]] = [mappingsInList(recorded.vm?.['disks']), mappingsInList(after?.['disks'])];
  const datastoreId = live.options?.[SYSTEM_DISK]?.['storage'];
  if (!after || !system || system['datastoreId'] === datastoreId || next?.['datastoreId'] !== datastoreId) return node;
  const disks = [{ ...system, datastoreId }, ...others];
  const isAll = vmDifferences(plannedOptions({ disks }), plannedOptions({ disks: after['disks'] })).length === 0;
  const isDone = (path: string): boolean => path === 'disks[0].datastoreId' || (isAll && path === 'disks');
  const differences = node.differences.filter((one) => one.kind !== 'vm' || !isDone(one.path));
  return { ...node, differences, unrecorded: { ...node.unrecorded, vm: { ...node.unrecorded.vm, disks } } };
}

/** Proxmox gives a disk to its holder only while the VM is off. A replacement does that, too. */
function withProtection(node: PlannedNode, { sides }: FollowedMachine): PlannedNode {
  if (!awaitsProtection(sides)) return node;
  const why = 'its data disk gets its protection back';
  return { ...node, differences: [...node.differences, { kind: 'vm', path: 'disks', method: 'restart', why }] };
}

/** The properties of a node's VM that Proxmox has as wanted, and that take effect only with a restart. */
export function pendingProperties({ sides, resources }: Pick<FollowedMachine, 'sides' | 'resources'>): string[] {
  const after = resources.find(({ type }) => type === VM_TYPE)?.after;
  const waiting = after ? awaitingRestart(sides.live, after) : [];
  return [...new Set(waiting.flatMap(({ option }) => propertyWith(option) ?? []))];
}

/** The state may have such a property already, so that the preview shows nothing. */
function withRestart(node: PlannedNode, machine: FollowedMachine): PlannedNode {
  const planned = differencesOfKind(differencesNeeding(node.differences, 'restart', 'replace'), 'vm').map(({ path }) =>
    topProperty(path),
  );
  const more = pendingProperties(machine)
    .filter((property) => !planned.includes(property))
    .map((path): Difference => ({ kind: 'vm', path, method: 'restart' }));
  return { ...node, differences: [...node.differences, ...more] };
}

/** Whether a setting that the active configuration has may still wait for a boot, or for new pods. */
function mayWait({ effect, staged }: SettingChange, { recorded, live }: Sides): boolean {
  // Before 1.14, Talos takes a staged setting only at a boot.
  const hasBooted = live.stored === undefined || (staged && !readsNewForm(live.talos ?? recorded.release.talos));
  return !hasBooted && (effect === 'next boot' || effect === 'new pods');
}

function withLiveSettings(node: PlannedNode, { sides, undone, resources, next }: FollowedMachine): PlannedNode {
  const { live } = sides;
  if (live.configuration === undefined || next === undefined) return node;
  const left = riskyChanges(live.configuration, next);
  const isLeft = (name: string): boolean => left.some((one) => one.name === name);
  // `changesOn` has compared the permanent settings with the machine. Only a boot proves a setting that no table knows.
  const differences = node.differences.filter(
    (one) =>
      one.kind !== 'setting' ||
      isPermanent(one) ||
      one.effect === 'unproven' ||
      isLeft(one.name) ||
      mayWait(one, sides),
  );
  const isUndone = undone.some(({ of, setting }) => of === 'configuration' || setting === 'kubernetes');
  const isStaged = (live.stored ?? live.configuration) !== live.configuration;
  const known = differencesOfKind(differences, 'setting').map(({ name }) => name);
  const more = left.filter(({ name }) => !known.includes(name)).map((one) => ({ kind: 'setting' as const, ...one }));
  // The step sends the whole configuration, compares it with the machine, and refuses a drain that was not planned.
  const isConfigured = resources.some((one) => one.type === CONFIGURATION_TYPE && isTouched(one));
  const drains = isConfigured ? more.filter(takesEffect('new pods', 'next boot')) : [];
  if (!isUndone) return { ...node, differences: [...differences, ...drains] };
  return { ...node, differences: [...differences, ...more, ...(more.length === 0 || isStaged ? [SAVED_AGAIN] : [])] };
}

/** A label or a staged setting has no separate method, and the engine would not send it, because the state has it. */
export const SAVED_AGAIN: Difference & SettingChange = {
  kind: 'setting',
  name: 'machine configuration',
  effect: 'at once',
  because: 'it was changed outside of prox-ops',
};
