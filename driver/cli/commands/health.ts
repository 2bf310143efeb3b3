import { probeOnRequest } from '@prox-ops/operations/checks/network';
import { ownChecks } from '@prox-ops/operations/checks/own/ownChecks';
import { awaitRestored } from '@prox-ops/operations/checks/restores';
import { awaitHealthy, CHECKS, runChecks } from '@prox-ops/operations/checks/runner';
import { kubernetesNodesCheck, nodesCheck } from '@prox-ops/operations/cluster/nodes';
import { userVolumesCheck } from '@prox-ops/operations/checks/userVolumes';
import { planCluster } from '../../../config/plan';
import { sayResult, warn } from '../../../tools/print';
import { settingsOfSteps } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { CommandError, ExitCode } from '../../run/exit';
import { printable } from '../../run/format';
import type { Health } from '../../run/results';
import { watchInterrupts } from '../../run/interrupts';
import { clusterPorts } from '../../engine/access/ports';
import { readableStack } from '../../engine/project/project';
import { checksText } from '../../show/checks';
import { projectFrom, type CommonOptions } from './options';
import type { LogEnd } from '@prox-ops/operations/diagnosis/signs/machine';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { type DiagnosedReport, diagnosedReport, withoutApi } from '../../features/verify/diagnosed';
import { type Comparison, diagnoseCluster } from '../../plan/drift/compare';
import { readRebootSigns, readStackSigns } from '../../plan/drift/signs';
import { causeLines } from '../../show/findings';
import { checksJson } from '../../show/json';
import { recordedCustody } from '@prox-ops/operations/dataDisk/custody';
import { repairsOfUnfinished } from '../../plan/drift/compareNow';
import { StackView } from '../../engine/view';
import { secrets } from '../../run/secretFilter';
import { causesOf } from '@prox-ops/operations/diagnosis/causes';

/**
 * `prox-ops health`: runs the health checks that follow each replacement, once or until they pass. Its only change is a
 * Job that tests the network, which is deleted at the end, also after Ctrl-C.
 */
export async function healthCommand(
  node: string | undefined,
  options: CommonOptions & { wait?: boolean },
): Promise<ExitCode> {
  const stack = readableStack(projectFrom(options));
  // After the first Ctrl-C, it cleans up and stops. The second one stops it at once.
  const { signal, close } = watchInterrupts(
    () => undefined,
    () => process.exit(ExitCode.interrupted),
  );
  try {
    const report = await readHealth(stack, { wait: options.wait === true, probe: true, signal, node });
    if (signal.aborted) return ExitCode.interrupted;
    sayResult(options, checksJson(report) satisfies Health, healthReportText(report));
    return report.ok ? ExitCode.ok : ExitCode.blocked;
  } catch (error) {
    if (signal.aborted) return ExitCode.interrupted;
    throw error;
  } finally {
    close();
  }
}

export interface HealthOptions {
  /** Repeat the checks until they pass and VolSync has restored all volumes, or nothing advances any more. */
  wait?: boolean;
  /** Also test the network of one worker with a Job. */
  probe?: boolean;
  signal?: AbortSignal;
  /** Leave out the other nodes and their pods. */
  node?: string | undefined;
}

const LAST_LINES = 10;

/** `node` and `logs` are only in the report of one node. */
type Report = DiagnosedReport & Pick<Health, 'signs'> & { node?: string; logs?: LogEnd[] };

export async function readHealth(stack: ReadableStack, options: HealthOptions = {}): Promise<Report> {
  const { node, wait = false, probe = false, signal = new AbortController().signal } = options;
  const view = new StackView(stack);
  const config = await view.config();
  const { nodes } = planCluster(config);
  const planned = nodes.find(({ name }) => name === node);
  if (node !== undefined && !planned)
    throw new CommandError(`The stack file has no node ${node}. It has ${nodes.map(({ name }) => name).join(', ')}.`);
  const access = await view.access();
  const { clock } = clusterPorts(stack);
  const cluster = await view.cluster();
  const { session } = cluster;
  const joined = (await view.state()).joinedNodes().filter(({ name }) => name in config.nodes);
  const context = {
    members: joined.map(({ name }) => name),
    withDataDisks: joined.filter((node) => recordedCustody(node) === 'held'),
    session,
    access,
    settings: settingsOfSteps(stack, config),
    clock,
    ...(probe && { probe: probeOnRequest(session, access, signal, node) }),
    ...(node !== undefined && { only: node }),
  };
  // A worker has no part in etcd.
  const builtIn = CHECKS.map((check) =>
    check === nodesCheck && planned?.role === 'worker' ? kubernetesNodesCheck : check,
  );
  const checks = [...builtIn, userVolumesCheck, ...ownChecks(context.settings)];
  const waiting = { signal, checks, report: warn, talos: clusterPorts(stack).talos(access.talosconfig) };
  const awaitIt = planned ? awaitHealthy : awaitRestored;
  const diagnosed = async (pass: StackView): Promise<Comparison> => {
    const found = await diagnoseCluster(pass);
    const isShown = ({ cause }: Diagnosed): boolean =>
      [undefined, cause.node].includes(node) || !cause.node || cause.stopsApi;
    const causes = node === undefined ? found.causes : secrets.clean(causesOf({ ...found.facts, showsLogsOf: node }));
    return { ...found, causes: [...(await repairsOfUnfinished(pass, found)), ...causes].filter(isShown) };
  };
  const before = await diagnosed(view);
  if (wait) for (const line of causeLines(before.causes)) warn(line);
  const checked = wait
    ? await awaitIt(context, waiting)
    : (withoutApi(checks, before) ?? (await runChecks(context, checks, {}, cluster)));
  const last = wait && (before.causes.length > 0 || !checked.ok) ? new StackView(stack) : view;
  const { causes, facts } = last === view ? before : await diagnosed(last);
  const report = diagnosedReport(checked, causes);
  const failing = report.ok ? [] : planned ? [planned.name] : failingNodes(report);
  const found =
    report.ok && causes.length === 0
      ? { signs: await readRebootSigns(last, node), logs: new Map<string, LogEnd[]>() }
      : await readStackSigns(last, { causes, facts, nodes: failing, only: node });
  const withSigns = found.signs.length > 0 ? { ...report, signs: found.signs } : report;
  if (!planned) return withSigns;
  const logs = (found.logs.get(planned.name) ?? []).map((end) => ({ ...end, lines: end.lines.slice(-LAST_LINES) }));
  return { ...withSigns, summary: `${planned.name}: ${report.summary}`, node: planned.name, logs };
}

function failingNodes({ checks }: DiagnosedReport): string[] {
  return checks
    .flatMap(({ result }) => (result.outcome === 'fail' && result.problems) || [])
    .flatMap(({ node }) => node ?? []);
}

export function healthReportText(report: Report): string {
  return [checksText(report), ...(report.logs ?? []).map(logText)].join('\n\n');
}

function logText({ source, lines, trouble, command }: LogEnd): string {
  if (command !== undefined) return `The container ${source} fails. To see its log: ${command}`;
  if (trouble !== undefined) return `The log of ${source} cannot be read: ${trouble}`;
  if (lines.length === 0) return `The log of ${source} is empty.`;
  return [`Last lines of ${source}:`, ...lines.map((line) => `  ${printable(line)}`)].join('\n');
}
