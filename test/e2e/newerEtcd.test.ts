import assert from 'node:assert/strict';
import { editStack, release, talosVersions } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3'];

describe('the last control plane with an older etcd', function () {
  this.timeout(900_000);
  let engine: EngineLab;

  after(() => engine?.close());

  async function proxOps(expected: number, ...args: string[]): Promise<string> {
    const { code, output } = await engine.proxOps(...args);
    assert.equal(code, expected, output);
    return output;
  }

  it('is neither restored nor rolled back once it has left, but finished', async () => {
    engine = await EngineLab.start({ base: 198, nodes: NODES, rollout: { healthPasses: 1 } });
    editStack(engine, (document) => {
      document.deleteIn(['config', 'prox-ops:linstor']);
      document.setIn(['config', 'prox-ops:releases', 'a', 'talos'], 'v1.13.9');
    });
    await release(engine, 'v1.14.8');
    editStack(engine, (document, nodes) => document.setIn([...nodes, 'k8s-ctrl-1', 'release'], 'a'));
    await proxOps(0, 'up');
    await proxOps(0, 'rollback', 'k8s-ctrl-1', '--clear');
    const vm = engine.lab.parts.proxmox.site.vms.named('k8s-ctrl-1');
    assert.ok(vm);
    // Its deletion fails.
    const stop = engine.lab.world.events.on('etcd.member', () => (vm.config.protection = '1'));
    await proxOps(4, 'roll', '--yes');
    assert.match(await proxOps(4, 'abort', '--yes'), /cannot be restored: expected etcd 3\.7 or newer/);
    stop();
    delete vm.config.protection;
    engine.lab.world.faults.set('etcd-never-voter', 'k8s-ctrl-1');
    assert.match(
      await proxOps(4, 'roll', '--yes', '--set', 'rollout.nodeReadyTimeout=30'),
      /not rolled back: expected etcd 3\.7/,
    );
    engine.lab.world.faults.clear('etcd-never-voter');
    await proxOps(0, 'roll', '--yes');
    assert.deepEqual(Object.values(talosVersions(engine)), ['v1.14.8', 'v1.14.8', 'v1.14.8']);
  });
});
