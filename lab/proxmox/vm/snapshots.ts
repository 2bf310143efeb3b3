import { refusal } from '../errors.js';
import type { Site } from '../site.js';
import { addUnused, isCloudInitDrive, ownDrives } from './drives.js';
import { isTemplate, type Config, type Snapshot, type Vm } from './model.js';
import { powerOn } from './power.js';
import { assertUnlocked } from './registry.js';

/** A rollback leaves these keys as they are. */
const NOT_SAVED = /^(description|unused\d+)$/;

/** Saves the configuration, and each attached disk, whichever id owns it. */
export function takeSnapshot(site: Site, vm: Vm, name: string, withMemory = false): void {
  if (isTemplate(vm)) throw refusal("you can't take a snapshot if it's a template");
  assertUnlocked(vm);
  if (vm.snapshots?.some((other) => other.name === name)) throw refusal(`snapshot name '${name}' already used`);
  const config = Object.fromEntries(Object.entries(vm.config).filter(([key]) => !NOT_SAVED.test(key)));
  const contents = disksIn(config).map((volid) => [volid, structuredClone(site.volumes.get(volid, vm.host).content)]);
  const snapshot: Snapshot = {
    name,
    time: Math.floor(site.world.clock.now() / 1000),
    config,
    contents: Object.fromEntries(contents) as Snapshot['contents'],
    hasMemory: withMemory && vm.power !== undefined,
  };
  vm.snapshots = [...(vm.snapshots ?? []), snapshot];
  vm.config.parent = name;
}

/** Stops the VM, and returns its configuration and disks to a snapshot. With saved memory, it then runs again. */
export function rollBack(site: Site, vm: Vm, name: string, start: boolean, by: string): void {
  if (isTemplate(vm)) throw refusal("you can't rollback if vm is a template");
  const { config, contents, hasMemory } = snapshotOf(vm, name);
  const disks = Object.entries(contents).map(([volid, saved]) => ({ volume: site.volumes.get(volid, vm.host), saved }));
  assertUnlocked(vm);
  site.powerOff(vm, by);
  for (const { volume, saved } of disks) volume.content = structuredClone(saved);
  const kept = Object.entries(vm.config).filter(([key, value]) => NOT_SAVED.test(key) && !(value in contents));
  const later = disksIn(vm.config).filter((volid) => !(volid in contents));
  vm.config = { ...Object.fromEntries(kept), ...config, parent: name };
  for (const volid of later) if (site.volumes.find(volid, vm.host)?.owner === vm.vmid) addUnused(vm.config, volid);
  if (start || hasMemory) powerOn(site, vm, by);
}

export function deleteSnapshot(vm: Vm, name: string): void {
  const { parent } = snapshotOf(vm, name).config;
  assertUnlocked(vm);
  vm.snapshots = (vm.snapshots ?? []).filter((other) => other.name !== name);
  for (const { config } of [vm, ...vm.snapshots].filter((child) => child.config.parent === name))
    if (parent === undefined) delete config.parent;
    else config.parent = parent;
}

/** @throws PveError when the VM has no such snapshot. */
export function snapshotOf(vm: Vm, name: string): Snapshot {
  const snapshot = vm.snapshots?.find((other) => other.name === name);
  if (!snapshot) throw refusal(`snapshot '${name}' does not exist`);
  return snapshot;
}

function disksIn(config: Config): string[] {
  return ownDrives(config).flatMap(({ drive }) => (isCloudInitDrive(drive) ? [] : drive.file));
}
