import { missingSection, wrongLinstor, type LinstorEvidence } from '../storage/linstor/evidence.js';
import { gib, placementProblems, type LinstorView } from '../storage/linstor/placement.js';
import { faults, hasFlag, isDiskful, nodeFaults, replicasToMove, sameName, sizeOf } from '../storage/linstor/rules.js';
import type { Settings } from '../lifecycle/contract.js';
import { copiesSnapshots, lastSnapshots } from '../storage/linstor/snapshots.js';
import { guardedPools } from '../lifecycle/settings.js';
import { findingsAbout, type Finding, type Found } from './finding.js';
import { blocksRollout } from './nodes.js';
import type { NodeChange, PreflightRequest } from './request.js';
import { listed } from '../runtime/errors.js';
import { DEAD_MACHINE } from '../runtime/runbooks.js';

const { blocker, warning } = findingsAbout('storage');

/** Replicas that an evacuation of one node moves. */
export interface Replicas {
  count: number;
  bytes: number;
}

export function replicasOf(change: NodeChange, view: LinstorView, settings: Settings): Replicas {
  const replicas = replicasToMove(view, change.name, guardedPools(settings));
  return { count: replicas.length, bytes: replicas.reduce((sum, replica) => sum + sizeOf(replica), 0) };
}

/**
 * Problems at which the LINSTOR guard would stop the rollout, and warnings. @param evacuated nodes whose replicas are
 * moved away, because their disks are deleted with their VMs. @param accepted see `acceptedNodes`.
 */
export function storageFindings(
  view: LinstorView,
  { changes, settings }: PreflightRequest,
  evidence: LinstorEvidence | undefined,
  evacuated: NodeChange[],
  accepted: string[],
): Finding[] {
  const leaving = changes.filter(({ action }) => action !== 'add' && action !== 'kubernetes');
  return [
    evidence && leaving.length > 0 ? wrongStorage(view, evidence, settings) : [],
    faulty(view, deadNodes(view, changes, evacuated)),
    satellites(view, changes, accepted),
    leaving.flatMap((change) => ownFlags(view, change)),
    leaving.some((change) => !evacuated.includes(change)) ? autoDiskful(view) : [],
    leaving
      .filter((change) => evacuated.includes(change))
      .flatMap((change) => [
        ...placement(view, change, settings),
        ...onlyCopies(view, change, settings),
        ...onlySnapshots(view, change),
      ]),
  ].flat();
}

/** LINSTOR data in a cluster without a `linstor` section in the stack file: it would not be protected. */
export function unguardedFindings(evidence: LinstorEvidence): Found {
  const found = missingSection(evidence);
  if (found === undefined) return [];
  return blocker({
    object: 'LINSTOR',
    expected: 'a linstor section in the stack file of a cluster that has data in LINSTOR',
    found,
    remedy: 'add the section. Without it, the last copy of a volume could be deleted with its VM',
  });
}

function wrongStorage(view: LinstorView, evidence: LinstorEvidence, settings: Settings): Finding[] {
  return wrongLinstor(view, evidence, settings.linstorStoragePool).map((found) =>
    blocker({
      object: 'LINSTOR',
      expected: 'the controller and the storage pool that hold the data of this cluster',
      found,
      remedy: 'correct linstor in the stack file, or restore the database of the controller',
    }),
  );
}

/** Nodes that are offline, and return with their data when they are replaced. */
function deadNodes({ nodes }: LinstorView, changes: NodeChange[], evacuated: NodeChange[]): string[] {
  const offline = nodes.filter(({ connection_status: status }) => status === 'OFFLINE');
  return changes
    .filter((change) => !evacuated.includes(change) && !blocksRollout(change.name, changes))
    .filter(({ name }) => offline.some((node) => sameName(node.name, name)))
    .map(({ name }) => name);
}

function faulty(view: LinstorView, away: string[]): Found {
  const found = faults(view.resources, away);
  if (found.length === 0) return [];
  return blocker({
    object: `${found.length} LINSTOR resource(s)`,
    expected: 'no faulty resources before a node is drained',
    found: listed(found, 8),
    remedy: view.nodes.some(({ connection_status: status }) => status === 'OFFLINE')
      ? `start the machine whose satellite is offline; if it is dead: ${DEAD_MACHINE}`
      : 'wait until synchronisation ends, or repair them (linstor resource list --faulty)',
  });
}

