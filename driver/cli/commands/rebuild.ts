import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { counted } from '@prox-ops/operations/runtime/words';
import type { Stack } from '@pulumi/pulumi/automation';
import { tryRead } from '@prox-ops/operations/runtime/read';
import { hasProxmox } from '../../../config/nodes/metal';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { proxmoxOf } from '../../engine/access/clients';
import { wayToProxmox } from '../../engine/access/wayToProxmox';
import { say, warn } from '../../../tools/print';
import { confirmed } from '../ask';
import { packsFor, type PolicyOptions } from '../../engine/policyPacks/policyPacks';
import { Blocked, ExitCode } from '../../run/exit';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { emptyDataDisks, emptyDiskText, refuseEmptyDisks, restoringDisksText } from '../../features/rebuild/emptyDisks';
import { refuseOldDataDisks } from '../../features/rebuild/emptyEtcd';
import { missingNodes, rebuild } from '../../features/rebuild/rebuild';
import { RecordFile, type RebuildRecord } from '../../features/rebuild/record';
import {
  chooseSnapshot,
  describeSnapshot,
  type ChosenSnapshot,
  type RebuiltCluster,
} from '../../features/rebuild/snapshot';
import { PlannedFiles } from '../../features/automation/applied/plannedFiles';
import { inSession, reconcileFirst } from '../inSession';
import type { StackState } from '../../engine/state/state';
import { refuseBeforePreview } from '../../rollout/guards/blockers';
import { requireAddOnFiles } from '../../stack/firstBuildFiles';
import { fingerprint } from '../../features/secrets/bundle';
import { mustBeSame } from '../../features/secrets/copy';
import { formerCas } from '../../features/secrets/held';
import { openWithConfig, type RunOptions } from './options';
import { copyFrom, requireSecrets } from './secrets';
import { planPorts } from '../../plan/ports';
import { doubtText } from '../../engine/vms/interruptedCreations';
import { askAboutNodes } from '../../plan/deletions';
import { ChangeSet } from '../../engine/pulumi/changes';
import { preview } from '../../engine/pulumi/engine';
import { isUsersObject, usersLosses, type UsersLoss } from '../../engine/state/usersResources';
import { consentsTo } from '../../rollout/common/update';
import { usersLossLines } from '../../show/usersResources';

export interface RebuildCommandOptions extends RunOptions, PolicyOptions {
  secretsCopy?: string;
  identity?: string;
  /** File of an etcd snapshot. */
  snapshot?: string;
  /** Start with an empty etcd, although a snapshot or data disks of the earlier cluster exist. */
  empty?: boolean;
  /** The nodes that may get empty data disks without a confirmation prompt. */
  loseDisk?: string[];
}

/** `prox-ops rebuild`: rebuilds a destroyed cluster with the same secrets, so that old credentials stay valid. */
export async function rebuildCommand(options: RebuildCommandOptions): Promise<ExitCode> {
  const { project, stack, view, config } = await openWithConfig(options);
  const held = await requireSecrets(stack);
  const { secretsCopy } = options;
  if (secretsCopy !== undefined) mustBeSame(secretsCopy, await copyFrom(secretsCopy, options), held.bundle);
  const record = new RecordFile(project.directory, stack.name);
  const state = await view.state();
  const unfinished = record.read(fingerprint(held.bundle));
  const former = await formerCas(project).read();
  const { name } = config.cluster;
  const snapshot = await snapshotFor(options, { name, bundle: held.bundle, config, former }, state, unfinished);
  const missing = missingNodes(state, planCluster(config));
  if (missing.length === 0 && unfinished?.begun !== true) {
    if (options.json !== true) say(`Nothing to rebuild: every node exists. To check the cluster: ${proxOps('health')}`);
    return ExitCode.ok;
  }
  await refuseDeadToken(stack, config);
  await refuseBeforePreview('rebuild', view);
  const etcd = snapshot === undefined ? 'with an empty etcd' : `with etcd from ${describeSnapshot(snapshot)}`;
  const question =
    `Rebuild ${counted(missing.length, 'node')} of the cluster ${name} with its Talos secrets (Talos CA ` +
    `${fingerprint(held.bundle)}), and ${state.isBootstrapped() ? 'keep etcd' : etcd}?`;
  if (snapshot === undefined && !state.isBootstrapped()) {
    for (const warning of requireAddOnFiles(config, project.directory)) warn(warning);
    // A rebuild that has begun without a snapshot has passed this check.
    if (options.empty !== true && unfinished?.begun !== true) await refuseOldDataDisks(stack, config, state, 'rebuild');
  }
  // An unfinished rebuild has asked about the nodes that it has begun.
  const asked = unfinished?.begun === true ? unfinished.made : [];
  const unasked = missing.map((node) => node.name).filter((node) => !asked.includes(node) && !state.hasVm(node));
  const emptyDisks = await emptyDataDisks(stack, config, unasked);
  if (options.yes === true && options.empty !== true) {
    const flags = options.snapshot === undefined ? [] : ['--snapshot', shellWord(options.snapshot)];
    refuseEmptyDisks(emptyDisks, options.loseDisk?.flatMap((list) => list.split(',')) ?? [], flags);
  }
  const programDigest = planPorts(stack).programDigest(stack);
  // After a correction of the stack file, a node that an interrupted rebuild has begun may get another VM.
  const begun = await askAboutNodes(
    stack,
    state,
    missing.map((node) => node.name),
    'member',
  );
  const doubts = begun.map(doubtText).join('');
  const mayLose =
    doubts === ''
      ? ''
      : `A VM that an earlier run has made is deleted if the stack file now asks for another.${doubts}\n`;
  const losses = await usersLossesOfRebuild(stack, state);
  const ofDisks = emptyDisks.length === 0 ? [] : [...emptyDisks.map(emptyDiskText), restoringDisksText()];
  const lost = [...ofDisks, ...usersLossLines(losses)].map((line) => `${line}\n`);
  if (!(await confirmed(mayLose + lost.join('') + question, name, options.yes))) return ExitCode.interrupted;
  return inSession({ project, stack, command: 'rebuild', options }, async (session) => {
    for (const disk of emptyDisks) session.log.notice(disk.node, emptyDiskText(disk));
    const consents = consentsTo(session.log, begun, losses);
    await reconcileFirst(stack, session, options.yes);
    await (await PlannedFiles.read(project)).record();
    const policyPacks = packsFor(options, session.log);
    return rebuild({ stack, config, held, policyPacks, programDigest, record, snapshot, consents }, session);
  });
}

