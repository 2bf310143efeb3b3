import assert from 'node:assert/strict';
import { FakeKubernetes, Scene } from './scene.js';

describe('safety monitor, I3: storage first', () => {
  it('reports a VM that is stopped while a resource is faulty once, with the resource', async () => {
    const scene = new Scene().build();
    scene.leave('worker-3');
    scene.emit({ type: 'linstor.faulty', resources: ['pvc-7'] });
    const seq = scene.seq + 1;
    scene.deleteVm('worker-3');
    const { violations } = await scene.verdict('I3');
    assert.equal(violations.length, 1);
    assert.equal(violations[0]?.seq, seq);
    assert.match(violations[0]?.what ?? '', /worker-3 was asked to stop while LINSTOR resources were faulty: pvc-7/);
  });

  it('reports a VM that stops without a request, for example when its host stops it', async () => {
    const scene = new Scene().build();
    scene.emit({ type: 'linstor.faulty', resources: ['pvc-7'] });
    const { vmid, generation } = scene.node('worker-3');
    scene.emit({ type: 'vm.stopped', vmid, name: 'worker-3', generation });
    assert.match((await scene.verdict('I3')).violations[0]?.what ?? '', /worker-3 was stopped/);
  });

  it('reports a VM that is deleted while its node still has a guarded replica', async () => {
    const scene = new Scene().build();
    scene.kubernetes.set('worker-1', { cordoned: true });
    scene.deleteVm('worker-1');
    const [violation] = (await scene.verdict('I3')).violations;
    assert.match(violation?.what ?? '', /its node had replicas in lvm-thick: pvc-1/);
    assert.deepEqual(
      (violation?.evidence['held'] as { node: string }[]).map(({ node }) => node),
      ['worker-1'],
    );
  });

  it('accepts a replica on a data disk that outlives the VM, while another node has a complete one', async () => {
    const scene = new Scene().build();
    scene.kubernetes.set('worker-1', { cordoned: true });
    scene.deleteVm('worker-1', true);
    assert.deepEqual(await scene.violated(), []);
    const other = new Scene().build();
    other.replica('pvc-1', 'worker-2', 'SyncTarget');
    other.kubernetes.set('worker-1', { cordoned: true });
    other.deleteVm('worker-1', true);
    assert.match(
      (await other.verdict('I3')).violations[0]?.what ?? '',
      /no other node had an UpToDate replica of pvc-1/,
    );
  });

  it('accepts that resources are faulty without the stopped machine, also if it was only their tie breaker', async () => {
    const scene = new Scene().build();
    const breaker = { resource: 'pvc-1', node: 'worker-3', pool: '', diskful: false, state: 'Diskless', flags: [] };
    scene.emit({ type: 'linstor.replica', change: 'created', ...breaker });
    scene.kubernetes.set('worker-3', { cordoned: true });
    const { vmid, generation } = scene.node('worker-3');
    scene.emit({ type: 'vm.stop-requested', vmid, name: 'worker-3', generation, how: 'shutdown' });
    scene.emit({ type: 'linstor.faulty', resources: ['pvc-1'] });
    scene.emit({ type: 'vm.stopped', vmid, name: 'worker-3', generation });
    assert.deepEqual((await scene.verdict('I3')).violations, []);
  });

  it('accepts that a VM which never booted is deleted, if only its own replicas are faulty', async () => {
    const neverBooted = (): Scene => {
      const scene = new Scene().build();
      scene.kubernetes.set('worker-1', { cordoned: true });
      scene.deleteVm('worker-1', true);
      scene.replica('pvc-1', 'worker-1', 'Unknown');
      scene.create('worker-1');
      scene.emit({ type: 'linstor.faulty', resources: ['pvc-1'] });
      return scene;
    };
    const accepted = neverBooted();
    accepted.deleteVm('worker-1', true);
    assert.deepEqual((await accepted.verdict('I3')).violations, []);
    const incomplete = neverBooted();
    incomplete.replica('pvc-1', 'worker-2', 'Inconsistent');
    incomplete.deleteVm('worker-1', true);
    const last = (await incomplete.verdict('I3')).violations.at(-1);
    assert.match(last?.what ?? '', /no other node had an UpToDate replica of pvc-1/);
    const other = neverBooted();
    other.emit({ type: 'linstor.faulty', resources: ['pvc-1', 'pvc-7'] });
    other.deleteVm('worker-1', true);
    assert.match((await other.verdict('I3')).violations[0]?.what ?? '', /resources were faulty: pvc-7/);
  });

  it('accepts a resource that is faulty only because its tie breaker on another machine is off', async () => {
    const withoutTieBreaker = (): Scene => {
      const scene = new Scene().build();
      const breaker = { resource: 'pvc-1', node: 'worker-3', pool: '', diskful: false, flags: ['TIE_BREAKER'] };
      scene.emit({ type: 'linstor.replica', change: 'created', ...breaker, state: 'Unknown' });
      scene.emit({ type: 'linstor.faulty', resources: ['pvc-1'] });
      return scene;
    };
    const accepted = withoutTieBreaker();
    accepted.stopVm('control-3');
    assert.deepEqual((await accepted.verdict('I3')).violations, []);
    const incomplete = withoutTieBreaker();
    incomplete.replica('pvc-1', 'worker-2', 'Inconsistent');
    incomplete.stopVm('control-3');
    assert.match((await incomplete.verdict('I3')).violations[0]?.what ?? '', /resources were faulty: pvc-1/);
    const quorum = withoutTieBreaker();
    quorum.stopVm('worker-1');
    assert.match((await quorum.verdict('I3')).violations[0]?.what ?? '', /worker-1 .* resources were faulty: pvc-1/);
  });

  describe('with a resource that lacks the replica of another worker', () => {
    const cordon = ({ kubernetes }: Scene) => kubernetes.set('worker-1', { cordoned: true });
    const remove = ({ kubernetes }: Scene) => kubernetes.remove('worker-1');

    async function violations({ workersOut = 2, before = cordon, second = 'UpToDate', leaving = 'worker-3' }) {
      const scene = new Scene().build();
      scene.monitor.allowWorkersOut(workersOut);
      scene.replica('pvc-1', 'control-1', 'UpToDate', 'created');
      before(scene);
      scene.replica('pvc-1', 'worker-1', 'Unknown');
      scene.replica('pvc-1', 'worker-2', second);
      scene.emit({ type: 'linstor.faulty', resources: ['pvc-1'] });
      scene.stopVm(leaving);
      return (await scene.verdict('I3')).violations.map(({ what }) => what).join();
    }

    it('accepts the stop of a VM in the same batch', async () => assert.equal(await violations({}), ''));

    it('accepts it after the Kubernetes node of that worker was deleted', async () =>
      assert.equal(await violations({ before: remove }), ''));

    for (const [title, change] of Object.entries({
      'no batch was announced': { workersOut: 1 },
      'that worker has failed': { before: ({ kubernetes }: Scene) => kubernetes.set('worker-1', { ready: false }) },
      'Kubernetes has not reported that worker yet': {
        before: ({ monitor }: Scene) => monitor.connect(new FakeKubernetes()),
      },
      'a second replica is incomplete': { second: 'Inconsistent' },
      'the VM has a replica of it, too': { leaving: 'worker-2' },
    }))
      it(`reports the stop of a VM if ${title}`, async () => assert.match(await violations(change), /faulty: pvc-1/));
  });

  it('ignores diskless replicas and other pools', async () => {
    const scene = new Scene().build();
    const replica = { type: 'linstor.replica' as const, change: 'created' as const, node: 'worker-3', flags: [] };
    scene.emit({ ...replica, resource: 'pvc-1', pool: 'lvm-thick', diskful: false, state: 'Diskless' });
    scene.emit({ ...replica, resource: 'scratch', pool: 'file-thin', diskful: true, state: 'UpToDate' });
    scene.replace('worker-3');
    assert.deepEqual(await scene.violated(), []);
  });

  it('reports the loss of the last UpToDate replica, whatever the reason', async () => {
    const scene = new Scene().build();
    scene.replica('pvc-1', 'worker-2', 'Inconsistent');
    assert.deepEqual(await scene.violated(), []);
    scene.replica('pvc-1', 'worker-1', 'UpToDate', 'deleted');
    const [violation] = (await scene.verdict('I3')).violations;
    assert.equal(violation?.seq, scene.seq);
    assert.match(violation?.what ?? '', /pvc-1 lost its last UpToDate replica, on worker-1/);
  });

  it('allows that a whole resource is deleted', async () => {
    const scene = new Scene().build();
    const path = '/v1/resource-definitions/PVC-1';
    scene.emit({ type: 'api.write', api: 'linstor', method: 'DELETE', path, subject: 'pvc-1' });
    for (const node of ['worker-1', 'worker-2']) scene.replica('pvc-1', node, 'UpToDate', 'deleted');
    assert.deepEqual(await scene.violated(), []);
  });
});
