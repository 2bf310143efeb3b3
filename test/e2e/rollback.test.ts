import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { FaultName } from '../../lab/world/faults';
import { generations, release, waitForOutput, talosVersions } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const OLD = 'v1.11.3';
const NEW = 'v1.12.4';

/** The fault is cleared when the rollback starts, as if only the new release had it. */
describe('rolling back a node that does not start with a new release', () => {
  let engine: EngineLab;

  before(async () => {
    const rollout = {
      healthPasses: 1,
      nodeReadyTimeout: 40,
      etcdTimeout: 20,
      healthTimeout: 30,
      healthCheckTimeout: 10,
      maxRemediations: 1,
    };
    const linstor = { evacuationTimeout: 20, settleTimeout: 20 };
    engine = await EngineLab.start({ base: 113, nodes: NODES, rollout, linstor });
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
    await release(engine, NEW);
  });

  after(async () => {
    await engine.close();
  });

  const cases: [node: string, fault: FaultName][] = [
    ['k8s-work-1', 'never-ready'],
    ['k8s-work-1', 'never-boots'],
    ['k8s-work-1', 'stays-in-maintenance'],
    ['k8s-work-1', 'wrong-kubelet-version'],
    ['k8s-work-1', 'config-fails'],
    ['k8s-work-1', 'start-fails'],
    ['k8s-ctrl-2', 'never-ready'],
    ['k8s-ctrl-2', 'etcd-never-voter'],
  ];
  for (const [node, fault] of cases) {
    it(`${node}: ${fault}`, async () => {
      const before = generations(engine);
      engine.lab.faults.set(fault, node);
      const driver = engine.begin('roll', '--yes', '--json', '--nodes', node);
      const finished = engine.finished(driver);
      await waitForOutput(driver, /"type":"rollback\.started"/);
      engine.lab.faults.clear(fault, node);
      const { code, output } = await finished;
      assert.equal(code, 3, output);
      assert.match(output, /"outcome":"rolled back"/);
      assert.equal(talosVersions(engine)[node], OLD);
      assert.notEqual(generations(engine)[node], before[node]);
      await assertPinned(node);
      await assertInvariants(engine);
      await engine.proxOps('rollback', node, '--clear');
    });
  }

  it('stops when the rollback fails too, and another roll finishes it', async () => {
    engine.lab.faults.set('never-ready', 'k8s-work-2');
    const roll = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-2', 'k8s-work-3');
    assert.equal(roll.code, 4, roll.output);
    assert.match(roll.output, /the rollback to v1\.11\.3 failed as well\. No other node was changed/);
    // The other slot is now the one with the faulty release.
    const refused = await engine.proxOps('rollback', 'k8s-work-2', '--yes');
    assert.equal(refused.code, 2, refused.output);
    assert.match(refused.output, /its rollback to slot a is not finished.*Next: prox-ops roll --nodes/);
    engine.lab.faults.clear('never-ready', 'k8s-work-2');
    const again = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-2');
    assert.equal(again.code, 0, again.output);
    assert.equal(talosVersions(engine)['k8s-work-2'], OLD);
    await assertInvariants(engine);
  });

  it('stops when faulty storage blocks the rollback, and another roll finishes it', async () => {
    const node = 'k8s-work-1';
    await follow(node);
    engine.lab.faults.set('never-ready', node);
    const driver = engine.begin('roll', '--yes', '--json', '--nodes', node);
    const finished = engine.finished(driver);
    await waitForOutput(driver, /"type":"rollback\.started"/);
    engine.lab.faults.set('resource-faulty', 'k8s-work-2');
    engine.lab.faults.clear('never-ready', node);
    const { code, output } = await finished;
    assert.equal(code, 4, output);
    assert.match(output, /the rollback to v1\.11\.3 failed as well/);
    engine.lab.faults.clear('resource-faulty', 'k8s-work-2');
    const again = await engine.proxOps('roll', '--yes', '--nodes', node);
    assert.equal(again.code, 0, again.output);
    assert.equal(talosVersions(engine)[node], OLD);
    await assertInvariants(engine);
  });

  it('keeps a node on its old release after a manual rollback until --clear', async () => {
    const node = 'k8s-work-3';
    const roll = await engine.proxOps('roll', '--yes', '--nodes', node);
    assert.equal(roll.code, 0, roll.output);
    const back = await engine.proxOps('rollback', node, '--yes');
    assert.equal(back.code, 0, back.output);
    assert.equal(talosVersions(engine)[node], OLD);
    await assertPinned(node);
    await engine.proxOps('rollback', node, '--clear');
    const plan = await engine.proxOps('plan', '--json');
    assert.ok((JSON.parse(plan.stdout) as { nodes: { name: string }[] }).nodes.some(({ name }) => name === node));
    await assertInvariants(engine);
  });

  /** Lets the node follow the active release again, which an earlier test may have stopped. */
  async function follow(node: string): Promise<void> {
    await engine.proxOps('rollback', node, '--clear');
    assert.equal(talosVersions(engine)[node], OLD);
  }

  /** Asserts that the stack file keeps the node on its old slot and that no change is planned for it. */
  async function assertPinned(node: string): Promise<void> {
    assert.match(readFileSync(engine.stackFile, 'utf8'), /release: a/);
    const plan = await engine.proxOps('plan', '--json');
    assert.ok(!(JSON.parse(plan.stdout) as { nodes: { name: string }[] }).nodes.some(({ name }) => name === node));
  }
});
