import type { Stack } from '@pulumi/pulumi/automation';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { ChangeSet } from '../engine/pulumi/changes';
import { preview, UpdateError } from '../engine/pulumi/engine';
import { againstApplied } from '../engine/vms/manualChanges';
import { CommandError } from '../run/exit';
import type { PolicyName } from '../../config/shapes/policies';
import { planChanges } from '../../config/planner/planner';
import { planFrom, planRoll, type PlannedNode, type Plan, type Preview } from '../plan/rollPlan';
import { refuseRenamedNodes } from '../plan/renamedNodes';
import { CHANGE_POLICIES, type ChangePolicyConfig, type PendingChanges } from './changePolicies';
import { FindingCollector, type PolicyMessage } from '../engine/policyPacks/policyFindings';
import { readPolicyFile } from '../engine/policyPacks/policyConfig';
import { OWN_PACK } from '../engine/policyPacks/policyPacks';
import { usersLosses, type UsersLoss } from '../engine/state/usersResources';
import { asRolledOut, plannedChanges, type PlannedChange } from './plannedChanges';
import type { StackView } from '../engine/view';
import { pendingNodes } from '../plan/pendingNodes';

/** The results of all policies for the pending changes of a stack. */
export interface PolicyReport {
  stack: string;
  /** Number of checked resources. */
  resources: number;
  /** The pending change of each resource that would change. */
  changes: PlannedChange[];
  /** Only for a rollout: what the planner does to each node, in its order. */
  rollout?: PlannedNode[];
  /** What the changes delete or replace of the user's own program. */
  usersLosses?: UsersLoss[];
  findings: PolicyMessage[];
  /** Checks that need values which a preview does not know. The engine repeats them during the update. */
  postponed: PolicyMessage[];
  /** It has violations, but would have none as a rollout. */
  passesAsRollout?: true;
}

/** Chooses the method of each node. @throws CommandError if there is no plan. */
export type RolloutPlanner = (previewed: Preview) => Promise<Plan>;

/** By the name of a policy. `all` has the level of those that have none. */
export type ChangePolicyConfigs = Partial<Record<PolicyName | 'all', ChangePolicyConfig>>;

/** The number of control planes is odd, so it always changes by two. In a rollout, they join and leave one at a time. */
export const ROLLOUT_LEVELS: ChangePolicyConfigs = { 'control-planes-by-one': { enforcementLevel: 'disabled' } };

/** Previews the stack and runs all policies. Changes nothing. @param planner checks the changes as a rollout makes them. */
export async function checkStack(
  view: StackView<Stack>,
  packs: string[],
  planner?: RolloutPlanner,
): Promise<PolicyReport> {
  const { stack } = view;
  const changes = new ChangeSet();
  const collector = new FindingCollector();
  try {
    await preview(stack, {
      policyPacks: packs,
      // Allows a preview that replaces several nodes: a policy reports that.
      run: { preview: { planOnly: true } },
      onEvent: (event) => {
        changes.add(event);
        collector.add(event);
      },
    });
  } catch (error) {
    // A violation makes the preview fail too.
    if (!(error instanceof UpdateError) || !collector.blocks) throw error;
  }
  const state = await view.state();
  const configured = packs.includes(OWN_PACK) ? (await readPolicyFile(stack, packs))?.builtIn : undefined;
  const check = (oneByOne: boolean) =>
    checkChanges(
      { changes: changes.all(), open: state.halfReplacedNodes(), oneByOne },
      { ...(oneByOne && ROLLOUT_LEVELS), ...configured },
    );
  const checked = check(planner !== undefined);
  const { refusals, ...pending } = planner
    ? await rolloutOf(view, collector.blocks ? undefined : changes, planner)
    : {
        changes: plannedChanges(changes.touched()),
        refusals: collector.blocks || !state.isBootstrapped() ? [] : await refusalsOf(view, changes),
      };
  return {
    stack: stack.name,
    resources: changes.all().length,
    ...pending,
    usersLosses: usersLosses(changes.all()),
    findings: [...collector.findings(changes), ...checked.findings, ...refusals.map(plannerNote)],
    postponed: [...collector.postponed(changes), ...checked.postponed],
    ...(isBlocked(checked) && !collector.blocks && !isBlocked(check(true)) && { passesAsRollout: true }),
  };
}

type Refusal = Pick<Finding, 'message' | 'node'>;

/** @param changes undefined if a violation has ended the preview, which then lacks the deletions. */
async function rolloutOf(
  view: StackView<Stack>,
  changes: ChangeSet | undefined,
  planner: RolloutPlanner,
): Promise<Pick<PolicyReport, 'changes' | 'rollout'> & { refusals: Refusal[] }> {
  let previewed: Preview | undefined;
  try {
    previewed = await (changes ? previewedIn(view, changes) : planRoll(view));
    const plan = await planner(previewed);
    const made = asRolledOut(previewed.changes, plan);
    return { changes: plannedChanges(made), rollout: plan.nodes, refusals: plan.refused };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    // `plan` ends with the same error, so no node changes.
    const made = previewed ? asRolledOut(previewed.changes, { ...previewed, nodes: [] }) : [];
    return { changes: plannedChanges(made), rollout: [], refusals: [{ message: error.message }] };
  }
}

/** What `planRoll` would return, without a second preview. */
async function previewedIn(view: StackView<Stack>, changes: ChangeSet): Promise<Preview> {
  const { config, state } = await view.configAndState();
  refuseRenamedNodes(config, state);
  changes.correct((change) => againstApplied(config, state, change));
  return planFrom(changes);
}

/** What the planner refuses, without a look at the cluster. */
async function refusalsOf(view: StackView<Stack>, changes: ChangeSet): Promise<Refusal[]> {
  const { config, state } = await view.configAndState();
  const pending = await pendingNodes(view.stack, planFrom(changes), { config, state });
  const { refused, impossible } = planChanges(pending, config, { approveMajor: true });
  return [...refused, ...impossible.map((message) => ({ message }))];
}

/** Only a note, because the exit code of `check` is only about policies. */
function plannerNote({ message = '', node }: Refusal): PolicyMessage {
  const description = 'The commands up and roll refuse it.';
  return { policy: 'possible-change', description, level: 'advisory', message, node };
}

/** Runs the policies for changes, with the levels of the policy configuration. */
export function checkChanges(
  upcoming: PendingChanges,
  configs: ChangePolicyConfigs,
): Pick<PolicyReport, 'findings' | 'postponed'> {
  const found: Pick<PolicyReport, 'findings' | 'postponed'> = { findings: [], postponed: [] };
  for (const { name, description, check } of CHANGE_POLICIES) {
    const config = configs[name] ?? {};
    const level = config.enforcementLevel ?? configs.all?.enforcementLevel ?? 'mandatory';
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

export function isBlocked({ findings }: Pick<PolicyReport, 'findings'>): boolean {
  return findings.some(({ level }) => level === 'mandatory');
}
