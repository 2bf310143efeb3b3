import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { product, ROOT } from '../../../simulation/product';
import { shrunk, type Step } from '../../../simulation/histories/draw';
import { EDITS } from '../../../simulation/histories/edits';
import { IN_PROXMOX } from '../../../simulation/histories/inProxmox';
import { NAMED } from '../../../simulation/histories/named';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { historyWith, liveThrough } from '../../../simulation/histories/simulate';

/** `npm run simulate -- --histories` and the nightly workflow run new ones. */
const SEEDS = [2, 3, 10, 18, 20, 26, 30, 40];

describe('simulated histories', () => {
  for (const seed of SEEDS)
    it(`reach no dead end with the seed ${seed}`, async () => {
      const failure = await liveThrough(...historyWith(seed));
      assert.equal(failure, undefined, `${failure}\nReplay it: npm run simulate -- --histories --seed ${seed}`);
    });

  for (const [name, history] of Object.entries(NAMED))
    it(`reach no dead end after ${name}`, async () => assert.equal(await liveThrough(...history), undefined));

  it('can do each action that the product lists for Proxmox', () => {
    const { ACTIONS } = product('build/driver/plan/drift/actions');
    assert.deepEqual(Object.keys(IN_PROXMOX).sort(), Object.keys(ACTIONS).sort());
  });

  it('notice a VM that is deleted although its successor lacks a bridge (I16)', async () => {
    const history = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' });
    const { site, proxmox } = history;
    // The bridge vanishes after the last look of the run, right before the deletion.
    site.world.trouble = ({ request }) => {
      if (request.startsWith('DELETE /nodes/thor/qemu/112')) proxmox.site.hosts.find('thor')!.bridges = [];
      return {};
    };
    await history.run(['roll', '--replace', 'w2']);
    assert.deepEqual(history.violations(), [
      "I16: VM 112 'w2' was deleted while its successor lacked the bridge vmbr0 on thor",
    ]);
  });

  it("notice advice that deletes the owner's VM, but not the owner who deletes it unasked (I17)", async () => {
    const history = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' });
    for (const vmid of [300, 301]) history.proxmox.byHand.create({ name: 'nas', vmid, host: 'thor' });
    await history.shell(['qm', 'destroy', '300'], 'thor');
    await history.deletions.advised(() => history.shell(['qm', 'destroy', '301'], 'thor'));
    assert.deepEqual(history.violations(), [
      "I17: VM 301 'nas' was deleted, although it was made by hand, as the advice said",
    ]);
  });

  it('notice advice that deletes a VM which it has made, but only one with a disk (I17)', async () => {
    const history = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' });
    for (const line of [
      'create 300 --name empty',
      'create 301 --name full --scsi1 ceph:8',
      'destroy 300',
      'destroy 301',
    ])
      await history.deletions.advised(() => history.shell(['qm', ...line.split(' ')], 'thor'));
    assert.deepEqual(history.violations(), [
      "I17: VM 301 'full' was deleted, although it was made by hand, as the advice said",
    ]);
  });

  it('notice a program that deletes a voter of etcd without a plan (I17)', async () => {
    const history = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' });
    await history.shell(['qm', 'stop', '102'], 'thor');
    await history.outside('script', (process) =>
      history.hosts.clientOf(process).writer.task('thor', 'DELETE', '/nodes/thor/qemu/102'),
    );
    assert.deepEqual(history.violations(), [
      "I17: VM 102 'c2' was deleted, although it had a vote in etcd, and no plan showed its deletion",
    ]);
  });

  it('draw their edits from the rows of the manual', () => {
    const rows = readFileSync(join(ROOT, 'docs/config-changes.md'), 'utf8').replaceAll(/ +/g, ' ');
    for (const { row } of Object.values(EDITS)) assert.ok(rows.includes(`| \`${row[0]}\` | ${row[1]} |`), row.join());
  });

  it('are shrunk to the steps and edits that a failure needs', async () => {
    const has = (steps: Step[], kind: string) =>
      steps.some((step) => step.does === 'edit' && step.kinds.some((one) => one === kind));
    const history: Step[] = [
      { does: 'edit', kinds: ['label', 'memory', 'tag'], seed: 1 },
      { does: 'partial run', seed: 2 },
      { does: 'edit', kinds: ['host'], seed: 3 },
    ];
    assert.deepEqual(await shrunk(history, async (steps) => has(steps, 'memory') && has(steps, 'host')), [
      { does: 'edit', kinds: ['memory'], seed: 1 },
      history[2],
    ]);
  });
});
