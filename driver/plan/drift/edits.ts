import { isDeepStrictEqual } from 'node:util';
import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import { vmDifferences } from '@prox-ops/operations/vmOptions/vmDifferences';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { noDiskFor } from '../../../config/nodes/images';
import { topProperty } from '../../../config/planner/vmProperties';
import { valueAt } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { taintsOf } from '../../../config/values/taints';
import type { StackState } from '../../engine/state/state';
import { resizedDataDisks } from '../machines/compare';
import { differenceOf } from '../machines/configuration';
import { isSetByProxOps, settingChanges, changesWithStaged } from '@prox-ops/operations/talosForm/valueChanges';
import { nextVm } from '../../../config/machines/vmHardware';
import { currentSchematicId } from '../../engine/state/schematics';
import { awaitingRestart, liveSchematic, type Sides } from './sides';
import type { MachineDifference } from '../rollPlan';

type Known = { config: StackConfig; state: Pick<StackState, 'ofNode' | 'resources'> };

/** The edits of the stack file that have not reached a node. @param next its machine configuration, with its current release. */
export function editsOf(known: Known, sides: Sides, next: string | undefined): NodeDifference[] {
  const { wanted, recorded, live } = sides;
  const node = wanted.name;
  const edit = (
    of: NodeDifference['of'],
    setting: string,
    [was, want, has]: (string | undefined)[],
  ): NodeDifference[] =>
    was === want && (has ?? want) === want ? [] : [{ node, of, setting, found: has ?? was, wanted: want }];
  const { host, home = host, address, vmId } = recorded.node;
  const taints = wanted.role === 'worker' ? taintsOf(wanted.taints) : [];
  const found = [
    ...edit('release', 'talos', [recorded.release.talos, wanted.release.talos, live.talos]),
    ...edit('release', 'kubelet', [recorded.release.kubernetes, wanted.release.kubernetes, live.kubelet]),
    ...imageEdits(known, sides),
    ...(home === wanted.host ? [] : edit('host', 'host', [home, wanted.host, live.row?.node])),
    ...edit('node', 'address', [address, wanted.address]),
    ...edit('hardware', 'VM id', [String(vmId), String(wanted.vmId)]),
    ...hardwareEdits(known, sides),
    ...(isDeepStrictEqual(recorded.taints ?? [], taints) ? [] : [other(node, 'node', 'taints')]),
    ...configurationEdits(sides, next),
  ];
  const template = valueAt(recorded.vm, ['clone', 'vmId']);
  // Both slots may have the same release.
  const isOtherTemplate = template !== undefined && template !== wanted.templateVmId;
  if (found.length > 0 || !isOtherTemplate || noDiskFor(known.config, node)) return found;
  return [{ node, of: 'release', setting: 'slot', found: wanted.slot, wanted: wanted.slot }];
}

/** For a difference whose values are long, or may be secret. */
function other(node: string, of: NodeDifference['of'], setting: string): NodeDifference {
  return { node, of, setting, hidesValues: true };
}

function imageEdits({ config, state }: Known, { wanted, recorded, live }: Sides): NodeDifference[] {
  const { name: node, installer, variant } = wanted;
  const has = liveSchematic(live) ?? recorded.release.schematic;
  if (installer !== undefined || isOwnInstaller(has))
    return has === installer
      ? []
      : [{ node, of: 'image', setting: 'image', found: has, wanted: installer ?? 'that of the factory' }];
  const id = currentSchematicId(config, state, variant);
  if (id === undefined) return [other(node, 'image', 'extensions or kernel arguments')];
  if (has === id && recorded.release.schematic === id) return [];
  return [{ node, of: 'image', setting: 'schematic', found: has.slice(0, 12), wanted: id.slice(0, 12) }];
}

function hardwareEdits({ config, state }: Known, { wanted, recorded: { vm }, live }: Sides): NodeDifference[] {
  if (!vm) return [];
  const about = { node: wanted.name, of: 'hardware' } as const;
  const kept = (wanted.keeps ?? []).map(topProperty).map((key) => [key, vm[key]] as const);
  const next: Record<string, unknown> = { ...nextVm(config, wanted), poolId: wanted.pool, ...Object.fromEntries(kept) };
  const options = plannedOptions(next);
  const left = live.options && vmDifferences(live.options, options).map(({ setting }) => setting);
  const waiting = awaitingRestart(live, next).map(({ setting, live: has, next: want }): NodeDifference => ({
    ...about,
    setting,
    found: has,
    wanted: want,
    awaits: 'restart',
  }));
  const edited = vmDifferences(plannedOptions(vm), options)
    .filter(({ setting }) => !waiting.some((one) => one.setting === setting))
    // The name follows the node, and the backup flag follows another key.
    .filter(({ setting }) => !/^(name|\w+\d\.backup)$/.test(setting))
    // A data disk that its VM still owns, as after `adopt`, gets its serial number only with the next VM.
    .filter(({ setting, live: was }) => was !== undefined || !/^(scsi|virtio|sata)\d+\.serial$/.test(setting))
    .map(({ setting, live: was, next: want }) => ({
      ...about,
      setting,
      found: left?.includes(setting) === false ? want : was,
      wanted: want,
    }));
  const pools = [vm['poolId'] || undefined, next['poolId'] || undefined] as (string | undefined)[];
  const grown = resizedDataDisks(state, wanted).map(({ setting, live: was, next: want }) => ({
    ...about,
    setting,
    found: was,
    wanted: want,
  }));
  return [
    ...edited,
    ...waiting,
    ...grown,
    ...(pools[0] === pools[1] ? [] : [{ ...about, setting: 'pool', found: pools[0], wanted: pools[1] }]),
  ];
}

function configurationEdits(
  { wanted, recorded: { configuration }, live }: Sides,
  next: string | undefined,
): NodeDifference[] {
  if (configuration === undefined || next === undefined) return [];
  const changes = settingChanges(documentsOf(configuration), documentsOf(next));
  // An update of Kubernetes that was begun and reverted has left other images.
  const edited = changes.filter((change) => !isSetByProxOps(change) || /^cluster\..*\.image$/.test(change.name));
  if (edited.length === 0) return [];
  const left = live.configuration && settingChanges(documentsOf(live.configuration), documentsOf(next));
  return edited.map(({ name }) => {
    const edit = other(wanted.name, 'configuration', name);
    const isThere = left && !left.some((one) => one.name.startsWith(name) || name.startsWith(one.name));
    return isThere ? { ...edit, awaits: 'record' } : edit;
  });
}

/**
 * A node's edited Talos settings with their values, as a plan shows them.
 * @param next its machine configuration. @param encrypted the values that the stack file has as secrets.
 */
export function editedValues(
  { wanted: { name: node }, recorded, live }: Sides,
  next: string | undefined,
  edits: readonly NodeDifference[],
  encrypted: string[],
): MachineDifference[] {
  const of = 'configuration';
  const edited = edits.filter((one) => one.node === node && one.of === of);
  const { configuration: active, stored = active } = live;
  if (edited.length === 0 || !next || !active || !stored || !recorded.configuration) return [];
  return changesWithStaged(
    [documentsOf(active), documentsOf(stored)],
    documentsOf(next),
    documentsOf(recorded.configuration),
  )
    .filter(({ name }) => edited.some(({ setting }) => setting === name))
    .map((change) => differenceOf(node, change, encrypted))
    .map(({ setting, live: has, next: gets }) => ({ node, of, setting, live: has, next: gets }));
}
