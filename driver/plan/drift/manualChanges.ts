import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { ZONE } from '@prox-ops/operations/clients/topology';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import type { WayOut, Ways } from '@prox-ops/operations/runtime/findings/finding';
import { subjectOn } from '@prox-ops/operations/workloads/accepted';
import { settingSubject } from '@prox-ops/operations/preflight/rules/proxmox/lostSettings';
import type { OptionDifference, VmDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import semver from 'semver';
import { stepOf } from '../../../config/planner/differences';
import { slotFor } from '../../../config/releases/slots';
import type { Release, StackConfig } from '../../../config/schema';
import { differenceOf } from '../machines/configuration';
import { byHardwareAddress } from '@prox-ops/operations/talosForm/mainDocument';
import {
  isSetByProxOps,
  changesWithStaged,
  isSameSetting,
  type ValueChange,
} from '@prox-ops/operations/talosForm/valueChanges';
import { oneLine } from '../machines/shown';
import { compareVm } from '../machines/vm';
import { actionFor } from './actions';
import { manualClones } from './clones';
import { wayToDetach, manualDiskChanges } from './disks';
import { changeBy, FIRST_MAC, type ManualChange, manualChange, wayToKeep } from './manualChange';
import { type ObservedNode, liveSchematic, type Sides } from './sides';
import { manualVmChanges } from './vmState';
import { command, onHost, person } from '@prox-ops/operations/runtime/findings/ways';
import { howToAccept } from '@prox-ops/operations/runtime/findings/remedy';
import { appliesAtOnce, settingBack } from './settingBack';
import { tagChange } from './tags';

/*
 * A manual change is something that a machine has, while neither the state nor the stack file does. Someone may have had a
 * good reason for it, so a run undoes it only if `rollout.acceptMissing` names it.
 */

/** The options of a VM that a rollout can set back without a new VM. */
export const SIZES = ['cores', 'sockets', 'memory'];

export interface ManualChangeSources {
  config: StackConfig;
  /** The values that the stack file has as secrets. */
  encrypted: string[];
  /** The versions that the other machines run. */
  others: Partial<Release>[];
  /** What the image of the machine has, and that of the stack file lacks. Undefined: it has no other image. */
  ofImage: OptionDifference[] | undefined;
  /** The machine configuration that the node would get with its current release. Only needed if it `hasOtherSettings`. */
  next: string | undefined;
  /** The nodes that do not serve. */
  down?: string[];
}

export function hasOtherSettings({ live, recorded }: Sides): boolean {
  return changedSettings(live, recorded.configuration).length > 0;
}

export function hasOtherImage({ live, recorded }: Sides): boolean {
  return (liveSchematic(live) ?? recorded.release.schematic) !== recorded.release.schematic;
}

export function findManualChanges(sources: ManualChangeSources, sides: Sides): ManualChange[] {
  if (sides.isOut) return [];
  const { name: node } = sides.wanted;
  const settings = manualSettingChanges(sources, sides);
  const ofDisks = manualDiskChanges(sources.config, sides);
  return [
    ...manualReleaseChanges(sources, sides, 'talos', sides.live.talos),
    ...manualReleaseChanges(sources, sides, 'kubernetes', kubernetesIn(settings)),
    ...manualImageChanges(sources, sides),
    ...settings
      .filter((change) => !isSetByProxOps(change))
      .map((change) => differenceOf(node, change, sources.encrypted))
      .map((one) => manualChange(measured(node, 'configuration', one), waysOf(node, one))),
    ...manualHostChanges(sources, sides),
    ...manualHardwareChanges(sources, sides).filter(({ object }) => !ofDisks.some((one) => one.object === object)),
    ...manualClones(sides),
    ...manualVmChanges(sides),
    ...ofDisks,
  ];
}

/** Whether the stack file says that its owner manages this option of the VM in Proxmox. */
export function isUnmanaged({ nodes }: StackConfig, { difference: { node, of, setting } }: ManualChange): boolean {
  const isOption = of === 'hardware' || (of === 'vm' && setting === 'protection');
  return isOption && nodes[node]?.unmanaged?.includes(setting) === true;
}

function subjectsOf(node: string, settings: string[]): string[] {
  return settings.map((setting) => subjectOn(node, settingSubject(setting)));
}

/** A new VM for a node that is down needs evidence against its disk, and only the diagnosis has that. */
function afterRepair(node: string, settings: string[]): WayOut {
  const accepting = howToAccept(subjectsOf(node, settings));
  return person(`Bring ${node} back before you undo it. If ${node} needs a new VM anyway: ${accepting}`);
}

function undoing(node: string, settings: string[], needsNewVm = false): WayOut {
  const subjects = subjectsOf(node, settings);
  const replace = needsNewVm ? ['--replace', node] : [];
  const purpose = needsNewVm ? 'undo it with a new VM' : 'undo it';
  return command(purpose, 'roll', ...replace, '--set', `rollout.acceptMissing=${subjects.join(',')}`);
}

function manualReleaseChanges(
  sources: ManualChangeSources,
  sides: Sides,
  part: keyof Release,
  has: string | undefined,
): ManualChange[] {
  const { name: node, release, metal } = sides.wanted;
  const [was, want] = [sides.recorded.release[part], release[part]];
  if (has === undefined || !semver.valid(has) || has === was || has === want) return [];
  // A newer release of the stack file takes its place anyway.
  if (want !== was && semver.gt(want, has)) return [];
  const needsNewVm = part === 'kubernetes' && stepOf({ from: has, to: want }) !== 'patch' && !metal;
  const runs = {
    talos: sides.live.talos ?? release.talos,
    kubernetes: sides.live.kubelet ?? release.kubernetes,
    [part]: has,
  };
  const ways = { keep: keepingRelease(sources, node, runs), undo: undoing(node, [part], needsNewVm) };
  return [manualChange({ node, of: 'release', setting: part, found: has, wanted: want }, ways)];
}

function keepingRelease({ config, others }: ManualChangeSources, node: string, runs: Release): WayOut {
  const choice = slotFor(config, node, runs);
  const isCommon = others.every(({ talos, kubernetes }) => talos === runs.talos && kubernetes === runs.kubernetes);
  const purpose = isCommon ? 'keep it' : 'give it to all nodes';
  if (isCommon || typeof choice === 'string')
    return command(purpose, 'release', runs.talos, '--kubernetes', runs.kubernetes);
  const { slot, write } = choice;
  const edits = [
    ...(write ? [{ key: `releases.${slot}`, value: write }] : []),
    { key: `nodes.${node}.release`, value: slot },
  ];
  const texts = edits.map(({ key, value }) => `${key}: ${typeof value === 'string' ? value : oneLine(value)}`);
  return wayToKeep(`set ${texts.join(' and ')}`, edits);
}

function manualImageChanges({ ofImage }: ManualChangeSources, sides: Sides): ManualChange[] {
  const { name: node } = sides.wanted;
  if (!ofImage) return [];
  const [has, was] = [liveSchematic(sides.live), sides.recorded.release.schematic].map((id) => id?.slice(0, 12));
  const how = ofImage.flatMap(({ toKeep }) => toKeep ?? []).join(', and ');
  const keep = wayToKeep(how || `describe that image in talos.extensions.${sides.wanted.variant}`);
  const undo = undoing(node, ['schematic', ...ofImage.map(({ setting }) => setting)]);
  return [manualChange({ node, of: 'image', setting: 'schematic', found: has, wanted: was }, { keep, undo })];
}

function changedSettings(
  live: ObservedNode,
  applied: string | undefined,
  next = applied,
  macs: string[] = [],
): ValueChange[] {
  const { configuration: active } = live;
  if (active === undefined || applied === undefined || next === undefined) return [];
  const { stored = active } = live;
  if (active === applied && stored === applied) return [];
  const read = (text: string): ReturnType<typeof documentsOf> => byHardwareAddress(documentsOf(text), macs);
  return changesWithStaged([read(active), read(stored)], read(next), read(applied)).filter(
    (one) => !isSameSetting(one.live, one.applied),
  );
}

function manualSettingChanges({ next }: ManualChangeSources, { wanted, live, recorded }: Sides): ValueChange[] {
  if (next === undefined) return [];
  const macs = wanted.nics.map(({ mac }) => mac.toLowerCase());
  return changedSettings(live, recorded.configuration, next, macs);
}

/** The version in the images of the kubelet and the control plane, which `talosctl upgrade-k8s` sets. */
function kubernetesIn(changes: ValueChange[]): string | undefined {
  const images = changes.filter(
    (one) => isSetByProxOps(one) && /^(cluster\..*|machine\.kubelet)\.image$/.test(one.name),
  );
  return images.flatMap(({ live }) => (typeof live === 'string' ? live.split(':').slice(-1) : []))[0];
}

function measured(node: string, of: NodeDifference['of'], { setting, live, next }: OptionDifference): NodeDifference {
  return { node, of, setting, found: live, wanted: next };
}

function waysOf(node: string, { setting, toKeep, edit, furtherEdits = [] }: OptionDifference): Ways {
  const undo = undoing(node, [setting]);
  return toKeep === undefined ? { undo } : { keep: wayToKeep(toKeep, edit && [edit, ...furtherEdits]), undo };
}

function manualHostChanges(
  { config }: ManualChangeSources,
  { wanted, recorded, live: { row } }: Sides,
): ManualChange[] {
  const { name: node, host } = wanted;
  if (!row || row.node === host || (recorded.node.home ?? recorded.node.host) !== host) return [];
  const isListed = config.proxmox.hosts.some(({ name }) => name === row.node);
  const edits = [{ key: `nodes.${node}.host`, value: row.node }];
  const set = `set nodes.${node}.host: ${row.node}`;
  const keep = isListed ? wayToKeep(set, edits) : wayToKeep(`add ${row.node} to proxmox.hosts, and ${set}`);
  const migrate = ['qm', 'migrate', String(row.vmid), host, '--online', '--with-local-disks'];
  const undo = {
    text: `To undo it, migrate the VM back in Proxmox, or run on ${row.node}: ${migrate.join(' ')}`,
    command: migrate,
    host: row.node,
  };
  const difference = { node, of: 'host', setting: 'host', found: row.node, wanted: host } as const;
  const migrated = `The VM of ${node} was migrated from ${host} to ${row.node}`;
  const [neighbour] =
    Object.entries(config.nodes).find(
      ([name, other]) => name !== node && other.role === 'controlplane' && other.host === row.node,
    ) ?? [];
  if (wanted.role === 'controlplane' && neighbour !== undefined) {
    const message = `${migrated}, the host of ${neighbour}. If that host died, etcd would lose both members.`;
    return [changeBy('migrate', difference, message, { undo })];
  }
  const consequence =
    wanted.labels[ZONE] === host
      ? `Kubernetes still has ${host} as its zone, and a new VM would be created there.`
      : `It stays there, but a new VM would be created on ${host}.`;
  return [changeBy('migrate', difference, `${migrated}. ${consequence}`, { keep, undo })];
}

/** Without an address from cloud-init, a machine gets its address by its MAC, so another one makes it unreachable. */
function restoringMac(
  { recorded, live: { row, config = {} } }: Sides,
  { setting }: OptionDifference,
): WayOut | undefined {
  const mac = plannedOptions(recorded.vm ?? {})['net0']?.['macaddr'];
  if (setting !== FIRST_MAC || !row || mac === undefined || /ip=\d/.test(String(config['ipconfig0']))) return undefined;
  const nic = String(config['net0']).replace(/(\w\w:){5}\w\w/, mac);
  return onHost('give it its MAC address back', row.node, ['qm', 'set', row.vmid, '--net0', nic]);
}

function manualHardwareChanges({ config, down = [] }: ManualChangeSources, sides: Sides): ManualChange[] {
  const { wanted, recorded, live } = sides;
  const [{ vm, isVmUnsure }, { options }] = [recorded, live];
  if (!options || !vm) return [];
  const differences = compareVm(config, wanted, options, vm).filter(
    (one) => one.isManualChange || (isVmUnsure && SIZES.includes(one.setting)),
  );
  // A new VM undoes all of them, and each one that is not accepted would block it.
  const lost = differences.map(({ setting }) => setting).filter((setting) => !SIZES.includes(setting));
  // But it is refused while the VM has a disk that would be deleted with it.
  const detach = wayToDetach(
    sides,
    differences.flatMap(({ setting, next }) => (next === undefined ? setting : [])),
  );
  const managed = differences.filter(({ setting }) => !config.nodes[wanted.name]?.unmanaged?.includes(setting));
  const undo = (difference: VmDifference): WayOut => {
    if (down.includes(wanted.name))
      return settingBack(sides, difference, managed) ?? detach ?? afterRepair(wanted.name, lost);
    const atOnce = appliesAtOnce(difference) && settingBack(sides, difference, managed.filter(appliesAtOnce));
    return atOnce || (detach ?? undoing(wanted.name, lost, true));
  };
  return differences.map((difference) => {
    const [{ name: node }, { setting }] = [wanted, difference];
    const tag = tagChange(node, live, difference, differences);
    const ways = waysOf(node, difference);
    const mac = restoringMac(sides, difference);
    // The edit alone would leave the node without its address.
    if (mac && ways.keep)
      ways.keep = wayToKeep(`reserve ${wanted.address} for the new MAC in DHCP, and ${difference.toKeep}`);
    if (tag) ways.undo = tag.undo;
    else if (lost.includes(setting)) ways.undo = mac ?? undo(difference);
    return changeBy(actionFor(setting), measured(node, 'hardware', difference), tag?.message, ways);
  });
}