function satellites(view: LinstorView, changes: NodeChange[], accepted: string[]): Finding[] {
  return view.nodes
    .filter(({ name }) => blocksRollout(name, changes))
    .flatMap((node) =>
      nodeFaults([node], accepted).map((found) =>
        blocker({
          object: 'LINSTOR',
          expected: 'all other satellites ONLINE and without flags',
          found,
          remedy: hasFlag(node, 'EVACUATE', 'EVICTED')
            ? removeFlags(node.name)
            : `start the machine of ${node.name}, or repair its satellite pod`,
        }),
      ),
    );
}

function removeFlags(node: string): string {
  return `find out who set its flags, then remove them: linstor node restore ${node}`;
}

/** The evacuation stops if the node has flags that this rollout did not set. */
function ownFlags(view: LinstorView, change: NodeChange): Found {
  const node = view.nodes.find(({ name }) => sameName(name, change.name));
  if (!node || !hasFlag(node, 'EVACUATE', 'EVICTED', 'DELETE')) return [];
  return blocker({
    node: change.name,
    object: `LINSTOR node ${node.name}`,
    expected: 'no flags, except those that this rollout has set',
    found: `flags ${(node.flags ?? []).join(', ')}`,
    remedy: removeFlags(node.name),
  });
}

/** LINSTOR's setting for minutes after which a node without a replica gets one, if a pod there uses the volume. */
const AUTO_DISKFUL = 'DrbdOptions/auto-diskful';

/** Only nodes that keep their data disk: without it, all data is copied anyway. */
function autoDiskful({ props, nodes, groups, definitions, resources }: LinstorView): Found {
  const owners = [{ name: 'the controller', props }, ...nodes, ...groups, ...definitions, ...resources];
  const set = owners.flatMap(({ name, props: own }) =>
    own?.[AUTO_DISKFUL] === undefined ? [] : [`${own[AUTO_DISKFUL]} minutes for ${name}`],
  );
  if (set.length === 0) return [];
  return warning({
    object: 'LINSTOR',
    expected: `no ${AUTO_DISKFUL} while nodes are away with their data disks`,
    found: listed([...new Set(set)]),
    remedy: 'if a replacement takes longer, LINSTOR copies volumes to the nodes whose pods use them',
  });
}

function placement(view: LinstorView, change: NodeChange, settings: Settings): Finding[] {
  return placementProblems(view, change.name, guardedPools(settings)).map((problem) => {
    const [resource = '', ...why] = problem.split(': ');
    return blocker({
      node: change.name,
      object: `LINSTOR resource ${resource}`,
      expected: 'another node with enough space for its replica',
      found: why.join(': '),
      remedy: 'free space in the pool, add a node, or change the resource group',
    });
  });
}

function onlyCopies(view: LinstorView, change: NodeChange, settings: Settings): Finding[] {
  return replicasToMove(view, change.name, guardedPools(settings))
    .filter(({ name }) => view.resources.filter((other) => sameName(other.name, name) && isDiskful(other)).length === 1)
    .map((replica) =>
      warning({
        node: change.name,
        object: `LINSTOR resource ${replica.name}`,
        expected: 'more than one replica',
        found: `this node has its only copy (${gib(sizeOf(replica))})`,
        remedy: 'it is copied to another node before the VM is deleted; consider a backup',
      }),
    );
}

function onlySnapshots(view: LinstorView, change: NodeChange): Finding[] {
  const copied = copiesSnapshots(view.restVersion);
  return lastSnapshots(view, change.name).map((snapshot) =>
    (copied ? warning : blocker)({
      node: change.name,
      object: `LINSTOR snapshot ${snapshot}`,
      expected: 'a copy on another node',
      found: 'this node has its only copy',
      remedy: copied
        ? 'it is copied to another node before the VM is deleted'
        : 'update LINSTOR to 1.33, whose evacuation copies snapshots, or delete the snapshot',
    }),
  );
}
