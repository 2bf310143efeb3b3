import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import type { Stack } from '@pulumi/pulumi/automation';
import type { StackConfig } from '../../../config/schema';
import { clusterAccess, connectWithoutRetries } from '../../engine/access/access';
import { nodesOfRuns } from '../../plan/history';
import { gatherCluster } from './clusterEvidence';
import { goneMachines, staleRecords } from './dnsRecords';
import { gatherProxmox } from './gather';
import { judgeLeftovers } from './judge';
import { judgeMembers } from './judgeMembers';
import { byKind, type LeftoverSurvey } from './leftover';
import { ownOf } from './own';
import { stalePci } from './pciMappings';
import { hasProxmox } from '../../../config/nodes/metal';
import { proxmoxOf } from '../../engine/access/clients';
import type { StackState } from '../../engine/state/state';

export interface SurveyInput {
  stack: Stack;
  config: StackConfig;
  /** Project directory. Its event logs show which nodes existed earlier. */
  directory: string;
  /** Shared storages that no other Proxmox cluster uses. */
  exclusive: readonly string[];
}

/** Reads Proxmox, the cluster and the run logs. Changes nothing. @throws CommandError if the stack cannot be read. */
export async function surveyLeftovers(
  { stack, config, directory, exclusive }: SurveyInput,
  state: StackState,
  onlyDeletable = false,
): Promise<LeftoverSurvey> {
  const own = ownOf(state, config, exclusive);
  const client = await proxmoxOf(stack, config);
  const proxmox = await gatherProxmox(client);
  const cluster = await gatherCluster(stack, config);
  const history = await nodesOfRuns(directory, stack.name);
  const members = judgeMembers({ proxmox, cluster, own, history });
  const parts = [
    { leftovers: [...judgeLeftovers(proxmox, own), ...members], unknown: [...proxmox.unknown, ...cluster.unknown] },
  ];
  if (!onlyDeletable) {
    const mappings = [...config.proxmox.hosts, ...Object.values(config.nodes)].flatMap(({ pci }) => pci);
    const kubernetes = async (): Promise<Kubernetes> =>
      (await connectWithoutRetries(stack, await clusterAccess(stack, config))).kubernetes;
    const gone = goneMachines(members, history.keys(), proxmox, own);
    if (hasProxmox(config)) parts.push(await stalePci(client, proxmox, mappings));
    parts.push(await staleRecords(gone, { kubernetes, nameservers: config.cluster.nameservers }));
  }
  return {
    leftovers: parts.flatMap(({ leftovers }) => leftovers).sort(byKind),
    unknown: [...new Set(parts.flatMap(({ unknown }) => unknown))],
  };
}
