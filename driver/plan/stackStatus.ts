import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { clusterState, type ClusterState } from '@prox-ops/operations/node/status';
import { installedSchematics, type Schematics } from '@prox-ops/operations/preflight/installed';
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
}

/** Reads the cluster and its machines. Changes nothing. */
export async function stackStatus(stack: ReadableStack): Promise<StackStatus> {
  // The state first: it has the cluster's credentials.
  const [config, resources] = await Promise.all([stackConfig(stack), readState(stack)]);
  const { nodes } = planCluster(config);
  const access = await clusterAccess(stack, config);
  const addresses = Object.fromEntries(nodes.map(({ name, address }) => [name, address]));
  const [state, reported] = await Promise.all([
    clusterState(access, config.rollout),
    installedSchematics(access, addresses),
  ]);
  const installed = { ...reported, ...recordedInstallers(resources, nodes) };
  // A machine that is off does not show its schematic, and would count as outdated.
  const drained = state.lease?.host === undefined ? [] : state.lease.inProgress.map(({ node }) => node);
  const known = Object.fromEntries(Object.entries(installed).filter(([name]) => !drained.includes(name)));
  const stale = stalenessOf(nodes, state, known, wantedSchematics(resources));
  const proxmox = new ProxmoxClient(access.proxmoxEndpoint, access.proxmoxToken);
  return { nodes, state, installed, stale, stopped: await stoppedVms(nodes, state, proxmox) };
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
    return [`VMs of nodes that are not Ready: unknown, because Proxmox does not answer: ${vms}`];
  return silent.flatMap(({ name, vmId }) => {
    const vm = vms.find(({ vmid }) => vmid === vmId);
    if (!vm) return [`${name}: VM ${vmId} does not exist. Next: npx prox-ops roll --replace ${name}`];
    if (vm.status === undefined) return [`${name}: its host ${vm.node} is offline. Next: start it`];
    return vm.status === 'running' ? [] : [`${name}: VM ${vmId} is ${vm.status}. Next: start it in Proxmox`];
  });
}
