import type { ClusterAccess, NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { ClusterPower } from '@prox-ops/operations/methods/power/clusterPower';
import { returnToService, takeOutOfService } from '@prox-ops/operations/procedure/changeNodes';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { planCluster, replacementOrder, targetOf } from '../../../config/plan';
import { settingsOfSteps } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { clusterPorts } from '../../engine/access/ports';
import type { Comparison } from '../../plan/drift/compare';
import { cleanUpAfterCrash } from '../../rollout/cluster/rolloutStatus';
import { unpermittedStepOptions } from '../../rollout/node/procedureRun';
import { Blocked, CommandError, ExitCode, messageOf } from '../../run/exit';
import type { RunSession } from '../../run/session';
import { blockerLines, refusalText } from '../../show/findings';
import { stackConfig } from '../../stack/stackFile';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { savingPowerFile } from './powerFile';
import { changeAsUnit, type ShutdownUnit } from './unit';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import type { UnknownVm } from '@prox-ops/operations/diagnosis/facts';
import { causeFindings } from '@prox-ops/operations/diagnosis/gates';
import { onHost, person } from '@prox-ops/operations/runtime/findings/ways';
import { named } from '@prox-ops/operations/runtime/words';
import { diagnoseIfPossible, warnOfCauses } from '../../rollout/guards/causes';
import { bySeverity } from '../../run/publishedFindings';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { hostsShortOfMemory } from '@prox-ops/operations/diagnosis/hostMemory';
import { valueOf } from '@prox-ops/operations/runtime/read';

/** A run that needs only the stack file and these credentials. Those that are not known are empty. */
export interface PowerRun extends Pick<RunSession, 'log' | 'runId' | 'holder'> {
  stack: ReadableStack;
  access: ClusterAccess;
  /** The machines that exist, if the state can be read. The stack file may have edits that no rollout has made yet. */
  built?: NodeTarget[] | undefined;
  /** The file of `--talosconfig`. */
  file?: string | undefined;
  /** Set for a start that has no talosctl. */
  whyNoTalosctl?: string;
}

/**
 * Stops workers, then control planes. A node that would not boot again keeps running, because the power may return in time.
 * @param seconds until Proxmox cuts the power of those that still run.
 */
export async function shutDownCluster(run: PowerRun, seconds: number): Promise<ExitCode> {
  const { method, unit, machines } = await unitOf(run, 'shutdown', seconds);
  const { talosconfig } = run.access;
  const [findings, { causes = [], facts } = {}] = await Promise.all([
    talosconfig === '' ? [] : method.nextBoots(clusterPorts(run.stack).talos(talosconfig)),
    diagnosisWithin(run, Math.min(DIAGNOSIS, seconds / 20)),
    talosconfig !== '' && method.recordWorkloads(),
  ]);
  warnOfCauses(run.log, causes.filter(outlastsStart));
  const { blockers } = bySeverity(findings);
  const unbootable = blockers.flatMap(({ node }) => node ?? []);
  const nodes = unit.nodes.filter(({ name }) => !unbootable.includes(name));
  if (nodes.length === 0) throw new Blocked(refusalText(blockers));
  const notice = (message: string): void => run.log.notice(run.access.clusterName, message);
  const manualStart = manualStartNotice(machines);
  if (manualStart !== undefined) notice(manualStart);
  await changeAsUnit(run, { ...unit, nodes }, (one) => takeOutOfService([method.without(unbootable)], one));
  const left = [...unbootableLines(blockers), ...unknownVmLines(facts?.unknownVms ?? [])];
  if (left.length > 0) throw new CommandError(left.join('\n'), ExitCode.outOfService);
  const first =
    manualStart === undefined ? 'To start them' : `To start them, switch on ${withoutVm(machines)}, and run`;
  const flags = run.file === undefined ? '' : ` --talosconfig ${shellWord(run.file)}`;
  notice(`All nodes are off. ${first}: ${proxOps(`start${flags}`)}`);
  return ExitCode.ok;
}

type Machines = readonly Pick<NodeTarget, 'name' | 'metal'>[];

function withoutVm(machines: Machines): string {
  const names = machines.flatMap(({ name, metal }) => (metal ? name : []));
  return named(names.sort(), Infinity);
}

/** What a person must know before a shutdown. Undefined if `start` can start every node. */
export function manualStartNotice(machines: Machines): string | undefined {
  if (!machines.some(({ metal }) => metal)) return undefined;
  return `After the shutdown, someone must switch on ${withoutVm(machines)} by hand, because prox-ops can only start VMs.`;
}

function unbootableLines(blockers: Finding[]): string[] {
  if (blockers.length === 0) return [];
  return [
    ...blockerLines(`The shutdown of ${named(blockers.flatMap(({ node }) => node ?? []))}`, blockers),
    `The other nodes are off. A repair needs them, so first run ${proxOps('start')}`,
  ];
}

/** They are not stopped, because `start` would not know them either. */
function unknownVmLines(unknown: UnknownVm[]): string[] {
  if (unknown.length === 0) return [];
  const ways = unknown.map(({ name, host, vmId }) => onHost(`stop ${name}`, host, ['qm', 'shutdown', vmId]).text);
  const names = named(unknown.map(({ name }) => name));
  return [`The shutdown has left out ${names}, which the state does not have. The other nodes are off.`, ...ways];
}

/** Starts control planes, then workers, and waits until the cluster is healthy. */
export async function startCluster(run: PowerRun): Promise<ExitCode> {
  const { talosconfig, proxmoxToken, proxmoxEndpoint, clusterName } = run.access;
  if (talosconfig === '')
    throw new Blocked(
      'No node was started, because there is no talosconfig to check the nodes with. Pass --talosconfig FILE.',
    );
  if (proxmoxToken === '' && proxmoxEndpoint !== '')
    throw new Blocked(
      'No node was started, because there is no token for Proxmox. Set PROXMOX_VE_API_TOKEN, or pass --talosconfig with a file ' +
        `that the owner of the project has saved: ${savingPowerFile(run.file ?? 'FILE')}`,
    );
  const { causes = [], facts } = (await diagnosisWithin(run, 12 * DIAGNOSIS)) ?? {};
  const halfReplaced = facts?.nodes.flatMap(({ member }) => (member.isOut ? member.name : [])) ?? [];
  const { method, unit, machines } = await unitOf(run, 'start', 0, halfReplaced);
  warnOfCauses(run.log, [], await memoryWarnings(run, machines, valueOf(facts?.proxmox)));
  await startAroundCauses(run, method, causes);
  if (run.whyNoTalosctl !== undefined) {
    await method.startVms();
    throw new CommandError(
      `The VMs run now, but without talosctl their health cannot be checked.\n${run.whyNoTalosctl}`,
    );
  }
  await changeAsUnit(run, unit, (one) => returnToService([method], one));
  // A power cut may have ended a rollout while Flux was suspended.
  if (run.built) await cleanUpAfterCrash(run, await stackConfig(run.stack, { runsSops: false }));
  const state = method.unreadyText === undefined ? 'and the cluster is healthy' : `but ${method.unreadyText}`;
  run.log.emit({ type: 'notice', subject: clusterName, message: `All nodes run, ${state}.` });
  return ExitCode.ok;
}

/** Seconds that a shutdown waits for the diagnosis, at most. */
const DIAGNOSIS = 5;

/** Undefined if it is not known in time. */
async function diagnosisWithin(run: PowerRun, seconds: number): Promise<Comparison | undefined> {
  return run.built && within(run, seconds, diagnoseIfPossible(run.stack));
}

/** Undefined if it fails or is late. */
async function within<T>({ stack }: PowerRun, seconds: number, answer: Promise<T>): Promise<T | undefined> {
  const timer = new AbortController();
  const late = clusterPorts(stack).clock.delay(seconds * 1000, timer.signal);
  const found = await Promise.race([answer, late]).catch(() => undefined);
  timer.abort();
  return found ?? undefined;
}

function outlastsStart({ cause, next }: Diagnosed): boolean {
  return cause.kind !== 'vm stopped' && next.command?.[1] !== 'start';
}

/** Only warnings: after a power cut, no one may be at hand to make room, and the VMs may fit as they did before. */
async function memoryWarnings(run: PowerRun, machines: NodeTarget[], known?: ProxmoxSite): Promise<Finding[]> {
  const { proxmoxEndpoint, proxmoxToken } = run.access;
  if (proxmoxToken === '') return [];
  const site =
    known ?? (await within(run, DIAGNOSIS, clusterPorts(run.stack).proxmox(proxmoxEndpoint, proxmoxToken).site()));
  const vmIds = machines.map(({ vmId }) => vmId);
  return [...(site ? hostsShortOfMemory(site, vmIds) : [])].map(([host, message]) =>
    findingsAbout('proxmox').warning('memory-scarce-for-all', {
      object: `memory of host ${host}`,
      message,
      next: person(`The nodes are started anyway. Stop or move another VM of ${host} soon.`),
    }),
  );
}

/** Starts the other VMs if a node cannot start, and does not wait for a cluster that cannot become healthy. @throws CommandError. */
async function startAroundCauses(run: PowerRun, method: ClusterPower, causes: Diagnosed[]): Promise<void> {
  const nodes = causes.flatMap(({ cause: { node, isDown } }) => (isDown ? (node ?? []) : []));
  const findings = causeFindings(causes.filter(outlastsStart), {
    command: 'start',
    changes: nodes.map((name) => ({ name })),
  });
  const { blockers, warnings } = bySeverity(findings);
  warnOfCauses(run.log, [], warnings);
  if (blockers.length === 0) return;
  const held = blockers.flatMap(({ node }) => node ?? []);
  if (causes.every(({ cause, node = '' }) => cause.kind !== 'vm stopped' || held.includes(node)))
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
  halfReplaced: string[] = [],
): Promise<{ method: ClusterPower; unit: ShutdownUnit; machines: NodeTarget[] }> {
  const ports = clusterPorts(stack);
  const { clock } = ports;
  const config = await stackConfig(stack, { runsSops: false });
  const { nodes } = planCluster(config);
  const machines = built?.length ? built.toSorted(replacementOrder) : nodes.map(targetOf);
  const controlPlanes = machines.filter(({ role }) => role === 'controlplane').map(({ address }) => address);
  const access = { ...given, controlPlanes };
  const method = new ClusterPower({
    nodes: machines,
    halfReplaced,
    talos: access.talosconfig === '' ? undefined : ports.talos(access.talosconfig),
    proxmox: access.proxmoxToken === '' ? undefined : ports.proxmox(access.proxmoxEndpoint, access.proxmoxToken),
    clock,
    report: log.progress,
    deadline: clock.elapsed() + seconds * 1000,
    inputs: { access, settings: settingsOfSteps(stack, config) },
    stepOptions: (node) => unpermittedStepOptions({ stack, runId, log }, node),
  });
  const talosOf = (name: string): string => nodes.find((node) => node.name === name)?.release.talos ?? '';
  const shown = machines.map(({ name, role }) => ({ name, role, talos: talosOf(name) }));
  return { method, unit: { command, nodes: shown }, machines };
}
