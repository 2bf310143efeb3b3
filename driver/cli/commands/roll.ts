import { confirmed, requireTerminal } from '../ask';
import type { NodeConfig } from '../../../config/schema';
import { RunBackups } from '../../backup/automatic';
import { withRollbacks } from '../../backup/rollbacks';
import { packsFor, type PolicyOptions } from '../../engine/policyPacks';
import type { ExitCode } from '../../run/exit';
import type { RollPlan } from '../../plan/plan';
import { ownNode } from '../../rollout/ownNode';
import { openToChange } from '../../engine/project';
import { roll } from '../../rollout/roll';
import { inSession } from '../inSession';
import { overrideSettings, settingsFrom } from '../../stack/settings';
import type { StrategyOptions } from '../../rollout/strategy';
import { planText } from '../../show/plan';
import { projectFrom, type RunOptions } from './options';

export interface RollCommandOptions extends RunOptions, PolicyOptions, StrategyOptions {
  nodes?: string[];
  /** Replace only these nodes, even if they are up to date. */
  replace?: string[];
  role?: NodeConfig['role'];
  maxNodes?: number;
  parallel?: number;
  onNode?: string;
  suspendFlux?: string[];
  set?: string[];
  skipBackup?: boolean;
  yes?: boolean;
}

/** `prox-ops roll`, alias `resume`. `prox-ops upgrade` is a roll with the strategy `in-place`. */
export async function rollCommand(options: RollCommandOptions, command = 'roll'): Promise<ExitCode> {
  const project = projectFrom(options);
  requireTerminal(options.yes === true);
  const stack = await openToChange(project);
  // In a pod, the environment has the name of its node.
  const own = options.onNode ?? ownNode();
  if (options.set) overrideSettings(stack, settingsFrom(options.set));
  return inSession({ project, stack, command, options }, (session) => {
    const backups = new RunBackups(project, stack, session.log, options.skipBackup);
    const rollOut = () =>
      roll({
        ...options,
        ...(options.replace && { nodes: options.replace, strategy: 'replace' }),
        ...session,
        stack,
        command,
        ...(own !== undefined && { ownNode: own }),
        policyPacks: packsFor(options, session.log),
        confirm: (plan) => backups.ifConfirmed(session.aside(() => confirm(plan, options))),
      });
    return withRollbacks(project, session.log.progress, rollOut).finally(() => backups.afterRollout());
  });
}

/** Shows the plan and asks for confirmation. With --yes the plan is only in the event log. */
async function confirm(plan: RollPlan, { yes = false, parallel = 1 }: RollCommandOptions): Promise<boolean> {
  if (!yes) process.stdout.write(`${planText(plan, undefined, parallel)}\n`);
  const inPlace = plan.nodes.filter(({ action }) => action === 'upgrade').length;
  const updated = plan.nodes.filter(({ action, part }) => action === 'kubernetes' && part === 'kubelet').length;
  const others = plan.nodes.filter(({ action }) => action !== 'upgrade' && action !== 'kubernetes').length;
  const removed = plan.removed?.length ?? 0;
  if (plan.nodes.length + removed === 0) return confirmed('Apply the changes that replace no node?', 'yes', yes);
  const what = [
    ...(removed > 0 ? [`remove ${removed} half-made VM(s)`] : []),
    ...(others > 0 || inPlace + updated === 0 ? [`replace ${others}`] : []),
    ...(inPlace > 0 ? [`upgrade ${inPlace}`] : []),
    ...(updated > 0 ? [`change Kubernetes of ${updated}`] : []),
  ];
  const most = parallel > 1 ? `up to ${parallel} workers at the same time` : 'one at a time';
  const question = `${what.join(' and ')} node(s), ${most}?`;
  return confirmed(question.charAt(0).toUpperCase() + question.slice(1), 'yes', yes);
}
