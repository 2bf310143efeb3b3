import { resolve } from 'node:path';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { counted, ended, named } from '@prox-ops/operations/runtime/words';
import { snapshotFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import type { Stack } from '@pulumi/pulumi/automation';
import { say, warn } from '../../../tools/print';
import { clusterAccess, proxmoxToken, connectWithoutRetries } from '../../engine/access/access';
import { confirmed } from '../ask';
import { splitUrn } from '../../run/urn';
import { type EtcdSafeguard, safeguardEtcd } from '../../features/destroy/etcd';
import { checkExisting, deleteSecrets, keepCopy, shouldDeleteSecrets } from '../../features/destroy/forget';
import { keptDisks } from '../../features/destroy/keptDisks';
import { surveyLosses } from '../../features/destroy/survey';
import { refuseUndeletable } from '../../features/destroy/proxmoxSettings';
import { deletedVms, planTeardown, shownMachines, tearDown } from '../../features/destroy/tearDown';
import { destroyPlanText } from '../../features/destroy/view';
import { waitForStackLock, type Consents } from '../../engine/pulumi/engine';
import { Blocked, CommandError, ExitCode } from '../../run/exit';
import { RecordFile } from '../../features/rebuild/record';
import type { RunNode } from '../../run/events';
import { inSession } from '../inSession';
import { wayAfterDestroy } from '../situation/read';
import type { RunSession } from '../../run/session';
import { fingerprint } from '../../features/secrets/bundle';
import { mustBeSame } from '../../features/secrets/copy';
import { heldSecrets, type HeldSecrets } from '../../features/secrets/held';
import { type OpenedStack, openWithConfig, type RunOptions } from './options';
import { hasProxmox } from '../../../config/nodes/metal';
import { refuseRunningMachines } from '../../features/destroy/metal';
import { confirmedDeletionsInTeardown } from '../../features/destroy/consent';
import { dataVmLines } from '../../features/destroy/dataVms';
import { removeOwnershipTags } from '../../engine/repairs/ownershipTags';
import { planPorts } from '../../plan/ports';

export interface DestroyCommandOptions extends RunOptions {
  /** File for the copy of the Talos secrets. */
  secretsCopy?: string;
  recipient?: string[];
  /** Name of the cluster, to confirm that its Talos secrets are deleted too. */
  loseSecrets?: string;
  /** Confirms that Ceph loses its monitors. */
  loseCeph?: boolean;
  /** Confirms that etcd is deleted although no snapshot can be saved. */
  loseEtcd?: boolean;
  /** Names or ids of the VMs that are deleted although their machines have other CAs. */
  loseVm?: string[];
}

/** `prox-ops destroy`: deletes the whole cluster but keeps the Talos secrets, so that it can be rebuilt. */
export async function destroyCommand(options: DestroyCommandOptions): Promise<ExitCode> {
  const opened = await openWithConfig(options);
  const { project, stack, view, config } = opened;
  const { name } = config.cluster;
  const deletesSecrets = shouldDeleteSecrets(name, options.loseSecrets);
  const held = await heldSecrets(stack);
  const record = new RecordFile(project.directory, stack.name);
  const caFingerprint = held && fingerprint(held.bundle);
  const recorded = record.peek();
  const earlier = recorded?.authority === caFingerprint ? recorded : undefined;
  const show = options.json === true ? warn : say;
  if (options.secretsCopy !== undefined && options.recipient === undefined && !deletesSecrets)
    await checkExisting(held, resolve(options.secretsCopy));
  await refuseRunningMachines(stack, await view.state());
  const teardown = await planTeardown(stack, config);
  const { scope, nodes } = teardown;
  const machines = await shownMachines(stack, teardown);
  const confirmedDeletions = confirmedDeletionsInTeardown(machines, options.loseVm);
  const vmIds = deletedVms(teardown);
  if (hasProxmox(config))
    refuseUndeletable(
      await planPorts(stack).readTokenAccess(config.proxmox.endpoint, await proxmoxToken(stack), vmIds),
      vmIds,
    );
  const [sources, disks] = await Promise.all([
    surveyLosses(stack, config),
    keptDisks(config, machines, async () => connectWithoutRetries(stack, await clusterAccess(stack, config))),
  ]);
  const plan = { cluster: name, machines, deleted: scope.deleted.length, sources, deletesSecrets };
  show(destroyPlanText({ ...plan, disks, ofUser: teardown.ofUser }));
  if (
    scope.deleted.length + machines.length === 0 &&
    scope.kept.every(({ why }) => why === 'the Talos secrets') &&
    !deletesSecrets
  ) {
    record.reset(caFingerprint, earlier?.snapshot);
    if (options.json !== true) say(['Nothing to destroy.', ...dataVmLines(teardown.dataVms)].join('\n'));
    return ExitCode.ok;
  }
  if (disks?.ceph?.length && options.loseCeph !== true)
    throw new Blocked(
      'The data in Ceph would be lost, although its disks are kept. Back up its volumes, then pass --lose-ceph.',
    );
  const folder = snapshotFolder(project.directory, config.rollout.snapshotDirectory);
  // Without the Talos secrets, a snapshot is useless.
  const acceptsLoss = options.loseEtcd === true || deletesSecrets;
  const etcd = await safeguardEtcd(stack, config, { state: teardown.state, machines, folder, earlier, acceptsLoss });
  if (options.yes !== true) show(etcd.lines.join('\n'));
  if (!(await confirmed(`Destroy the cluster ${name}?`, name, options.yes))) return ExitCode.interrupted;
  const consents: Consents = {
    confirmedDeletions,
    confirmedLosses: teardown.ofUser.deleted.map(({ urn }) => ({ urn, action: 'delete' })),
  };
  return inSession({ project, stack, command: 'destroy', options }, (session) =>
    destroyCluster({ ...opened, session, held, deletesSecrets, etcd, record, options, consents, nodes }),
  );
}

interface Run extends OpenedStack {
  session: RunSession;
  nodes: RunNode[];
  held: HeldSecrets | undefined;
  deletesSecrets: boolean;
  etcd: EtcdSafeguard;
  record: RecordFile;
  options: DestroyCommandOptions;
  consents: Consents;
}

async function destroyCluster(run: Run): Promise<{ done: string }> {
  const { project, stack, config, session, held, deletesSecrets, etcd, record, options } = run;
  const { log, runId, holder } = session;
  const { name } = config.cluster;
  await waitForStackLock(stack, log.reconciled, session.signal);
  // Before the first VM is deleted: a failed copy of the secrets stops the command here.
  if (held && !deletesSecrets) {
    const { secretsCopy, recipient: recipients = [] } = options;
    const file = secretsCopy === undefined ? undefined : resolve(secretsCopy);
    const copy = await keepCopy(held, { project: project.directory, cluster: name, runId, recipients, file });
    if (copy !== undefined)
      log.notice(
        'secrets',
        `The Talos secrets (Talos CA ${fingerprint(held.bundle)}) were copied to ${copy} and verified.`,
      );
  }
  log.notice('etcd', etcd.lines.join('\n'));
  record.reset(held && fingerprint(held.bundle), etcd.snapshot);
  log.emit({ type: 'run.started', runId, command: 'destroy', stack: stack.name, holder, nodes: run.nodes });
  const { scope, unreachableHosts, dataVms } = await tearDown(stack, config, session, run.consents);
  const left = scope.kept.filter(({ why }) => why !== 'the Talos secrets');
  for (const { urn, why } of left) log.notice(splitUrn(urn).name, `It was not deleted: ${ended(why)}`);
  if (left.length > 0) return failWithLeftovers(left.length, unreachableHosts);
  if (deletesSecrets && hasProxmox(config)) await removeOwnershipTags(run.view);
  if (deletesSecrets) await deleteSecrets(run.view, log.reconciled);
  else if (held) await checkSecretsKept(stack, held);
  if (deletesSecrets) record.remove();
  const again = etcd.snapshot ? `To build it again from its snapshot: ${proxOps('rebuild')}` : wayAfterDestroy().text;
  const next = held && !deletesSecrets ? again : `To build a new one: ${proxOps('up')}`;
  return { done: [`The cluster ${name} is destroyed. ${next}`, ...dataVmLines(dataVms)].join('\n') };
}

function failWithLeftovers(count: number, unreachableHosts: string[]): never {
  const hosts = unreachableHosts.length > 0 ? `, because Proxmox gets no answer from ${named(unreachableHosts)}` : '';
  throw new CommandError(
    `${counted(count, 'part')} of the cluster could not be deleted${hosts}. A VM that is left would join a rebuilt ` +
      `cluster when it starts again. Fix the cause, and then delete the rest: ${proxOps('destroy')}`,
    ExitCode.outOfService,
  );
}

async function checkSecretsKept(stack: Stack, held: HeldSecrets): Promise<void> {
  const after = await heldSecrets(stack);
  if (!after)
    throw new CommandError(
      `The state has lost the Talos secrets during the teardown. To restore them from a copy: ${proxOps('secrets import FILE')}`,
    );
  mustBeSame("the stack's state", after.bundle, held.bundle);
}
