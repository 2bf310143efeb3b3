import assert from 'node:assert/strict';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { powerOff, powerOn, type Power } from '../../../operations/src/vm/machinePower';
import { expectStepError } from '../support/expectStepError';
import { change, cluster, preflight } from '../support/preflight';
import { World, type Run } from '../support/world';

describe('a VM that a Proxmox backup has locked', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    run = world.run('run-1');
  });

  const setLock = (lock?: string): void => void (world.proxmox.vms.get(8011)!.config = lock ? { lock } : {});
  const backUp = (ms: number): void => {
    setLock('backup');
    world.clock.after(ms, () => setLock());
  };
  const step = (name: 'turn' | 'drain' | 'gate'): Promise<void> =>
    world.clock.run(leave(name, world.inputs('w1'), run.ctx, run.deps));
  const drained = async (): Promise<void> => {
    await step('turn');
    await step('drain');
  };

  it('is a warning in the plan, and any other lock a blocker', async () => {
    world = cluster();
    const site = await world.proxmox.site();
    const severities = async (lock: string) => {
      world.proxmox.site = () => Promise.resolve({ ...site, guests: site.guests.map((one) => ({ ...one, lock })) });
      return (await preflight(world, [change(world, 'w1')])).map(({ severity }) => severity);
    };
    assert.deepEqual([await severities('backup'), await severities('migrate')], [['warning'], ['blocker']]);
  });

  it('is waited for before the drain', async () => {
    backUp(45_000);
    await step('turn');
    assert.ok(world.clock.elapsed() >= 45_000);
    assert.match(world.log, /A Proxmox backup has locked VM 8011\. Waiting up to 30 minutes[^]*all checks passed/);
    assert.match(world.log, /A Proxmox backup .*8011.*'qm unlock 8011' on pve1\.$/m);
  });

  it('stops the run at the limit, before the node is cordoned', async () => {
    setLock('backup');
    await expectStepError(step('turn'), /still locked \(backup\) after 30 minutes/, /qm unlock 8011/);
    assert.notEqual(world.node('w1').spec?.unschedulable, true);
  });

  it('is waited for before the deletion', async () => {
    await drained();
    const began = world.clock.elapsed();
    backUp(45_000);
    await step('gate');
    assert.ok(world.clock.elapsed() - began >= 45_000);
  });

  it('is checked again if the lock came during the last check', async () => {
    await drained();
    const { memberships } = world.proxmox;
    memberships.of.set(8011, { ha: { sid: 'vm:8011' } });
    memberships.managed.add(8011);
    world.clock.after(10_000, () => backUp(45_000));
    world.clock.after(20_000, () => void memberships.managed.delete(8011));
    world.clock.after(40_000, () => void (world.node('w1').spec = {}));
    await expectStepError(step('gate'), /is not cordoned any more/);
  });

  describe('and is switched off or on', () => {
    let requests: string[];
    const power = (more: Partial<Power> = {}): Power => {
      const { proxmox, clock } = world;
      requests = [];
      const request = (path: string): Promise<never> => {
        requests.push(
          `${/(\w+)(\?.*)?$/.exec(path)?.[1]} ${proxmox.vms.get(8011)?.config?.['lock'] ? 'locked' : 'free'}`,
        );
        proxmox.off[path.endsWith('/start') ? 'delete' : 'add'](8011);
        return Promise.resolve(undefined as never);
      };
      proxmox.writer.call = (_method, path) => request(path);
      proxmox.writer.task = (_host, _method, path) => request(path);
      const { node } = world.inputs('w1');
      return { node, talos: undefined, proxmox, clock, report: () => undefined, write: (act) => act(), ...more };
    };

    it('is shut down after the backup, which does not use up its time', async () => {
      backUp(600_000);
      await world.clock.run(powerOff(power(), 60_000));
      assert.deepEqual(requests, ['shutdown free']);
    });

    it('is shut down at once in a power cut', async () => {
      backUp(600_000);
      await world.clock.run(powerOff(power({ isUrgent: true }), 60_000));
      assert.deepEqual(requests, ['shutdown locked']);
    });

    it('is started after the backup, during which a stopped VM seems to run', async () => {
      backUp(600_000);
      world.clock.after(599_000, () => void world.proxmox.off.add(8011));
      await world.clock.run(powerOn(power(), world.proxmox));
      assert.deepEqual(requests, ['start free']);
    });

    it('counts as off only when the HA manager has taken the order', async () => {
      const { memberships } = world.proxmox;
      memberships.managed.add(8011);
      memberships.isKeptRunning = () => Promise.resolve(world.clock.elapsed() < 7_000);
      await world.clock.run(powerOff(power(), 60_000));
      assert.ok(world.clock.elapsed() >= 7_000);
      assert.deepEqual(requests, ['shutdown free']);
    });
  });
});

describe('a template that Proxmox has locked', () => {
  let world: World;
  beforeEach(() => {
    world = cluster();
    world.proxmox.answers.set('/qemu/9000/config', { scsi0: 'ceph:base-9000-disk-0' });
  });

  const setLock = (lock?: string): void => void (world.proxmox.vms.get(9000)!.config = lock ? { lock } : {});
  const step = (name: 'turn' | 'drain' | 'gate'): Promise<void> => {
    const { ctx, deps } = world.run('run-1');
    const needs = { templateVmId: 9000, storages: ['ceph'], bridges: ['vmbr0'] };
    return world.clock.run(
      leave(
        name,
        world.inputs('w1'),
        { ...ctx, change: { action: 'replace', next: { node: world.inputs('w1').node, needs } } },
        deps,
      ),
    );
  };

  it('is a warning in the plan during a backup, else a blocker, and nothing for a node that keeps its VM', async () => {
    const site = await world.proxmox.site();
    const found = async (lock: string, more: { action?: 'upgrade' } = {}): Promise<string[]> => {
      const guests = site.guests.map((one) => (one.template ? { ...one, lock } : one));
      world.proxmox.site = () => Promise.resolve({ ...site, guests });
      return (await preflight(world, [change(world, 'w1', more)])).map((one) => `${one.severity} ${one.code}`);
    };
    assert.deepEqual(await found('backup'), ['warning template-in-backup']);
    assert.deepEqual(await found('migrate'), ['blocker template-locked']);
    assert.deepEqual(await found('migrate', { action: 'upgrade' }), []);
  });

  it('is waited for before the deletion', async () => {
    await step('turn');
    await step('drain');
    const began = world.clock.elapsed();
    setLock('backup');
    world.clock.after(45_000, () => setLock());
    await step('gate');
    assert.ok(world.clock.elapsed() - began >= 45_000);
    assert.match(world.log, /backup has locked VM 9000/);
  });

  it('is looked at again after the wait', async () => {
    setLock('backup');
    world.clock.after(45_000, () => void world.proxmox.vms.delete(9000));
    await expectStepError(step('turn'), /its template 9000 is not on pve1/);
  });

  it('stops the run at the limit, before the node is cordoned', async () => {
    setLock('backup');
    await expectStepError(step('turn'), /VM 9000 on pve1 is still locked/, /qm unlock 9000/);
    assert.notEqual(world.node('w1').spec?.unschedulable, true);
  });
});
