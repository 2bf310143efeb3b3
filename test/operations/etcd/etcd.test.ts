import assert from 'node:assert/strict';
import { readdirSync, rmSync, statSync } from 'node:fs';
import { join as joinPath } from 'node:path';
import { TalosError } from '../../../operations/src/clients/talos';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { expectStepError } from '../support/expectStepError';
import { snapshotBytes } from '../support/talos';
import { change, cluster, preflight } from '../support/preflight';
import { addressOf, World, type Run } from '../support/world';

describe('etcd membership (I2)', () => {
  let world: World;
  let run: Run;

  beforeEach(async () => {
    world = new World();
    run = world.run('run-1');
    await world.opened('c1', run);
  });

  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  const leaveEtcd = (node = 'c1'): Promise<void> =>
    world.clock.run(leave('etcd', world.inputs(node), run.ctx, run.deps));
  const rejoin = (node = 'c1'): Promise<unknown> =>
    world.clock.run(join('etcd', world.inputs(node), run.ctx, run.deps));
  const files = (): string[] => readdirSync(world.snapshots);
  const member = (node: string): NonNullable<ReturnType<World['machine']>['member']> =>
    world.machine(node).member ?? assert.fail(`${node} has no member`);

  it('saves a verified private snapshot, moves the leadership, leaves, and checks the other members', async () => {
    await leaveEtcd();
    assert.deepEqual(world.talos.writes, [
      'forfeit 10.0.0.1',
      'stop kube-system/kube-apiserver-c1:kube-apiserver',
      'leave 10.0.0.1',
    ]);
    const [file] = files();
    assert.match(file ?? '', /^etcd-test-c1-.*\.db$/);
    assert.equal(statSync(joinPath(world.snapshots, file ?? '')).mode & 0o777, 0o600);
    assert.match(world.log, /snapshot verified: .*\.db/);
  });

  it('saves a snapshot also for a control plane that has lost its member', async () => {
    world.machine('c1').loseMember();
    await leaveEtcd();
    assert.equal(files().length, 1);
  });

  for (const [what, spoil] of [
    ['truncated', (bytes: Buffer) => bytes.subarray(0, 4096)],
    ['cut in the middle of a sector', (bytes: Buffer) => bytes.subarray(0, 5000)],
    ['not a bolt database', (bytes: Buffer) => Buffer.from(bytes).fill(0, 16, 20)],
    ['changed during the transfer', (bytes: Buffer) => Buffer.from(bytes).fill(7, 3000, 3001)],
    ['empty', () => Buffer.alloc(0)],
  ] as const) {
    it(`fails and leaves no file if the snapshot is ${what}`, async () => {
      world.talos.snapshot = spoil(snapshotBytes());
      await expectStepError(leaveEtcd(), /a complete etcd snapshot/);
      assert.deepEqual(files(), []);
      assert.deepEqual(world.talos.writes, []);
    });
  }

  it('does not leave if the other members that answer have no quorum', async () => {
    world.machine('c3').reachable = false;
    await expectStepError(leaveEtcd(), /quorum.* 2 healthy voters.* 1 of 2.*10\.0\.0\.3/);
    assert.deepEqual(world.talos.writes, []);
  });

  it('does not count members with errors or learners for the quorum', async () => {
    world.machine('c3').etcdStatus = { errors: 'NOSPACE' };
    await expectStepError(leaveEtcd(), /has 1 of 2/);
    world.machine('c3').etcdStatus = {};
    member('c3').learner = true;
    await expectStepError(leaveEtcd(), /600 s \(rollout\.etcdTimeout\).*c3 is still a learner/);
  });

  it('checks the member list if the call failed but worked', async () => {
    const { etcdLeave } = world.talos;
    const cutOff = new TalosError('unreachable', 'error reading from server: EOF');
    world.talos.etcdLeave = (address) => etcdLeave(address).then(() => Promise.reject(cutOff));
    await leaveEtcd();
    assert.match(world.log, /talosctl ended with: .*EOF/);
  });

  it('fails if the member stays in the list', async () => {
    world.talos.etcdLeave = () => Promise.resolve();
    await expectStepError(leaveEtcd(), /etcd still lists its member/);
  });

  it('only checks the other members if the node is not a member', async () => {
    world.machine('c1').loseMember();
    await leaveEtcd();
    assert.deepEqual(world.talos.writes, []);
    assert.match(world.log, /the node has no etcd member/);
  });

  it('removes the member of a dead node through another member', async () => {
    world.machine('c1').crashEtcd();
    world.machine('c1').reachable = false;
    await leaveEtcd();
    assert.deepEqual(world.talos.writes, ['remove a1']);
  });

  for (const [title, hostname, address] of [
    ['name at another address', 'c1', '10.9.9.9'],
    ['address and another name', 'other', '10.0.0.1'],
  ] as const)
    it(`does not remove a member with the node’s ${title}`, async () => {
      world.machine('c1').loseMember();
      world.machine('c1').crashEtcd();
      world.addDeadMember(hostname, address);
      const { refusal } = await expectStepError(leaveEtcd());
      assert.deepEqual(
        [refusal.findings[0]?.found, world.talos.writes],
        [`${hostname} at https://${address}:2380`, []],
      );
    });

  it('finds a member that never started by its address, because it has no name', async () => {
    world.machine('c1').loseMember();
    world.machine('c1').crashEtcd();
    world.addDeadMember('', addressOf('c1'));
    await leaveEtcd();
    assert.deepEqual(world.talos.writes, ['remove ff']);
  });

  it('finds a member that advertises a loopback address, because it answers at the node’s address', async () => {
    const { etcdMembers } = world.talos;
    const peerUrls = ['https://[fd00:fe::1]:2380'];
    world.talos.etcdMembers = async (address) =>
      (await etcdMembers(address)).map((one) => (one.hostname === 'c1' ? { ...one, peerUrls } : one));
    await leaveEtcd();
    assert.equal(world.talos.writes.at(-1), 'leave 10.0.0.1');
  });

  for (const hostname of ['c1', ''])
    it(`removes a dead member with the name "${hostname}" at a loopback address of the node`, async () => {
      world.machine('c1').loseMember();
      world.addDeadMember(hostname, '[fd00:fe::1]');
      const inputs = world.inputs('c1');
      const node = { ...inputs.node, etcdAddresses: ['fd00:fe::1'] };
      await world.clock.run(leave('etcd', { ...inputs, node }, run.ctx, run.deps));
      assert.deepEqual(world.talos.writes, ['remove ff']);
    });

  it('fails if the control planes have different member lists', async () => {
    const { talos } = world;
    const members = talos.etcdMembers.bind(talos);
    talos.etcdMembers = async (address) => (await members(address)).slice(address === '10.0.0.2' ? 1 : 0);
    await expectStepError(leaveEtcd(), /different etcd members/);
  });

  it('fails if no control plane answers', async () => {
    for (const node of ['c1', 'c2', 'c3']) world.machine(node).reachable = false;
    await expectStepError(leaveEtcd(), /No control plane .*connection refused/);
  });

  it('does nothing for a worker', async () => {
    world = new World();
    run = world.run('run-1');
    await leaveEtcd('w1');
    assert.deepEqual(await rejoin('w1'), { etcd: 'not a control plane' });
  });

  describe('join', () => {
    it('waits until the member exists, votes, is healthy and has caught up', async () => {
      const machine = world.machine('c1');
      machine.loseMember();
      machine.etcdStatus = { raftAppliedIndex: 10 };
      world.simulated.machines.etcd.start({ name: 'c1', address: machine.address, disk: machine.vm.generation });
      world.clock.after(20_000, () => void (machine.etcdStatus = {}));
      assert.deepEqual(await rejoin(), { etcd: 'voter a4' });
      for (const line of ['etcd does not list its member yet', 'still a learner', 'is catching up (10 of 100)']) {
        assert.ok(world.log.includes(line), line);
      }
    });

    it('reboots a machine that returns unchanged, because etcd joins again only after a boot', async () => {
      await leaveEtcd();
      assert.deepEqual(await rejoin(), { etcd: 'voter a4' });
      assert.deepEqual(world.talos.writes.slice(3), ['reboot 10.0.0.1 powercycle']);
      assert.match(world.log, /its etcd member has left/);
    });

    for (const answers of [true, false])
      it(`does not reboot a slow learner, which Talos would never promote afterwards${answers ? '' : ', if etcd is silent'}`, async () => {
        const learner = { ...member('c1'), learner: true };
        await world.clock.run(leave('drain', world.inputs('c1'), run.ctx, run.deps));
        await leaveEtcd();
        await world.clock.run(leave('gate', world.inputs('c1'), run.ctx, run.deps));
        const { etcd } = world.simulated.machines;
        etcd.stop(learner.address);
        etcd.members.push(learner);
        world.machine('c1').status = { stage: 'booting' };
        if (!answers) world.talos.etcdMembers = () => Promise.reject(new Error('no answer'));
        const joining = world.clock.run(join('gate', world.inputs('c1'), run.ctx, run.deps));
        await expectStepError(joining, /600 s \(rollout\.nodeReadyTimeout\): Talos/);
        assert.match(world.log, /not rebooted .*learner/);
        assert.doesNotMatch(world.talos.writes.join(), /reboot/);
      });

    it('fails if the member never becomes a voter', async () => {
      member('c1').learner = true;
      await expectStepError(rejoin(), /healthy voter within 600 s \(rollout\.etcdTimeout\)/, /still a learner/);
    });

    it('changes nothing on a node that never left', async () => {
      world = new World();
      run = world.run('run-1');
      await rejoin();
      assert.deepEqual([world.talos.writes, world.kubernetes.writes], [[], []]);
    });
  });
});

describe('a plan while etcd does not answer', () => {
  it('says that no snapshot can be saved, if a control plane changes', async () => {
    const world = cluster();
    world.talos.etcdStatus = () => Promise.reject(new Error('no answer'));
    const saysSo = async (node: string): Promise<boolean> =>
      (await preflight(world, [change(world, node, { action: 'kubernetes', part: 'control plane' })])).some(
        ({ code }) => code === 'no-etcd-snapshot',
      );
    assert.deepEqual([await saysSo('c1'), await saysSo('w1')], [true, false]);
  });
});
