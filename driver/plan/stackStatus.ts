import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { clusterState, type ClusterState } from '@prox-ops/operations/node/status';
import { installedSchematics, type Schematics } from '@prox-ops/operations/preflight/installed';
import { LinstorError, LinstorUnreachable } from '@prox-ops/operations/clients/linstor/client';
import { onError } from '@prox-ops/operations/runtime/errors';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { ended } from '@prox-ops/operations/runtime/words';
import { planCluster, type NodePlan } from '../../config/plan';
import { clusterAccess } from '../engine/access';
import type { ReadableStack } from '../engine/directRead';
import { messageOf } from '../run/exit';
import { stackConfig } from '../stack/stackFile';
import { recordedInstallers, stalenessOf, wantedSchematics, type Staleness } from './staleness';
import { readState } from '../engine/state';

/** A stack's nodes in the stack file and in the cluster. */
export interface StackStatus {
  nodes: NodePlan[];
  state: ClusterState;
  installed: Schematics;
  stale: Staleness;
  /** Nodes whose VM does not run, and what to do. */
  stopped: string[];
  /** Nodes that the stack file keeps on the slot that is not active. */
  kept?: string[];
  /** Why LINSTOR could not be asked. */
  linstorTrouble?: string | undefined;
}

/** Reads the cluster and its machines. Changes nothing. */
export async function stackStatus(stack: ReadableStack): Promise<StackStatus> {
  // The state first: it has the cluster's credentials.
  const [config, resources] = await Promise.all([stackConfig(stack), readState(stack)]);
  const { nodes } = planCluster(config);
  const access = await clusterAccess(stack, config);
  const addresses = Object.fromEntries(nodes.map(({ name, address }) => [name, address]));
  let linstorTrouble: string | undefined;
  const withoutLinstor = ({ message }: Error): Promise<ClusterState> => {
    linstorTrouble = message;
    const others = { ...access };
    delete others.linstor;
    return clusterState(others, config.rollout);
  };
  const [state, reported] = await Promise.all([
    clusterState(access, config.rollout).catch(onError([LinstorUnreachable, LinstorError], withoutLinstor)),
    installedSchematics(access, addresses),
  ]);
  const installed = { ...reported, ...recordedInstallers(resources, nodes) };
  const stale = stalenessOf(nodes, state, installed, wantedSchematics(resources));
  const proxmox = new ProxmoxClient(access.proxmoxEndpoint, access.proxmoxToken);
  const kept = nodes.filter(({ slot }) => slot !== config.releases.active).map(({ name }) => name);
  return { nodes, state, installed, stale, kept, stopped: await stoppedVms(nodes, state, proxmox), linstorTrouble };
}

/** Leaves out nodes of a rollout in progress, and those that are not in the cluster yet. */
export async function stoppedVms(
  nodes: Pick<NodePlan, 'name' | 'vmId' | 'metal'>[],
  { nodes: current, lease }: Pick<ClusterState, 'nodes' | 'lease'>,
  proxmox: Pick<ProxmoxClient, 'list'>,
): Promise<string[]> {
  const silent = nodes.filter(
    ({ name, metal }) =>
      !metal &&
      current.some((node) => node.name === name && !node.ready) &&
      !lease?.inProgress.some(({ node }) => node === name),
  );
  if (silent.length === 0) return [];
  const vms = await proxmox.list().catch((error: unknown) => messageOf(error));
  if (typeof vms === 'string')
    return [`Proxmox cannot be asked whether the VMs of the nodes that are not Ready run: ${ended(vms)}`];
  return silent.flatMap(({ name, vmId }) => {
    const vm = vms.find(({ vmid }) => vmid === vmId);
    if (!vm)
      return [
        `${name} is down, because its VM ${vmId} does not exist. To create it again: ${proxOps(`roll --replace ${name}`)}`,
      ];
    if (vm.status === undefined)
      return [`${name} is down, because its host ${vm.node} is offline. Switch that host on.`];
    if (vm.status === 'running') return [];
    const next = vm.status === 'stopped' ? `To start it: ${proxOps('start')}` : 'Resume it in Proxmox.';
    return [`${name} is down, because its VM ${vmId} is ${vm.status}. ${next}`];
  });
}
