import assert from 'node:assert/strict';
import { editStack, generations, objectIds, powerCut, release, rollAt, talosVersions } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';

const ONLY = 'k8s-ctrl-1';
const STRATEGY = ['config', 'prox-ops:rollout', 'strategy'];
const NODES = [ONLY, 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];

/** No other machine has the data of etcd. */
describe('a cluster with one control plane on the real engine', () => {
  let engine: EngineLab;

  before(async () => {
    engine = await EngineLab.start({ base: 163, nodes: NODES, rollout: { healthPasses: 1, nodeReadyTimeout: 120 } });
    // Its VM is shut down before it is deleted, and the Kubernetes API with it.
    editStack(engine, (document, nodes) => document.setIn([...nodes, ONLY, 'hardware', 'dataDisk'], 10));
    await release(engine, 'v1.12.4');
    await succeeds('up');
  });

  after(async () => {
    await engine?.close();
  });

  async function succeeds(...args: string[]): Promise<string> {
    const { code, output } = await engine.proxOps(...args);
    assert.equal(code, 0, output);
    return output;
  }

  /** With the strategy that gives it a new VM for that. */
  function setMemory(memory: number): void {
    editStack(engine, (document) => document.setIn(STRATEGY, 'replace'));
    editStack(engine, (document, nodes) => document.setIn([...nodes, ONLY, 'hardware', 'memory'], memory));
  }

  it('continues its replacement after a kill while the new VM is created', async () => {
    const objects = await objectIds(engine);
    setMemory(14_336);
    const { driver, finished } = await rollAt(engine, ONLY, 'create VM');
    powerCut(driver);
    await finished;
    await succeeds('roll', '--yes', '--nodes', ONLY);
    assert.deepEqual(await objectIds(engine), objects);
    await succeeds('health');
    const replaced = generations(engine);
    assert.match(await succeeds('roll', '--yes', '--nodes', ONLY), /nothing to do/);
    assert.deepEqual(generations(engine), replaced);
  });

  it('rolls it back if the API server of its new VM never starts', async () => {
    const objects = await objectIds(engine);
    await release(engine, 'v1.13.0');
    engine.lab.faults.set('api-server-crashes', ONLY, 1);
    const options = ['--nodes', ONLY, '--strategy', 'replace', '--set', 'rollout.nodeReadyTimeout=45'];
    const { code, output } = await engine.proxOps('roll', '--yes', ...options);
    assert.equal(code, 3, output);
    assert.equal(talosVersions(engine)[ONLY], 'v1.12.4');
    assert.deepEqual(await objectIds(engine), objects);
    await succeeds('rollback', ONLY, '--clear');
  });
});
