import assert from 'node:assert/strict';
import { provedInUse, type HalfMadeSuspect } from '../../../operations/src/migrations/halfMadeProof';
import { TalosError } from '../../../operations/src/index';
import { LEASE, World } from '../support/world';

describe('a VM that is half made according to the state', () => {
  let world: World;
  let vm: HalfMadeSuspect;

  beforeEach(() => {
    world = new World();
    const { name, vmId, address, uuid } = world.inputs('w1').node;
    vm = { endpoint: '', token: '', vmId, name, node: { name, address, uuid } };
  });

  const why = (cluster = true): Promise<string | undefined> => {
    const { kubernetes, linstor, proxmox, talos } = world;
    const known = { session: { kubernetes, linstor }, leaseNamespace: 'kube-system' };
    return world.clock.run(provedInUse(vm, cluster ? known : undefined, world.clock, { proxmox, talos }));
  };

  /** Simulates a run that has finished all leave steps and was recreating the VM. */
  const left = async (): Promise<void> => {
    await world.opened('w1', world.run('run-1'));
    const lease = world.kubernetes.at(LEASE);
    lease.metadata.annotations['prox-ops.io/step'] = 'gate';
  };

  it('is in use if it is running', async () => {
    world.talos.maintenanceStatus = () => Promise.reject(new TalosError('foreign', 'certificate required'));
    assert.match((await why()) ?? '', /it is running/);
    await left();
    assert.match((await why()) ?? '', /it is running/);
  });

  it('is in use if it is off and no run has drained its node', async () => {
    world.proxmox.off.add(vm.vmId);
    assert.match((await why()) ?? '', /it is Kubernetes node w1/);
  });

  it('is in use if LINSTOR has replicas on it', async () => {
    world.proxmox.off.add(vm.vmId);
    world.kubernetes.remove('/api/v1/nodes/w1');
    world.linstor.replica('pvc-1', 'w1');
    assert.match((await why()) ?? '', /has 1 replica on it/);
  });

  it('is not in use if a run was replacing its node', async () => {
    world.proxmox.off.add(vm.vmId);
    await left();
    assert.equal(await why(), undefined);
  });

  it('is not in use if the cluster does not know it', async () => {
    world.proxmox.off.add(vm.vmId);
    world.kubernetes.remove('/api/v1/nodes/w1');
    assert.equal(await why(), undefined);
  });

  it('is not in use if it boots into maintenance mode, before the first build', async () => {
    let boots = 3;
    world.talos.maintenanceStatus = () => {
      if (boots-- > 0) return Promise.reject(new TalosError('unreachable', 'connection refused'));
      return Promise.resolve({ stage: 'maintenance', ready: false, unmet: [] });
    };
    assert.equal(await why(false), undefined);
  });

  it('is in use if its machine never answers', async () => {
    world.talos.maintenanceStatus = () => Promise.reject(new TalosError('unreachable', 'connection refused'));
    assert.match((await why(false)) ?? '', /it is running/);
  });

  it('causes an error if Kubernetes does not answer', async () => {
    world.proxmox.off.add(vm.vmId);
    world.kubernetes.down = true;
    await assert.rejects(why(), /connection refused/);
  });
});
