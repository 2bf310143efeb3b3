import type { Stack } from '@pulumi/pulumi/automation';
import { readPolicyFile } from '../engine/policyPacks/policyConfig';
import { OWN_PACK } from '../engine/policyPacks/policyPacks';
import { policyRefusal, type PlannedNode, type Preview } from '../plan/rollPlan';
import type { RunLog } from '../run/runLog';
import { stackConfig } from '../stack/stackFile';
import { type ChangePolicyConfigs, checkChanges, ROLLOUT_LEVELS } from './check';

/** Levels of policies that the user has not configured. A rollout of the previous release is the way back from a broken one. */
const DEFAULTS: ChangePolicyConfigs = { ...ROLLOUT_LEVELS, 'no-downgrade': { enforcementLevel: 'advisory' } };

/**
 * Runs the change policies before a command changes anything, and logs advice.
 * @param nodes those of the plan that it changes. @throws Blocked if a mandatory policy is violated.
 */
export async function enforceChangePolicies(
  { stack, log, policyPacks = [] }: { stack: Stack; log: Pick<RunLog, 'emit'>; policyPacks?: string[] },
  plan: Preview,
  nodes: PlannedNode[] = plan.nodes,
): Promise<void> {
  if (!policyPacks.includes(OWN_PACK)) return;
  const configs = { ...DEFAULTS, ...(await readPolicyFile(stack, policyPacks))?.builtIn };
  const { nodes: known } = await stackConfig(stack);
  const { findings } = checkChanges({ changes: plan.changes, open: [], oneByOne: true }, configs);
  const due = findings.filter(({ policy, node: name }) => {
    const node = nodes.find((one) => one.name === name);
    if (!node) return !plan.nodes.some((one) => one.name === name);
    const isRollback = node.action === 'roll back' || known[node.name]?.release !== undefined;
    return !(isRollback && policy === 'no-downgrade');
  });
  if (due.some(({ level }) => level === 'mandatory')) throw policyRefusal(stack.name, due);
  for (const { policy, message } of due)
    log.emit({ type: 'notice', subject: `policy ${policy}`, message: `${message} This is only a warning.` });
}
