import { OUTCOMES } from '../../run/outcomes';
import type { NodeReport, RunReport } from '../../run/runReport';

/** The labels come besides the stack and the command. */
type Sample = [labels: Record<string, string>, value: number];

const STATES: NodeReport['outcome'][] = [...OUTCOMES, 'not started', 'under way'];

/** Formats the last run as gauges for the textfile collector of node_exporter. */
export function metricsText(report: RunReport): string {
  const { nodes } = report;
  const gauge = (name: string, help: string, samples: Sample[]): string =>
    gaugeText(report, `prox_ops_${name}`, help, samples);
  const ofRun = (name: string, help: string, value: number | undefined): string =>
    gauge(`run_${name}`, `${help} of the last run.`, value === undefined ? [] : [[{}, value]]);
  const ended = report.outcome === 'cut off' ? undefined : Date.parse(report.endedAt) / 1000;
  const counts = STATES.map((outcome): Sample => [{ outcome }, nodes.filter((one) => one.outcome === outcome).length]);
  const begun = nodes.filter(({ startedAt }) => startedAt !== undefined);
  const times = begun.map(({ name, role, ms }): Sample => [{ node: name, role }, ms / 1000]);
  const phaseTimes = nodes.flatMap(({ name, role, phases }) =>
    Object.entries(phases).map(([phase, ms]): Sample => [{ node: name, role, phase }, ms / 1000]),
  );
  return [
    ofRun('start_timestamp_seconds', 'Unix time of the start', Date.parse(report.startedAt) / 1000),
    ofRun('end_timestamp_seconds', 'Unix time of the end', ended),
    ofRun('duration_seconds', 'Duration', report.ms / 1000),
    ofRun('success', 'Success, 1 or 0,', report.exitCode === 0 ? 1 : 0),
    ofRun('exit_code', 'Exit code', report.exitCode),
    gauge('run_nodes', 'Nodes of the last run by outcome.', counts),
    gauge('node_duration_seconds', 'Duration of a node replacement in the last run.', times),
    gauge('node_phase_duration_seconds', 'Duration of the phases of a node replacement in the last run.', phaseTimes),
  ].join('');
}

/** Empty without samples. */
function gaugeText({ stack, command }: RunReport, name: string, help: string, samples: Sample[]): string {
  const lines = samples.map(([labels, value]) => {
    const pairs = Object.entries({ stack, command, ...labels }).map(([key, text]) => `${key}="${escaped(text)}"`);
    return `${name}{${pairs.join(',')}} ${value}\n`;
  });
  return lines.length === 0 ? '' : `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${lines.join('')}`;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n').replaceAll('"', '\\"');
}
