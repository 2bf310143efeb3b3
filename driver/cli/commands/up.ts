import { packagePath } from '@prox-ops/operations/runtime/packagePath';
import { typeToken } from '@prox-ops/operations/runtime/table';
import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { AWAITS_CNI } from '@prox-ops/operations/lifecycle/waitUntilReady';
import { RunBackups } from '../../features/backup/automatic';
import { proxmoxToken } from '../../engine/access';
import { refuseOldProxmox } from '../../features/init/checks';
import { packsFor, type PolicyOptions } from '../../engine/policyPacks';
import { update } from '../../engine/engine';
import { Blocked, ExitCode } from '../../run/exit';
import { contextOf } from '../../rollout/update';
import { planPorts } from '../../plan/ports';
import { applyWithoutDrain, planUp } from '../../rollout/withoutDrain';
import { openToChange } from '../../engine/project';
import { requireBootstrapFiles } from '../../stack/firstBuildFiles';
import { stackConfig } from '../../stack/stackFile';
import { refuseMissingPrivileges, refuseUsedAddresses } from '../../rollout/blockers';
import { enforceChangePolicies } from '../../policyCheck/enforce';
import { RecordFile } from '../../features/rebuild/record';
import { importEncryptedSecrets } from '../../features/secrets/importing';
import { inSession, reconcileFirst } from '../inSession';
import type { Session } from '../../run/session';
import { readState } from '../../engine/state';
import { projectFrom, type RunOptions } from './options';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { stepText } from '../../show/resourceWords';
import { hasProxmox } from '../../../config/metal';

export type UpCommandOptions = RunOptions & PolicyOptions & { yes?: boolean };

/** `prox-ops up`: builds the cluster, or applies changes that drain no node. */
export async function upCommand(options: UpCommandOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  const stack = await openToChange(project, true);
  return inSession({ project, stack, command: 'up', options }, async (session) => {
    const policyPacks = packsFor(options, session.log);
    refuseEmptyEtcd(new RecordFile(project.directory, stack.name).pendingSnapshot());
    const isNew = !(await readState(stack)).isBootstrapped();
    const [token, config] = await Promise.all([proxmoxToken(stack), stackConfig(stack)]);
    if (isNew) requireBootstrapFiles(config, project.directory);
    await refuseMissingPrivileges(token, config);
    if (isNew && hasProxmox(config)) await refuseOldProxmox(new ProxmoxClient(config.proxmox.endpoint, token));
    await reconcileFirst(stack, session, options.yes);
    if (isNew) await importEncryptedSecrets(stack, config, session.log.reconciled);
    const run = { ...session, stack, policyPacks, planDigest: planPorts(stack).planDigest(stack) };
    const { plan, changes } = await planUp(run, config);
    await refuseUsedAddresses(plan, config);
    await enforceChangePolicies(run, plan);
    await applyWithoutDrain(run, config, { plan, changes });
    let withoutNetwork = false;
    let installsGitOps = false;
    let hasSkippedEntry = false;
    await update(
      stack,
      {
        run: contextOf(session),
        onEvent: (event) => {
          logProgress(session, event);
          withoutNetwork ||= awaitsCni(event);
          installsGitOps ||= isGitOps(event);
          hasSkippedEntry ||= skipsEntry(event);
        },
        signal: session.signal,
        message: 'prox-ops up',
        policyPacks,
      },
      session.log.reconciled,
    );
    await new RunBackups(project, stack, session.log).after();
    for (const { name } of changes.filter(({ settings }) => settings?.grows))
      session.log.emit({ type: 'notice', subject: name, message: `${NEXT_REBOOT} ${name}` });
    // The GitOps tool is only installed once a node is Ready.
    if (withoutNetwork && !installsGitOps)
      session.log.emit({
        type: 'notice',
        subject: 'cluster',
        message: config.bootstrap?.length ? NEXT_HEALTH : NEXT_CNI,
      });
    else if (isNew) session.log.emit({ type: 'notice', subject: config.cluster.name, message: NEXT_USE });
    if (hasSkippedEntry) session.log.emit({ type: 'notice', subject: 'prox-ops:bootstrap', message: NOT_INSTALLED });
    if (installsGitOps && config.gitops)
      session.log.emit({ type: 'notice', subject: 'applications', message: NEXT_APPLICATIONS[config.gitops.tool] });
    return ExitCode.ok;
  });
}

const NEXT_REBOOT = 'its disk is larger now, but Talos uses the new space only after a boot: npx prox-ops reboot';
const NEXT_USE =
  'the cluster is ready. To use it: npx prox-ops kubeconfig --merge, then kubectl get nodes. ' +
  'Save a backup on another machine: npx prox-ops backup FILE';
/** How to see that the applications of a GitOps tool arrive. */
const NEXT_APPLICATIONS = {
  flux: 'Flux now installs them: kubectl get kustomizations --all-namespaces',
  argocd: 'Argo CD now installs them: kubectl get applications --namespace argocd',
};
const NEXT_CNI = `${AWAITS_CNI}: no node is Ready without one. Install it (${packagePath('docs/gitops.md#the-pod-network')}), then run: npx prox-ops health`;
const NOT_INSTALLED =
  'the new entries were not installed, because the cluster already exists. A rebuild installs them.';
const NEXT_HEALTH = 'no node is Ready until a CNI runs. If prox-ops:bootstrap has yours: npx prox-ops health --wait';

/** Whether a node has joined without a network, which `cluster.cni: none` allows in a first build. */
function awaitsCni({ resOutputsEvent }: EngineEvent): boolean {
  const { found } = (resOutputsEvent?.metadata.new?.outputs ?? {}) as { found?: { network?: string } };
  return found?.network === AWAITS_CNI && resOutputsEvent?.metadata.op === 'create';
}

/** By its last object: the component itself may be from an earlier run that failed. */
function isGitOps({ resOutputsEvent }: EngineEvent): boolean {
  const { op, urn = '' } = resOutputsEvent?.metadata ?? {};
  return op === 'create' && /\$prox-ops:addons:GitOps\$.*-source$/.test(urn);
}

/** Whether an entry of `prox-ops:bootstrap` was added to an existing cluster. */
function skipsEntry({ resOutputsEvent }: EngineEvent): boolean {
  const { op, type, new: created } = resOutputsEvent?.metadata ?? {};
  return op === 'create' && type === typeToken('Mark') && created?.outputs['isSet'] === false;
}

/** After an interrupted `rebuild --snapshot`, an update would bootstrap an empty etcd instead. */
function refuseEmptyEtcd(snapshot: string | undefined): void {
  if (snapshot === undefined) return;
  throw new Blocked(
    `An unfinished rebuild restores etcd from ${snapshot}. Nothing was changed. Next: ` +
      `npx prox-ops rebuild --snapshot ${snapshot}`,
  );
}

/** Logs each resource that was changed, and a wait for the lock of a VM. */
function logProgress(session: Session, event: EngineEvent): void {
  const step = event.resOutputsEvent?.metadata;
  const text = step && stepText(step);
  if (text !== undefined) session.log.progress(text);
  const [lock] = /A Proxmox .* has locked VM .* to end\./.exec(event.diagnosticEvent?.message ?? '') ?? [];
  if (lock !== undefined) session.log.progress(lock);
}
