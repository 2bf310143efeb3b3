import type { Absence, Departure, Obstacle, StorageSystem } from './backend.js';
import { isOnDataDisk } from './dataDisk.js';

/** @param paths directories on the node's data disk */
export function departureOf(way: Omit<Departure, 'deletes'>, paths: readonly string[]): Departure {
  return { ...way, deletes: (place) => !way.keepsVm && !(way.keepsDataDisk && isOnDataDisk(place, paths)) };
}

/** Why a node that is in service may not leave now. Both the plan and the first step of the node ask this. */
export function obstaclesToLeaving(
  systems: readonly StorageSystem[],
  node: string,
  departure: Departure,
  others: Absence['others'] = [],
): Obstacle[] {
  return systems.flatMap((system) => [
    ...(system.refusals?.(node, departure) ?? []),
    ...(departure.keepsDataDisk ? (system.obstacles?.(node, { others, drained: false }) ?? []) : []),
  ]);
}
