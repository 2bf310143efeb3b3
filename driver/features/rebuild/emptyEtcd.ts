import { withDataDisk } from '@prox-ops/operations/dataDisk/custody';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { proxmoxOf } from '../../engine/access/clients';
import { DATA_DISK_TYPE, type StackState } from '../../engine/state/state';
import { Blocked } from '../../run/exit';
import { nodeOfResource } from '../../run/urn';

/**
 * Call it before etcd starts empty, unless the user has passed `--empty`. Only the earlier etcd knows the volumes on data disks.
 * @param state from before any repair, which drops the pending creation of a disk.
 * @throws Blocked if a node would get a data disk of an earlier cluster.
 */
export async function refuseOldDataDisks(
  stack: Stack,
  config: StackConfig,
  state: StackState,
  command: 'up' | 'rebuild',
): Promise<void> {
  const { nodes } = planCluster(config);
  // `up` continues a first build, whose own disks are blank. An interrupted `rebuild` has old disks in the state, too.
  const entries = [...state.resources(), ...state.pendingOperations().map(({ resource }) => resource)];
  const ofThisBuild = entries
    .filter(({ type }) => command === 'up' && type === DATA_DISK_TYPE)
    .map(({ urn, parent }) => nodeOfResource(urn, parent));
  const disks = nodes
    .filter(({ name, metal }) => !metal && !ofThisBuild.includes(name))
    .flatMap(({ name: node, vmId, host, dataDisks }) =>
      dataDisks.map(({ slot }) => ({ cluster: config.cluster.name, node, vmId, host, slot })),
    );
  const inProxmox = disks.length > 0 ? await withDataDisk((await proxmoxOf(stack, config)).writer, disks) : [];
  // Nothing shows what the disks of a physical machine have. A teardown leaves the credentials in the state.
  const physical = nodes.filter(({ name }) => config.nodes[name]?.metal?.dataDisks.length);
  const wasBuilt = command === 'rebuild' || (state.hasCredentials() && !state.isBootstrapped());
  const old = [...new Set(inProxmox), ...(wasBuilt ? physical.map(({ name }) => name) : [])];
  if (old.length === 0) return;
  throw new Blocked(
    `The data disks of ${named(old)} are from an earlier cluster, and a cluster with an empty etcd would not know the volumes on them.\n` +
      `To get the volumes back with an etcd snapshot of that cluster: ${proxOps('rebuild --snapshot FILE')}\n` +
      `To give the disks to an empty cluster: ${proxOps(`${command} --empty`)}`,
  );
}
