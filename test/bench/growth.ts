import { statSync } from 'node:fs';
import { join } from 'node:path';
import { release } from '../support/engine-cluster';
import { costOf, costOfNode, type Cost } from './cost';
import { peakMemory, USUAL_MEMORY } from './memory';
import { ratioTable, seconds, succeeded } from './report';
import { REPLACED, withCluster } from './speed';

const [SMALL, LARGE] = [15, 200];
const [KIB, GIB] = [2 ** 10, 2 ** 30];
/** Of a node in a state of format 2. */
const EARLIER_STATE = 110 * KIB;
const MEMORY_LIMIT = 1.5 * GIB;

interface Measured {
  /** Of a `plan` that replaces every node, divided by the number of nodes. */
  plan: Cost;
  /** Of a node's replacement. */
  node: Cost;
  /** Bytes of the state's file. */
  state: number;
  /** Bytes that `roll` needs at most, with all that it starts. */
  memory: number;
  /** Which programs had them. */
  programs: string;
}

function measure(size: number): Promise<Measured> {
  return withCluster(size, async (engine) => {
    const state = statSync(join(engine.lab.directory.state, '.pulumi/stacks/prox-ops/lab.json')).size;
    await release(engine, 'v1.12.4');
    const { ms, cpu } = await costOf(() => succeeded(engine.proxOpsWith(USUAL_MEMORY, 'plan')));
    const roll = engine.beginWith(USUAL_MEMORY, 'roll', '--yes', '--json', '--nodes', ...REPLACED);
    const [node, memory] = await Promise.all([costOfNode(roll), peakMemory(roll)]);
    return { plan: { ms: ms / size, cpu: cpu / size }, node, state, ...memory };
  });
}

/** Compares a large cluster with a small one. */
export async function growth(): Promise<string> {
  const [small, large] = [await measure(SMALL), await measure(LARGE)];
  const perNode = (large.state - small.state) / (LARGE - SMALL);
  return [
    ratioTable(`${SMALL} nodes`, (ms) => `${Math.round(ms)} ms`, [
      { what: `plan, time per node, ${LARGE} nodes`, value: large.plan.ms, against: small.plan.ms, goal: 1 },
      { what: 'its CPU time', value: large.plan.cpu, against: small.plan.cpu, goal: 1 },
    ]),
    ratioTable(`${SMALL} nodes`, seconds, [
      { what: `own time per node, ${LARGE} nodes`, value: large.node.ms, against: small.node.ms, goal: 2 },
      { what: 'its CPU time', value: large.node.cpu, against: small.node.cpu, goal: 2 },
    ]),
    ratioTable('format 2', (bytes) => `${Math.round(bytes / KIB)} KiB`, [
      { what: 'state per node', value: perNode, against: EARLIER_STATE, goal: 0.5 },
    ]),
    ratioTable('limit', (bytes) => `${(bytes / GIB).toFixed(2)} GiB`, [
      { what: `peak memory of roll, ${LARGE} nodes`, value: large.memory, against: MEMORY_LIMIT, goal: 1 },
    ]),
    `At the peak: ${large.programs}. The peak with ${SMALL} nodes: ${Math.round(small.memory / 2 ** 20)} MiB.`,
  ].join('\n');
}
