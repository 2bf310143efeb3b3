import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HealthReport } from '../../../operations/src/checks/runner';
import { editStack } from '../../support/engine-cluster';
import type { EngineLab, Finished } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';

/** The tests of `prox-ops verify`. They need a new cluster of six nodes, and leave it healthy. */
export function testVerify(engine: EngineLab): void {
  let stackFile: string;

  before(() => {
    stackFile = readFileSync(engine.stackFile, 'utf8');
  });

  after(() => writeFileSync(engine.stackFile, stackFile));

  const reported = ({ stdout }: Finished): HealthReport => JSON.parse(stdout) as HealthReport;

  /** What the failed checks found, by check. */
  async function failures(): Promise<Record<string, string>> {
    const run = await engine.proxOps('verify', '--json');
    const { ok, checks } = reported(run);
    assert.equal(run.code, ok ? 0 : 2, run.output);
    const failed = checks.flatMap(({ id, result }) => (result.outcome === 'fail' ? [[id, result.found]] : []));
    return Object.fromEntries(failed) as Record<string, string>;
  }

  it('reports only that a new cluster has no etcd snapshot and no backup of its keys', async () => {
    const found = await failures();
    assert.deepEqual(Object.keys(found), ['etcd snapshots', 'key backup'], JSON.stringify(found));
  });

  it('passes once both exist, and has the source of each result in its JSON', async () => {
    const absolute = join(engine.project, 'elsewhere');
    editStack(engine, (document) => document.setIn(['config', 'prox-ops:rollout', 'snapshotDirectory'], absolute));
    const snapshot = await engine.proxOps('snapshot');
    assert.equal(snapshot.code, 0, snapshot.output);
    assert.match(readdirSync(absolute).join(), /^etcd-.*\.db/);
    await engine.exits(0, 'secrets', 'export', 'for-verify.yaml');
    const { code, output } = await engine.proxOps('verify');
    assert.equal(code, 0, output);

    assert.match(output, /versions +6 nodes: Talos v1\.11\.3/);
    assert.match(output, /links +12 NICs/);
    assert.match(output, /vlans .*62, 81/);
    assert.match(output, /volsync +source data\/db synced/);
    assert.match(output, /ingress +1 reachable/);
    assert.doesNotMatch(output, /talosctl time of every node/);
    const { checks } = reported(await engine.proxOps('verify', '--json'));
    assert.equal(checks.find(({ id }) => id === 'clocks')?.how, 'talosctl time of every node');
    assert.deepEqual(
      checks.filter(({ result }) => result.outcome !== 'pass').map(({ id }) => id),
      ['disk backups', 'gpu'],
    );
  });

  it('reports failures by check and node', async () => {
    const { faults } = engine.lab;
    faults.set('clock-behind', 'k8s-work-1');
    faults.set('talos-unreachable', 'k8s-work-2');
    faults.set('resource-faulty', 'k8s-work-3');
    const found = await failures();
    assert.match(found.clocks ?? '', /k8s-work-1: 90\.0 s off/);
    for (const id of ['versions', 'images', 'links', 'clocks', 'certificates'])
      assert.match(found[id] ?? '', /k8s-work-2/, id);
    assert.match(found.replicas ?? '', /1 of 2/);
    assert.ok(found.storage);
    faults.clear();
    assert.deepEqual(await failures(), {});
    await assertInvariants(engine);
  });
}
