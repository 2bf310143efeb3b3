import { firstAnswer } from '@prox-ops/operations/clients/session';
import { vmText } from '@prox-ops/operations/deletion/doomed';
import { keepSnapshot } from '@prox-ops/operations/etcd/snapshot';
import { messageOf } from '@prox-ops/operations/runtime/errors';
import { ended, named } from '@prox-ops/operations/runtime/words';
import { snapshotFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import type { Stack } from '@pulumi/pulumi/automation';
import type { StackConfig } from '../../../config/schema';
import { doubtText } from '../../engine/vms/interruptedCreations';
import { firstBuildClients } from './machines';
import type { PlannedBuild } from './planBuild';
import type { StackState } from '../../engine/state/state';

/**
 * The confirmation prompt that `up` must show before it deletes VMs without proof. Saves etcd, if that is lost.
 * Undefined: none is needed.
 */
export async function promptAboutLosses(
  stack: Stack,
  config: StackConfig,
  { plan: { deletions }, state, first }: PlannedBuild,
): Promise<string | undefined> {
  const doubtful = deletions.filter((one) => doubtText(one) !== '');
  const members = first?.losesEtcd ?? [];
  if (doubtful.length + members.length === 0) return undefined;
  const addresses = deletions.flatMap(({ vm: { node } }) => (node && members.includes(node.name) ? node.address : []));
  const vms = (doubtful.length > 0 ? doubtful : deletions).map(({ vm }) => vmText(vm));
  return [
    ...doubtful.map((one) => doubtText(one).trim()),
    ...(members.length > 0 ? [await saveEtcd(stack, config, state, members, addresses)] : []),
    `Delete ${named(vms, Infinity)}?`,
  ].join('\n');
}

async function saveEtcd(
  stack: Stack,
  config: StackConfig,
  state: StackState,
  members: string[],
  addresses: string[],
): Promise<string> {
  const { talos } = await firstBuildClients(stack, config, state);
  const folder = snapshotFolder(stack.workspace.workDir, config.rollout.snapshotDirectory);
  const save = async (address: string): Promise<string> => {
    // The snapshot would wait for minutes on a machine whose etcd has not started.
    await talos.etcdStatus(address);
    return keepSnapshot(talos, address, folder, { cluster: config.cluster.name, node: 'first-build', at: Date.now() });
  };
  return firstAnswer(addresses, save).then(
    (file) => `The build starts again with an empty etcd. The current one is saved in ${file}.`,
    (error: unknown) =>
      `etcd may have data on ${named(members)}, and no snapshot can be saved: ${ended(messageOf(error))}`,
  );
}
