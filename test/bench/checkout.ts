import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { EngineLab } from '../support/engine-lab';
import { production, REPOSITORY } from '../support/stack-files';
import { costOf, costTable, type Cost } from './cost';
import { measureFloor } from './floor';

/** Resources of the production cluster, which `npm start -- --size production` builds. */
const RESOURCES = 176;

/** Measures what a developer waits for. The engine's floor is the build of as many plain resources. */
export async function checkout(): Promise<string> {
  const engine = await EngineLab.start({ base: 117, nodes: Object.keys(production().nodes) });
  const { build } = await measureFloor(engine, RESOURCES, 1).finally(() => engine.close());
  const npm = (...args: string[]): Promise<Cost> =>
    costOf(() => promisify(execFile)('npm', ['run', ...args], { cwd: REPOSITORY, maxBuffer: Infinity }));
  return costTable([
    ['npm start', await npm('start', '--', '--size', 'production'), build],
    ['npm test', await npm('test'), build],
  ]);
}
