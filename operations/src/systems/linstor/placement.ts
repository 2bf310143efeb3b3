import type { Linstor } from './client/client.js';
import type { LinstorDefinition, LinstorGroup, LinstorPool, LinstorResource } from './client/types.js';
import {
  diskfulOf,
  findNamed,
  isAmongNames,
  isDrbd,
  isInService,
  isOpen,
  isUpToDate,
  replicasToMove,
  sameName,
  sizeOf,
  type Satellites,
} from './rules.js';
import { gib } from '../../runtime/sizes.js';
import type { DataLocation } from '../../storage/backend.js';

/** Everything that decides where replicas can be placed. */
export interface LinstorView extends Satellites {
  pools: LinstorPool[];
  groups: LinstorGroup[];
  definitions: LinstorDefinition[];
  /** Properties of the controller, which apply to everything that does not set them. */
  props: Record<string, string>;
  restVersion: string;
}

export async function readView(linstor: Linstor): Promise<LinstorView> {
  const [nodes, resources, pools, groups, definitions, snapshots, props, restVersion] = await Promise.all([
    linstor.nodes(),
    linstor.resources(),
    linstor.pools(),
    linstor.groups(),
    linstor.definitions(),
    linstor.snapshots(),
    linstor.controllerProperties(),
    linstor.restVersion(),
  ]);
  return { nodes, resources, pools, groups, definitions, snapshots, props, restVersion };
}

export async function readSatellites(linstor: Linstor): Promise<Satellites> {
  const [nodes, resources, snapshots] = await Promise.all([linstor.nodes(), linstor.resources(), linstor.snapshots()]);
  return { nodes, resources, snapshots };
}

type Groups = Pick<LinstorView, 'groups' | 'definitions'>;

interface Room {
  node: string;
  pool: string;
  bytes: number;
}

type Placed = Pick<LinstorResource, 'name' | 'node_name'>;
type Unplaced = [resource: string, why: string];

/**
 * The replicas of these nodes that cannot move to other nodes. They compete for space. This is an estimate that places
 * the largest replica first, in the emptiest pool. LINSTOR decides itself, and may still refuse.
 * @param apart nodes that must not receive replicas.
 */
export function placementTogether(
  view: LinstorView,
  nodes: readonly string[],
  pools: string[],
  apart: readonly string[] = [],
): Unplaced[] {
  const rooms = openRooms(view, [...nodes, ...apart]);
  const replicas = nodes.flatMap((node) => replicasToMove(view, node, pools));
  replicas.sort((a, b) => sizeOf(b) - sizeOf(a));
  const placed: Placed[] = [];
  return replicas.flatMap((replica) =>
    placeOne(view, replica, rooms, placed).map((why): Unplaced => [replica.name, why]),
  );
}

function placeOne(view: LinstorView, replica: LinstorResource, rooms: Room[], placed: Placed[]): string[] {
  const group = groupOf(view, replica.name);
  if (!group) return ['its resource group is unknown'];
  const others = diskfulOf(view.resources, replica.name).filter((copy) => copy !== replica);
  // LINSTOR deletes a surplus replica instead of moving it.
  if (others.filter(isUpToDate).length >= (group.select_filter?.place_count ?? 1)) return [];
  if (!isDrbd(replica)) return ['not replicated by DRBD, so LINSTOR cannot move it'];
  const taken = [...others, ...placed].filter(({ name }) => name === replica.name).map((copy) => copy.node_name);
  const open = rooms.filter((room) => isInPoolOf(group, room) && !isAmongNames(room.node, taken));
  const { replicas_on_same: matching = [], replicas_on_different: differing = [] } = group.select_filter ?? {};
  const alike = open.filter((room) => matching.every((rule) => matchesIn(rule, room.node, taken, view)));
  const fits = alike
    .filter((room) => differing.every((rule) => differsIn(rule, room.node, taken, view)))
    .sort((a, b) => b.bytes - a.bytes)[0];
  const size = sizeOf(replica);
  if (open.length === 0) return ['no other node may take a replica'];
  if (alike.length === 0) return [`its replicas must match in ${matching.join(' and ')}, which no other node does`];
  if (!fits) return [`its replicas must differ in ${differing.join(' and ')}, which no other node does`];
  if (fits.bytes < size)
    return [`needs ${gib(size)}, the emptiest pool (${fits.pool} on ${fits.node}) has ${gib(fits.bytes)}`];
  fits.bytes -= size;
  placed.push({ name: replica.name, node_name: fits.node });
  return [];
}

