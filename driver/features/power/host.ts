import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { onError } from '@prox-ops/operations/runtime/errors';
import { readLeaseRecord } from '@prox-ops/operations/lease/leaseRecord';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { StepInputs } from '@prox-ops/operations/step/step';
import { HostDrain } from '@prox-ops/operations/methods/power/hostDrain';
import { nodesOfHost } from '@prox-ops/operations/preflight/rules/cluster/host';
import { ignoreProxmoxError } from '@prox-ops/operations/preflight/rules/storage/dataDisks';
import { hasNoout } from '@prox-ops/operations/preflight/rules/storage/hostCeph';
import { returnToService, takeOutOfService } from '@prox-ops/operations/procedure/changeNodes';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster, replacementOrder, targetOf } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { connectCluster } from '../../engine/access/access';
import type { Permissions } from '../../engine/pulumi/engine';
import { preflightReport } from '../../plan/preflightReport';
import { readRolloutContext } from '../../plan/rolloutContext';
import { cleanUpAfterCrash } from '../../rollout/cluster/rolloutStatus';
import { isOtherRunActive, leaseIn, refuseDrainedHost, tryReadLease } from '../../rollout/common/lease';
import { stepOptions } from '../../rollout/node/procedureRun';
import { inputsFromState, nodeInputs } from '../../rollout/node/runningNode';
import { type Run, type Session, startRun } from '../../rollout/common/run';
import { Blocked, CommandError, ExitCode, messageOf, StoppedBeforeChange } from '../../run/exit';
import { blockerLines, refusalText, warningLines } from '../../show/findings';
import { stackConfig } from '../../stack/stackFile';
import { changeAsUnit, type ShutdownUnit } from './unit';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { permissionsUpTo } from '../../plan/permissions';
import { proxmoxOf } from '../../engine/access/clients';
import { StackView } from '../../engine/view';
import { bySeverity } from '../../run/publishedFindings';
import { isActive } from '../../engine/access/ports';
import { EMPTY_PLAN } from '../../plan/rollPlan';
import { absencesOf } from '../../plan/preflightRequest';

export interface HostPlan {
  /** The nodes whose VMs are on the host, in the order in which they leave. */
  nodes: NodeTarget[];
  findings: Finding[];
}

/** Reads the cluster, and changes nothing. @throws CommandError for an unknown host. */
export async function readHostPlan(stack: Stack, host: string): Promise<HostPlan> {
  const view = new StackView(stack);
  const config = await view.config();
  refuseUnknownHost(config, host);
  const context = await readRolloutContext(view, 'causes');
  const { snapshot, state } = context;
  if ('unbuilt' in snapshot) throw new Blocked(snapshot.unbuilt);
  const planned = planCluster(config).nodes.map(targetOf);
  const built = state.builtNodes().toSorted(replacementOrder);
  const all = built.map((node) => planned.find((one) => isSameMachine(one, node)) ?? node);
  const nodes = nodesOfHost(snapshot, host, all);
  // A drain that was interrupted causes problems itself. Its steps check everything again.
  if (nodes.length > 0 && leaseIn(context)?.host === host) return { nodes, findings: [] };
  const away = nodes.map((node) => ({ node: { ...node, host }, talos: state.releaseOf(node.name)?.talos ?? '' }));
  const report = await preflightReport(
    stack,
    { ...EMPTY_PLAN, command: 'host drain', host, ...absencesOf('restart', away) },
    context,
  );
  return { nodes, findings: [...report.blockers, ...report.warnings] };
}

export function hostPlanText(host: string, plan: HostPlan): string {
  const { blockers, warnings } = bySeverity(plan.findings);
  const nodes = plan.nodes.map(({ name, role }) => `${name} (${role})`);
  const lines = nodes.length === 0 ? [] : [`The drain of ${host} shuts down ${named(nodes, Infinity)}.`];
  const exception = warnings.length > 0 ? ', except as above' : '';
  if (warnings.length > 0) lines.push('', ...warningLines(warnings));
  if (blockers.length > 0) lines.push('', ...blockerLines(`The drain of ${host}`, blockers));
  else if (nodes.length === 0) lines.push(`No node runs on ${host}.`);
  else lines.push('', `etcd, the volumes and the workloads can do without ${host}${exception}.`);
  return `${lines.join('\n').trimStart()}\n`;
}

/** Drains the nodes of the plan and shuts them down. The rollout lease names them until `resumeHost`. */
export async function drainHost(
  session: Session,
  host: string,
  plan: HostPlan,
  ask: (question: string) => Promise<boolean> = () => Promise.resolve(true),
): Promise<ExitCode> {
  const { blockers } = bySeverity(plan.findings);
  if (blockers.length > 0)
    throw new StoppedBeforeChange(
      refusalText(blockers),
      blockers.every(({ topic }) => topic === 'lock') ? ExitCode.held : ExitCode.blocked,
    );
  if (plan.nodes.length === 0) return ExitCode.ok;
  const names = plan.nodes.map(({ name }) => name);
  const { methodWith, unit } = await unitOf(session, 'host drain', host, names);
  const confirm = (): Promise<boolean> => ask(`Drain and shut down ${named(names)}?`);
  await changeAsUnit(session, { ...unit, confirm, signal: session.signal }, (procedure, confirmed) =>
    takeOutOfService([methodWith(confirmed)], procedure).finally(async () =>
      cleanUpAfterCrash(session, await stackConfig(session.stack)),
    ),
  );
  const message = `The host is drained. You can reboot it or shut it down now. Afterwards: ${proxOps(`host resume ${host}`)}`;
  session.log.emit({ type: 'notice', subject: host, message });
  return ExitCode.ok;
}

