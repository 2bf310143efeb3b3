import assert from 'node:assert/strict';
import {
  cordoned,
  dataDisk,
  editStack,
  generations,
  planMove,
  release,
  rollAt,
  talosVersions,
} from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';
import { giveDataDisksToVms } from '../support/ownedDataDisks';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const OLD = 'v1.11.3';
const NEW = 'v1.12.4';
const GIB = 2 ** 30;

let engine: EngineLab;

async function build(): Promise<void> {
  engine = await EngineLab.start({
    base: 162,
    nodes: NODES,
    rollout: { healthPasses: 1, nodeReadyTimeout: 60, rollback: 'manual' },
  });
  const up = await engine.proxOps('up');
  assert.equal(up.code, 0, up.output);
  await engine.lab.armed();
}

describe('a data disk outlives the VM of its node', () => {
  before(build);
  after(() => engine.close());

  /** Runs a replacement, and checks that the node's new VM has the same disk with its contents. */
  async function keeps(node: string, replace: () => ReturnType<EngineLab['pulumi']>): Promise<string> {
    const [before, disk] = [generations(engine), dataDisk(engine, node)];
    disk.content.state['photos'] = `of ${node}`;
    const { code, output } = await replace();
    assert.equal(code, 0, output);
    assert.notEqual(generations(engine)[node], before[node], output);
    const after = dataDisk(engine, node);
    assert.equal(after.volid, disk.volid);
    assert.equal(after.content.state['photos'], `of ${node}`);
    await assertInvariants(engine);
    return output;
  }

  it('when `pulumi up` replaces the VM', async () => {
    editStack(engine, (document, nodes) => {
      document.setIn([...nodes, 'k8s-work-2', 'hardware'], { memory: 16384 });
    });
    await keeps('k8s-work-2', () => engine.pulumi(['up', '--yes', '--skip-preview']));
  });

  it('when the disk grows, without a replacement', async () => {
    const before = generations(engine);
    const { volid } = dataDisk(engine, 'k8s-work-1');
    editStack(engine, (document) => {
      document.setIn(['config', 'prox-ops:roles', 'worker', 'dataDisk'], 300);
    });
    const up = await engine.proxOps('up', '--yes');
    assert.equal(up.code, 0, up.output);
    assert.deepEqual(generations(engine), before);
    assert.deepEqual([dataDisk(engine, 'k8s-work-1').volid, dataDisk(engine, 'k8s-work-1').bytes], [volid, 300 * GIB]);
    const refreshed = await engine.pulumi(['preview', '--refresh', '--expect-no-changes']);
    assert.equal(refreshed.code, 0, refreshed.output);
  });

  it('when `prox-ops roll` replaces the VM', async () => {
    await release(engine, NEW);
    await keeps('k8s-work-1', () => engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-1'));
    assert.equal(dataDisk(engine, 'k8s-work-1').bytes, 300 * GIB);
  });

  describe('and a replacement stops', () => {
    const NODE = 'k8s-work-3';

    /** Activates the release that the node does not run. */
    async function otherRelease(): Promise<string> {
      const target = talosVersions(engine)[NODE] === NEW ? OLD : NEW;
      await release(engine, target);
      return target;
    }

    async function finishes(target: string): Promise<void> {
      const roll = await engine.proxOps('roll', '--yes', '--nodes', NODE);
      assert.equal(roll.code, 0, roll.output);
      assert.deepEqual([talosVersions(engine)[NODE], await cordoned(engine, NODE)], [target, false]);
      await assertInvariants(engine);
    }

    it('with the node cordoned if its new machine does not find the disk, until it arrives', async () => {
      const target = await otherRelease();
      const { volid, content } = dataDisk(engine, NODE);
      const { driver, finished } = await rollAt(engine, NODE, 'create VM');
      assert.ok(driver.pid);
      engine.lab.faults.set('data-disk-missing', NODE);
      const { code, output } = await finished;
      assert.equal(code, 4, output);
      assert.ok(output.includes(volid), output);
      assert.deepEqual([await cordoned(engine, NODE), dataDisk(engine, NODE).content], [true, content]);
      engine.lab.faults.clear();
      await finishes(target);
    });
  });

  it('but not if the node moves to another host: its replicas are moved away, and it gets an empty disk there', async () => {
    const node = 'k8s-work-2';
    const { content } = dataDisk(engine, node);
    const before = engine.lab.status().vms.find(({ name }) => name === node)?.host;
    planMove(engine, node);
    const roll = await engine.proxOps('roll', '--yes', '--nodes', node);
    assert.equal(roll.code, 0, roll.output);
    assert.notEqual(engine.lab.status().vms.find(({ name }) => name === node)?.host, before);
    assert.notEqual(dataDisk(engine, node).content, content);
    assert.match(roll.output, /evacuated: no replica left/);
    await assertInvariants(engine);
  });
});

describe('a data disk in a cluster of an earlier version', () => {
  const NODE = 'k8s-work-3';

  before(async () => {
    await build();
    await giveDataDisksToVms(engine);
  });
  after(() => engine.close());

  it('stays where it is until a new release replaces its VM', async () => {
    const [before, { volid, content }] = [generations(engine), dataDisk(engine, NODE)];
    assert.match(volid, /vm-80\d\d-disk/);
    const up = await engine.proxOps('up', '--yes');
    assert.equal(up.code, 0, up.output);
    assert.deepEqual([generations(engine), dataDisk(engine, NODE).volid], [before, volid]);
    await release(engine, NEW);
    const roll = await engine.proxOps('roll', '--yes', '--nodes', NODE);
    assert.equal(roll.code, 0, roll.output);
    assert.match(dataDisk(engine, NODE).volid, /vm-100\d{4}-disk-0$/);
    assert.equal(dataDisk(engine, NODE).content, content);
    await assertInvariants(engine);
  });

  it('then outlives the cluster', async () => {
    const { content } = dataDisk(engine, NODE);
    const destroy = await engine.proxOps('destroy', '--yes');
    assert.equal(destroy.code, 0, destroy.output);
    const up = await engine.proxOps('up', '--yes');
    assert.equal(up.code, 0, up.output);
    assert.equal(dataDisk(engine, NODE).content, content);
  });
});
