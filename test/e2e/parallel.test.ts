import assert from 'node:assert/strict';
import { cordoned, generations, powerCut, waitForOutput, talosVersions } from '../support/engine-cluster';
import { replicasByNode } from '../support/linstor-replicas';
import type { Finished } from '../support/engine-lab';
import { mostDown, ParallelCluster, WORKERS } from '../support/parallel-cluster';
import { assertInvariants } from '../support/invariants';

const BASE = 124;

/** The tests set how many workers the safety monitor allows out of service; the driver cannot. */
describe('roll --parallel', () => {
  let cluster: ParallelCluster;
  const rollout = { nodeReadyTimeout: 40, maxRemediations: 1, healthTimeout: 60, healthCheckTimeout: 15 };

  before(async () => {
    cluster = await ParallelCluster.start(BASE, rollout);
  });

  after(async () => {
    await cluster?.engine.close();
  });

  it('shows the batches in the plan, and why a node is replaced alone', async () => {
    await cluster.nextRelease();
    const { batches = [], parallel } = await cluster.plan('--parallel', '2');
    assert.equal(parallel, 2);
    assert.deepEqual(batches.flatMap(({ nodes }) => nodes).sort(), Object.keys(generations(cluster.engine)).sort());
    for (const { nodes, alone } of batches) {
      assert.ok(nodes.length <= 2);
      assert.equal(alone === undefined, nodes.length === 2, JSON.stringify({ nodes, alone }));
      assert.ok(nodes.length === 1 || nodes.every((name) => WORKERS.includes(name)), nodes.join());
    }
    const held = await replicasByNode(BASE);
    for (const { nodes } of batches.filter((batch) => batch.nodes.length === 2)) {
      const names = nodes.flatMap((name) => held.get(name) ?? []);
      assert.equal(new Set(names).size, names.length, `${nodes.join()} share a resource`);
    }
    assert.ok(batches.some(({ nodes }) => nodes.length === 2));
    assert.ok(!('batches' in (await cluster.plan())));
    const text = await cluster.engine.proxOps('plan', '--parallel', '2');
    assert.match(text.stdout, /up to 2 workers at the same time when it is safe/);
    assert.match(text.stdout, /k8s-ctrl-1 alone: control planes are replaced one at a time/);
    await assertInvariants(cluster.engine);
  });

  it('replaces control planes one by one and workers two at a time', async () => {
    const { engine } = cluster;
    const { seq } = engine.lab.world.events.all().at(-1) ?? assert.fail();
    engine.lab.monitor.allowWorkersOut(2);
    const roll = await engine.proxOps('roll', '--yes', '--parallel', '2');
    assert.equal(roll.code, 0, roll.output);
    const events = engine.lab.world.events.all().filter((event) => event.seq > seq);
    assert.equal(mostDown(events, WORKERS), 2, roll.output);
    assert.equal(mostDown(events, Object.keys(generations(engine))), 2);
    assert.match(roll.output, /node\(s\), up to 2 workers at the same time/);
    assert.match(roll.output, /replaced at the same time \(up to 2 workers\)/);
    for (const version of Object.values(talosVersions(engine))) assert.equal(version, 'v1.12.4');
    await assertAllInService();
    await assertInvariants(engine);
    engine.lab.monitor.allowWorkersOut(1);
  });

  it('never replaces two workers at once that hold replicas of one resource', async () => {
    const { engine } = cluster;
    await cluster.nextRelease();
    const held = await replicasByNode(BASE);
    const [node, other] = sharing(held);
    const roll = await engine.proxOps('roll', '--yes', '--parallel', '2', '--nodes', node, other);
    assert.equal(roll.code, 0, roll.output);
    assert.doesNotMatch(roll.output, /replaced at the same time \(/);
    // The monitor allows only one worker out of service.
    await assertInvariants(engine);
  });

  it('finishes the healthy batch member before it rolls back the failed one', async () => {
    const { engine } = cluster;
    const { pair, target } = await cluster.pair();
    const [good, bad] = pair;
    const before = talosVersions(engine);
    engine.lab.monitor.allowWorkersOut(2);
    engine.lab.faults.set('never-ready', bad);
    const driver = engine.begin('roll', '--yes', '--json', '--parallel', '2', '--nodes', ...pair);
    const finished = engine.finished(driver);
    await waitForOutput(driver, /"type":"rollback\.started"/);
    engine.lab.faults.clear('never-ready', bad);
    const { code, output } = await finished;
    assert.equal(code, 3, output);
    assert.equal(talosVersions(engine)[good], target, output);
    assert.equal(talosVersions(engine)[bad], before[bad]);
    const well = output.indexOf(outcome(good, /replaced/));
    assert.ok(well > 0 && well < output.indexOf('"type":"rollback.started"'), output);
    await assertAllInService();
    await assertInvariants(engine);
    engine.lab.monitor.allowWorkersOut(1);
    await engine.proxOps('rollback', bad, '--clear');
  });

  it('restores both nodes when storage becomes faulty while they are drained', async () => {
    const { engine } = cluster;
    const { pair } = await cluster.pair();
    const before = generations(engine);
    const elsewhere = [...(await replicasByNode(BASE)).keys()].find((name) => !pair.includes(name)) ?? assert.fail();
    engine.lab.monitor.allowWorkersOut(2);
    const driver = engine.begin('roll', '--yes', '--json', '--parallel', '2', '--nodes', ...pair);
    const finished = engine.finished(driver);
    await waitForOutput(driver, phase(pair[1], 'preflight'));
    engine.lab.faults.set('resource-faulty', elsewhere);
    await waitForOutput(
      driver,
      new RegExp(`${phase(pair[0], 'restore').source}|"node\\.finished","node":"${pair[1]}"`),
    );
    engine.lab.faults.clear();
    const { code, output } = await finished;
    assert.equal(code, 3, output);
    assert.ok(output.includes(outcome(pair[0], /restored/)), output);
    assert.deepEqual(generations(engine), before, output);
    await assertAllInService();
    await assertInvariants(engine);
    engine.lab.monitor.allowWorkersOut(1);
  });

  it('shows both nodes in status after a kill, and abort restores both', async () => {
    const { engine } = cluster;
    const { pair } = await cluster.pair();
    const before = generations(engine);
    engine.lab.monitor.allowWorkersOut(2);
    const first = await killedAt(pair, pair[1], 'evacuate');
    await namesBoth(pair);
    const abort = await engine.proxOps('abort');
    assert.equal(abort.code, 0, `${first.output}\n--- abort:\n${abort.output}`);
    assert.deepEqual(generations(engine), before);
    await assertAllInService();
    await assertInvariants(engine);
    engine.lab.monitor.allowWorkersOut(1);
  });

  it('finishes both nodes in a second run after a kill while a VM is created', async () => {
    const { engine } = cluster;
    const { pair, target } = await cluster.pair();
    engine.lab.monitor.allowWorkersOut(2);
    const first = await killedAt(pair, pair[0], 'create VM');
    await namesBoth(pair);
    const again = await engine.proxOps('roll', '--yes', '--parallel', '2', '--nodes', ...pair);
    assert.equal(again.code, 0, `${first.output}\n--- run again:\n${again.output}`);
    for (const name of pair) assert.equal(talosVersions(engine)[name], target, again.output);
    await assertAllInService();
    await assertInvariants(engine);
    engine.lab.monitor.allowWorkersOut(1);
  });

  async function killedAt(pair: string[], node: string, at: string): Promise<Finished> {
    const driver = cluster.engine.begin('roll', '--yes', '--json', '--parallel', '2', '--nodes', ...pair);
    const finished = cluster.engine.finished(driver);
    await waitForOutput(driver, phase(node, at));
    powerCut(driver);
    return finished;
  }

  async function namesBoth(pair: string[]): Promise<void> {
    for (const command of ['status', 'unlock']) {
      const { stdout } = await cluster.engine.proxOps(command);
      for (const name of pair) assert.match(stdout, new RegExp(`node ${name} is out of service`), command);
    }
  }

  function phase(node: string, name: string): RegExp {
    return new RegExp(`"phase\\.started","node":"${node}","phase":"${name}"`);
  }

  function outcome(node: string, what: RegExp): string {
    return `"node.finished","node":"${node}","outcome":"${what.source}"`;
  }

  async function assertAllInService(): Promise<void> {
    for (const name of WORKERS) assert.equal(await cordoned(cluster.engine, name), false, name);
    const status = await cluster.engine.proxOps('status');
    assert.match(status.stdout, /Rollout: none in progress\./);
    assert.match(status.stdout, /LINSTOR: nothing faulty/);
  }

  function sharing(held: Map<string, string[]>): [string, string] {
    for (const [node, names] of held)
      for (const [other, others] of held)
        if (node < other && names.some((name) => others.includes(name))) return [node, other];
    assert.fail('no two nodes hold replicas of one resource');
  }
});
