import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import { duration } from '../../driver/run/format';
import { clusterVms, coreApi } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { generatedPart, withGeneratedPart } from '../support/generated-part';
import {
  armedAgain,
  exportCredentials,
  buildCluster,
  kubectl,
  loseDataDisks,
  recreateVolumes,
  stagesOf,
  assertCredentialsWork,
  type Credentials,
} from '../support/rebuilding';
import { REPOSITORY } from '../support/stack-files';
import { assertInvariants } from '../support/invariants';

const PAGE = join(REPOSITORY, 'docs/performance.md');
const SCRIPT = 'docs rebuild';
const PROD = parse(readFileSync(join(REPOSITORY, 'Pulumi.prod.yaml'), 'utf8')) as {
  config: { 'prox-ops:nodes': Record<string, unknown> };
};
const NODES = Object.keys(PROD.config['prox-ops:nodes']);
/** Short timeouts: lost volumes never become healthy. */
const SHORT_TIMEOUTS = { healthTimeout: 180, healthTries: 1, healthPasses: 2, healthCheckTimeout: 20 };

/** In order. A rebuild with an empty etcd skips some. */
const STEPS = [
  'prox-ops destroy',
  'machines',
  'etcd from the snapshot',
  'clean-up of restored objects',
  'cluster',
  'identity',
  'workloads',
  'lost volumes restored, workloads healthy',
];

interface Row {
  step: string;
  /** Milliseconds. */
  empty?: number | undefined;
  restored?: number | undefined;
}

/**
 * Destroys and rebuilds the whole production inventory twice: with an empty etcd and from a snapshot. Prints how long
 * each step took; PROX_OPS_WRITE_DOCS=1 writes that into docs/performance.md.
 */
describe('destroying and rebuilding the production cluster of 15 nodes', () => {
  let engine: EngineLab;
  let old: Credentials;
  let snapshot: string;
  const rows = new Map<string, Row>(STEPS.map((step) => [step, { step }]));

  before(async () => {
    assert.equal(NODES.length, 15);
    engine = await EngineLab.start({ base: 159, nodes: NODES, rollout: SHORT_TIMEOUTS });
    snapshot = join(engine.project, 'etcd.db');
    await buildCluster(engine, 'up');
    old = await exportCredentials(engine);
    await assertInvariants(engine);
  });

  after(async () => {
    await engine?.close();
  });

  function note(kind: 'empty' | 'restored', step: string, ms: number): void {
    rows.set(step, { ...rows.get(step), step, [kind]: ms });
  }

  async function timed<T>(kind: 'empty' | 'restored', step: string, act: () => Promise<T>): Promise<T> {
    const began = Date.now();
    const result = await act();
    note(kind, step, Date.now() - began);
    return result;
  }

  /** Checks the invariants, disarms the monitor and destroys the cluster. */
  async function destroyCluster(kind: 'empty' | 'restored'): Promise<void> {
    await assertInvariants(engine);
    engine.lab.monitor.disarm();
    const { code, output } = await timed(kind, 'prox-ops destroy', () => engine.proxOps('destroy', '--yes'));
    assert.equal(code, 0, output);
    assert.deepEqual(clusterVms(engine), []);
  }

  it('rebuilds a healthy cluster with an empty etcd, and the old credentials work', async () => {
    await destroyCluster('empty');
    const armed = armedAgain(engine);
    const rebuilt = await engine.proxOps('rebuild', '--yes', '--empty', '--json');
    assert.equal(rebuilt.code, 0, rebuilt.output);
    for (const { stage, ms } of stagesOf(rebuilt)) note('empty', stage, ms);
    await armed;
    await assertCredentialsWork(engine, old, NODES);
    await assertInvariants(engine);
  });

  it('rebuilds the cluster from an etcd snapshot and reports the lost volumes', async () => {
    const body = { metadata: { name: 'only-in-etcd' }, data: { said: 'by hand' } };
    await (await coreApi(engine)).createNamespacedConfigMap({ namespace: 'default', body });
    const saved = await engine.proxOps('snapshot', snapshot);
    assert.equal(saved.code, 0, saved.output);
    await destroyCluster('restored');
    loseDataDisks(engine, NODES);
    const armed = armedAgain(engine);
    const rebuilt = await engine.proxOps(
      'rebuild',
      '--yes',
      '--json',
      '--snapshot',
      snapshot,
      '--lose-disk',
      NODES.join(),
    );
    assert.equal(rebuilt.code, 4, rebuilt.output);
    for (const { stage, ms } of stagesOf(rebuilt)) note('restored', stage, ms);
    assert.match(rebuilt.output, /snapshot: restored/);
    const said = await kubectl(engine, old, 'get', 'configmap', 'only-in-etcd', '-o', 'jsonpath={.data.said}');
    assert.equal(said, 'by hand');
    await timed('restored', STEPS.at(-1) ?? '', async () => {
      const lost = await recreateVolumes(engine);
      assert.notDeepEqual(lost, []);
      for (const name of lost) assert.match(rebuilt.output, new RegExp(`LOST: ${name}`));
      const health = await engine.proxOps('health', '--wait');
      assert.equal(health.code, 0, health.output);
    });
    await armed;
    await assertCredentialsWork(engine, old, NODES);
    await assertInvariants(engine);
  });

  it('has every step in the timeline of the manual', () => {
    const text = timeline([...rows.values()]);
    process.stdout.write(`\n${text}\n\n`);
    if (process.env.PROX_OPS_WRITE_DOCS === '1')
      writeFileSync(PAGE, withGeneratedPart(readFileSync(PAGE, 'utf8'), SCRIPT, text));
    const quoted = generatedPart(readFileSync(PAGE, 'utf8'), SCRIPT);
    for (const { step } of rows.values()) assert.ok(quoted.includes(`| ${step} `), `${PAGE}: no time for step ${step}`);
  });
});

function timeline(rows: Row[]): string {
  const cell = (ms: number | undefined) => (ms === undefined ? '-' : duration(ms));
  const lines = [
    ['step', 'empty etcd', 'from a snapshot'],
    ...rows.map(({ step, empty, restored }) => [step, cell(empty), cell(restored)]),
  ];
  const widths = [0, 1, 2].map((column) => Math.max(...lines.map((line) => line[column]?.length ?? 0)));
  const row = (cells: string[]) => `| ${cells.map((text, column) => text.padEnd(widths[column] ?? 0)).join(' | ')} |`;
  const rule = `| ${widths.map((width) => '-'.repeat(width)).join(' | ')} |`;
  const [head = [], ...body] = lines;
  const where = `15 nodes in the lab with durations at their fastest, ${cpus().length} cores (${cpus()[0]?.model ?? 'unknown'}):`;
  return [where, '', row(head), rule, ...body.map(row)].join('\n');
}
