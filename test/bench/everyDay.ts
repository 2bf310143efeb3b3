import { EngineLab } from '../support/engine-lab';
import { inTurns } from './cost';
import { USUAL_MEMORY } from './memory';
import { ratioTable, seconds, succeeded } from './report';

const BASE = 117;
const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const REPEATS = 3;
const GOAL = 1.3;
const GOAL_OF_STATUS = 0.5;

/** Compares `up`, `check` and `status` in a small cluster that needs no change with a plain `pulumi preview`. */
export async function everyDay(): Promise<string> {
  const engine = await EngineLab.start({ base: BASE, nodes: NODES });
  try {
    await succeeded(engine.proxOps('up'));
    await engine.lab.armed();
    Object.assign(engine.environment, USUAL_MEMORY);
    const [preview, up, check, status] = await inTurns(REPEATS, [
      () => succeeded(engine.pulumi(['preview'])),
      () => succeeded(engine.proxOps('up')),
      () => succeeded(engine.proxOps('check')),
      () => succeeded(engine.proxOps('status')),
    ]);
    const rows = Object.entries({ 'up with nothing to change': up!, check: check! }).flatMap(([what, { ms, cpu }]) => [
      { what, value: ms, against: preview!.ms, goal: GOAL },
      { what: 'its CPU time', value: cpu, against: preview!.cpu, goal: GOAL },
    ]);
    const ofStatus = { what: 'status', value: status!.ms, against: preview!.ms, goal: GOAL_OF_STATUS };
    return ratioTable('pulumi preview', seconds, [...rows, ofStatus]);
  } finally {
    await engine.close();
  }
}
