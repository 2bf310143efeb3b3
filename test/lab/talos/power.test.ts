import assert from 'node:assert/strict';
import { TalosCli } from '../../../operations/src/clients/talos.js';
import { getEventListeners } from 'node:events';
import { mock } from 'node:test';
import { EmulatedBoot } from '../../../lab/talos/boot.js';
import { Site, VERSION, type Ran } from './site.js';

const ACTIONS = ['reboot', 'powercycle', 'force', 'upgrade', 'legacy', 'stalled'] as const;

/** All actions run at the same time on separate machines, because each reboot with --wait takes several seconds. */
describe('talos: reboot, shutdown and upgrade, tracked by the real talosctl', () => {
  let site: Site;
  let done: Record<(typeof ACTIONS)[number], Ran>;
  let bootIds: Map<string, string>;
  /** Of the machines that have rebooted. */
  const powerSignals = new Map<string, AbortSignal>();

  const tracked = (last: number, ...args: string[]) =>
    site.run(...args, '--wait', '--timeout', '5m', '-n', site.address(last));
  const installer = (version: string) => `factory.talos.dev/nocloud-installer/${site.schematic}:${version}`;
  const version = (node: string) => site.fleet.byNode(node)?.talosVersion;

  /**
   * talosctl waits forever for a machine that was ready before it has connected again. So no Node is Ready until the events
   * of its next boot are watched.
   */
  function holdUntilWatched(nodes: string[]): void {
    for (const node of nodes) site.kubernetes.unready.add(node);
    // eslint-disable-next-line @typescript-eslint/unbound-method -- it is called with its boot
    const { live } = EmulatedBoot.prototype;
    mock.method(EmulatedBoot.prototype, 'live', function (this: EmulatedBoot, signal: AbortSignal) {
      if (nodes.includes(this.guest.node)) powerSignals.set(this.guest.node, signal);
      const watch = this.log.watch.bind(this.log);
      this.log.watch = (...args) => {
        site.kubernetes.unready.delete(this.guest.node);
        return watch(...args);
      };
      return live.call(this, signal);
    });
  }

  before(async () => {
    site = await Site.open();
    await site.cluster(3);
    site.start('old', 10, { image: { schematic: site.schematic, version: 'v1.11.3' } });
    await site.configure('old', 10, 'worker');
    await site.until('it runs', () => site.running().includes('old'));
    site.world.faults.set('boot-stalls', 'stalled');
    site.start('stalled', 11);
    await site.configure('stalled', 11, 'worker');
    await site.eventually('version', '-n', site.address(11));
    bootIds = new Map(site.fleet.running().map(({ node, bootId }) => [node, bootId]));
    holdUntilWatched(['control-3', 'worker-1', 'worker-2', 'worker-3', 'old', 'stalled']);
    const runs = await Promise.all([
      tracked(3, 'reboot'),
      tracked(4, 'reboot', '-m', 'powercycle'),
      tracked(5, 'reboot', '-m', 'force'),
      tracked(6, 'upgrade', '--image', installer('v1.13.2'), '--drain=false'),
      tracked(10, 'upgrade', '--image', installer('v1.12.0')),
      tracked(11, 'reboot'),
    ]);
    done = Object.fromEntries(ACTIONS.map((action, index) => [action, runs[index]])) as typeof done;
  });
  after(() => {
    mock.restoreAll();
    return site?.close();
  });

  it('reboots in every mode with a new boot id, and is ready when talosctl returns', () => {
    for (const mode of ['reboot', 'powercycle', 'force'] as const) assert.equal(done[mode].code, 0, done[mode].stderr);
    for (const node of ['control-3', 'worker-1', 'worker-2']) {
      assert.equal(site.stage(node), 'running');
      assert.notEqual(site.fleet.byNode(node)?.bootId, bootIds.get(node));
      assert.ok(site.kubernetes.nodes.has(node));
    }
    const stages = site.eventsOf('machine.stage').filter(({ node }) => node === 'control-3');
    assert.deepEqual(
      stages.slice(-3).map(({ stage }) => stage),
      ['rebooting', 'booting', 'running'],
    );
  });

  it('finishes a stalled boot after a reboot through Talos', () => {
    assert.equal(done.stalled.code, 0, done.stalled.stderr);
    assert.equal(site.stage('stalled'), 'running');
  });

  it('upgrades through the new API', () => {
    assert.equal(done.upgrade.code, 0, done.upgrade.stderr);
    assert.equal(version('worker-3'), 'v1.13.2');
    const boots = site.eventsOf('machine.running').filter(({ node }) => node === 'worker-3');
    assert.deepEqual(
      boots.map(({ talosVersion }) => talosVersion),
      [VERSION, 'v1.13.2'],
    );
  });

  it('upgrades an older version through the legacy API', () => {
    assert.equal(done.legacy.code, 0, done.legacy.stderr);
    assert.match(done.legacy.stderr, /falling back to legacy/);
    assert.equal(version('old'), 'v1.12.0');
  });

  it('pulls an image through the legacy API on an older version', async () => {
    site.start('older', 12, { image: { schematic: site.schematic, version: 'v1.12.4' } });
    await site.configure('older', 12, 'worker');
    await site.until('it runs', () => site.running().includes('older'));
    const pull = (image: string) =>
      new TalosCli(site.read('generated/talosconfig'), site.talosctlPath).pullImage(site.address(12), image);
    await pull(installer('v1.12.5'));
    await assert.rejects(
      pull('factory.talos.dev/nocloud-installer/none:v1.12.5'),
      /code = NotFound desc = error pulling image: 1 error\(s\) occurred:\s+failed to pull image/,
    );
  });

  it('rejects an upgrade to an incompatible version or an unknown image', async () => {
    const none = `factory.talos.dev/nocloud-installer/${'0'.repeat(64)}:v1.13.0`;
    const [far, unknown] = await Promise.all([
      tracked(4, 'upgrade', '--image', installer('v1.10.0'), '--drain=false'),
      tracked(5, 'upgrade', '--image', none, '--drain=false'),
    ]);
    assert.equal(far.code, 1);
    assert.match(far.stderr + far.stdout, /upgrade failed with exit code 1/);
    assert.match(unknown.stderr, /not found/);
    assert.equal(site.stage('worker-1'), 'running');
  });

  it('rejects a legacy upgrade of a cluster with two control plane nodes', async () => {
    await site.ok('etcd', 'leave', '-n', site.address(3));
    const two = await tracked(1, 'upgrade', '--legacy', '--image', installer('v1.13.3'));
    assert.match(two.stderr, /etcd member count\(2\) is insufficient to maintain quorum/);
  });

  it('leaves nothing of an earlier boot listening for a power cut', () => {
    assert.equal(powerSignals.size, 6);
    for (const signal of powerSignals.values()) assert.equal(getEventListeners(signal, 'abort').length, 1);
  });

  it('powers the VM off on a shutdown, and keeps the etcd member', async () => {
    const { vmid } = site.fleet.byNode('control-1')!;
    await site.ok('shutdown', '--force', '--wait=false', '-n', site.address(1));
    await site.until('the VM is off', () => !site.hypervisors.running(vmid));
    assert.equal(site.voters(), 2);
    assert.equal(site.fleet.hasQuorum(), false);
    assert.equal(site.kubernetes.wipes, 0);
  });
});
