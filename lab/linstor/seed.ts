import { addDefinition, addVolume, layersOf } from './model/definitions.js';
import { lvmSizeOf } from './model/drbd.js';
import { createGroup } from './model/groups.js';
import type { Model } from './model/model.js';
import { autoplace, freeSpace, type Candidate } from './model/placement.js';
import { addReplica } from './model/replicas.js';
import { isDiskless, keyOf, NODE_POOL, type Definition } from './model/state.js';
import { completeSync } from './model/sync.js';
import { updateTieBreaker } from './model/tie-breaker.js';
import type { LinstorController } from './controller.js';

/** A resource that exists when the lab starts. */
export interface ResourceSpec {
  /** pvc-<uuid>, like the names of Piraeus' CSI driver. */
  name: string;
  sizeGib: number;
  placeCount: 1 | 2 | 3;
  /** Nodes with a disk. If there are fewer than `placeCount`, the others are chosen by free space. */
  nodes?: string[];
}

const KIB_PER_GIB = 1024 * 1024;

/**
 * Creates resources that look long provisioned: already UpToDate, with tie breakers, in the groups sc-r1 to sc-r3 on
 * the pool lvm-thick. Skips resources that exist.
 * @throws RangeError for the first resource that does not fit. Those before it remain.
 */
export function seedResources(controller: LinstorController, specs: ResourceSpec[]): void {
  controller.change(() => {
    for (const spec of specs) if (!controller.model.cluster.definition(spec.name)) seed(controller.model, spec);
  });
}

function seed(model: Model, spec: ResourceSpec): void {
  const name = `sc-r${spec.placeCount}`;
  const filter = { place_count: spec.placeCount, storage_pool: NODE_POOL };
  if (!model.cluster.group(name)) createGroup(model, { name, select_filter: filter });
  const group = model.cluster.group(name)!;
  const definition = addDefinition(model, spec.name, group, layersOf(group));
  addVolume(model, definition, spec.sizeGib * KIB_PER_GIB);
  try {
    for (const node of spec.nodes ?? []) addReplica(model, definition, candidateOn(model, definition, node));
    for (const place of placeRemaining(model, definition, spec)) addReplica(model, definition, place);
  } catch (error) {
    for (const replica of definition.replicas.values()) model.forget(replica);
    model.cluster.definitions.delete(keyOf(spec.name));
    throw error;
  }
  for (const replica of definition.replicas.values()) if (!isDiskless(replica)) completeSync(replica);
  updateTieBreaker(model, model.replies(), definition);
}

function candidateOn(model: Model, definition: Definition, name: string): Candidate {
  const node = model.cluster.node(name);
  const pool = node?.pools.get(keyOf(NODE_POOL));
  const expected = `seed '${definition.name}': expected LINSTOR node '${name}' ONLINE with enough space in ${NODE_POOL}`;
  if (!node?.online || !pool) throw new RangeError(`${expected}, found ${node ? 'it OFFLINE' : 'no such node'}`);
  const [free, needed] = [freeSpace(model, node, pool), lvmSizeOf(definition)];
  if (free < needed) throw new RangeError(`${expected}, found ${free} KiB free, ${needed} KiB needed`);
  return { node, pool };
}

function placeRemaining(model: Model, definition: Definition, spec: ResourceSpec): Candidate[] {
  if (definition.replicas.size >= spec.placeCount) return [];
  const places = autoplace(model, { filter: definition.group.filter, definition });
  if (places) return places;
  throw new RangeError(
    `seed '${spec.name}': expected space for ${spec.placeCount} replicas of ${spec.sizeGib} GiB, found ` +
      'too few nodes. Start more satellites or use larger data disks',
  );
}
