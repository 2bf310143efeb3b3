import { readFile } from 'node:fs/promises';
import type { Stack } from '@pulumi/pulumi/automation';
import { ChangeSet } from '../engine/changes';
import { preview, UpdateError } from '../engine/engine';
import { CommandError, messageOf } from '../run/exit';
import { planChanges } from '../../config/planner/planner';
import { planFrom } from '../plan/rollPlan';
import { pendingNodes } from '../plan/readPlan';
import { stackConfig } from '../stack/stackFile';
import { readState } from '../engine/state';
import { CHANGE_POLICIES, type ChangePolicyConfig, type PendingChanges } from './changePolicies';
import { FindingCollector, type PolicyMessage } from '../engine/policyFindings';
import { packConfigs } from '../engine/policyPacks';
import { plannedChanges, type PlannedChange } from './plannedChanges';

/** The results of all policies for the pending changes of a stack. */
export interface PolicyReport {
  stack: string;
  /** Number of checked resources. */
  resources: number;
  /** The pending change of each resource that would change. */
  changes: PlannedChange[];
  findings: PolicyMessage[];
  /** Checks that need values which a preview does not know. The engine repeats them during the update. */
  postponed: PolicyMessage[];
  /** It has violations, but would have none as a rollout. */
  passesAsRollout?: true;
}

/** Previews the stack and runs all policies. Changes nothing. */
export async function checkStack(stack: Stack, packs: string[], oneByOne: boolean): Promise<PolicyReport> {
  const changes = new ChangeSet();
  const collector = new FindingCollector();
  try {
    await preview(stack, {
      policyPacks: packs,
      // Allows a preview that replaces several nodes: a policy reports that.
      run: { planOnly: true },
      onEvent: (event) => {
        changes.add(event);
        collector.add(event);
      },
    });
  } catch (error) {
    // A violation makes the preview fail too.
    if (!(error instanceof UpdateError) || !collector.blocks) throw error;
  }
  const state = await readState(stack);
  const upcoming = { changes: changes.all(), open: state.halfReplacedNodes(), oneByOne };
  const configs = await changeConfigs(packConfigs(packs, stack.workspace.workDir, stack.name));
  const checked = checkChanges(upcoming, configs);
  const refusals = collector.blocks || !state.isBootstrapped() ? [] : await plannerNotes(stack, changes);
  const asRollout = !collector.blocks && !isBlocked(checkChanges({ ...upcoming, oneByOne: true }, configs));
  return {
    stack: stack.name,
    resources: changes.all().length,
    changes: plannedChanges(changes.touched()),
    findings: [...collector.findings(changes), ...checked.findings, ...refusals],
    postponed: [...collector.postponed(changes), ...checked.postponed],
    ...(isBlocked(checked) && asRollout && { passesAsRollout: true }),
  };
}

/** What the planner refuses. These are notes, because the exit code of `check` is only about policies. */
async function plannerNotes(stack: Stack, changes: ChangeSet): Promise<PolicyMessage[]> {
  const [config, state] = await Promise.all([stackConfig(stack), readState(stack)]);
  const pending = await pendingNodes(stack, { ...planFrom(changes), changes: changes.all() }, { config, state });
  const { refused, impossible } = planChanges(pending, config, { approveMajor: true });
  const about = { policy: 'possible-change', description: 'The commands up and roll refuse it.', urn: undefined };
  const all = [...refused, ...impossible.map((message) => ({ message, node: undefined }))];
  return all.map(({ message = '', node }) => ({ ...about, level: 'advisory', message, node }));
}

/** Runs the policies for changes, with the levels of the policy configuration. */
export function checkChanges(
  upcoming: PendingChanges,
  configs: Record<string, ChangePolicyConfig | string>,
): Pick<PolicyReport, 'findings' | 'postponed'> {
  const found: Pick<PolicyReport, 'findings' | 'postponed'> = { findings: [], postponed: [] };
  for (const { name, description, check } of CHANGE_POLICIES) {
    const config = settingsOf(configs[name]);
    const level = config.enforcementLevel ?? settingsOf(configs.all).enforcementLevel ?? 'mandatory';
    if (level === 'disabled') continue;
    for (const { message, change, unknown } of check(upcoming, config))
      (unknown === true ? found.postponed : found.findings).push({
        policy: name,
        description,
        level: unknown !== true && level !== 'advisory' ? 'mandatory' : 'advisory',
        message,
        urn: change?.urn,
        node: change?.node,
      });
  }
  return found;
}

/** The configuration of a policy can be only its enforcement level. */
function settingsOf(config: ChangePolicyConfig | string | undefined): ChangePolicyConfig {
  return typeof config === 'string' ? { enforcementLevel: config } : (config ?? {});
}

export async function changeConfigs(files: string[]): Promise<Record<string, ChangePolicyConfig | string>> {
  const merged: Record<string, ChangePolicyConfig | string> = {};
  for (const file of files.filter((name) => name !== '')) {
    try {
      Object.assign(merged, JSON.parse(await readFile(file, 'utf8')));
    } catch (error) {
      throw new CommandError(`The policy configuration ${file} cannot be read as JSON: ${messageOf(error)}`);
    }
  }
  return merged;
}

export function isBlocked({ findings }: Pick<PolicyReport, 'findings'>): boolean {
  return findings.some(({ level }) => level === 'mandatory');
}
