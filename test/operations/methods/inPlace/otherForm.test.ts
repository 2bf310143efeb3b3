import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { TalosError } from '../../../../operations/src/clients/talos';
import { hasPendingInstallation } from '../../../../operations/src/methods/inPlace/bootEntry';
import { Upgrade, UpgradeRollback, type InPlace } from '../../../../operations/src/methods/inPlace/inPlace';
import { changeNodes } from '../../../../operations/src/procedure/changeNodes';
import { addressOf, RELEASE, World } from '../../support/world';

const MAIN = 'machine:\n  type: worker\n';
const withDocument = (fields: string): string => `${MAIN}---\n${fields}\n`;

describe('an installation across Talos 1.14', () => {
  let world: World;

  beforeEach(() => {
    world = new World();
  });
  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  /** @returns how it has ended, and what Talos was asked to do. */
  async function install(from: string, talos: string, live: string, next?: string): Promise<string[]> {
    Object.assign(world.machine('w1'), { version: from, configuration: live });
    const inputs = { ...world.inputs('w1'), release: { ...RELEASE, talos } };
    const method = new Upgrade(inputs, world.run('run-1'), talos, next);
    const ending = await world.clock.run(changeNodes([method], { report: () => undefined, ended: () => undefined }));
    const writes = world.talos.writes.map((one) => one.replace(` ${addressOf('w1')}`, ''));
    return [ending, ...writes.filter((one) => !one.startsWith('pull'))];
  }

  it('removes what the older release cannot read before it installs that, and keeps the older form', async () => {
    const live = withDocument('kind: FilesystemTrimConfig\ninterval: 1h\n---\nkind: SysctlConfig\nparams: { a: b }');
    assert.deepEqual(await install('v1.14.8', 'v1.13.9', live), ['changed', 'apply no-reboot', 'upgrade v1.13.9']);
    assert.equal(await world.talos.machineConfiguration(addressOf('w1')), `${MAIN}  sysctls:\n    a: b\n`);
  });

  describe('that fails', () => {
    const live = withDocument('kind: FilesystemTrimConfig\ninterval: 1h');
    const failWith = (text: string): void =>
      void (world.talos.upgrade = () => Promise.reject(new TalosError('other', text)));

    it('returns the node to service with the settings that it had', async () => {
      failWith('upgrade failed with exit code 1');
      const [ending] = await install('v1.14.8', 'v1.13.9', live);
      assert.deepEqual([ending, world.machine('w1').configuration], ['restored', live]);
    });

    it('in a rollback also leaves the node with the settings that it had', async () => {
      failWith('error pulling upgrade image');
      Object.assign(world.machine('w1'), { version: 'v1.14.8', configuration: live });
      const method = new UpgradeRollback(world.inputs('w1'), world.run('run-1'), { image: 'old', release: RELEASE });
      const ending = await world.clock.run(changeNodes([method], { report: () => undefined, ended: () => undefined }));
      assert.deepEqual([ending, world.machine('w1').configuration], ['unfinished', live]);
    });

    it('keeps the older form if the next boot may start the older release', async () => {
      failWith('connection reset by peer');
      assert.deepEqual(await install('v1.14.8', 'v1.13.9', live), ['unfinished', 'apply no-reboot']);
    });
  });

  describe('that is interrupted', () => {
    const live = withDocument('kind: FilesystemTrimConfig\ninterval: 1h');
    const NEWER = { ...RELEASE, talos: 'v1.14.8' };
    const run = (method: InPlace) =>
      world.clock.run(changeNodes([method], { report: () => undefined, ended: () => undefined }));
    const backTo = (release: typeof RELEASE, configuration?: string) =>
      new UpgradeRollback(world.inputs('w1'), world.run('run-1'), { image: release.talos, release, configuration });

    const methods = {
      'a downgrade': () =>
        new Upgrade(
          { ...world.inputs('w1'), release: { ...RELEASE, talos: 'v1.13.9' } },
          world.run('run-1'),
          'v1.13.9',
        ),
      'a rollback': () => backTo(RELEASE),
    };
    for (const [title, make] of Object.entries(methods))
      it(`shows in the lease whenever ${title} writes the configuration`, async () => {
        Object.assign(world.machine('w1'), { version: 'v1.14.8', configuration: live });
        world.talos.upgrade = () => Promise.reject(new TalosError('other', 'error pulling upgrade image'));
        const method = make();
        const isPending = () => method.steps.withoutLease('upgrade', hasPendingInstallation);
        const apply = world.talos.applyConfiguration.bind(world.talos);
        const seen: boolean[] = [];
        world.talos.applyConfiguration = async (...given) => {
          seen.push(await isPending());
          return apply(...given);
        };
        await run(method);
        assert.deepEqual([...seen, await world.clock.run(isPending())], [true, true, false]);
      });

    it('returns the removed settings with the release that reads them', async () => {
      Object.assign(world.machine('w1'), { version: 'v1.14.8', configuration: MAIN });
      assert.deepEqual([await run(backTo(NEWER, live)), world.machine('w1').configuration], ['changed', live]);
    });

    it('does not overwrite a change by hand for them', async () => {
      const byHand = `${MAIN}  sysctls: { a: b }\n`;
      Object.assign(world.machine('w1'), { version: 'v1.14.8', configuration: byHand });
      assert.deepEqual([await run(backTo(NEWER, live)), world.machine('w1').configuration], ['changed', byHand]);
    });
  });

  it('refuses before the drain if the node cannot do without it', async () => {
    const live = withDocument('kind: VolumeConfig\nname: KUBELET\nprovisioning: { maxSize: 9GiB }');
    assert.deepEqual(await install('v1.14.8', 'v1.13.9', live), ['restored']);
  });

  it('adds what the newer release can read, with a second boot only if that needs one', async () => {
    const trim = withDocument('kind: FilesystemTrimConfig\ninterval: 1h');
    assert.deepEqual(await install('v1.13.9', 'v1.14.8', MAIN, trim), [
      'changed',
      'upgrade v1.14.8',
      'apply no-reboot',
    ]);
    world.talos.writes.length = 0;
    const isolation = withDocument('kind: SecurityProfileConfig\nworkloadIsolation: true');
    const [, ...writes] = await install('v1.13.9', 'v1.14.8', MAIN, isolation);
    assert.deepEqual(writes, ['upgrade v1.14.8', 'apply staged', 'reboot powercycle']);
  });
});
