import { sumBy } from 'es-toolkit/math/sumBy';
import type { Settings } from '../../runtime/contract/contract.js';
import { guardedPools } from '../../runtime/contract/settings.js';
import { findingsAbout, type Finding, type FindingOrList, type WayOut } from '../../runtime/findings/finding.js';
import { listed } from '../../runtime/errors.js';
import type { Evacuation, NextAbsence } from '../../storage/backend.js';
import { removeFlags, replicaCauses, satelliteCauses, storageCause } from './causes.js';
import { freeBytes, placementTogether, type LinstorView } from './placement.js';
import { diskfulOf, findNamed, hasFlag, isLeftover, lastCopies, LEAVING, replicasToMove, sizeOf } from './rules.js';
import { snapshotFindings, withoutSnapshotsOn } from './snapshotFindings.js';
import { lastSnapshots, snapshotName } from './snapshots.js';
import { named } from '../../runtime/words.js';
import { command, person } from '../../runtime/findings/ways.js';
import { howToRestoreDisk } from '../../runtime/findings/destructive.js';
import { gib } from '../../runtime/sizes.js';

const { blocker, warning } = findingsAbout('storage');

/** LINSTOR data in a cluster without a `linstor` section in the stack file: it would not be protected. */
export function linstorNotConfigured(found: string): Finding {
  return blocker('linstor-not-configured', {
    object: 'LINSTOR',
    message: `The last copy of a LINSTOR volume could be deleted with its VM, because the cluster has ${found}.`,
    next: person('Add the section prox-ops:linstor to the stack file.'),
  });
}

export function wrongController(found: string): Finding {
  return blocker('linstor-mismatch', {
    object: 'LINSTOR',
    message: `prox-ops cannot protect the data in LINSTOR, because ${found}.`,
    next: person(
      'Correct linstor in the stack file, or restore the database of the controller. Only if you accept the loss of the data ' +
        'of a PersistentVolume, delete it.',
    ),
  });
}

export function faultFindings(view: LinstorView, { node, excused, away = [], kept, begun }: NextAbsence): Finding[] {
  // A dead machine that has its data on a kept disk: its replacement is the cure.
  const isDead = kept && findNamed(view.nodes, node)?.connection_status === 'OFFLINE';
  // Replicas look faulty while they move, and while their node is away. Later steps check them again.
  const ofReplicas = begun ? [] : replicaCauses(view, isDead ? [node, ...away] : away);
  return [...ofReplicas, ...satelliteCauses(view, [node, ...excused])].map((cause) => ({
    ...cause,
    severity: 'blocker',
    message: `No node is drained while ${cause.message}`,
  }));
}

export function evacuationOf(view: LinstorView): Evacuation {
  return {
    replicas: (node, settings) => {
      const replicas = replicasToMove(view, node, guardedPools(settings));
      return { count: replicas.length, bytes: sumBy(replicas, sizeOf) };
    },
    findings: (node, settings, kept, earlier = [], removed = []) =>
      kept
        ? [ownFlags(view, node), autoDiskful(view)].flat()
        : settings.goneNodes?.includes(node)
          ? lostNodeFindings(view, node)
          : [
              ...linstorEvacuationFindings(withoutSnapshotsOn(view, earlier), node, settings),
              ...afterRemovals(view, node, settings, removed),
            ],
    freeBytes: (node) => freeBytes(view, node),
    left: (node, settings) => [
      ...replicasToMove(view, node, guardedPools(settings)).map(({ name }) => name),
      ...lastSnapshots(view, node).map((snapshot) => `snapshot ${snapshotName(snapshot)}`),
    ],
  };
}

/** Whether LINSTOR may forget a node whose disk is lost. */
export function lostNodeFindings(view: LinstorView, node: string): Finding[] {
  const only = [
    ...lastCopies(view.nodes, view.resources, node),
    ...lastSnapshots(view, node).map((snapshot) => `snapshot ${snapshotName(snapshot)}`),
  ];
  if (only.length === 0) return [];
  return [
    blocker('linstor-last-copy-gone', {
      node,
      object: 'LINSTOR',
      message: `${node} cannot get an empty disk, because no other node has a good copy of ${named(only)} in LINSTOR.`,
      next: person(
        `${howToRestoreDisk({ node, is: 'data disk gone' })}\nOnly if you accept the loss of that data: linstor node lost ${node}`,
      ),
    }),
  ];
}

