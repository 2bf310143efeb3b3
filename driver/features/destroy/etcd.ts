import { uniqBy } from 'es-toolkit/array/uniqBy';
import { readSnapshot } from '@prox-ops/operations/etcd/contents';
import { etcdOn } from '@prox-ops/operations/etcd/firstBootstrap';
import { keepSnapshot } from '@prox-ops/operations/etcd/snapshot';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { ended, named } from '@prox-ops/operations/runtime/words';
import type { Stack } from '@pulumi/pulumi/automation';
import { type NodePlan, planCluster, targetOf } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { credentialsIn } from '../../engine/repairs/unfinishedBuild';
import type { StackState } from '../../engine/state/state';
import { doing } from '../../run/activity';
import { Blocked, messageOf } from '../../run/exit';
import { keepSnapshotsOutOfGit } from '../../run/outOfGit';
import { type FirstBuildClients, clientsWith } from '../firstBuild/machines';
import { missingNodes } from '../rebuild/rebuild';
import type { NotedSnapshot, RebuildRecord } from '../rebuild/record';
import type { VmOfState } from './machines';

export interface SafeguardRequest {
  state: StackState;
  machines: Pick<VmOfState, 'vmId' | 'found'>[];
  /** Where a new snapshot is saved. */
  folder: string;
  /** What an earlier `destroy`, a `restore` or an unfinished `rebuild` has recorded. */
  earlier: Pick<RebuildRecord, 'begun' | 'snapshot'> | undefined;
  /** The user has named the loss of etcd. */
  acceptsLoss: boolean;
}

export interface EtcdSafeguard {
  /** The snapshot that `rebuild` will use. */
  snapshot?: NotedSnapshot | undefined;
  /** What was saved, or why nothing was. */
  lines: string[];
}

/**
 * Saves the snapshot that a teardown depends on. Changes nothing in the cluster.
 * @throws Blocked if the teardown would delete data of etcd that no snapshot has.
 */
export async function safeguardEtcd(
  stack: Stack,
  config: StackConfig,
  { state, machines, folder, earlier, acceptsLoss }: SafeguardRequest,
): Promise<EtcdSafeguard> {
  const plan = planCluster(config);
  // The stack file may have lost or renumbered a control plane that still runs.
  const known = [
    ...state.joinedNodes().filter(({ role }) => role === 'controlplane'),
    ...plan.controlPlanes.map(targetOf),
  ];
  const existing = uniqBy(known, ({ vmId }) => vmId).filter(({ vmId }) =>
    machines.some((one) => one.vmId === vmId && one.found !== 'gone'),
  );
  // An unfinished build has its talosconfig only in the nodes' entries, and an unfinished teardown only in the outputs.
  const talosconfig = state.outputs()['talosconfig'] ?? credentialsIn(state).talosconfig;
  const clients = typeof talosconfig === 'string' ? await clientsWith(stack, config, talosconfig) : undefined;
  const { saved, failures } =
    clients && existing.length > 0
      ? await doing('Saving an etcd snapshot', () => saveNewest(clients, existing, config.cluster.name, folder))
      : { failures: [] };
  const ofSaved = saved ? [`The etcd snapshot was saved and verified: ${saved.file}`] : [];
  const isIncomplete = existing.length === 0 || missingNodes(state, plan).length > 0;
  const noted = isIncomplete && earlier?.snapshot && (await isIntact(earlier.snapshot)) ? earlier.snapshot : undefined;
  const ofNoted = noted ? [`A rebuild will use the earlier snapshot: ${noted.file}`] : [];
  // A teardown deletes objects in Kubernetes, so the snapshot from before it is the complete one.
  const hasRunSince = earlier?.begun === true && state.isBootstrapped();
  if (noted && !hasRunSince) return { snapshot: noted, lines: [...ofSaved, ...ofNoted] };
  if (saved) return { snapshot: saved, lines: ofSaved };
  const deleted = existing.filter(({ vmId }) => machines.some((one) => one.vmId === vmId && one.found === 'ours'));
  const hasStarted = state.isBootstrapped() || state.hasCredentials();
  const answers = await Promise.all(deleted.map(async (node) => clients && (await etcdOn(node, clients)).hasData));
  const holders = named(deleted.filter((_, index) => answers[index] ?? hasStarted).map(({ name }) => name));
  if (holders === '')
    return {
      snapshot: noted,
      lines: ['No etcd snapshot was saved, because no VM that is deleted has data of etcd.', ...ofNoted],
    };
  const loss = `The data of etcd on ${holders} would be lost, because no snapshot could be saved.`;
  if (acceptsLoss) return { snapshot: noted, lines: [loss, ...failures, ...ofNoted] };
  throw new Blocked(
    [
      `${loss} Nothing was deleted.`,
      ...failures,
      `Fix the cause, and try again. If the cluster is shut down, first run: ${proxOps('start')}`,
      `If you have a snapshot or a backup, or do not need the cluster's objects and volumes: ${proxOps('destroy --lose-etcd')}`,
    ].join('\n'),
  );
}

/** A member that has lost contact with the others still answers, so the one with the newest data is tried first. */
async function saveNewest(
  { talos }: FirstBuildClients,
  members: Pick<NodePlan, 'name' | 'address'>[],
  cluster: string,
  folder: string,
): Promise<{ saved?: NotedSnapshot; failures: string[] }> {
  const failures: string[] = [];
  const fail = (name: string, error: unknown): [] => (failures.push(`  ${name}: ${ended(messageOf(error))}`), []);
  // The snapshot would wait for minutes on a machine that does not answer.
  const asked = members.map(({ name, address }) =>
    talos.etcdStatus(address).then(
      ({ raftAppliedIndex }) => [{ name, address, raftAppliedIndex }],
      (error: unknown) => fail(name, error),
    ),
  );
  const answering = (await Promise.all(asked)).flat();
  keepSnapshotsOutOfGit(folder);
  for (const { name, address } of answering.sort((one, other) => other.raftAppliedIndex - one.raftAppliedIndex)) {
    try {
      const file = await keepSnapshot(talos, address, folder, { cluster, node: name, at: Date.now() });
      return { saved: { file, sha256: (await readSnapshot(file)).sha256 }, failures };
    } catch (error) {
      fail(name, error);
    }
  }
  return { failures };
}

function isIntact({ file, sha256 }: NotedSnapshot): Promise<boolean> {
  return readSnapshot(file).then(
    (contents) => contents.sha256 === sha256,
    () => false,
  );
}
