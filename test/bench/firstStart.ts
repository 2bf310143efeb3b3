import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { demoTools } from '../../lab/cli/demo-tools';
import { ensureTools, printProgress, TOOL_NAMES } from '../../tools/index';
import { REPOSITORY } from '../support/stack-files';
import { costOf } from './cost';
import { ratioTable } from './report';

const minutes = (ms: number): string => `${(ms / 60_000).toFixed(1)} min`;

/**
 * Measures the CPU time of the first `npm start`, from empty caches and without downloads from the makers of the tools.
 * The reference compiles every tool, and replaces the nodes of the production cluster.
 */
export async function firstStart(): Promise<string> {
  const [folder, before] = [mkdtempSync(join(tmpdir(), 'prox-ops-bench-')), { ...process.env }];
  const empty = {
    GOCACHE: join(folder, 'go'),
    PROX_OPS_CACHE: join(folder, 'tools'),
    XDG_STATE_HOME: join(folder, 'state'),
    PROX_OPS_TOOLS_FROM_PATH: '0',
    PROX_OPS_TOOLS_DOWNLOAD: '0',
  };
  Object.assign(process.env, empty);
  try {
    const tools = await cpuOf("the demo's tools", () => demoTools());
    const small = await cpuOf('the small demo', () => demo('small'));
    const rest = await cpuOf('the other tools', () => ensureTools(TOOL_NAMES, { progress: printProgress() }));
    const production = await cpuOf('the demo of production', () => demo('production'));
    return ratioTable('all compiled, 15 nodes', minutes, [
      { what: 'first start: CPU time for the tools', value: tools, against: tools + rest, goal: 0.5 },
      { what: 'first start: CPU time of the demo', value: small, against: production, goal: 0.5 },
    ]);
  } finally {
    for (const name of Object.keys(empty)) Reflect.deleteProperty(process.env, name);
    Object.assign(process.env, before);
    rmSync(folder, { recursive: true, force: true });
  }
}

function demo(size: string): Promise<unknown> {
  return promisify(execFile)('npm', ['start', '--', '--size', size], { cwd: REPOSITORY, maxBuffer: Infinity });
}

/** Prints each figure at once, because the whole run takes long. @returns CPU milliseconds. */
async function cpuOf(what: string, act: () => Promise<unknown>): Promise<number> {
  process.stderr.write(`Measuring ${what} …\n`);
  const { cpu } = await costOf(act);
  process.stderr.write(`CPU time of ${what}: ${minutes(cpu)}\n`);
  return cpu;
}
