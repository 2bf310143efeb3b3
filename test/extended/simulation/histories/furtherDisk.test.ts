import assert from 'node:assert/strict';
import { edited, StackView } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';

describe('a node that gets a further data disk', () => {
  let site: ProxmoxHistory;
  let story: string[];

  beforeEach(async () => (site = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' }, (story = []))));

  const set = (key: string, value: unknown) => void (site.text = edited(site.text, [{ key, value }]));
  const addDisk = (node: string) =>
    set(`nodes.${node}.hardware.dataDisk`, [new StackView(site.text).size(node, 'dataDisk'), 20]);

  async function assertGets(vmId: number) {
    assert.equal((await site.run(['roll'])).exitCode, 0, story.slice(-12).join('\n'));
    assert.match(site.proxmox.site.vms.find(vmId)!.config['scsi2'] ?? '', new RegExp(`vm-2000${vmId}-disk`));
    assert.deepEqual([site.violations(), site.flaws(), (await site.status()).differences], [[], [], []]);
  }

  it('is replaced, for its first one as for its second', async () => {
    set('nodes.c1.hardware.dataDisk', 10);
    addDisk('w1');
    assert.deepEqual(
      (await site.plan())!.nodes,
      ['c1', 'w1'].map((name) => ({ name, action: 'replace' })),
    );
    await assertGets(111);
  });

  it('gets it in a batch', async () => {
    set('nodes.w5', { role: 'worker', vmId: 115, host: 'frey', address: '127.251.0.15' });
    await site.run(['roll']);
    const { truth } = site.site.world;
    truth.batch = ['w2', 'w5'];
    for (const node of truth.batch) addDisk(node);
    assert.equal((await site.run(['roll', '--parallel', '2'])).exitCode, 0, story.slice(-12).join('\n'));
    assert.ok(site.site.events.some(({ type }) => type === 'batch.started'));
    await assertGets(112);
  });

  for (const phase of [2, 4, 5, 7])
    it(`gets it after a run that was killed in its phase ${phase}`, async () => {
      addDisk('w1');
      assert.equal((await site.run(['roll'], phase)).exitCode, 'killed');
      await assertGets(111);
    });

  for (const phase of [3, 5, 7, 9])
    it(`gets it if the edit follows a replacement that was killed in its phase ${phase}`, async () => {
      assert.equal((await site.run(['roll', '--replace', 'w1'], phase)).exitCode, 'killed');
      addDisk('w1');
      await assertGets(111);
    });
});
