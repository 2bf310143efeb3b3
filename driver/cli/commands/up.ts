import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { ENTRIES_NOT_INSTALLED } from '@prox-ops/operations/addOns/installation';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { runContext, runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import { RunBackups } from '../../features/backup/automatic';
import { reportBuilt } from '@prox-ops/operations/lease/rolloutStatus';
import { connectKubernetes, proxmoxToken } from '../../engine/access/access';
import { bestEffort } from '../../rollout/common/bestEffort';
import { refuseOldProxmox } from '../../features/init/checks';
import { packsFor, type PolicyOptions } from '../../engine/policyPacks/policyPacks';
import { Blocked, CommandError, ExitCode } from '../../run/exit';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { updateDigest, isStackUpToDate, noteFullUpdate, prepareSkip } from '../../rollout/common/lastUpdate';
import { type Digests, readDigests, type Session } from '../../rollout/common/run';
import type { KnownPreview } from '../../rollout/commands/attempt';
import { applyWithoutDrain, confirmUp, NeedsRollout } from '../../rollout/commands/withoutDrain';
import { openStack, type Project } from '../../engine/project/project';
import { requireAddOnFiles } from '../../stack/firstBuildFiles';
import { refuseBeforePreview } from '../../rollout/guards/blockers';
import { enforceChangePolicies } from '../../policyCheck/enforce';
import { refuseOldDataDisks } from '../../features/rebuild/emptyEtcd';
import { RecordFile } from '../../features/rebuild/record';
import { importEncryptedSecrets } from '../../features/secrets/importing';
import { PlannedFiles } from '../../features/automation/applied/plannedFiles';
import { inSession, reconcileFirst } from '../inSession';
import { showValues } from '../showValues';
import { NOTHING_SEEN, type SeenInUpdate, updateAll } from '../updateAll';
import { updateComponents } from '../../rollout/cluster/talosManifests';
import { isUnapplied } from '../../plan/drift/manualChange';
import { unappliedText, whyNotDone } from '../../rollout/guards/inEffect';
import type { Plan } from '../../plan/rollPlan';
import type { RunSession } from '../../run/session';
import type { StackState } from '../../engine/state/state';
import { readSituation, type SituationFinding, situationText } from '../situation/read';
import { projectFrom, type RunOptions } from './options';
import type { Stack } from '@pulumi/pulumi/automation';
import { say } from '../../../tools/print';
import { differencesOfKind } from '../../../config/planner/differences';
import { hasProxmox } from '../../../config/nodes/metal';
import type { StackConfig } from '../../../config/schema';
import { recordCredentials } from '../../engine/repairs/repairs';
import { withDefaultRegion } from '../../features/firstBuild/defaultRegion';
import { planBuild, type PlannedBuild } from '../../features/firstBuild/planBuild';
import { canAsk, askIn } from '../ask';
import { addOwnershipTags } from '../../engine/repairs/ownershipTags';
import { promptAboutLosses } from '../../features/firstBuild/losses';
import { mayLoseData, usersLosses, type UsersLoss } from '../../engine/state/usersResources';
import { usersLossActions, usersLossLines } from '../../show/usersResources';
import { clusterPorts } from '../../engine/access/ports';
import { StackView } from '../../engine/view';

export interface UpCommandOptions extends RunOptions, PolicyOptions {
  /** Start with an empty etcd, although a snapshot or data disks of an earlier cluster exist. */
  empty?: boolean;
}

/** What the stages of `up` share. */
interface Up {
  options: UpCommandOptions;
  project: Project;
  session: RunSession & Session;
  digests: Digests;
  view: StackView<Stack>;
  config: StackConfig;
  files: PlannedFiles;
  /** The cluster was not built when this run began. */
  isNew: boolean;
  /** The state when this run began. */
  found: StackState;
}

/** `prox-ops up`: builds the cluster, or applies changes that drain no node. At a terminal, it offers `roll` for all others. */
export async function upCommand(options: UpCommandOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  const stack = await openStack(project, true);
  return withDefaultRegion(new StackView(stack), () => runUp(options, project, stack));
}

async function runUp(options: UpCommandOptions, project: Project, stack: Stack): Promise<ExitCode> {
  let forRoll: KnownPreview | undefined;
  const exitCode = await inSession({ project, stack, command: 'up', options }, async (session) => {
    const up = await checkProject({ options, project, stack }, session);
    await repairState(up);
    const planned = await planUpOrRoll(up);
    if ('forRoll' in planned) {
      forRoll = planned.forRoll;
      return { continues: ExitCode.blocked };
    }
    const seen = await applyPlan(up, planned);
    await recordResult(up, seen);
    await requireEffect(up, planned);
    return { done: await reportResult(up, planned, seen) };
  });
  return forRoll ? continueWithRoll(options, forRoll) : exitCode;
}

/** Refuses what can be refused without a preview. */
async function checkProject(
  { options, project, stack }: Pick<Up, 'options' | 'project'> & { stack: Stack },
  session: RunSession,
): Promise<Up> {
  const files = await PlannedFiles.read(project);
  const policyPacks = packsFor(options, session.log);
  const view = new StackView(stack);
  const found = await view.state();
  const isNew = !found.isBuilt();
  const pending = new RecordFile(project.directory, stack.name).pendingSnapshot();
  if (pending && (pending.begun || (isNew && options.empty !== true))) refuseEmptyEtcd(pending);
  const [token, config] = await Promise.all([proxmoxToken(stack), view.config()]);
  for (const warning of isNew ? requireAddOnFiles(config, project.directory) : [])
    session.log.notice('add-ons', warning);
  await refuseBeforePreview('up', view);
  if (isNew && hasProxmox(config)) await refuseOldProxmox(clusterPorts(stack).proxmox(config.proxmox.endpoint, token));
  const digests = readDigests(stack);
  return { options, project, session: { ...session, stack, policyPacks }, digests, view, config, files, isNew, found };
}

/** Cleans up after a killed run, and adds to the state what the plan needs. */
async function repairState({ options, session, view, config, isNew }: Up): Promise<void> {
  const { stack, log, signal } = session;
  await reconcileFirst(stack, session, options.yes, (interruptedVms) => planBuild(session, config, interruptedVms));
  await addOwnershipTags(view, { report: log.reconciled, signal, noteChange: () => log.noteChange() });
  if (isNew) await importEncryptedSecrets(stack, config, log.reconciled);
  const state = await view.state();
  if (!isNew && !state.hasCredentials()) await recordCredentials(stack, state, { report: log.reconciled });
}

/** If a node must be drained and a person can confirm that, `roll` gets the preview instead. @throws Blocked. */
async function planUpOrRoll({
  options,
  session,
  digests,
  config,
}: Up): Promise<PlannedBuild | { forRoll: KnownPreview }> {
  const offersRoll = process.stdin.isTTY && process.stdout.isTTY && !options.json && !options.yes;
  try {
    return await planBuild(session, config);
  } catch (error) {
    if (!offersRoll || !(error instanceof NeedsRollout)) throw error;
    return {
      forRoll: { previewed: error.previewed, digest: await updateDigest({ ...session, ...digests }), replace: [] },
    };
  }
}

async function continueWithRoll(options: UpCommandOptions, previewed: KnownPreview): Promise<ExitCode> {
  say(`This change needs a rollout. Here is the plan of ${proxOps('roll')}`);
  Object.assign(process.env, runEnvironment({ ...runContext(), command: { ...runContext().command, name: 'roll' } }));
  return (await import('./roll.js')).rollCommand(options, previewed);
}

/** Applies the policies to the plan, and asks about everything that it would lose. */
async function isAccepted({ options, session, config, found }: Up, planned: PlannedBuild): Promise<boolean> {
  const { plan, first } = planned;
  requireCluster(plan);
  if (first && first.etcd !== 'runs' && options.empty !== true)
    await refuseOldDataDisks(session.stack, config, found, 'up');
  await enforceChangePolicies(session, plan);
  await showValues(session, plan, !options.json);
  const ask = askIn(session, options.yes);
  const ofVms = await promptAboutLosses(session.stack, config, planned);
  if (ofVms !== undefined && options.yes) session.log.notice('cluster', `${ofVms} Confirmed with --yes.`);
  if (ofVms !== undefined && !(await ask(ofVms))) return false;
  const ofUser = promptAboutUsersLosses(usersLosses(plan.changes));
  return ofUser === undefined || ask(ofUser);
}

/** First the new settings of the nodes, and then the whole stack, unless nothing is left for that update. */
async function applyPlan(up: Up, planned: PlannedBuild): Promise<SeenInUpdate> {
  const { session, digests, config, files } = up;
  const { plan } = planned;
  const { confirmed, settings } = await confirmUp(session, digests, config, planned, () => isAccepted(up, planned));
  await files.record();
  const sources = { ...session, ...digests };
  const skipUpdate = await prepareSkip(sources, plan.changes);
  await applyWithoutDrain(confirmed, plan, settings);
  const isDone =
    (await skipUpdate(confirmed.progress.awaitingUpdate)) || (await isStackUpToDate(sources, plan.changes));
  return isDone ? NOTHING_SEEN : updateAll(confirmed, config, planned);
}

/** In the state, in Proxmox, in the cluster and in a backup. */
async function recordResult(up: Up, seen: SeenInUpdate): Promise<void> {
  const { project, session, digests, view, config, files, isNew } = up;
  const { stack, log, signal } = session;
  await noteFullUpdate({ ...session, ...digests });
  // The cluster runs, so the snapshot of an earlier or abandoned teardown is out of date.
  const record = new RecordFile(project.directory, stack.name);
  if (record.pendingSnapshot()) record.remove();
  await files.record({ isComplete: true });
  // The holders of an earlier cluster have their proof now.
  if (isNew) await addOwnershipTags(view, { report: log.reconciled, signal });
  if (!(await view.state()).hasCredentials()) throw new CommandError(withoutExports());
  if (seen.hasChanged && config.addons.driverAccess)
    await bestEffort(log, 'condition', async () => reportBuilt(await connectKubernetes(stack, config)));
  await new RunBackups(project, stack, log).after();
}

/** An update can succeed although a change is not in effect on its node. */
async function requireEffect({ session, isNew }: Up, { plan, changes }: PlannedBuild): Promise<void> {
  if (isNew) return;
  // Talos only stores a flag of kube-proxy or flannel.
  const failure = changes.some(({ role }) => role === 'controlplane') ? await updateComponents(session) : undefined;
  let differences = plan.manualChanges;
  const why = failure ?? (await whyNotDone(session, plan, (found) => (differences = found.manualChanges)));
  if (why !== undefined) throw new CommandError(why);
  const unapplied = unappliedText(differences);
  if (unapplied !== undefined) session.log.notice('cluster', unapplied);
}

/** Logs what the user should do next. @returns the closing sentences. */
async function reportResult(
  { session: { stack, log }, config, isNew }: Up,
  { plan, changes }: PlannedBuild,
  seen: SeenInUpdate,
): Promise<string> {
  const { withoutNetwork, installsGitOps, skipped } = seen;
  // The update has succeeded, whatever this read finds.
  const situation = await readSituation(new StackView(stack)).catch(() => undefined);
  for (const { name } of plan.nodes.filter(
    ({ differences }) => differencesOfKind(differences, 'larger disk').length > 0,
  ))
    log.notice(name, `${NEXT_REBOOT}: ${proxOps(`reboot ${name}`)}`);
  // The GitOps tool is only installed once a node is Ready.
  if (withoutNetwork && !installsGitOps)
    log.notice('cluster', config.bootstrap?.length ? nextWithOwnCni() : nextWithoutCni());
  else if (isNew && !situation) log.notice(config.cluster.name, nextUse());
  for (const notice of new Set(skipped))
    log.notice(notice === ENTRIES_NOT_INSTALLED ? 'prox-ops:bootstrap' : 'add-ons', notice);
  if (installsGitOps && config.gitops) log.notice('applications', NEXT_APPLICATIONS[config.gitops.tool]);
  const hasChanged = seen.hasChanged || changes.length > 0;
  const manual = plan.manualChanges.filter((one) => !isUnapplied(one));
  const differing = [...new Set(manual.flatMap(({ node }) => node ?? []))];
  return upText(config.cluster.name, { isNew, hasChanged, differing }, situation);
}

/** Without a terminal, only a loss of data needs `--yes`: each edit of a ConfigMap is a replacement. */
function promptAboutUsersLosses(losses: UsersLoss[]): string | undefined {
  if (!losses.some((loss) => mayLoseData(loss) || canAsk())) return undefined;
  const actions = usersLossActions(losses).join(', and ');
  return [...usersLossLines(losses), `Apply the changes, and ${actions}?`].join('\n');
}

/** What `up` has done, and why the cluster does not run as usual, if that is so. */
export function upText(
  cluster: string,
  { isNew, hasChanged, differing = [] }: Record<'isNew' | 'hasChanged', boolean> & { differing?: string[] },
  situation: SituationFinding | undefined,
): string {
  const unchanged = differing.length > 0 ? 'Nothing was changed' : 'Nothing had to be changed';
  const result = hasChanged
    ? `The changes of the stack file were applied to the cluster ${cluster}.`
    : `${unchanged} in the cluster ${cluster}.`;
  return [
    isNew ? `The cluster ${cluster} is built.` : result,
    ...(differing.length > 0
      ? [`What was changed manually on ${named(differing)} still differs from the stack file.`]
      : []),
    ...(situation ? [situationText(situation)] : []),
  ].join(' ');
}

const NEXT_REBOOT = 'Its disk is larger now, but Talos uses the new space only after a reboot';
const nextUse = (): string =>
  `The cluster is ready. To use it with kubectl: ${proxOps('kubeconfig --merge')}\n` +
  `Save a backup on another machine: ${proxOps('backup FILE')}`;
/** How to see that the applications of a GitOps tool arrive. */
const NEXT_APPLICATIONS = {
  flux: 'Flux now installs them. To watch it: kubectl get kustomizations --all-namespaces',
  argocd: 'Argo CD now installs them. To watch it: kubectl get applications --namespace argocd',
};
const nextWithoutCni = (): string =>
  `No node is Ready until you install a CNI, as ${packagePath('docs/gitops.md#the-pod-network')} describes. Then check the cluster: ${proxOps('health')}`;
const nextWithOwnCni = (): string =>
  `No node is Ready until a CNI runs. If prox-ops:bootstrap has installed yours, wait for it: ${proxOps('health --wait')}`;

/** `init` keeps the program of an existing Pulumi project. */
function requireCluster({ changes }: Plan): void {
  if (changes.some(({ urn }) => urn.includes('prox-ops:cluster:Cluster'))) return;
  throw new Blocked(
    `The Pulumi program creates no cluster. Add \`new Cluster()\` to it, as ${packagePath('docs/library.md')} shows.`,
  );
}

const withoutExports = (): string =>
  'prox-ops cannot reach the cluster, because the Pulumi program does not export its credentials. ' +
  `Add \`export const { kubeconfig, talosconfig } = cluster;\` to it, then run ${proxOps('up')}`;

/** After `destroy`, `restore` or an interrupted `rebuild`, an update would bootstrap an empty etcd instead of their snapshot. */
function refuseEmptyEtcd({ file, begun }: { file: string; begun: boolean }): never {
  throw new Blocked(
    begun
      ? `An unfinished rebuild must restore etcd from ${file}. To finish it: ${proxOps(`rebuild --snapshot ${shellWord(file)}`)}`
      : `The cluster would start empty, although its objects are saved in ${file}.\n` +
          `To get them back: ${proxOps('rebuild')}\nTo start without them: ${proxOps('up --empty')}`,
  );
}
