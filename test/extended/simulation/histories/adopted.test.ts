import assert from 'node:assert/strict';
import { AdoptedHistory } from '../../../simulation/adopted/adoptedHistory';
import { otherMethods } from '../../../simulation/adopted/sameMethods';
import { nodeName, SHAPES, type ShapeName } from '../../../simulation/adopted/shapes';
import { edited, editNames } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { historyWith, LARGE, liveThrough } from '../../../simulation/histories/simulate';

const STORAGES = { system: 'ceph', data: 'local-lvm' };
const ISO = { ...STORAGES, adopted: 'ISO' } as const;
const WORKER = nodeName('ISO', 'w2');

const set = (site: ProxmoxHistory, key: string, value: unknown) => (site.text = edited(site.text, [{ key, value }]));

describe('a simulated cluster that was adopted', () => {
  for (const adopted of Object.keys(SHAPES) as ShapeName[])
    it(`has an empty plan after the first up: ${adopted}`, async () => {
      const site = await AdoptedHistory.adopt({ ...STORAGES, adopted });
      const { nodes, blockers } = (await site.plan()) ?? assert.fail();
      assert.deepEqual([site.violations(), nodes, blockers, (await site.status()).differences], [[], [], [], []]);
      assert.match(site.text, /vmName: Talos-w2\n/);
    });

  it('keeps its platform in an upgrade, and the name of its VM in a replacement', async () => {
    const site = await AdoptedHistory.adopt(ISO);
    const machine = () => site.site.world.machines.of(WORKER) ?? assert.fail();
    await site.run(['release', 'v1.12.5', '--kubernetes', 'v1.34.1']);
    assert.equal((await site.run(['roll'])).exitCode, 0);
    assert.deepEqual([machine().platform, machine().release.talos], ['metal', 'v1.12.5']);
    assert.equal((await site.run(['roll', '--replace', WORKER])).exitCode, 0);
    assert.deepEqual([machine().platform, site.proxmox.site.vms.find(112)?.config['name']], ['nocloud', 'Talos-w2']);
    assert.deepEqual([...site.violations(), ...site.flaws()], []);
  });

  it('gives a protected VM a minor release in place, and replaces it only once the protection is off', async () => {
    const site = await AdoptedHistory.adopt(ISO);
    const { generation } = site.site.world.machines.of(WORKER) ?? assert.fail();
    await site.inProxmox(() => site.proxmox.byHand.edit(112, { protection: '1' }));
    assert.equal((await site.status()).differences.length, 1);
    set(site, `nodes.${WORKER}.unmanaged`, ['protection']);
    assert.deepEqual((await site.status()).differences, []);
    await site.run(['release', 'v1.13.0', '--kubernetes', 'v1.34.1']);
    const rolled = await site.run(['roll']);
    assert.equal(rolled.exitCode, 0, rolled.output);
    const machine = site.site.world.machines.of(WORKER);
    assert.deepEqual([machine?.generation, machine?.release.talos], [generation, 'v1.13.0']);
    const refused = await site.run(['roll', '--replace', WORKER]);
    assert.deepEqual([refused.exitCode, refused.begun], [2, []]);
    assert.match(refused.output, /qm set 112 --protection 0/);
    await site.inProxmox(() => site.proxmox.byHand.edit(112, { protection: undefined }));
    assert.equal((await site.run(['roll', '--replace', WORKER])).exitCode, 0);
    assert.deepEqual([...site.violations(), ...site.flaws()], []);
  });

  it('gets a worker back with abort after its replacement was killed during the drain', async () => {
    const history = await AdoptedHistory.adopt(ISO);
    const { site } = history;
    const { generation } = site.world.machines.of(WORKER) ?? assert.fail();
    site.world.trouble = ({ request, process }) => {
      if (!site.world.api.at(`/api/v1/nodes/${WORKER}`).spec.unschedulable || !request.includes('eviction')) return {};
      site.kill(process.driver, 'both');
      return { answer: 'no' };
    };
    assert.equal((await history.run(['roll', '--replace', WORKER])).exitCode, 'killed');
    site.world.trouble = () => ({});
    assert.equal((await history.run(['abort', WORKER])).exitCode, 0);
    assert.equal(site.world.machines.of(WORKER)?.generation, generation);
    assert.deepEqual([...history.violations(), ...history.flaws()], []);
  });

  for (const command of [['roll'], ['reboot', WORKER]])
    it(`moves no replica off a data disk that its VM still owns, while that VM stays: ${command[0]}`, async () => {
      const site = await AdoptedHistory.adopt(ISO);
      if (command[0] === 'roll') await site.run(['release', 'v1.12.5', '--kubernetes', 'v1.34.1']);
      const first = site.site.events.length;
      assert.equal((await site.run(command)).exitCode, 0);
      const events = site.site.events.slice(first);
      const said = events.flatMap((event) => (event.type === 'progress' && event.node === WORKER ? event.message : []));
      assert.match(said.join('\n'), /its data disk keeps \d cop/);
      assert.doesNotMatch(said.join('\n'), /replicas? to move/);
      const planned = events.flatMap((event) =>
        event.type === 'preflight' ? (event.replicas[WORKER]?.count ?? []) : [],
      );
      assert.deepEqual(planned.filter(Boolean), []);
      assert.deepEqual([...site.violations(), ...site.flaws()], []);
    });

  it('does not count on a data disk that was deleted with its VM, until restore-disk has brought it back', async () => {
    const site = await AdoptedHistory.adopt(ISO);
    const [{ byHand }, node] = [site.proxmox, nodeName('ISO', 'w1')];
    assert.match((await site.run(['restore-disk', node, '--from', '111'])).output, /its VM still owns it/);
    const backup = await site.inProxmox(() => byHand.backup(111));
    await site.inProxmox(() => byHand.remove(111));
    const refused = await site.run(['roll', '--replace', node]);
    assert.deepEqual(
      refused.blockers?.map(({ code }) => code),
      ['last-copy'],
    );
    assert.match(refused.blockers[0]?.next?.text ?? '', /restore-disk talos-7hd-w2m --from/);
    await site.inProxmox(() => byHand.restore(backup, { vmid: 900, host: 'odin' }));
    assert.equal((await site.run(['restore-disk', node, '--from', '900'])).output, '');
    assert.equal((await site.run(['roll', '--replace', node])).exitCode, 0);
    assert.deepEqual([...site.violations(), ...site.flaws()], []);
  });

  it('gets the advice to attach a data disk again that was detached from the VM that owns it', async () => {
    const site = await AdoptedHistory.adopt(ISO);
    await site.shell(['qm', 'stop', '112'], 'thor');
    await site.shell(['qm', 'set', '112', '--delete', 'scsi1'], 'thor');
    const [first] = (await site.status()).differences;
    assert.match(
      first?.ways?.undo.text ?? '',
      /^To attach it, run on thor: qm set 112 --scsi1 local-lvm:vm-112-disk-0/,
    );
  });

  it('gets the advice to stop a clone of a node that has its address from DHCP', async () => {
    const site = await AdoptedHistory.adopt(ISO);
    await site.shell(['qm', 'clone', '112', '900', '--full', '1'], 'thor');
    await site.shell(['qm', 'start', '900'], 'thor');
    const found = (await site.status()).differences.map(({ node, action }) => `${node} ${action}`);
    assert.deepEqual(found, [`${WORKER} clone-start`]);
  });

  for (const kind of editNames(false))
    it(`gets the same methods as a built one for this edit: ${kind}`, async () =>
      assert.equal(
        await liveThrough([{ does: 'edit', kinds: [kind], seed: 1 }], { ...LARGE, adopted: 'ISO' }),
        undefined,
      ));

  it('is the start of half of the histories', () => {
    const adopted = Array.from({ length: 1000 }, (_, seed) => historyWith(seed)).filter(([, one]) => one.adopted);
    assert.ok(Math.abs(adopted.length - 500) < 50, String(adopted.length));
  });

  describe('breaks a rule', () => {
    it('if its first up configures a node (I19)', async () => {
      const patches = [{ machine: { sysctls: { 'vm.swappiness': '1' } } }];
      const site = await AdoptedHistory.adopt(ISO, undefined, (one) => set(one, `nodes.${WORKER}.patches`, patches));
      assert.match(site.violations().join('\n'), /^I19: .* talosctl apply-config talos-t5c-aa0 during its adoption$/m);
    });

    it('if it gets another method than a built one (I19)', async () => {
      const [adopted, built] = [await AdoptedHistory.adopt(ISO), await ProxmoxHistory.start(STORAGES)];
      for (const site of [adopted, built]) await site.run(['release', 'v1.12.5', '--kubernetes', 'v1.34.1']);
      assert.equal(await otherMethods(adopted, built), undefined);
      set(adopted, 'rollout.strategy', 'replace');
      assert.match((await otherMethods(adopted, built)) ?? '', /^I19: .*"replace 101".* a built one .*"upgrade 101"/);
    });

    it('if a node loses a label that was set with kubectl', async () => {
      const site = await AdoptedHistory.adopt(ISO);
      site.site.world.api.change(`/api/v1/nodes/${WORKER}`, { metadata: { labels: { room: null } } });
      assert.match(site.flaws().join(), /^talos-t5c-aa0 has lost a label/);
    });
  });
});
