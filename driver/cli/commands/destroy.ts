import { resolve } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { clusterAccess, proxmoxToken } from '../../engine/access';
import { confirmed } from '../ask';
import { splitUrn } from '../../run/urn';
import { checkExisting, deleteSecrets, keepCopy, shouldDeleteSecrets } from '../../features/destroy/forget';
import { keptDisks } from '../../features/destroy/keptDisks';
import { lastSnapshot, type SourceReport, survey } from '../../features/destroy/survey';
import { refuseUndeletable } from '../../features/destroy/proxmoxSettings';
import { readTokenAccess } from '../../plan/privileges';
import { deletedVms, planTeardown, runNodes, tearDown } from '../../features/destroy/tearDown';
import { planText } from '../../features/destroy/view';
import { waitForStackLock } from '../../engine/engine';
import { Blocked, CommandError, ExitCode } from '../../run/exit';
import { openToChange, type Project } from '../../engine/project';
import { RecordFile } from '../../features/rebuild/record';
import { inSession } from '../inSession';
import type { Session } from '../../run/session';
import { stackConfig } from '../../stack/stackFile';
import { fingerprint } from '../../features/secrets/bundle';
import { mustBeSame } from '../../features/secrets/copy';
import { heldSecrets, type HeldSecrets } from '../../features/secrets/held';
import { projectFrom, type RunOptions } from './options';
import { hasProxmox } from '../../../config/metal';
import { refuseRunningMachines } from '../../features/destroy/metal';

export interface DestroyCommandOptions extends RunOptions {
  yes?: boolean;
  /** File for the copy of the Talos secrets. */
  secretsCopy?: string;
  recipient?: string[];
  /** Name of the cluster, to confirm that its Talos secrets are deleted too. */
  loseSecrets?: string;
  /** Confirms that Ceph loses its monitors. */
  loseCeph?: boolean;
}

/** `prox-ops destroy`: deletes the whole cluster but keeps the Talos secrets, so that it can be rebuilt. */
export async function destroyCommand(options: DestroyCommandOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  const stack = await openToChange(project);
  const config = await stackConfig(stack);
  const { name } = config.cluster;
  const deletesSecrets = shouldDeleteSecrets(process.env, name, options.loseSecrets);
  const held = await heldSecrets(stack);
  if (options.secretsCopy !== undefined && options.recipient === undefined && !deletesSecrets)
    await checkExisting(held, resolve(options.secretsCopy));
  await refuseRunningMachines(stack);
  const teardown = await planTeardown(stack, config);
  const { machines, scope } = teardown;
  const vmIds = deletedVms(teardown);
  if (hasProxmox(config))
    refuseUndeletable(await readTokenAccess(config.proxmox.endpoint, await proxmoxToken(stack), vmIds), vmIds);
  const [sources, disks] = await Promise.all([
    surveyOf(stack, config),
    keptDisks(config, machines, () => clusterAccess(stack, config)),
  ]);
  const plan = { cluster: name, machines, deleted: scope.deleted.length, kept: scope.kept, sources, deletesSecrets };
  (options.json === true ? process.stderr : process.stdout).write(`${planText({ ...plan, disks })}\n`);
  if (scope.deleted.length === 0 && scope.kept.every(({ why }) => why === 'the Talos secrets') && !deletesSecrets) {
    new RecordFile(project.directory, stack.name).reset();
    process.stdout.write(options.json === true ? '' : 'Nothing to destroy.\n');
    return ExitCode.ok;
  }
  if (disks?.ceph?.length && options.loseCeph !== true)
    throw new Blocked(
      'The data in Ceph would be lost, although its disks are kept. Nothing was changed. Next: back up its volumes, then pass --lose-ceph',
    );
  if (!(await confirmed(`Destroy cluster ${name}?`, name, options.yes === true))) return ExitCode.interrupted;
  return inSession({ project, stack, command: 'destroy', options }, (session) =>
    destroyCluster({ project, stack, config, session, held, deletesSecrets, options }),
  );
}

interface Run {
  project: Project;
  stack: Stack;
  config: StackConfig;
  session: Session;
  held: HeldSecrets | undefined;
  deletesSecrets: boolean;
  options: DestroyCommandOptions;
}

async function destroyCluster(run: Run): Promise<ExitCode> {
  const { project, stack, config, session, held, deletesSecrets, options } = run;
  const { log, runId, holder } = session;
  const { name } = config.cluster;
  await waitForStackLock(stack, log.reconciled, session.signal);
  // Before the first VM is deleted: a failed copy of the secrets stops the command here.
  if (held && !deletesSecrets) {
    const { secretsCopy, recipient: recipients = [] } = options;
    const file = secretsCopy === undefined ? {} : { file: resolve(secretsCopy) };
    const copy = await keepCopy(held, { project: project.directory, cluster: name, runId, recipients, ...file });
    log.progress(`Talos secrets (OS authority ${fingerprint(held.bundle)}): copied to ${copy} and verified`);
  }
  const snapshot = await snapshotOf(stack, config, project);
  if (snapshot.answered) log.progress(snapshot.found);
  else log.emit({ type: 'notice', subject: snapshot.source, message: `no final etcd snapshot: ${snapshot.found}` });
  log.emit({ type: 'run.started', runId, command: 'destroy', stack: stack.name, holder, nodes: runNodes(config) });
  new RecordFile(project.directory, stack.name).reset();
  const { scope, silent } = await tearDown(stack, config, session);
  const left = scope.kept.filter(({ why }) => why !== 'the Talos secrets');
  for (const { urn, why } of left)
    log.emit({ type: 'notice', subject: splitUrn(urn).name, message: `skipped: ${why}` });
  if (left.length > 0) return failWithLeftovers(left.length, silent);
  if (deletesSecrets) await deleteSecrets(stack, log.reconciled);
  else if (held) await checkSecretsKept(stack, held);
  return ExitCode.ok;
}

function failWithLeftovers(count: number, silent: string[]): never {
  const hosts = silent.length > 0 ? ` Hosts that do not answer: ${silent.join(', ')}.` : '';
  throw new CommandError(
    `${count} resource(s) could not be destroyed and are still in the state.${hosts} Their VMs would join ` +
      'a rebuilt cluster when they start again. Fix this first. Next: npx prox-ops destroy',
    ExitCode.outOfService,
  );
}

async function checkSecretsKept(stack: Stack, held: HeldSecrets): Promise<void> {
  const after = await heldSecrets(stack);
  if (!after)
    throw new CommandError(
      'The Talos secrets are no longer in the state after the teardown. Next: npx prox-ops secrets import FILE',
    );
  mustBeSame("the stack's state", after.bundle, held.bundle);
}

/** A cluster that was never finished has no kubeconfig and cannot be asked. */
async function surveyOf(stack: Stack, config: StackConfig): Promise<SourceReport[]> {
  try {
    return await survey(await clusterAccess(stack, config));
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return [{ source: 'Kubernetes', answered: false, found: error.message }];
  }
}

async function snapshotOf(stack: Stack, config: StackConfig, { directory }: Project): Promise<SourceReport> {
  try {
    const access = await clusterAccess(stack, config);
    return await lastSnapshot(
      access,
      planCluster(config).controlPlanes,
      resolve(directory, config.rollout.snapshotDirectory),
    );
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { source: 'etcd', answered: false, found: error.message };
  }
}
