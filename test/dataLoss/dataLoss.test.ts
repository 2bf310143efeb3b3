import assert from 'node:assert/strict';
import { join } from 'node:path';
import { dataCluster, finishes, placeLastCopies, planNewRelease, pulumiSucceeds } from '../support/data-cluster';
import { cordoned, dataDisk, generations, powerCut, rollAt } from '../support/engine-cluster';
import type { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';

const TEARDOWN = { PROX_OPS_TEARDOWN: 'prox-ops' };

/** Each test continues with the cluster of the previous one. test/e2e/keptData.test.ts has the cases that the gate has no time for. */
describe('the guards against data loss, on the real engine', function () {
  this.timeout(900_000);
  let engine: EngineLab;

  before(async () => {
    engine = await dataCluster(163);
  });

  after(() => engine?.close());

  const stateFile = (name: string) => join(engine.project, `${name}.json`);

  it('refuses every update while the variable of a destroy is set, and every destroy without it', async () => {
    const before = generations(engine);
    const stay = planNewRelease(engine, 'k8s-work-2');
    for (const command of [['roll', '--yes'], ['up']]) {
      const refused = await engine.proxOpsWith(TEARDOWN, ...command);
      assert.equal(refused.code, 2, refused.output);
      assert.match(refused.output, /PROX_OPS_TEARDOWN=prox-ops is set.*\s+Next: unset PROX_OPS_TEARDOWN/);
    }
    const bare = await engine.pulumi(['up', '--yes', '--skip-preview'], TEARDOWN);
    assert.notEqual(bare.code, 0, bare.output);
    assert.match(bare.output, /PROX_OPS_TEARDOWN=prox-ops is set/);
    const destroy = await engine.pulumi(['destroy', '--yes', '--skip-preview', '--exclude-protected']);
    assert.notEqual(destroy.code, 0, destroy.output);
    assert.match(destroy.output, /No node was changed\.\s+To see .*prox-ops destroy/);
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
    stay();
  });

  it('keeps a data disk when the run is killed at each step between detach and attach', async () => {
    const node = 'k8s-work-2';
    const { volid, content } = dataDisk(engine, node);
    content.state['photos'] = `of ${node}`;
    planNewRelease(engine, node);
    // The first phase ends with the shutdown of the old VM, the last one attaches the disk to the new one.
    for (const phase of ['last check', 'delete VM', 'create VM'] as const) {
      const { driver, finished } = await rollAt(engine, node, phase);
      powerCut(driver);
      await finished;
    }
    await pulumiSucceeds(engine, 'stack', 'export', '--file', stateFile('half-made'));
    await finishes(engine, node);
    const after = dataDisk(engine, node);
    assert.deepEqual([after.volid, after.content.state['photos']], [volid, `of ${node}`]);
  });

  it('does not remove a running node that an older state has as half made', async () => {
    const before = generations(engine);
    await pulumiSucceeds(engine, 'stack', 'export', '--file', stateFile('newest'));
    await pulumiSucceeds(engine, 'stack', 'import', '--file', stateFile('half-made'));
    const roll = await engine.proxOps('roll', '--yes');
    await pulumiSucceeds(engine, 'stack', 'import', '--file', stateFile('newest'));
    assert.equal(roll.code, 2, roll.output);
    assert.match(roll.output, /VM 8005 \(k8s-work-2\) as half made, but it is not removed[^]*it is running/);
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
  });

  it('refuses to delete the last copies of volumes: in the plan, in a roll and in a bare pulumi up', async () => {
    const node = 'k8s-work-1';
    await placeLastCopies(engine, node);
    const before = generations(engine);
    planNewRelease(engine, node);
    for (const command of [['plan'], ['roll', '--yes']]) {
      const { code, output } = await engine.proxOps(...command, '--nodes', node);
      assert.equal(code, 2, output);
      assert.match(output, /default\/photos/);
      assert.match(output, /default\/pvc-single/);
    }
    const up = await engine.pulumi(['up', '--yes', '--skip-preview']);
    assert.notEqual(up.code, 0, up.output);
    assert.match(up.output, /Data would be lost, because the disks of k8s-work-1/);
    assert.deepEqual(generations(engine), before);
    assert.equal(await cordoned(engine, node), false);
    await assertInvariants(engine);
  });

  it('does not destroy a foreign VM that has the id of a node', async () => {
    const node = 'k8s-work-2';
    engine.lab.faults.set('vm-id-reused', node);
    await new Promise((resolve) => setImmediate(resolve));
    const foreign = () => engine.lab.status().vms.find(({ vmid }) => vmid === 8005);
    const before = foreign();
    assert.notEqual(before?.name, node);
    const destroy = await engine.pulumi(['destroy', '--yes', '--skip-preview', '--exclude-protected'], TEARDOWN);
    assert.notEqual(destroy.code, 0, destroy.output);
    assert.match(destroy.output, /did not pass the last check .* VM 8005 is another machine: .* not k8s-work-2/);
    assert.deepEqual(foreign(), before);
  });
});
