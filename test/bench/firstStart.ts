import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { catalog, TOOL_NAMES, type ToolName } from '../../tools/catalog';
import { goBuild } from '../../tools/go';
import type { ToolSpec } from '../../tools/spec';
import { costOf } from './cost';
import { ratioTable } from './report';

type Build = (spec: ToolSpec, output: string) => Promise<unknown>;

/** With Go's own settings. */
const plainBuild: Build = ({ recipe }, output) =>
  promisify(execFile)('go', ['build', '-trimpath', '-buildvcs=false', '-o', output, recipe.packagePath], {
    cwd: recipe.moduleDir,
    env: { ...process.env, CGO_ENABLED: '0', GOTOOLCHAIN: 'local' },
  });

/** A plain build of all tools would take most of an hour, so one run builds only this one in both ways. */
const SAMPLE = 'etcd';
/** Milliseconds of a plain build of all tools, recorded on two cores. */
const PLAIN_TOTAL = 45 * 60_000;

/** Measures the CPU time that the first `npm start` needs to compile the lab's programs, if it can download none. */
export async function firstStart(): Promise<string> {
  const [sample, plain] = [await buildAll([SAMPLE], goBuild), await buildAll([SAMPLE], plainBuild)];
  const total = await buildAll(TOOL_NAMES, goBuild);
  return ratioTable('plain go build', (ms) => `${(ms / 60_000).toFixed(1)} min`, [
    { what: `CPU time to compile ${SAMPLE}`, value: sample, against: plain, goal: 0.5 },
    { what: 'all tools, against a recorded build', value: total, against: PLAIN_TOTAL, goal: 0.5 },
  ]);
}

/** @returns CPU milliseconds, from an empty build cache. */
async function buildAll(names: readonly ToolName[], build: Build): Promise<number> {
  const [folder, before] = [mkdtempSync(join(tmpdir(), 'prox-ops-bench-')), process.env['GOCACHE']];
  process.env['GOCACHE'] = join(folder, 'cache');
  try {
    let total = 0;
    for (const name of names) {
      const { cpu } = await costOf(() => build(catalog()[name], join(folder, name)));
      process.stderr.write(`${name}: ${Math.round(cpu / 1000)} s\n`);
      total += cpu;
    }
    return total;
  } finally {
    if (before === undefined) delete process.env['GOCACHE'];
    else process.env['GOCACHE'] = before;
    rmSync(folder, { recursive: true, force: true });
  }
}
