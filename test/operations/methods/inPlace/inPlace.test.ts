import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { TalosError } from '../../../../operations/src/clients/talos';
import { changeInPlace, abortInPlace, type InPlaceChange, type InPlaceResult } from '../../support/inPlace';
import { expectStepError } from '../../support/expectStepError';
import { POOL } from '../../support/linstorCluster';
import { addressOf, RELEASE, WORKERS, World } from '../../support/world';

const NEW = { ...RELEASE, talos: 'v1.13.1' };
const REBOOT: InPlaceChange = { kind: 'reboot', mode: 'default' };
const UPGRADE: InPlaceChange = {
  kind: 'upgrade',
  image: 'factory/installer:v1.13.1',
  previous: { image: 'factory/installer:v1.13.0', release: RELEASE },
};

describe('a node is rebooted or upgraded with every guard of a replacement', () => {
  let world: World;
  let phases: string[];
  let boots: number;

  beforeEach(() => {
    world = new World();
    phases = [];
    boots = 0;
    world.linstor.replica('pvc-1', 'w1');
    world.linstor.replica('pvc-1', 'w2');
    world.simulated.machines.onBoot = () => void boots++;
  });

  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  function change(node: string, what: InPlaceChange, run = 'run-1'): Promise<InPlaceResult> {
    const { ctx, deps } = world.run(run);
    const inputs = { ...world.inputs(node), ...(what.kind === 'upgrade' && { release: NEW }) };
    const onPhase = (phase: string, state: string): void => void (state === 'finished' && phases.push(phase));
    return world.clock.run(changeInPlace(inputs, what, { ctx, deps, onPhase }));
  }

  function assertInService(): void {
    assert.notEqual(world.node('w1').spec?.unschedulable, true);
    assert.deepEqual(world.linstor.find('w1').flags, []);
    assert.equal(world.lease()?.spec['holderIdentity'], '');
  }

  for (const what of [REBOOT, UPGRADE])
    it(`refuses the ${what.kind} of a node that would not boot, before the drain`, async () => {
      const encrypted = '{kind: VolumeConfig, name: EPHEMERAL, encryption: {keys: [{nodeID: {}}]}}';
      for (const machine of world.talos.machines.values()) machine.configuration = encrypted;
      const result = await change('w1', what).then(JSON.stringify, String);
      assert.match(result, /w1 will not boot.*EPHEMERAL/);
      assert.deepEqual([world.talos.writes, phases], [[], []]);
      assertInService();
    });

  it('does not install a release again because one read has failed', async () => {
    world.machine('w1').version = NEW.talos;
    const version = world.talos.version.bind(world.talos);
    world.talos.version = () => {
      world.talos.version = version;
      return Promise.reject(new TalosError('unreachable', 'no answer'));
    };
    await change('w1', UPGRADE);
    assert.doesNotMatch(world.talos.writes.join(), /upgrade/);
  });

  for (const [rebootMode, used] of [
    [undefined, 'powercycle'],
    ['default', 'default'],
    ['force', 'powercycle'],
  ] as const)
    it(`boots an upgrade with the mode ${used} if rollout.rebootMode is ${rebootMode ?? 'not set'}`, async () => {
      if (rebootMode) world.set({ rebootMode });
      assert.deepEqual(await change('w1', UPGRADE), { outcome: 'changed' });
      assert.deepEqual(world.talos.upgradeModes, [used]);
    });

  for (const rebootMode of ['default', 'powercycle'] as const)
    it(`advises a reset for a machine that hangs only after kexec, here with the mode ${rebootMode}`, async () => {
      world.set({ rebootMode });
      world.talos.onUpgrade = (machine) => void (machine.reachable = false);
      const said = await change('w1', UPGRADE).then(JSON.stringify, String);
      assert.match(said, /previous release/);
      assert.equal(/Reset the machine once/.test(said), rebootMode === 'default');
    });

  it('drains the node, reboots it and restores it', async () => {
    assert.deepEqual(await change('w1', REBOOT), { outcome: 'changed' });
    const out = ['preflight', 'drain', 'evacuate', 'etcd quorum', 'change'];
    assert.deepEqual(phases, [...out, 'join', 'restore', 'uncordon', 'health']);
    assert.deepEqual(world.talos.writes, [`reboot ${addressOf('w1')} default`]);
    assert.match(world.log, /no replica left in lvm-thick/);
    assertInService();
  });

  it('reboots a node with data on its own disk, because the disk is kept', async () => {
    world.pod('plex', 'w1', { spec: { volumes: [{ name: 'media', hostPath: { path: '/var/mnt/media' } }] } });
    assert.deepEqual(await change('w1', REBOOT), { outcome: 'changed' });
  });

  it('keeps the etcd member of a control plane, after a snapshot and a change of the leader', async () => {
    await change('c1', REBOOT);
    assert.deepEqual(world.talos.writes, [`forfeit ${addressOf('c1')}`, `reboot ${addressOf('c1')} default`]);
    assert.match(world.log, /snapshot verified/);
    assert.ok(world.machine('c1').member);
  });

  it('upgrades the only control plane, after a snapshot', async () => {
    world = new World(['c1']);
    assert.deepEqual(await change('c1', UPGRADE), { outcome: 'changed' });
    const upgrade = world.talos.writes.filter((write) => !write.startsWith('pull'));
    assert.deepEqual(upgrade, [`upgrade ${addressOf('c1')} ${UPGRADE.image}`]);
    assert.match(world.log, /snapshot verified[^]*only etcd member/);
  });

  it('restores the node without a reboot if etcd needs its member', async () => {
    world.machine('c2').reachable = false;
    const { outcome, why } = await change('c1', REBOOT);
    assert.equal(outcome, 'restored');
    assert.match(why ?? '', /etcd/);
    assert.ok(!world.talos.writes.some((write) => write.startsWith('reboot')));
  });

  it('restores the node without a reboot if its replicas cannot move', async () => {
    world.linstor.forget('pvc-1', 'w2');
    for (const name of WORKERS) world.linstor.setFree(name, 0);
    const { outcome, why } = await change('w1', REBOOT);
    assert.equal(outcome, 'restored');
    assert.match(why ?? '', new RegExp(`room on other nodes|${POOL}`));
    assert.deepEqual(world.talos.writes, []);
    assertInService();
  });

  it('pulls the image of an upgrade before the cordon, and verifies the new release', async () => {
    assert.deepEqual(await change('w1', UPGRADE), { outcome: 'changed' });
    assert.deepEqual(phases.slice(0, 3), ['preflight', 'pull', 'drain']);
    assert.equal(world.machine('w1').version, NEW.talos);
    assert.match(world.log, /Talos v1\.13\.1 runs/);
    assertInService();
  });

  it('does not drain the node if the image cannot be pulled', async () => {
    world.talos.pullImage = () => Promise.reject(new TalosError('other', 'manifest unknown'));
    const { outcome, why } = await change('w1', UPGRADE);
    assert.equal(outcome, 'restored');
    assert.match(why ?? '', /manifest unknown/);
    assert.ok(!phases.includes('drain'));
    assertInService();
  });

  it('restores the node without a reboot if the installer fails', async () => {
    world.talos.upgrade = () => Promise.reject(new TalosError('other', 'upgrade failed with exit code 3'));
    const { outcome, why } = await change('w1', UPGRADE);
    assert.equal(outcome, 'restored');
    assert.match(why ?? '', /exit code 3/);
    assert.equal(boots, 0);
    assertInService();
  });

  it('does not restore the node if the installer fails after it has changed the default boot entry', async () => {
    world.talos.upgrade = () => Promise.reject(new TalosError('half-installed', 'upgrade failed with exit code 7'));
    await expectStepError(change('w1', UPGRADE), /exit code 7/, /lease is still held/);
    world.proofs.set('run-1', true);
    await expectStepError(world.clock.run(abortInPlace(world.inputs('w1'), world.run('run-2'))), /next boot of w1/);
  });

  it('repeats an installation whose answer was lost, because only its client reboots the machine', async () => {
    const upgrade = world.talos.upgrade.bind(world.talos);
    world.talos.upgrade = () => {
      world.talos.upgrade = upgrade;
      return Promise.reject(new TalosError('unreachable', 'connection reset by peer'));
    };
    assert.deepEqual(await change('w1', UPGRADE), { outcome: 'changed' });
    assert.deepEqual([world.machine('w1').version, boots], [NEW.talos, 1]);
  });

  it('does not call a node unchanged whose next boot may start the new release', async () => {
    world.talos.upgrade = () => Promise.reject(new TalosError('other', 'failed to open config file'));
    await expectStepError(change('w1', UPGRADE), /failed to open config file/, /lease is still held/);
    assert.equal(world.lease()?.metadata.annotations['prox-ops.io/install-boot'], `"${world.machine('w1').vm.bootId}"`);
  });

  it('rolls back to the previous image if the wrong version runs after the upgrade', async () => {
    world.talos.onUpgrade = (machine, image) => {
      machine.version = image.endsWith('v1.13.1') ? 'v1.13.9' : RELEASE.talos;
    };
    const { outcome, why } = await change('w1', UPGRADE);
    assert.equal(outcome, 'rolled back');
    assert.match(why ?? '', /runs Talos v1\.13\.9 instead of v1\.13\.1/);
    assert.equal(world.machine('w1').version, RELEASE.talos);
    assertInService();
  });

  for (const version of ['3.6', '3.7'])
    it(`rolls a control plane back to etcd 3.6 only if the cluster has that version: ${version}`, async () => {
      const status = world.talos.etcdStatus.bind(world.talos);
      world.talos.etcdStatus = async (address) => ({ ...(await status(address)), version });
      world.talos.onUpgrade = (machine, image) => {
        machine.version = image.endsWith('v1.13.1') ? 'v1.13.9' : RELEASE.talos;
      };
      const upgrade = change('c1', { ...UPGRADE, previous: { ...UPGRADE.previous, etcd: '3.6' } });
      if (version === '3.6') return assert.equal((await upgrade).outcome, 'rolled back');
      await expectStepError(upgrade, /keeps the new Talos.*etcd 3\.6.*etcd 3\.7/);
      assert.equal(world.machine('c1').version, 'v1.13.9');
    });

  it('keeps the lease if the machine never returns, and resumes the change when it is repeated', async () => {
    world.talos.onReboot = (machine) => void (machine.reachable = false);
    await expectStepError(change('w1', REBOOT), /not back from its reboot within/, /lease is still held/);
    assert.equal(world.lease()?.metadata.annotations['prox-ops.io/node'], 'w1');
    const machine = world.machine('w1');
    machine.reachable = true;
    world.talos.onReboot = () => undefined;
    world.proofs.set('run-1', true);
    assert.deepEqual(await change('w1', REBOOT, 'run-2'), { outcome: 'changed' });
    assertInService();
  });

  it('does not change another node while one is out of service', async () => {
    world.talos.onReboot = (machine) => void (machine.reachable = false);
    await expectStepError(change('w1', REBOOT));
    const { outcome, why } = await change('c1', REBOOT, 'run-2');
    assert.equal(outcome, 'restored');
    assert.match(why ?? '', /node w1 is out of service/);
  });

  it('restores the node if the change was stopped before the reboot', async () => {
    world.machine('w1').reachable = false;
    await change('w1', REBOOT).catch(() => undefined);
    world.machine('w1').reachable = true;
    world.proofs.set('run-1', true);
    const { ctx, deps } = world.run('run-2');
    await world.clock.run(abortInPlace(world.inputs('w1'), { ctx, deps }));
    assertInService();
  });
});
