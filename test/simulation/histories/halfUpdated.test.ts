import assert from 'node:assert/strict';
import { edited } from './edits';
import { SimulatedHistory } from './simulatedSite';

describe('a node that has a part of its next Kubernetes', () => {
  let site: SimulatedHistory;
  let story: string[];
  /** Each time that a component of a node has gone back to an older version. */
  let downgrades: string[];

  const set = (key: string, value: unknown) => void (site.text = edited(site.text, [{ key, value }]));

  beforeEach(() => {
    [story, downgrades] = [[], []];
    site = new SimulatedHistory(true, story);
    set('rollout.strategy', 'auto');
    set('releases.a.kubernetes', 'v1.34.7');
    const { machines, settings } = site.site.world;
    // The settings of a control plane do not change its versions in this model.
    const apply = settings.apply.bind(settings);
    const kubeletIn = (text: string) => /kubelet:(v[\d.]+)/.exec(text)![1]!;
    settings.apply = (vm, text, ...how) => {
      if (kubeletIn(text) < kubeletIn(settings.of(vm)!.active)) downgrades.push(`kubelet image of ${vm.name}`);
      apply(vm, text, ...how);
    };
    const setKubernetes = machines.setKubernetes.bind(machines);
    machines.setKubernetes = (vm, apiServer, kubelet) => {
      if (vm.apiServer !== undefined && apiServer < vm.apiServer) downgrades.push(`API server of ${vm.name}`);
      if (kubelet < vm.release.kubernetes) downgrades.push(`kubelet of ${vm.name}`);
      setKubernetes(vm, apiServer, kubelet);
    };
  });

  async function killAfterFirstApiServer() {
    assert.equal((await site.run(['roll'], 4)).exitCode, 'killed');
    const { apiServer, release } = site.site.world.machines.of('c1')!;
    assert.deepEqual([apiServer, release.kubernetes], ['v1.34.7', 'v1.34.1']);
  }

  async function assertRollsForwards() {
    const { exitCode } = await site.run(['roll']);
    assert.deepEqual([exitCode, downgrades], [0, []], story.slice(-30).join('\n'));
    assert.deepEqual([site.violations(), (await site.status()).differences], [[], []]);
  }

  it('keeps its API server while it gets a new Talos', async () => {
    await killAfterFirstApiServer();
    set('releases.a.talos', 'v1.12.8');
    await assertRollsForwards();
  });

  it('keeps its API server while it gets new settings before a later Kubernetes', async () => {
    await killAfterFirstApiServer();
    set('releases.a.kubernetes', 'v1.34.8');
    set('talos.kubelet', { extraArgs: { 'max-pods': '200' } });
    await assertRollsForwards();
  });

  it('keeps a kubelet that talosctl has upgraded while it gets new settings', async () => {
    await site.byHand('c1', { what: 'kubelet', version: 'v1.34.7' });
    const { machines } = site.site.world;
    machines.setKubernetes(machines.of('c1')!, 'v1.34.1', 'v1.34.7');
    set('talos.kubelet', { extraArgs: { 'max-pods': '200' } });
    await assertRollsForwards();
  });
});
