import type { Stack } from '@pulumi/pulumi/automation';
import type { ChangeMethod } from '@prox-ops/operations/procedure/changeNodes';
import { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import { hasPendingInstallation } from '@prox-ops/operations/methods/inPlace/bootEntry';
import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { onError } from '@prox-ops/operations/runtime/errors';
import { liveOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { drawbackOfNewVm } from '../../../config/planner/change';
import { proxmoxOf } from '../../engine/access/clients';
import { withAvoidableLosses } from '../../plan/avoidableLosses';
import { withDrawbacks } from '../../plan/successors';
import { noDiskFor, noNewVm, ownImageOf } from '../../../config/nodes/images';
import { planCluster } from '../../../config/plan';
import { oppositeOf, type RunningRelease, slotOf, slotWith } from '../../../config/releases/slots';
import type { StackConfig } from '../../../config/schema';
import type { StackState } from '../../engine/state/state';
import { previewForNodes } from '../common/ownViolations';
import { neededBy, templateIdsIn } from '../common/prepare';
import { type WayBack, wayBackTo, noWayBack, talosRollback } from '../methods/wayBack';
import { wantedSchematics } from '../../engine/state/schematics';
import { EMPTY_PLAN, planRoll, type PlannedNode, type Preview } from '../../plan/rollPlan';
import { readPlan } from '../../plan/readPlan';
import { needNewVm } from '../../../config/planner/planner';
import { reasonsOf } from '../../../config/planner/reasons';
import { enforceChangePolicies } from '../../policyCheck/enforce';
import { Blocked, ExitCode } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import { absencesOf, type PreflightPlan } from '../../plan/preflightRequest';
import { readRolloutContext } from '../../plan/rolloutContext';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { refuse, requirePreflight } from '../guards/blockers';
import { readLease } from '../common/lease';
import { Replacement } from '../methods/replace';
import { rollBack } from '../methods/rollback';
import { unpermittedStepOptions } from '../node/procedureRun';
import { nodeInputs, type RunningNode, runningNode, runningUnlessDown } from '../node/runningNode';
import { basisOf, readDigests, type Run, type Session, unstoppable } from '../common/run';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { withNext } from '@prox-ops/operations/runtime/words';
import { recordInState } from '../methods/recordInState';
import { permissionsUpTo } from '../../plan/permissions';
import { vmText } from '@prox-ops/operations/deletion/doomed';
import { doubtText, type InterruptedCreation } from '../../engine/vms/interruptedCreations';
import { askAboutNodes } from '../../plan/deletions';
import { runProposal } from './frame';
import { findingsOfPlan } from '../../plan/drift/inTheWay';
import { StackView, type StackAndState } from '../../engine/view';
import { keptLines } from '../../plan/heldNodes';
import type { NodeInRun } from '@prox-ops/operations/runtime/contract/runContext';

/** Gives a node the release that it ran before. Call `reconcile` first. @throws Blocked; then nothing was changed. */
export async function rollBackOnRequest(
  given: Session,
  name: string,
  confirm: (question: string) => Promise<boolean>,
): Promise<ExitCode> {
  // Ctrl-C can only prevent the confirmation.
  const session = unstoppable(given);
  const { stack } = session;
  const digests = readDigests(stack);
  const view = new StackView(stack);
  const { config, state } = await view.configAndState();
  const kept = config.nodes[name]?.release;
  // After a rollback that failed, the other slot is the one with the broken release.
  if (kept !== undefined && state.halfReplacedNodes().includes(name))
    throw new Blocked(
      withNext(`The rollback of ${name} to slot ${kept} is not finished.`, proxOps(`roll --nodes ${name}`), ' '),
    );
  const running = await runningUnlessDown(stack, name);
  const release = previousRelease(config, state, name, running?.inputs.release.talos);
  if (!release) throw new Blocked(`${name} cannot be rolled back, because no earlier release of it is known.`);
  const way = wayBackTo(config, name, release);
  if (typeof way === 'string') throw new Blocked(`${name} cannot be rolled back, because ${way}.`);
  const { talos: to, kubernetes } = release;
  const { slot } = way;
  const plan = await previewWayBack(session, view, name, way);
  const { methodWith, from, replacement } = await methodFor(session, view, name, way, plan);
  const needsTemplates = Boolean(replacement?.prepare.length);
  const replaces = replacement !== undefined;
  const obstacle = await noWayBack(stack, name, to, replaces ? 'roll back' : 'finish');
  if (obstacle !== undefined)
    throw new Blocked(
      `${name} cannot be rolled back. ${obstacle} See ${packagePath('docs/control-planes.md')}#a-newer-etcd`,
    );
  const ofFactory = release.schematic !== undefined && !isOwnInstaller(release.schematic);
  if (ofFactory && release.schematic !== wantedSchematics(state)[config.nodes[name]?.variant ?? ''])
    session.log.progress(
      'it ran that release with other extensions or kernel arguments than the stack file has, and a rollback does not ' +
        `revert that edit. If they are the cause, revert them in the stack file, and run ${proxOps('roll')}`,
      name,
    );
  const planned = replaces ? 'roll back' : 'upgrade';
  const target = `Talos ${to} and Kubernetes ${kubernetes} (slot ${slot})`;
  const deletions = replaces ? await askAboutNodes(stack, state, [name], 'data') : [];
  const { node } = (await nodeInputs(stack, name)).inputs;
  const changes = replacement ?? absencesOf('upgrade', [{ node, talos: from, release }]);
  const begun = await preflight(session, view, way, {
    ...EMPTY_PLAN,
    ...changes,
    deletions,
  });
  const doubts = [
    ...deletions.map(doubtText),
    ...begun.map(
      (one) => ` ${vmText(one.vm)} is deleted first, because its creation was interrupted.${doubtText(one)}`,
    ),
  ];
  const question = `Roll ${name} back to ${target} ${replaces ? 'on a new VM' : 'in place'}, and keep it on that release?`;
  const proposal = {
    command: 'rollback',
    again: `rollback ${name}`,
    changes: [{ name, role: config.nodes[name]?.role ?? '', from, to, action: planned }],
    permissions: permissionsUpTo([name], replaces ? 'delete' : 'stop'),
    basis: basisOf(digests, plan.changes, 'unchecked'),
    deletions,
    confirm: async () => !given.signal.aborted && confirm(`${doubts.join('')} ${question}`.trim()),
  };
  const stop = await runProposal(session, proposal, async (confirmed) => {
    const why = 'The command rollback has asked for it.';
    const ending = await rollBack(confirmed, methodWith(confirmed), { way: { ...way, needsTemplates }, from, to, why });
    const after = await stackConfig(stack);
    // A rollout that has lost the Kubernetes API could not resume Flux.
    await cleanUpAfterCrash(session, after);
    if (ending === 'changed' && slotOf(after, name) !== after.releases.active)
      for (const line of keptLines([name])) session.log.notice('rollback', line);
  });
  return stop?.exitCode ?? ExitCode.ok;
}

/** Another VM may have the id of a template that this node does not need. The preflight checks the ids that it does. */
function previewWayBack(
  { policyPacks }: Session,
  view: StackView<Stack>,
  name: string,
  { run }: WayBack,
  replace?: string[],
): Promise<Preview> {
  return previewForNodes([name], policyPacks, (packs) =>
    planRoll(view, { ...run, preview: { acceptUsedIds: true } }, packs, replace),
  );
}

/**
 * Judges the cluster as it is, and the next VM as the stack file will have it.
 * @returns the node's template, if its creation was interrupted. @throws Blocked.
 */
async function preflight(
  session: Session,
  view: StackView<Stack>,
  { config }: WayBack,
  plan: PreflightPlan,
): Promise<InterruptedCreation[]> {
  const replaced = plan.absences ? [] : plan.nodes;
  const context = await readRolloutContext(
    view,
    replaced.length > 0 ? 'manual changes' : 'causes',
    templateIdsIn(plan.prepare),
  );
  const manual = context.machines ? findingsOfPlan(config, context.machines, replaced, []) : [];
  const manualChanges = manual.filter(({ node }) => replaced.some(({ name }) => name === node));
  await requirePreflight(session, { ...plan, command: 'rollback', manualChanges }, { ...context, config });
  return context.interruptedVms.filter(({ vm }) => vm.kind === 'template');
}

/**
 * The release with which the node last joined, if the machine or the stack file has another one by now. Otherwise the one before.
 * @param runs its Talos, if it answers.
 */
function previousRelease(
  config: StackConfig,
  state: StackState,
  name: string,
  runs?: string,
): RunningRelease | undefined {
  const [joined, own] = [state.releaseOf(name), slotOf(config, name)];
  const isWanted = (release: RunningRelease): boolean => slotWith(config, name, release) === own;
  if (joined && (!isWanted(joined) || (runs ?? joined.talos) !== joined.talos)) return joined;
  const other = oppositeOf(own);
  const inSlot = config.releases[other];
  const installer = ownImageOf(config, { slot: other, variant: config.nodes[name]?.variant ?? '' })?.installer;
  // The state knows none after a direct `pulumi up`, and after a rollout with a release before 0.6.0.
  return (
    state.formerReleases(name).findLast((one) => !isWanted(one)) ?? (inSlot && { ...inSlot, schematic: installer })
  );
}

/** How a node goes back. The method is made once the user has confirmed it. */
interface ChosenMethod {
  methodWith: (confirmed: Run) => ChangeMethod;
  from: string;
  replacement?: Pick<PreflightPlan, 'nodes' | 'prepare'>;
}

async function methodFor(
  session: Session,
  view: StackView<Stack>,
  name: string,
  way: WayBack,
  plan: Preview,
  isForced = false,
): Promise<ChosenMethod> {
  const { stack } = session;
  const { talos: to } = way.release;
  const { config, state } = await view.configAndState();
  refuse((await readPlan(stack, plan, { config, state }, { nodes: [] })).refused ?? []);
  const node = plan.nodes.find((one) => one.name === name);
  if (node?.metal) return inPlace(stack, node, way);
  if (node) {
    const back = { ...(await withOwnDrawbacks(stack, { config, state }, node)), action: 'roll back' as const };
    await enforceChangePolicies(session, plan, [back]);
    const [noDisk, needs] = [noDiskFor(way.config, name), needNewVm(node)];
    if (noDisk && needs.length > 0)
      throw new Blocked(`${noNewVm(name, noDisk)} Its rollback needs one: ${reasonsOf(needs)}.`);
    const prepare = neededBy(way.config, plan.prepare, [back]);
    // A template may fail, and the successor of the only control plane has to restore etcd.
    const isOnly = node.role === 'controlplane' && planCluster(config).controlPlanes.length === 1;
    const prefersOwnVm =
      needs.length === 0 &&
      !node.kubernetes &&
      (isOnly || prepare.length > 0 || (await isNewVmWorse(view, back, way.config)));
    // A machine that is down cannot install anything.
    if (noDisk || (prefersOwnVm && (await runningUnlessDown(stack, name)))) return inPlace(stack, node, way);
    return {
      methodWith: (confirmed) => new Replacement(confirmed, back),
      from: node.from ?? '',
      replacement: { nodes: [back], prepare },
    };
  }
  // The state gets a change in place only when the node is healthy.
  const running = await runningUnlessDown(stack, name);
  const runs = running?.inputs.release;
  const install = (node: RunningNode): ChosenMethod => ({
    methodWith: (confirmed) => talosRollback(confirmed, node, node.inputs.release),
    from: node.inputs.release.talos,
  });
  if (running && runs?.talos !== to) return install(running);
  // Only the lease knows whether the machine also boots that release next.
  const isHeld = (await readLease(stack))?.inProgress.some((one) => one.node === name);
  // A machine does not report which own installer it has.
  const mayDiffer = isOwnInstaller(runs?.schematic) || isOwnInstaller(running?.joined?.schematic);
  if (running && isHeld && (mayDiffer || (await mayBootOther(session, running)))) return install(running);
  if (isForced || !isHeld) throw new Blocked(`${name} already runs ${to}, so there is nothing to roll back.`);
  // Its machine does not boot, or has a new Kubernetes.
  if (config.nodes[name]?.metal)
    throw new Blocked(
      `${name} cannot be rolled back by a replacement, because it has no VM. If it does not boot, choose the previous Talos in ` +
        `its boot menu, and run ${proxOps('abort')}`,
    );
  return methodFor(session, view, name, way, await previewWayBack(session, view, name, way, [name]), true);
}

/** @param config as it will be after the rollback. */
async function isNewVmWorse(view: StackView<Stack>, back: PlannedNode, config: StackConfig): Promise<boolean> {
  if (drawbackOfNewVm(back.againstNewVm) !== undefined) return true;
  const context = await readRolloutContext(view, 'manual changes', []);
  const planOf = (nodes: PlannedNode[]): PreflightPlan => ({
    ...EMPTY_PLAN,
    command: 'rollback',
    nodes: nodes.map((node) => (node.againstNewVm.wouldLose ? { ...node, action: 'upgrade' } : node)),
  });
  const judged = await withAvoidableLosses(view.stack, [back], { ...context, config }, planOf);
  return judged.some(({ againstNewVm }) => againstNewVm.wouldLose !== undefined);
}

/** If Proxmox does not answer, the preflight of the replacement says so. */
async function withOwnDrawbacks(stack: Stack, known: StackAndState, node: PlannedNode): Promise<PlannedNode> {
  const { vmId } = node;
  const vm = await (await proxmoxOf(stack, known.config)).vm(vmId).catch(onError([ProxmoxError], () => undefined));
  return withDrawbacks([node], known, () => vm?.config && liveOptions(vm.config, vmId))[0] ?? node;
}

function mayBootOther(session: Session, { inputs }: RunningNode): Promise<boolean> {
  const steps = new NodeSteps(inputs, unpermittedStepOptions(session, inputs.node.name));
  return steps.withoutLease('roll back', hasPendingInstallation);
}

/**
 * A node without a VM, without a disk image, or whose new VM would be worse, gets its previous Talos from its installer.
 * @throws Blocked if Kubernetes differs, too.
 */
async function inPlace(stack: Stack, node: PlannedNode, { slot, config }: WayBack): Promise<ChosenMethod> {
  const { name, to, kubernetes } = node;
  if (kubernetes)
    throw new Blocked(
      `${name} cannot be rolled back to Kubernetes ${kubernetes.to}, because it cannot get a new VM. To go ` +
        `back by a patch release, set nodes.${name}.release: ${slot} and run ${proxOps('roll')}`,
    );
  const running = await runningNode(stack, name);
  const { release } = running.inputs;
  const { nodes } = planCluster(config);
  const planned = nodes.find((one) => one.name === name) ?? running.planned;
  const joined = running.joined ?? release;
  const ofFactory = isOwnInstaller(joined.schematic)
    ? wantedSchematics(running.state)[planned.variant]
    : joined.schematic;
  const schematic = planned.installer ?? ofFactory;
  if (schematic === undefined)
    throw new Blocked(
      `The state has no schematic for slot ${slot}. Set nodes.${name}.release: ${slot} and run ${proxOps('roll')}`,
    );
  const previous = { ...joined, talos: to, schematic };
  // The state gets the schematic that was installed, not a newer one of the stack file.
  const inRun: NodeInRun = { slot, change: { action: 'apply', kept: { release: previous } } };
  const recorded = { what: `Talos ${to}`, again: proxOps(`rollback ${name}`), inRun };
  const methodWith = (confirmed: Run): ChangeMethod => {
    const method: ChangeMethod = talosRollback(confirmed, { ...running, joined: previous }, release);
    method.record = () => recordInState(confirmed, planned, { ...node, action: 'roll back' }, recorded);
    return method;
  };
  return { methodWith, from: release.talos };
}