/** Starts the nodes of a drained host, and returns them to service. @param givesUp only ends the drain. */
export async function resumeHost(session: Session, host: string, givesUp = false): Promise<ExitCode> {
  const config = await stackConfig(session.stack);
  const { kubernetes, proxmox } = await connectCluster(session.stack, config);
  const lease = await readLeaseRecord(kubernetes, config.rollout.leaseNamespace).catch((error: unknown) => {
    throw new Blocked(
      `The rollout lease cannot be read (${messageOf(error)}). If control planes are off: ${proxOps('start')}`,
    );
  });
  if (lease?.host !== host) {
    refuseUnknownHost(config, host);
    refuseDrainedHost(lease);
    session.log.progress(`There is nothing to do, because ${host} is not drained.`);
    return ExitCode.ok;
  }
  if (isActive(session.stack, lease))
    throw new CommandError(`${lease.holder} is working on ${host}. Wait until it has finished.`, ExitCode.held);
  const names = lease.inProgress.map(({ node }) => node);
  const { methodWith, unit } = await unitOf(session, 'host resume', host, names);
  if (givesUp) return giveUp(session, methodWith(startRun(session, unit.permissions)));
  const state = await proxmox.hostState(host).catch(messageOf);
  if (state !== 'online')
    throw new Blocked(
      `The nodes of ${host} cannot start, because Proxmox does not show that host as online (${state}). ` +
        'When it is back, run the same command again. If it never returns, add --give-up.',
    );
  await changeAsUnit(session, unit, (procedure, { permissions }) =>
    returnToService([methodWith(startRun(session, permissions))], procedure),
  );
  await cleanUpAfterCrash(session, config);
  const ceph = await proxmox.ceph?.().catch(ignoreProxmoxError);
  if (ceph && hasNoout(ceph, host)) {
    const message =
      'Ceph still has the flag noout, so it replaces no failed OSD. After the last host, run: ceph osd unset noout';
    session.log.emit({ type: 'notice', subject: host, message });
  }
  return ExitCode.ok;
}

async function giveUp({ log }: Session, method: HostDrain): Promise<ExitCode> {
  await method.giveUp().catch((error: unknown) => {
    throw new CommandError(messageOf(error), ExitCode.outOfService);
  });
  const message = `The host no longer counts as drained. To see why a node does not return: ${proxOps('status')}`;
  log.emit({ type: 'notice', subject: method.name, message });
  return ExitCode.ok;
}

/** The stack file may have edits that no rollout has made yet, but a host has the machines that were built. */
function isSameMachine(a: NodeTarget, b: NodeTarget): boolean {
  return a.name === b.name && a.vmId === b.vmId && a.address === b.address && a.role === b.role;
}

function refuseUnknownHost({ proxmox: { hosts } }: StackConfig, host: string): void {
  const names = hosts.map(({ name }) => name);
  if (names.length === 0)
    throw new CommandError(
      `This cluster has no Proxmox hosts. To reboot a node with all guards: ${proxOps('reboot NODE')}`,
    );
  if (!names.includes(host)) throw new CommandError(`The stack file has no host ${host}. It has ${names.join(', ')}.`);
}

async function unitOf(
  session: Session,
  command: string,
  host: string,
  names: string[],
): Promise<{
  methodWith: (confirmed: Run) => HostDrain;
  unit: ShutdownUnit & { permissions: Permissions };
}> {
  const { stack } = session;
  const { config, state } = await new StackView(stack).configAndState();
  const planned = planCluster(config).nodes.map(targetOf);
  const inputsOf = async (name: string): Promise<StepInputs> => {
    const built = state.builtNodes().find((node) => node.name === name);
    const isEdited = built !== undefined && !planned.some((one) => isSameMachine(one, built));
    return isEdited ? inputsFromState(stack, state, built) : (await nodeInputs(stack, name, state)).inputs;
  };
  const proxmox = await proxmoxOf(stack, config);
  // The steps report a Proxmox that does not answer.
  const rows = await proxmox.list().catch(onError([ProxmoxError], () => []));
  // The state learns of a migration only with the next command that may change it.
  const onItsHost = ({ node, ...inputs }: StepInputs): StepInputs => ({
    ...inputs,
    node: { ...node, host: rows.find(({ vmid }) => vmid === node.vmId)?.node ?? node.host },
  });
  const known = (await Promise.all(names.map(inputsOf))).map(onItsHost);
  const methodWith = (confirmed: Run): HostDrain =>
    new HostDrain(
      host,
      known.map((inputs) => ({ inputs, options: stepOptions(confirmed, inputs.node.name) })),
    );
  const nodes = known.map(({ node: { name, role } }) => ({ name, role, talos: state.releaseOf(name)?.talos ?? '' }));
  const isLocked = async (): Promise<boolean> => isOtherRunActive(session, await tryReadLease(stack));
  const permissions = permissionsUpTo(names, 'stop');
  return { methodWith, unit: { command, again: `${command} ${host}`, nodes, permissions, isLocked } };
}
