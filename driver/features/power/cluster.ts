import type { ClusterAccess, NodeTarget } from '@prox-ops/operations/runtime/contract';
import { ClusterPower } from '@prox-ops/operations/methods/power/clusterPower';
import { returnToService, takeOutOfService } from '@prox-ops/operations/procedure/changeNodes';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { planCluster, replacementOrder, targetOf } from '../../../config/plan';
import { settingsOfSteps } from '../../engine/access';
import type { ReadableStack } from '../../engine/directRead';
import { clusterPorts } from '../../engine/ports';
import { cleanUpAfterCrash } from '../../rollout/cluster/rolloutStatus';
import { stepOptions } from '../../rollout/node/procedureRun';
import { Blocked, CommandError, ExitCode, messageOf } from '../../run/exit';
import type { RunSession } from '../../run/session';
import { blockerLines, refusalText } from '../../show/findings';
import { stackConfig } from '../../stack/stackFile';
import { changeAsUnit, type ShutdownUnit } from './unit';
import type { Cause } from '@prox-ops/operations/diagnosis/cause';
import { causeFindings } from '@prox-ops/operations/diagnosis/gates';
import { named } from '@prox-ops/operations/runtime/words';
import { diagnoseIfPossible, warnOfCauses } from '../../rollout/guards/causes';

/** A run that needs only the stack file and these credentials. Those that are not known are empty. */
export interface PowerRun extends Pick<RunSession, 'log' | 'runId' | 'holder'> {
  stack: ReadableStack;
  access: ClusterAccess;
  /** The machines that exist, if the state can be read. The stack file may have edits that no rollout has made yet. */
  built?: NodeTarget[] | undefined;
}

/** Stops workers, then control planes. @param seconds until Proxmox cuts the power of those that still run. */
export async function shutDownCluster(run: PowerRun, seconds: number): Promise<ExitCode> {
  const { method, unit } = await unitOf(run, 'shutdown', seconds);
  const { talosconfig } = run.access;
  const [findings, causes] = await Promise.all([
    talosconfig === '' ? [] : method.nextBoots(clusterPorts(run.stack).talos(talosconfig)),
    causesWithin(run, Math.min(DIAGNOSIS, seconds / 20)),
  ]);
  warnOfCauses(run.log, causes.filter(outlastsStart));
  const blockers = findings.filter(({ severity }) => severity === 'blocker');
  if (blockers.length > 0) throw new Blocked(refusalText(blockers));
  await changeAsUnit(run, unit, (one) => takeOutOfService([method], one));
  const message = `All nodes are off. To start them: ${proxOps('start')}`;
  run.log.emit({ type: 'notice', subject: run.access.clusterName, message });
  return ExitCode.ok;
}

/** Starts control planes, then workers, and waits until the cluster is healthy. */
export async function startCluster(run: PowerRun): Promise<ExitCode> {
  const { talosconfig, proxmoxToken, proxmoxEndpoint, clusterName } = run.access;
  if (talosconfig === '')
    throw new Blocked(
      'No node was started, because there is no talosconfig to check the nodes with. Pass --talosconfig FILE.',
    );
  if (proxmoxToken === '' && proxmoxEndpoint !== '')
    throw new Blocked('No node was started, because there is no token for Proxmox. Set PROXMOX_VE_API_TOKEN.');
  const { method, unit } = await unitOf(run, 'start', 0);
  await startAroundCauses(run, method);
  await changeAsUnit(run, unit, (one) => returnToService([method], one));
  // A power cut may have ended a rollout while Flux was suspended.
  if (run.built) await cleanUpAfterCrash(run, await stackConfig(run.stack, { runsSops: false }));
  run.log.emit({ type: 'notice', subject: clusterName, message: 'All nodes run, and the cluster is healthy.' });
  return ExitCode.ok;
}

/** Seconds that a shutdown waits for the diagnosis, at most. */
const DIAGNOSIS = 5;

/** Empty if they are not known in time. */
async function causesWithin({ stack, built }: PowerRun, seconds: number): Promise<Cause[]> {
  if (!built) return [];
  const timer = new AbortController();
  const late = clusterPorts(stack).clock.delay(seconds * 1000, timer.signal);
  const found = await Promise.race([diagnoseIfPossible(stack), late]).catch(() => undefined);
  timer.abort();
  return found?.causes ?? [];
}

function outlastsStart({ way }: Cause): boolean {
  return way.command?.[1] !== 'start';
}

/** Starts the other VMs if a node cannot start, and does not wait for a cluster that cannot become healthy. @throws CommandError. */
async function startAroundCauses(run: PowerRun, method: ClusterPower): Promise<void> {
  const causes = await causesWithin(run, 12 * DIAGNOSIS);
  const nodes = causes.flatMap(({ node, isDown }) => (isDown ? (node ?? []) : []));
  const findings = causeFindings(causes.filter(outlastsStart), {
    command: 'start',
    changes: nodes.map((name) => ({ name })),
  });
  const blockers = findings.filter(({ severity }) => severity === 'blocker');
  warnOfCauses(
    run.log,
    [],
    findings.filter((one) => !blockers.includes(one)),
  );
  if (blockers.length === 0) return;
  const held = blockers.flatMap(({ node }) => node ?? []);
  if (causes.every(({ kind, node = '' }) => kind !== 'vm stopped' || held.includes(node)))
    throw new Blocked(refusalText(blockers));
  const result = await method.startVms(held).then(() => 'The other VMs run now.', messageOf);
  throw new CommandError(
    [result, ...blockerLines(`The start of ${named([...new Set(held)]) || 'the cluster'}`, blockers)].join('\n'),
    ExitCode.outOfService,
  );
}

async function unitOf(
  { stack, access: given, built, log, runId }: PowerRun,
  command: string,
  seconds: number,
): Promise<{ method: ClusterPower; unit: ShutdownUnit }> {
  const ports = clusterPorts(stack);
  const { clock } = ports;
  const config = await stackConfig(stack, { runsSops: false });
  const { nodes } = planCluster(config);
  const machines = built?.length ? built.toSorted(replacementOrder) : nodes.map(targetOf);
  const controlPlanes = machines.filter(({ role }) => role === 'controlplane').map(({ address }) => address);
  const access = { ...given, controlPlanes };
  const method = new ClusterPower({
    nodes: machines,
    talos: access.talosconfig === '' ? undefined : ports.talos(access.talosconfig),
    proxmox: access.proxmoxToken === '' ? undefined : ports.proxmox(access.proxmoxEndpoint, access.proxmoxToken),
    clock,
    report: log.progress,
    deadline: clock.elapsed() + seconds * 1000,
    inputs: { access, settings: settingsOfSteps(stack, config) },
    stepOptions: (node) => stepOptions({ stack, runId, log }, node),
  });
  const talosOf = (name: string): string => nodes.find((node) => node.name === name)?.release.talos ?? '';
  const shown = machines.map(({ name, role }) => ({ name, role, talos: talosOf(name) }));
  return { method, unit: { command, stack: stack.name, nodes: shown } };
}
