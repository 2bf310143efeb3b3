import assert from 'node:assert/strict';
import { join } from 'node:path';
import { finishes, placeLastCopies, planNewRelease, useDataCluster } from '../support/data-cluster';
import { cordoned, dataDisk, generations, killAt } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { assertBlocked } from '../support/lab-suite';
import { phaseOf } from '../support/run-events';

const TEARDOWN = { PROX_OPS_TEARDOWN: 'prox-ops' };

/** Each test continues with the cluster of the previous one. test/e2e/rollouts.test.ts has the cases that the gate has no time for. */
describe('the guards against data loss, on the real engine', function () {
  const engine = useDataCluster(163);

  const stateFile = (name: string) => join(engine.project, `${name}.json`);

  it('refuses every update while the variable of a destroy is set, and every destroy without it', async () => {
    const before = generations(engine);
    const stay = planNewRelease(engine, 'k8s-work-2');
    for (const command of [['roll', '--yes'], ['up']]) {
      const refused = await engine.proxOpsWith(TEARDOWN, ...command);
      assert.equal(refused.code, 2, refused.output);
      assert.match(refused.output, /unset PROX_OPS_TEARDOWN/);
    }
    const bare = await engine.pulumi(['up', '--yes', '--skip-preview'], TEARDOWN);
    assert.notEqual(bare.code, 0, bare.output);
    assert.match(bare.output, /PROX_OPS_TEARDOWN=prox-ops is set/);
    const destroy = await engine.pulumi(['destroy', '--yes', '--skip-preview', '--exclude-protected']);
    assert.notEqual(destroy.code, 0, destroy.output);
    assert.match(destroy.output, /prox-ops destroy/);
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
    stay();
  });

  it('refuses a bare pulumi up that would replace two nodes', async () => {
    const before = generations(engine);
    const stay = ['k8s-work-2', 'k8s-work-3'].map((node) => planNewRelease(engine, node));
    assert.match(await engine.pulumiFails('up', '--yes'), /k8s-work-\d (and )?k8s-work-\d[^]*prox-ops roll/);
    assert.deepEqual(generations(engine), before);
    for (const undo of stay) undo();
  });

  it('keeps a data disk when the run is killed at each step between detach and attach', async () => {
    const node = 'k8s-work-2';
    const { volid, content } = dataDisk(engine, node);
    content.state['photos'] = `of ${node}`;
    planNewRelease(engine, node);
    // The first phase ends with the shutdown of the old VM, the last one attaches the disk to the new one.
    for (const phase of ['last check', 'delete VM', 'create VM'] as const)
      await killAt(engine, phaseOf(node, phase), 'roll', '--yes', '--nodes', node);
    await engine.pulumiSucceeds('stack', 'export', '--file', stateFile('half-made'));
    await finishes(engine, node);
    const after = dataDisk(engine, node);
    assert.deepEqual([after.volid, after.content.state['photos']], [volid, `of ${node}`]);
  });

  it('does not remove a running node that an older state has as half made', async () => {
    const before = generations(engine);
    await engine.pulumiSucceeds('stack', 'export', '--file', stateFile('newest'));
    await engine.pulumiSucceeds('stack', 'import', '--file', stateFile('half-made'));
    const roll = await engine.proxOps('roll', '--yes');
    await engine.pulumiSucceeds('stack', 'import', '--file', stateFile('newest'));
    assert.equal(roll.code, 2, roll.output);
    assert.match(roll.output, /creation of VM 8005 .*was interrupted[^]*Kubernetes\s+node\s+k8s-work-2/);
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
  });

  it('refuses to delete the last copies of volumes: in the plan, in a roll and in a bare pulumi up', async () => {
    const node = 'k8s-work-1';
    await placeLastCopies(engine, node);
    const before = generations(engine);
    planNewRelease(engine, node);
    for (const command of [['plan'], ['roll', '--yes']]) {
      const found = await assertBlocked(engine, 'last-copy', ...command, '--nodes', node);
      for (const volume of ['default/photos', 'default/pvc-single']) assert.ok(found.includes(volume), found);
    }
    assert.match(await engine.pulumiFails('up', '--yes', '--skip-preview'), /default\/photos/);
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
    assert.match(destroy.output, /last check.*VM 8005 is another machine than k8s-work-2/);
    assert.deepEqual(foreign(), before);
  });
});
