import assert from 'node:assert/strict';
import { longhorn, longhornVolume, rookCeph } from '../support/disk-storage';
import { editStack, generations, planMove, talosVersions } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';

const BASE = 161;
const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const NEW = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };

/** Each test replaces, or tries to replace, a different worker. */
describe("data on the nodes' own disks", () => {
  let engine: EngineLab;

  before(async () => {
    const health = { healthPasses: 1, healthTries: 1, healthTimeout: 30, healthCheckTimeout: 30 };
    engine = await EngineLab.start({ base: BASE, nodes: NODES, rollout: { ...health, strategy: 'replace' } });
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
    await longhorn(engine, NODES.slice(1));
    editStack(engine, (document) => {
      document.setIn(['config', 'prox-ops:releases', 'b'], document.createNode(NEW));
    });
  });

  after(async () => {
    await engine.close();
  });

  const moveTo = (node: string): void =>
    editStack(engine, (document, nodes) => {
      document.setIn([...nodes, node, 'release'], 'b');
    });

  /** Changes keys of prox-ops:linstor and applies them. With `prox-ops up`, our policies would refuse some of them. */
  async function applyLinstor(changes: object): Promise<void> {
    editStack(engine, (document) => {
      for (const [key, value] of Object.entries(changes)) document.setIn(['config', 'prox-ops:linstor', key], value);
    });
    const up = await engine.pulumi(['up', '--yes']);
    assert.equal(up.code, 0, up.output);
  }

  const stay = (node: string): void =>
    editStack(engine, (document, nodes) => {
      document.deleteIn([...nodes, node, 'release']);
    });

  it('refuses pulumi up when a node was built without the LINSTOR guard that is enabled now', async () => {
    const node = 'k8s-work-3';
    await applyLinstor({ guardEnabled: false });
    editStack(engine, (document) => {
      document.setIn(['config', 'prox-ops:linstor', 'guardEnabled'], true);
    });
    moveTo(node);
    const preview = await engine.pulumi(['preview']);
    assert.notEqual(preview.code, 0, preview.output);
    assert.match(preview.output, /k8s-work-3: expected .*found that the node joined without it/);
    const plan = await engine.proxOps('plan', '--nodes', node);
    assert.equal(plan.code, 0, plan.output);
    stay(node);
    await applyLinstor({ guardEnabled: true });
  });

  it('keeps a healthy new node while Ceph recovers for longer than the health checks may take', async () => {
    const node = 'k8s-work-2';
    await rookCeph(engine, ['k8s-work-1', node, 'k8s-work-3']);
    await longhornVolume(engine, 'pvc-double', [node, 'k8s-work-3']);
    const before = generations(engine)[node] ?? 0;
    moveTo(node);
    // Its OSD starts with an empty disk there.
    planMove(engine, node);
    const accepted = ['--set', 'rollout.expendableVolumes=rook-ceph/osd.*'];
    const roll = await engine.proxOps('roll', '--yes', '--json', '--nodes', node, ...accepted);
    assert.equal(roll.code, 0, roll.output);
    assert.match(roll.output, /waiting for storage to recover/);
    assert.doesNotMatch(roll.output, /rollback\.started/);
    assert.equal(talosVersions(engine)[node], NEW.talos);
    assert.ok((generations(engine)[node] ?? 0) > before);
    await assertInvariants(engine);
  });
});
