import assert from 'node:assert/strict';
import { edited } from '../../../simulation/histories/edits';
import { SimulatedHistory } from '../../../simulation/histories/simulatedSite';
import type { Ended, Meanwhile, TrueNode } from '../../../simulation/histories/site';
import { product } from '../../../simulation/product';

describe('I15: a run does what its plan showed', () => {
  let site: SimulatedHistory;

  beforeEach(() => void (site = new SimulatedHistory(true)));

  const set = (key: string, value?: unknown): void => void (site.text = edited(site.text, [{ key, value }]));
  const nodeOf = async (name: string): Promise<TrueNode | undefined> => (await site.nodes())[name];

  async function roll(meanwhile?: Meanwhile): Promise<Ended> {
    const ended = await site.run(['roll'], undefined, meanwhile);
    assert.deepEqual(site.violations(), []);
    return ended;
  }

  async function succeeds(meanwhile?: Meanwhile): Promise<void> {
    const { exitCode, output } = await roll(meanwhile);
    assert.equal(exitCode, 0, output);
  }

  /** It overwrites a slot, so the closing update has an image to delete. */
  function release(talos: string, kubernetes = 'v1.34.1'): void {
    set('releases.b', { talos, kubernetes });
    set('releases.active', 'b');
  }

  it('rotates no credentials while that would undo a setting that talosctl has made', async () => {
    const { refuseLostConfiguration } = product('build/driver/features/secrets/rotate');
    const check = () =>
      site['read']('secrets rotate', ({ stack }) => refuseLostConfiguration(stack).then(() => 'free', String));
    await site.byHand('w3', { what: 'memory', memory: 9216 });
    assert.equal(await check(), 'free');
    await site.byHand('w3', { what: 'patch', sysctl: 'vm.swappiness', value: '5' });
    assert.match(await check(), /w3 has machine.sysctls.vm.swappiness[^]*To keep it[^]*To undo it/);
  });

  for (const refreshes of [false, true])
    it(`keeps a VM whose memory was changed by hand in an upgrade${refreshes ? ' after a refresh' : ''}`, async () => {
      await site.byHand('w3', { what: 'memory', memory: 9216 });
      if (refreshes) await site.refresh();
      release('v1.12.5');
      await succeeds();
      const { talos, memory } = (await nodeOf('w3'))!;
      assert.deepEqual([talos, memory], ['v1.12.5', 9216]);
    });

  const EDITS: [what: string, key: string, value: unknown][] = [
    ['more memory', 'nodes.w3.hardware', { memory: 9216 }],
    ['a patch', 'nodes.w3.patches', [{ machine: { sysctls: { 'vm.swappiness': '5' } } }]],
    ['its removal', 'nodes.w3', undefined],
  ];
  for (const [what, key, value] of EDITS)
    it(`leaves a node alone for which ${what} is saved while another one restarts`, async () => {
      const before = await nodeOf('w3');
      set('releases.b');
      set('nodes.w1.hardware', { cores: 8 });
      await succeeds({ phases: 2, act: () => set(key, value) });
      assert.deepEqual(await nodeOf('w3'), before);
      assert.deepEqual(
        (await site.plan())?.nodes.map(({ name }) => name),
        ['w3'],
      );
    });

  it('reports a half-added node before it drains it for its removal', async () => {
    set('nodes.w5', { role: 'worker', vmId: 115, host: 'odin', address: '127.251.0.15' });
    assert.equal((await site.run(['roll'], 4)).exitCode, 'killed');
    set('nodes.w5');
    await succeeds();
    assert.equal(await nodeOf('w5'), undefined);
  });

  describe('if the provider reports a replacement that the preview did not show', () => {
    const CHANGES: Record<string, () => void> = {
      'the closing update': () => set('releases.b'),
      'a new tag': () => set('nodes.w3.tags', ['rack-2']),
      'a new setting': () => set('nodes.w3.patches', [{ machine: { sysctls: { 'vm.swappiness': '5' } } }]),
      'a restart': () => set('nodes.w3.hardware', { cores: 8 }),
      'an upgrade in place': () => release('v1.12.5'),
      'an update of Kubernetes': () => release('v1.12.4', 'v1.34.2'),
      'the removal of another node': () => set('nodes.w4'),
    };
    // `roll` asserts that no VM is deleted, and that no node is drained unless the plan says so.
    for (const [what, edit] of Object.entries(CHANGES))
      it(`stops ${what}, and finishes it once the provider is right`, async () => {
        edit();
        site.wrongDiffs.add('w3');
        const { exitCode, output } = await roll();
        assert.notEqual(exitCode, 0, output);
        site.wrongDiffs.clear();
        await succeeds();
        const { differences, unread, causes, isUnfinished } = await site.status();
        assert.deepEqual([differences, unread, causes, isUnfinished], [[], [], [], false]);
      });
  });
});
