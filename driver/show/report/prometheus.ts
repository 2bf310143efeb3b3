import { OUTCOMES } from '../../run/outcomes';
import type { NodeReport, RunReport } from '../../run/runReport';

interface Sample {
  /** Besides the stack and the command. */
  labels: Record<string, string>;
  value: number;
}

const STATES: NodeReport['outcome'][] = [...OUTCOMES, 'not started', 'under way'];

/** Formats the last run as gauges for the textfile collector of node_exporter. */
export function metricsText(report: RunReport): string {
  const { nodes } = report;
  const one = (name: string, help: string, value: number | undefined): string =>
    gauge(
      report,
      `prox_ops_run_${name}`,
      `${help} of the last run.`,
      value === undefined ? [] : [{ labels: {}, value }],
    );
  const ended = report.outcome === 'cut off' ? undefined : Date.parse(report.endedAt) / 1000;
  return [
    one('start_timestamp_seconds', 'Unix time of the start', Date.parse(report.startedAt) / 1000),
    one('end_timestamp_seconds', 'Unix time of the end', ended),
    one('duration_seconds', 'Duration', report.ms / 1000),
    one('success', 'Success, 1 or 0,', report.exitCode === 0 ? 1 : 0),
    one('exit_code', 'Exit code', report.exitCode),
    gauge(report, 'prox_ops_run_nodes', 'Nodes of the last run by outcome.', nodesByOutcome(nodes)),
    gauge(
      report,
      'prox_ops_node_duration_seconds',
      'Duration of a node replacement in the last run.',
      nodeDurations(nodes),
    ),
    gauge(
      report,
      'prox_ops_node_phase_duration_seconds',
      'Duration of the phases of a node replacement in the last run.',
      nodes.flatMap(phaseDurations),
    ),
  ].join('');
}

function nodesByOutcome(nodes: NodeReport[]): Sample[] {
  return STATES.map((outcome) => ({
    labels: { outcome },
    value: nodes.filter((node) => node.outcome === outcome).length,
  }));
}

function nodeDurations(nodes: NodeReport[]): Sample[] {
  const begun = nodes.filter(({ startedAt }) => startedAt !== undefined);
  return begun.map(({ name, role, ms }) => ({ labels: { node: name, role }, value: ms / 1000 }));
}

function phaseDurations({ name, role, phases }: NodeReport): Sample[] {
  return Object.entries(phases).map(([phase, ms]) => ({
    labels: { node: name, role, phase },
    value: ms / 1000,
  }));
}

/** Empty without samples. */
function gauge({ stack, command }: RunReport, name: string, help: string, samples: Sample[]): string {
  const lines = samples.map(({ labels, value }) => {
    const pairs = Object.entries({ stack, command, ...labels }).map(([key, text]) => `${key}="${escaped(text)}"`);
    return `${name}{${pairs.join(',')}} ${value}\n`;
  });
  return lines.length === 0 ? '' : `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${lines.join('')}`;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n').replaceAll('"', '\\"');
}
