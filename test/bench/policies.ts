import { join } from 'node:path';
import Table from 'cli-table3';
import { EngineLab } from '../support/engine-lab';
import { production, REPOSITORY } from '../support/stack-files';
import { seconds } from './report';
import { addWorkers } from './speed';

const SIZES = [15, 60, 200];
/** The best result counts, because disturbances only make a run slower. */
const REPEATS = 3;
const BASE = 119;
const PACK = join(REPOSITORY, 'policies');
/** The options that `prox-ops` passes to a preview. */
const WITH_POLICIES = ['--policy-pack', PACK, '--policy-pack-config', join(PACK, 'config.json')];

/** Measures how much time the policy pack adds to a preview of an empty stack. */
export async function policies(): Promise<string> {
  const engine = await EngineLab.start({ base: BASE, nodes: Object.keys(production().nodes) });
  try {
    const init = await engine.pulumi(['stack', 'init', 'lab']);
    if (init.code !== 0) throw new Error(init.output);
    const table = new Table({
      style: { head: [], border: [] },
      head: ['nodes', 'without', 'with the pack', 'ratio', 'more per node'],
    });
    for (const nodes of SIZES) {
      addWorkers(engine, BASE, nodes);
      const [without, withPack] = await measure(engine);
      const more = `${((withPack - without) / nodes).toFixed(0)} ms`;
      table.push([nodes, seconds(without), seconds(withPack), (withPack / without).toFixed(2), more]);
    }
    return table.toString();
  } finally {
    await engine.close();
  }
}

/** Milliseconds of a preview without and with the pack. Alternates between them, so disturbances affect both. */
async function measure(engine: EngineLab): Promise<[without: number, withPack: number]> {
  let [without, withPack] = [Infinity, Infinity];
  for (let repeat = 0; repeat < REPEATS; repeat++) {
    without = Math.min(without, await preview(engine, []));
    withPack = Math.min(withPack, await preview(engine, WITH_POLICIES));
  }
  return [without, withPack];
}

async function preview(engine: EngineLab, more: string[]): Promise<number> {
  const started = performance.now();
  const { code, output } = await engine.pulumi(['preview', ...more]);
  // The generated stack violates the capacity policies.
  if (code !== 0 && !/policy violation|\[mandatory\]/.test(output)) throw new Error(output);
  return performance.now() - started;
}
