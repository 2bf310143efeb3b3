import { packagePath } from '@prox-ops/operations/runtime/packagePath';
import type { Stack } from '@pulumi/pulumi/automation';
import type { StackConfig } from '../../../config/schema';
import { confirmed } from '../ask';
import { proxmoxToken } from '../../engine/access';
import { packsFor, type PolicyOptions } from '../../engine/policyPacks';
import { Blocked, CommandError, ExitCode } from '../../run/exit';
import { planRoll } from '../../plan/plan';
import { refuseOwnNode } from '../../rollout/ownNode';
import { openToChange } from '../../engine/project';
import { readState } from '../../engine/state';
import { inSession, reconcileFirst } from '../inSession';
import { otherSlot, rollBack } from '../../rollout/rollback';
import { refuseUncreatable } from '../../rollout/blockers';
import { noWayBack } from '../../rollout/wayBack';
import { setNodeSlot, stackConfig, stackFileOf } from '../../stack/stackFile';
import { projectFrom, type RunOptions } from './options';

/** `prox-ops rollback NODE`: replaces a node with the release of the other slot and keeps it there. */
export async function rollbackCommand(
  node: string,
  options: RunOptions & PolicyOptions & { yes?: boolean; clear?: boolean },
): Promise<ExitCode> {
  const project = projectFrom(options);
  const stack = await openToChange(project);
  const config = await stackConfig(stack);
  if (!config.nodes[node])
    throw new CommandError(`Unknown node ${node}. Nodes of the stack: ${Object.keys(config.nodes).join(', ')}.`);
  if (options.clear === true) {
    await setNodeSlot(stackFileOf(stack), node, undefined);
    process.stdout.write(`${node} follows the active slot again. Next: prox-ops plan\n`);
    return ExitCode.ok;
  }
  refuseOwnNode(node, 'rollback');
  await refuseUnfinished(stack, config, node);
  const slot = otherSlot(config, node);
  const release = config.releases[slot];
  if (!release) throw new Blocked(`${node} cannot be rolled back: slot ${slot} of the stack file has no release.`);
  const plan = await planRoll(stack, { slots: { [node]: slot } });
  const planned = plan.nodes.find(({ name }) => name === node);
  if (!planned) throw new Blocked(`${node} already runs ${release.talos}: nothing to roll back.`);
  const versions = `Talos ${release.talos}, Kubernetes ${release.kubernetes}`;
  const question = `Replace ${node} with slot ${slot} (${versions}) and keep it there?`;
  if (!(await confirmed(question, 'yes', options.yes === true))) return ExitCode.interrupted;
  return inSession({ project, stack, command: 'rollback', arguments: [node], options }, async (session) => {
    const run = { stack, ...session, policyPacks: packsFor(options, session.log) };
    await reconcileFirst(stack, session, options.yes);
    const problem = await noWayBack(stack, node, release.talos, 'roll back');
    if (problem !== undefined)
      throw new Blocked(
        `${node} cannot be rolled back: ${problem}. Nothing was changed. See ${packagePath('docs/runbooks/rollback.md')}#a-newer-etcd`,
      );
    await refuseUncreatable(await proxmoxToken(stack), config, planned);
    const outcome = await rollBack(run, planned, slot, 'requested with prox-ops rollback');
    return outcome === 'rolled back' ? ExitCode.ok : ExitCode.outOfService;
  });
}

/** After a rollback that failed, the other slot is the one with the broken release. */
async function refuseUnfinished(stack: Stack, { nodes }: StackConfig, node: string): Promise<void> {
  const slot = nodes[node]?.release;
  if (slot === undefined || !(await readState(stack)).halfReplacedNodes().includes(node)) return;
  throw new Blocked(
    `${node}: its rollback to slot ${slot} is not finished. Nothing was changed. Next: prox-ops roll --nodes ${node}`,
  );
}