/** A new Proxmox does not know the token of the old one. */
async function refuseDeadToken(stack: Stack, config: StackConfig): Promise<void> {
  if (!hasProxmox(config)) return;
  const proxmox = await proxmoxOf(stack, config);
  const answer = await tryRead(() => proxmox.get('/version'));
  if ('trouble' in answer && answer.status === 401)
    throw new Blocked(
      `The cluster is not rebuilt, because Proxmox refuses the API token (HTTP 401). ${wayToProxmox(answer)}`,
    );
}

/** Only a stack that has resources of the user needs a preview before the confirmation. */
async function usersLossesOfRebuild(stack: Stack, state: StackState): Promise<UsersLoss[]> {
  if (!state.wholeStack().some(isUsersObject)) return [];
  const changes = new ChangeSet();
  // The state is not reconciled yet, so an interrupted rebuild may have left VMs and a lease.
  const run = { preview: { planOnly: true, acceptUsedIds: true }, scope: { restoresEtcd: true } };
  await preview(stack, { run, onEvent: (event) => changes.add(event) });
  return usersLosses(changes.all());
}

/**
 * Checks the requested snapshot, or else the one that `destroy` or `restore` has noted. A rebuild that has begun must continue
 * with its snapshot: otherwise its nodes would have different etcd data.
 * @throws CommandError before anything is changed.
 */
async function snapshotFor(
  { snapshot: requested, empty = false }: RebuildCommandOptions,
  cluster: RebuiltCluster,
  state: StackState,
  unfinished: RebuildRecord | undefined,
): Promise<ChosenSnapshot | undefined> {
  const noted = unfinished?.snapshot;
  const previous = unfinished?.begun === true ? noted : undefined;
  const startOver = `To start over: ${proxOps('destroy')}`;
  if (previous && empty)
    throw new Blocked(`The unfinished rebuild must continue with its snapshot ${previous.file}. ${startOver}`);
  // A `destroy` that was interrupted early has left etcd in place.
  const file = requested ?? (previous ?? (empty || state.isBootstrapped() ? undefined : noted))?.file;
  if (file === undefined) return undefined;
  const chosen = await chooseSnapshot(file, cluster).catch((error: unknown) => {
    if (error instanceof Blocked && requested === undefined && !previous)
      error.message += `\nTo use another snapshot, pass --snapshot FILE. To start without one: ${proxOps('rebuild --empty')}`;
    throw error;
  });
  if (previous !== undefined && previous.sha256 !== chosen.contents.sha256)
    throw new Blocked(
      `The unfinished rebuild must continue with its snapshot ${previous.file} (SHA-256 ${previous.sha256}), ` +
        `but this file has the SHA-256 ${chosen.contents.sha256}. ${startOver}`,
    );
  if (previous === undefined && state.isBootstrapped())
    throw new Blocked(
      'The snapshot cannot be restored, because the cluster already has an etcd. ' +
        `To keep that etcd, leave out --snapshot. To restore the snapshot, first run: ${proxOps('destroy')}`,
    );
  return chosen;
}
