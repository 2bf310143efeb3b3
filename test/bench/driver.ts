import Table from 'cli-table3';
import { FASTEST, REALISTIC, type Durations } from '../../lab/world/durations';
import { EngineLab } from '../support/engine-lab';
import { seconds, succeeded } from './report';

const BASE = 121;
const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const SUBJECTS = ['k8s-ctrl-2', 'k8s-work-1'];
const RELEASES = { fast: 'v1.12.4', realistic: 'v1.12.5' };

/** Milliseconds of a node's replacement and its phases. */
interface Replacement {
  node: string;
  ms: number;
  phases: Record<string, number>;
}

/**
 * Measures the driver's overhead per node: first with machines that do everything at once, then with the same nodes and
 * machines that take as long as real ones.
 */
export async function driver(): Promise<string> {
  const durations: Durations = { ...FASTEST };
  const engine = await EngineLab.start({ base: BASE, nodes: NODES, durations, rollout: { strategy: 'replace' } });
  try {
    await succeeded(engine.proxOps('up'));
    await engine.lab.armed();
    const fast = await replaceAll(engine, RELEASES.fast);
    Object.assign(durations, REALISTIC);
    const realistic = await replaceAll(engine, RELEASES.realistic);
    return report(fast, realistic);
  } finally {
    await engine.close();
  }
}

async function replaceAll(engine: EngineLab, release: string): Promise<Replacement[]> {
  await succeeded(engine.proxOps('release', release));
  const found: Replacement[] = [];
  for (const node of SUBJECTS) found.push(await replace(engine, node));
  return found;
}

/** Replaces a node and reads the times from the run's events. */
async function replace(engine: EngineLab, node: string): Promise<Replacement> {
  const { stdout: output } = await succeeded(engine.proxOps('roll', '--yes', '--json', '--nodes', node));
  const events = output.split('\n').flatMap((line) => {
    if (!line.startsWith('{')) return [];
    return [JSON.parse(line) as { type: string; node?: string; phase?: string; ms?: number }];
  });
  const phases = events.filter(({ type }) => type === 'phase.finished');
  const ms = events.find(({ type }) => type === 'node.finished')?.ms;
  if (ms === undefined) throw new Error(output);
  return { node, ms, phases: Object.fromEntries(phases.map(({ phase = '', ms: took = 0 }) => [phase, took])) };
}

function report(fast: Replacement[], realistic: Replacement[]): string {
  const table = new Table({
    style: { head: [], border: [] },
    head: ['node', 'instant machines', 'time in steps', 'realistic machines', "driver's share"],
  });
  for (const [index, own] of fast.entries()) {
    const real = realistic[index]?.ms ?? NaN;
    const steps = Object.values(own.phases).reduce((sum, ms) => sum + ms, 0);
    const share = `${((own.ms / real) * 100).toFixed(0)} %`;
    table.push([own.node, seconds(own.ms), seconds(steps), seconds(real), share]);
  }
  const idle = fast.reduce(
    (sum, { ms, phases }) => sum + ms - Object.values(phases).reduce((all, one) => all + one, 0),
    0,
  );
  const engine = `${(idle / fast.length / 1000).toFixed(1)} s`;
  return `${table.toString()}\nTime per node outside of its steps: ${engine} (engine, program, state). Limit per node: 360 s.`;
}