function isInPoolOf(group: LinstorGroup | undefined, { pool }: Room): boolean {
  const wanted = group?.select_filter?.storage_pool_list ?? [];
  return wanted.length === 0 || isAmongNames(pool, wanted);
}

/** The node must have the property. @param rule its key, or `KEY=VALUE` for the only value that is allowed. */
function matchesIn(rule: string, node: string, others: readonly string[], view: LinstorView): boolean {
  const { own, compared } = valuesOf(rule, node, others, view);
  return own !== undefined && compared.every((value) => value === own);
}

/** A node without the property fits. @param rule its key, or `KEY=VALUE` for a value that is forbidden. */
function differsIn(rule: string, node: string, others: readonly string[], view: LinstorView): boolean {
  const { own, compared } = valuesOf(rule, node, others, view);
  return own === undefined || !compared.includes(own);
}

/** The node's value of a property, and the value that the rule names, or else those of the other nodes. */
function valuesOf(
  rule: string,
  node: string,
  others: readonly string[],
  { nodes }: LinstorView,
): { own: string | undefined; compared: string[] } {
  const [key = '', named] = rule.split(/=(.*)/);
  const valueOn = (name: string): string | undefined => findNamed(nodes, name)?.props?.[key];
  return { own: valueOn(node), compared: named === undefined ? others.flatMap((one) => valueOn(one) ?? []) : [named] };
}

/** The nodes on which LINSTOR may place a replica of the resource, also those that have one or lack the space. */
export function nodesWithPoolFor(view: LinstorView, resource: string): string[] {
  const group = groupOf(view, resource);
  const closed = view.nodes.filter((node) => !isOpen(node)).map(({ name }) => name);
  const rooms = openRooms(view, closed).filter((room) => isInPoolOf(group, room));
  return [...new Set(rooms.map(({ node }) => node))];
}

/** Of the node's emptiest pool. */
export function freeBytes(view: LinstorView, node: string): number {
  return Math.max(0, ...openRooms(view, []).map((room) => (sameName(room.node, node) ? room.bytes : 0)));
}

function openRooms({ nodes, pools }: LinstorView, closed: readonly string[]): Room[] {
  const open = nodes.filter((node) => isInService(node) && !isAmongNames(node.name, closed));
  return pools
    .filter((pool) => pool.provider_kind !== 'DISKLESS' && findNamed(open, pool.node_name))
    .map((pool) => ({ node: pool.node_name, pool: pool.storage_pool_name, bytes: (pool.free_capacity ?? 0) * 1024 }));
}

/** How many diskful replicas a resource should have; undefined if not known. */
export function wantedPlaces(view: Groups, resource: string): number | undefined {
  return groupOf(view, resource)?.select_filter?.place_count;
}

/** A property of a resource: its own, otherwise that of its group, otherwise the controller's. */
export function inheritedProperty(view: LinstorView, definition: LinstorDefinition, key: string): string | undefined {
  return definition.props?.[key] ?? groupOf(view, definition.name)?.props?.[key] ?? view.props[key];
}

export function groupOf({ groups, definitions }: Groups, resource: string): LinstorGroup | undefined {
  const group = findNamed(definitions, resource)?.resource_group_name;
  return group === undefined ? undefined : findNamed(groups, group);
}

/** These pools keep their volumes in a directory, StorPoolName. */
const IN_FILES = /^FILE/;

/** Where its data is on its node. */
export function placeOfReplica({ node_name: node, volumes = [] }: LinstorResource, pools: LinstorPool[]): DataLocation {
  const places = volumes.map(({ storage_pool_name: name }) =>
    placeOfPool(pools.find((pool) => sameName(pool.node_name, node) && sameName(pool.storage_pool_name, name))),
  );
  return places.find((place) => place !== 'device') ?? 'device';
}

export function placeOfPool(pool: LinstorPool | undefined): DataLocation {
  if (!pool) return 'unknown';
  if (!IN_FILES.test(pool.provider_kind)) return 'device';
  const path = pool.props?.['StorDriver/StorPoolName'];
  return path === undefined ? 'unknown' : { path };
}
