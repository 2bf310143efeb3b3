import assert from 'node:assert/strict';
import { Scene } from './scene.js';

describe('safety monitor, I11: changes of machines', () => {
  let scene: Scene;
  beforeEach(() => (scene = new Scene().build()));

  function change(name: string, before = 'a', after = 'b', type: 'machine.changed' | 'vm.changed' = 'machine.changed') {
    const { vmid, generation } = scene.node(name);
    scene.emit({ type, vmid, name, generation, before, after });
  }
  const stage = (node: string, name: string) =>
    scene.emit({ type: 'machine.stage', vmid: scene.node(node).vmid, node, address: '', stage: name });
  const apiServerStops = () =>
    scene.emit({ type: 'machine.static-pods', node: 'control-1', version: '', revision: '', serves: false });
  const reported = async () => (await scene.verdict('I11')).violations.map(({ what }) => what);

  it('accepts changes node by node under the lease', async () => {
    for (const name of ['control-1', 'worker-1']) {
      scene.kubernetes.lease([name]);
      change(name);
      scene.kubernetes.lease([]);
    }
    assert.deepEqual(await scene.violated(), []);
  });

  it('reports a change without the lease, and a change of a second node', async () => {
    change('worker-1');
    await reported();
    scene.kubernetes.lease(['worker-2']);
    change('worker-2');
    change('worker-3', 'a', 'b', 'vm.changed');
    assert.deepEqual(await reported(), [
      'the machine configuration of worker-1 changed while the rollout lease named no node',
      'the hardware of worker-3 changed while the rollout lease named worker-2',
    ]);
  });

  it('accepts a lease that the watch has not reported yet', async () => {
    scene.kubernetes.lease(['worker-1'], false);
    change('worker-1');
    assert.deepEqual(await reported(), []);
  });

  it('reports a reboot into a staged configuration, although the reboot has stopped the API server', async () => {
    stage('control-1', 'rebooting');
    apiServerStops();
    change('control-1');
    assert.equal((await reported()).length, 1);
  });

  it('reports new hardware of a node that was shut down for it', async () => {
    scene.stopVm('worker-1');
    change('worker-1', 'a', 'b', 'vm.changed');
    assert.equal((await reported()).length, 1);
  });

  it('accepts the return to an earlier state, but not the same change again', async () => {
    scene.kubernetes.lease(['worker-1']);
    change('worker-1');
    scene.kubernetes.lease([]);
    change('worker-1', 'b', 'a');
    assert.deepEqual(await reported(), []);
    change('worker-1');
    assert.equal((await reported()).length, 1);
  });

  const BROKEN: Record<string, () => void> = {
    'is not Ready': () => scene.kubernetes.set('control-1', { ready: false }),
    'has no Kubernetes node': () => scene.kubernetes.remove('control-1'),
    'has lost its kubelet': () => scene.emit({ type: 'machine.kubelet', node: 'control-1', runs: false }),
    'has lost its API server': apiServerStops,
    'has not finished its boot': () => stage('control-1', 'booting'),
  };
  for (const [state, damage] of Object.entries(BROKEN))
    it(`accepts a change of a node that ${state}`, async () => {
      damage();
      change('control-1');
      assert.deepEqual(await reported(), []);
    });

  it('accepts a change by hand, and watches again after it', async () => {
    await scene.monitor.byHand(async () => change('worker-1'));
    assert.deepEqual(await reported(), []);
    change('worker-2');
    assert.equal((await reported()).length, 1);
  });
});
