import assert from 'node:assert/strict';
import type { Event } from '../../simulation/faults';
import { SETTINGS, type RollRequest } from '../../simulation/request';
import { Scenario } from '../../simulation/scenario';
import { installerOf } from '../../simulation/builtState';
import { configurationOf } from '../../simulation/world/settings';
import type { Defect } from '../../simulation/world/vm';

const mistake = (how: Defect): Event => ({ step: 'roll', request: 1, fault: { kind: 'bad machine', how } });

describe('a mistake in the settings', () => {
  const CASES = SETTINGS.flatMap((method) =>
    (['kubelet', 'memory', 'boot'] as const).map((how) => [method, how] as const),
  );
  for (const [method, how] of CASES)
    it(`is taken back from the first node (${method}, ${how})`, async () => {
      const site = await Scenario.start({ nodes: ['c1', 'w1', 'w2'], method, keepsDisks: true }, mistake(how));
      const generation = site.world.machines.of('w1')?.generation;
      await site.expect(3, site.change());
      assert.deepEqual(
        ['w1', 'w2', 'c1'].map((node) => site.outcomeOf(node)),
        ['restored', undefined, undefined],
      );
      assert.match(site.message, /w1 has its previous settings again, and no other node was changed/);
      assert.deepEqual(site.world.settings.changed(), []);
      assert.equal(site.world.machines.of('w1')?.generation, generation);
      site.assertHealthy();
    });

  for (const method of SETTINGS)
    it(`is taken back from the only control plane, whose API is down meanwhile (${method})`, async () => {
      const site = await Scenario.start({ nodes: ['c1'], method, oneControlPlane: true }, mistake('API server'));
      await site.expect(3, site.change());
      site.assertHealthy();
    });

  it('is taken back by Talos if the run is killed', async () => {
    const kill: Event = { step: 'configure c1', request: 5, fault: { kind: 'kill', who: 'both' } };
    const site = await Scenario.start(
      { nodes: ['c1'], method: 'apply', oneControlPlane: true },
      mistake('API server'),
      kill,
    );
    await site.expect('killed', site.change());
    assert.equal(site.world.isApiUp(), false);
    await site.world.clock.run(site.world.clock.delay(600_000), 3_600_000);
    assert.equal(site.world.isApiUp(), true);
  });

  it('is taken back after a kill, also if the stack file no longer has it', async () => {
    const kill: Event = { step: 'health w1', request: 1, fault: { kind: 'kill', who: 'both' } };
    const site = await Scenario.start({ nodes: ['w1'], method: 'restart' }, kill);
    await site.expect('killed', site.change());
    site.file.edit('memory: 12288, disk: 20, dataDisk', 'memory: 8192, disk: 20, dataDisk');
    await site.expect(0, site.change());
    assert.equal(site.world.settings.of(site.world.machines.of('w1'))?.memory, 8192);
    site.assertHealthy();
  });
});

describe('the table of settings', () => {
  const nodes = ['c1', 'w1', 'w2'];

  /** @returns the nodes that have booted. */
  async function rollOut(site: Scenario, exitCode = 0): Promise<string[]> {
    const bootOf = (node: string) => site.world.machines.of(node)?.bootId;
    const boots = nodes.map(bootOf);
    await site.expect(exitCode, site.change());
    site.assertHealthy();
    return nodes.filter((node, index) => bootOf(node) !== boots[index]);
  }

  it('drains each node for what only new pods see, and reboots none', async () => {
    const site = await Scenario.start({ nodes, method: 'drain', keepsDisks: true });
    assert.deepEqual(await rollOut(site), []);
    assert.ok(nodes.every((node) => site.phasesOf(node).includes('drain')));
  });

  it('proves an unknown setting by a boot of the first node of each role', async () => {
    const site = await Scenario.start({ nodes, method: 'drain', keepsDisks: true });
    site.file.edit('searchDomains', 'notKnown');
    assert.deepEqual(await rollOut(site), ['c1', 'w1']);
    assert.deepEqual([site.outcomeOf('w2'), site.phasesOf('w2').includes('drain')], ['configured', false]);
  });

  it('does not take it as proof that a node has got the setting by hand', async () => {
    const site = await Scenario.start({ nodes: ['w1'], method: 'drain', keepsDisks: true });
    site.file.edit('searchDomains', 'notKnown');
    const { config, plan } = site.file.read();
    const node = plan.nodes.find(({ name }) => name === 'w1')!;
    const text = configurationOf(config, node, installerOf(config, node, site.world));
    Object.assign(site.world.settings.of(site.world.machines.of('w1'))!, { active: text, persisted: text });
    assert.deepEqual(await rollOut(site), ['w1']);
  });

  it('takes a mistake back from a node whose drain was interrupted', async () => {
    const kill: Event = { step: 'drain w1', request: 1, fault: { kind: 'kill', who: 'both' } };
    const site = await Scenario.start({ nodes: ['w1'], method: 'drain', keepsDisks: true }, mistake('memory'), kill);
    await site.expect('killed', site.change());
    await rollOut(site, 3);
    assert.deepEqual(site.world.settings.changed(), []);
  });

  it('changes no node if one would get other subnets', async () => {
    const site = await Scenario.start({ nodes, method: 'apply' });
    site.file.edit('{ apiServer:', '{ network: { podSubnets: [10.99.0.0/16] }, apiServer:');
    await rollOut(site, 2);
    assert.match(site.message, /cluster\.network\.podSubnets/);
    assert.deepEqual(site.world.settings.changed(), []);
  });

  it('gives a node a new VM for an encrypted system disk', async () => {
    const site = await Scenario.start({ nodes: ['w1'], method: 'staged', keepsDisks: true });
    site.file.edit(
      'env: { TZ: UTC }',
      'systemDiskEncryption: { state: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] } }',
    );
    await rollOut(site);
    assert.equal(site.outcomeOf('w1'), 'replaced');
  });
});

