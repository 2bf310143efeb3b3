import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS } from '../../../operations/src/runtime/contract/settings';
import type { PreflightRequest } from '../../../operations/src/preflight/request';
import { admitting, LivedIn } from '../storage/livedIn';
import { assertBlocks, budget, change, cluster, codes, preflight, type ChangeFields } from '../support/preflight';
import type { World } from '../support/world';

describe('a broken node in the preflight', () => {
  let world: World;
  beforeEach(() => void (world = cluster()));

  const changes = (names: string[], how?: ChangeFields) => names.map((name) => change(world, name, how));
  const blocking = async (names: string[], more?: Partial<PreflightRequest>) =>
    codes(await preflight(world, changes(names), more), 'blocker');

  it('that is accepted blocks only if a healthy node leaves before it is back', async () => {
    for (const name of ['w1', 'w2']) world.ready(name, false);
    const settings = { ...DEFAULT_SETTINGS, acceptMissing: ['node/w2'] };
    assert.deepEqual(await blocking(['w1', 'w2', 'w3'], { settings }), []);
    assert.deepEqual(await blocking(['w1', 'w3', 'w2'], { settings }), ['node-unhealthy']);
    assert.deepEqual(await blocking(['w1', 'w2', 'w3']), ['node-unhealthy']);
  });

  it('gets no advice to replace it from the run that replaces it', async () => {
    world.proxmox.vms.delete(8011);
    world.ready('w1', false);
    const [only, ...others] = await preflight(world, changes(['w1']));
    assert.deepEqual([only?.code, only?.severity, only?.advice, others], ['vm-missing', 'warning', '', []]);
  });

  it('is repaired alone if a later node seems to have the last copy of a volume', async () => {
    const home = new LivedIn();
    home.volume('notes', { local: { path: '/var/notes' }, ...admitting('w2') });
    assert.deepEqual(codes(await home.findings(['w1', 'w2']), 'blocker'), ['last-copy']);
    home.world.ready('w1', false);
    const findings = await home.findings(['w1', 'w2']);
    assert.deepEqual(codes(findings, 'blocker'), ['node-unhealthy']);
    assertBlocks(findings, 'node-unhealthy', 'A run that changes only w1 is not blocked');
    assert.deepEqual(codes(await home.findings(['w1']), 'blocker'), []);
  });

  it('does not take a stopped VM with the name of a Ready node for that node', async () => {
    Object.assign(world.proxmox.vms.get(8012)!, { name: 'adopted' });
    world.proxmox.add(900, 'w2');
    world.proxmox.off.add(900);
    assert.deepEqual(await blocking(['w1']), []);
  });

  it('blocks a node that roll adds, and none that up adds', async () => {
    world.ready('w2', false);
    world.machine('c2').reachable = false;
    const added = [change(world, 'w1', { name: 'w4', vmId: 8014, action: 'add' })];
    assert.deepEqual(codes(await preflight(world, added), 'blocker'), ['etcd-member-unhealthy', 'node-unhealthy']);
    assert.deepEqual(codes(await preflight(world, added, { command: 'up' }), 'blocker'), []);
  });
});

describe('a rescue', () => {
  it('by up adds no VM without the quorum of Proxmox, but changes settings', async () => {
    const world = cluster();
    world.proxmox.datacenter = { ...world.proxmox.datacenter, quorate: false };
    const up = async (how: object) =>
      codes(await preflight(world, [change(world, 'w1', how)], { command: 'up' }), 'blocker');
    assert.deepEqual(await up({ name: 'w4', vmId: 8014, action: 'add' }), ['proxmox-quorum-lost']);
    assert.deepEqual(await up({ action: 'apply' }), []);
  });

  it('by rollback passes the rules about versions, but not a budget', async () => {
    const world = cluster();
    const back = [change(world, 'w1', { release: { talos: 'v1.11.0', kubernetes: 'v1.36.3' } })];
    assertBlocks(await preflight(world, back), 'talos-minor-skipped');
    const passed = await preflight(world, back, { command: 'rollback' });
    assert.deepEqual([codes(passed, 'blocker'), codes(passed)], [[], ['talos-minor-skipped']]);
    world.pod('web-1', 'w1', { metadata: { labels: { app: 'web' } } });
    budget(world, 'web', { disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1 });
    assertBlocks(await preflight(world, back, { command: 'rollback' }), 'budget-never-allows', 'default/web');
  });
});
