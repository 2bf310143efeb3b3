import type { Stack } from '@pulumi/pulumi/automation';
import { say, sayResult } from '../../../tools/print';
import { drainHost, hostPlanText, readHostPlan, resumeHost } from '../../features/power/host';
import { ownNode } from '../../rollout/guards/ownNode';
import { Blocked, ExitCode } from '../../run/exit';
import { preflightEvent, publishedFindings, bySeverity } from '../../run/publishedFindings';
import { requireTerminal, askIn } from '../ask';
import { inSession } from '../inSession';
import { type RunOptions, projectFrom } from './options';
import { openStack, type Project } from '../../engine/project/project';
import { overrideSettings, settingsFrom } from '../../stack/settings';

export interface HostCommandOptions extends RunOptions {
  set?: string[];
  dryRun?: boolean;
  giveUp?: boolean;
}

/** `prox-ops host drain HOST`: shows the plan, then drains and shuts down all nodes of a Proxmox host. */
export async function hostDrainCommand(host: string, options: HostCommandOptions): Promise<ExitCode> {
  const { project, stack } = await open(options);
  const plan = await readHostPlan(stack, host);
  const names = plan.nodes.map(({ name }) => name);
  const isBlocked = bySeverity(plan.findings).blockers.length > 0;
  if (options.dryRun === true) {
    sayResult(options, { host, nodes: names, ...publishedFindings(plan.findings) }, hostPlanText(host, plan));
    return isBlocked ? ExitCode.blocked : ExitCode.ok;
  }
  if (names.includes(ownNode() ?? ''))
    throw new Blocked(
      `${host} cannot be drained from here, because this command runs on its node ${ownNode()}. Run it on another machine.`,
    );
  if (!isBlocked && options.json !== true) say(hostPlanText(host, plan));
  if (!isBlocked && names.length > 0) requireTerminal(options.yes);
  return inSession({ project, stack, command: 'host drain', arguments: [host], options }, (session) => {
    if (options.json === true) session.log.emit(preflightEvent(plan.findings));
    return drainHost({ ...session, stack, policyPacks: [] }, host, plan, askIn(session, options.yes));
  });
}

/** `prox-ops host resume HOST`: starts its nodes, and returns them to service through the health checks. */
export async function hostResumeCommand(host: string, options: HostCommandOptions): Promise<ExitCode> {
  const { project, stack } = await open(options);
  return inSession({ project, stack, command: 'host resume', arguments: [host], options }, (session) =>
    resumeHost({ ...session, stack, policyPacks: [] }, host, options.giveUp),
  );
}

/** Neither command changes the state. */
async function open(options: HostCommandOptions): Promise<{ project: Project; stack: Stack }> {
  const project = projectFrom(options);
  const stack = await openStack(project);
  if (options.set) overrideSettings(stack, settingsFrom(options.set));
  return { project, stack };
}