describe('more memory', () => {
  const request: RollRequest = { nodes: ['w1'], method: 'restart', keepsDisks: true };
  const vmOf = (site: Scenario) => site.world.machines.of('w1') ?? assert.fail();

  /** @returns for each update of the VM until the node is back, whether it ran, and whether its drain had begun. */
  async function updates(site: Scenario): Promise<{ running: boolean; drained: boolean }[]> {
    const found: { running: boolean; drained: boolean }[] = [];
    site.world.trouble = (call) => {
      if (call.request.startsWith('update VM') && !site.phasesOf('w1').includes('uncordon'))
        found.push({ running: vmOf(site).running, drained: site.phasesOf('w1').includes('drain') });
      return {};
    };
    await site.expect(0, site.change());
    assert.equal(site.world.settings.of(vmOf(site))?.memory, 12288);
    return found;
  }

  it('is written to the VM before the drain, so that no update runs while the VM is off', async () => {
    assert.deepEqual(await updates(await Scenario.start(request)), [{ running: true, drained: false }]);
  });

  it('is written while the VM is off if Proxmox would plug it in at once', async () => {
    const site = await Scenario.start(request);
    vmOf(site).hotplug = 'disk,network,memory';
    assert.deepEqual(await updates(site), [{ running: false, drained: true }]);
  });

  for (const [fault, exitCode] of [
    [{ kind: 'refused request' }, 3],
    [{ kind: 'Ctrl-C' }, 130],
    [{ kind: 'kill', who: 'both' }, 'killed'],
  ] as const)
    it(`is taken back without a restart if the drain does not end (${fault.kind})`, async () => {
      const site = await Scenario.start(request, { step: 'drain w1', request: 1, fault });
      const { bootId } = vmOf(site);
      await site.expect(exitCode, site.change());
      if (exitCode === 'killed') await site.expect(0, site.abort());
      assert.deepEqual([site.world.settings.changed(), vmOf(site).bootId], [[], bootId]);
      site.assertHealthy();
    });
});

describe('a patch release of Kubernetes', () => {
  it('is pulled on all nodes before the first one gets it', async () => {
    const site = await Scenario.start({ nodes: ['c1', 'w1'], method: 'kubernetes' });
    await site.expect(0, site.change());
    assert.match(site.story, /(pulling \S+kubelet:v1\.34\.2[^]*){2}c1 \(1 of 3\)/);
  });

  it('changes no node if one cannot pull it', async () => {
    const site = await Scenario.start({ nodes: ['c1', 'w1'], method: 'kubernetes' });
    site.world.trouble = ({ request }) => (request === 'talosctl image pull w1' ? { answer: 'refused' } : {});
    await site.expect(2, site.change());
    assert.match(site.message, /Kubernetes stays as it is, because w1 cannot pull/);
    assert.equal(site.outcomeOf('c1'), undefined);
  });

  it('is taken back from a node whose kubelet does not start with it', async () => {
    const site = await Scenario.start({ nodes: ['w1', 'w2'], method: 'kubernetes' }, mistake('kubelet'));
    await site.expect(3, site.change());
    assert.deepEqual([site.outcomeOf('w1'), site.outcomeOf('w2')], ['rolled back', undefined]);
    site.assertHealthy();
  });
});