/** Whether an evacuation may begin. @param apart nodes that must not receive replicas. */
export function linstorEvacuationFindings(
  view: LinstorView,
  node: string,
  settings: Settings,
  apart: readonly string[] = [],
): Finding[] {
  const unplaced = placementTogether(view, [node], guardedPools(settings), apart);
  return [
    ownFlags(view, node),
    unplaced.map(([resource, found]) => noTarget(node, resource, found)),
    onlyCopies(view, node, settings),
    snapshotFindings(view, node, settings, apart),
  ].flat();
}

/** The evacuation stops if the node has flags that this rollout did not set. */
function ownFlags(view: LinstorView, node: string): FindingOrList {
  const own = findNamed(view.nodes, node);
  if (!own || !hasFlag(own, ...LEAVING) || isLeftover(view, node)) return [];
  return blocker('linstor-satellite-flagged', {
    node,
    object: `LINSTOR node ${own.name}`,
    message: `${node} cannot be evacuated, because its LINSTOR satellite has flags that this rollout did not set: ${named(own.flags ?? [])}.`,
    next: person(removeFlags(own.name)),
    cause: storageCause('satellite flagged'),
  });
}

/** LINSTOR's setting for minutes after which a node without a replica gets one, if a pod there uses the volume. */
const AUTO_DISKFUL = 'DrbdOptions/auto-diskful';

/** Only nodes that keep their data disk: without it, all data is copied anyway. */
function autoDiskful({ props, nodes, groups, definitions, resources }: LinstorView): FindingOrList {
  const owners = [{ name: 'the controller', props }, ...nodes, ...groups, ...definitions, ...resources];
  const set = owners.flatMap(({ name, props: own }) =>
    own?.[AUTO_DISKFUL] === undefined ? [] : [`${own[AUTO_DISKFUL]} minutes for ${name}`],
  );
  if (set.length === 0) return [];
  return warning('linstor-auto-diskful', {
    object: 'LINSTOR',
    found: listed([...new Set(set)]),
    message: `If a node is away for too long, LINSTOR copies its volumes to the nodes whose pods use them. ${AUTO_DISKFUL} is set to ${named([...new Set(set)])}.`,
  });
}

function noTarget(node: string, resource: string, found: string, undo?: WayOut): Finding {
  return blocker('linstor-no-target', {
    node,
    object: `LINSTOR resource ${resource}`,
    message: `${node} cannot be evacuated, because its replica of the LINSTOR resource ${resource} cannot move to another node (${found}).`,
    ...(undo
      ? { next: person(undo.text), ways: { undo } }
      : { next: person('Free space in the pool, add a node, or change the resource group.') }),
  });
}

/** The replicas of nodes that leave for good may move to this node, and those nodes cannot take its replicas. */
function afterRemovals(view: LinstorView, node: string, settings: Settings, removed: readonly string[]): Finding[] {
  const others = removed.filter((name) => name !== node);
  if (others.length === 0) return [];
  const unplaced = (nodes: readonly string[]): [string, string][] =>
    placementTogether(view, nodes, guardedPools(settings));
  const reported = [...unplaced(others), ...unplaced([node])].map(([resource]) => resource);
  const first = removed.includes(node) ? undefined : command(`change ${node} first`, 'roll', '--nodes', node);
  return [...new Map(unplaced([...others, node]))]
    .filter(([resource]) => !reported.includes(resource))
    .map(([resource, found]) => noTarget(node, resource, `after the removal of ${named(others)}: ${found}`, first));
}

function onlyCopies(view: LinstorView, node: string, settings: Settings): Finding[] {
  return replicasToMove(view, node, guardedPools(settings))
    .filter(({ name }) => diskfulOf(view.resources, name).length === 1)
    .map((replica) =>
      warning('linstor-only-replica', {
        node,
        object: `LINSTOR resource ${replica.name}`,
        message: `The LINSTOR resource ${replica.name} (${gib(sizeOf(replica))}) will be copied to another node before the VM of ${node} is deleted, because that node has its only replica.`,
        next: person('Consider a backup first.'),
      }),
    );
}
