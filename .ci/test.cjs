'use strict';
// Runs a suite of tests: node .ci/test.cjs SUITE [ARGUMENTS OF MOCHA]. The folder of a test says which suite it is in.
const { spawnSync } = require('node:child_process');
const { mkdtempSync, readdirSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');

process.chdir(join(__dirname, '..'));

const all = (folder) => `test/${folder}/**/*.test.ts`;
const LIMIT = ['--timeout', '600000'];
const IN_PARALLEL = ['--parallel', '--jobs', '2'];
const QUIET = ['--require', './test/support/quiet.ts'];
const WITH_TOOLS = ['--require', './test/support/tools.ts'];

/** The folders that `npm test` leaves out. .ci/run and .ci/slow run them. */
const NOT_QUICK = ['compat', 'dataLoss', 'e2e', 'extended', 'lab', 'package', 'programs', 'real', 'sweeps', 'vm'];
const quick = readdirSync('test', { withFileTypes: true })
  .filter((entry) => entry.isDirectory() && !NOT_QUICK.includes(entry.name))
  .filter(({ name }) => readdirSync(join('test', name), { recursive: true }).some((file) => file.endsWith('.test.ts')))
  .map(({ name }) => all(name));

const COMPAT = [...IN_PARALLEL, ...WITH_TOOLS, all('compat')];

const SUITES = {
  quick: [...IN_PARALLEL, ...LIMIT, ...QUIET, 'test/*.test.ts', ...quick],
  extended: [...IN_PARALLEL, ...LIMIT, ...QUIET, ...WITH_TOOLS, all('extended')],
  lab: [...LIMIT, ...WITH_TOOLS, all('lab')],
  programs: ['--exit', ...WITH_TOOLS, all('programs')],
  sweeps: [...IN_PARALLEL, ...LIMIT, all('sweeps')],
  monitor: [...LIMIT, ...WITH_TOOLS, all('lab/monitor')],
  package: ['--bail', ...WITH_TOOLS, all('package')],
  'data-loss': [...WITH_TOOLS, all('dataLoss')],
  compat: COMPAT,
  'last-release': [...COMPAT, '--ignore', 'test/compat/{adopted0.8,format1}.test.ts'],
  'real-rollout': ['--exit', ...WITH_TOOLS, 'test/real/rollout.test.ts'],
};

const [suite, ...more] = process.argv.slice(2);
if (!Object.hasOwn(SUITES, suite)) {
  console.error(`Name one of these suites: ${Object.keys(SUITES).join(', ')}`);
  process.exit(1);
}

// A quick test that asks for a tool must fail on every machine, and not only on one that lacks it.
const empty = suite === 'quick' ? mkdtempSync(join(tmpdir(), 'prox-ops-no-tools-')) : undefined;
const withoutTools = empty && {
  PROX_OPS_CACHE: empty,
  GOROOT: join(empty, 'go'),
  PROX_OPS_TOOLS_FROM_PATH: '0',
  PROX_OPS_TOOLS_DOWNLOAD: '0',
};
// Ctrl-C reaches mocha, too, which then stops what its tests have started.
process.on('SIGINT', () => undefined);
// With more room for new objects, the simulation needs a fifth less time.
const NODE_OPTIONS = `--max-semi-space-size=64 ${process.env.NODE_OPTIONS ?? ''}`;
const mocha = ['node_modules/mocha/bin/mocha.js', '--require', 'tsx/cjs', ...SUITES[suite], ...more];
const env = { ...process.env, NODE_OPTIONS, ...withoutTools };
const { status } = spawnSync(process.execPath, mocha, { stdio: 'inherit', env });
if (empty) rmSync(empty, { recursive: true, force: true });
process.exit(status ?? 1);
