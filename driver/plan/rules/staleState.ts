import { holds } from '@prox-ops/operations/clients/kubernetesObjects';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import { planCluster } from '../../../config/plan';
import { staleFindings } from '../../engine/repairs/staleState';
import type { RuleInput } from './ruleInput';
import { unanswered } from '../unanswered';
import { proxmoxOf } from '../../engine/clients';

/** Whether another copy of the state has changed a VM. */
export async function staleStateFindings(input: RuleInput): Promise<Finding[]> {
  const { stack, config, state, token, live, nodes } = input;
  if (!token) return [];
  const ifUnread = (node: string, why: string): Finding[] => {
    const isReady = live?.nodes.some((one) => one.metadata.name === node && holds(one, 'Ready'));
    const isChanged = nodes.some(({ name }) => name === node);
    return isReady && isChanged ? unanswered(input, node, 'whether the state is older than the VM', why) : [];
  };
  return staleFindings(state, planCluster(config).nodes, await proxmoxOf(stack, config), ifUnread);
}
