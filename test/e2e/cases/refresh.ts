import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { StackView } from '../../simulation/histories/edits';
import { setKey } from '../../support/engine-cluster';
import type { LabHistory } from '../../support/labHistory';
import { QUICK_ROLL } from '../../support/rollout-cluster';

const [FIRST, SECOND] = ['lab-work-1', 'lab-work-2'];
const MIB = 2 ** 20;

/**
 * Each test continues with the cluster of the previous one. Needs lab-work-2 on Ceph, and Talos v1.12.4 in the only slot.
 * Leaves manual changes, and removes the lab's API token.
 */
export function testRefresh(siteOf: () => LabHistory): void {
  describe('manual changes that pulumi refresh has read', () => {
    let site: LabHistory;

    const vmOf = (node: string) => site.cluster.engine.lab.status().vms.find(({ name }) => name === node)!;
    const set = (key: string, value?: unknown) => setKey(site.cluster.engine, key, value);
    const byHand = (node: string, ...settings: string[]) => settings.map((setting) => `${node} ${setting} by hand`);
    const differences = async (): Promise<string[]> =>
      (await site.status()).differences
        .map(({ node, text, ways }) => `${node} ${text.split(' ')[0]}${ways ? ' by hand' : ''}`)
        .sort();
    const OF_SECOND = byHand(SECOND, 'host', 'memory', 'watchdog');

    before(async () => {
      site = siteOf();
      // A run that has to delete the image of this unused release ends with an update of the whole stack.
      set('releases.b', { talos: 'v1.12.2', kubernetes: 'v1.34.1' });
      await site.cluster.succeeds(...QUICK_ROLL);
    });

    it('are still named, and nothing is planned', async () => {
      const { vmid, host: home } = vmOf(SECOND);
      for (const node of [FIRST, SECOND]) await site.byHand(node, { what: 'memory', memory: 6144 });
      site.cluster.engine.lab.parts.proxmox.byHand.edit(vmid, { watchdog: 'model=i6300esb,action=reset' });
      await site.byHand(SECOND, { what: 'migrate', host: new StackView(site.text).hosts.find((one) => one !== home)! });
      await site.refresh();
      assert.deepEqual(await differences(), [...byHand(FIRST, 'memory'), ...OF_SECOND]);
      assert.deepEqual((await site.plan())?.nodes, []);
    });

    it('restart the node whose pending memory is kept, but not the other one, whose edit is saved meanwhile', async () => {
      const [{ generation }, other] = [site.cluster.vm(FIRST), (await site.nodes())[SECOND]];
      set('releases.b.talos', 'v1.12.3');
      set(`nodes.${FIRST}.hardware`, { memory: 6144 });
      const act = () => set(`nodes.${SECOND}.hardware`, { memory: 5120 });
      const { exitCode, output } = await site.run(['roll'], undefined, { phases: 2, act });
      assert.equal(exitCode, 0, output);
      assert.match(site.text, /memory: 5120/);
      set(`nodes.${SECOND}.hardware`);
      assert.deepEqual([site.cluster.vm(FIRST).generation, site.cluster.vm(FIRST).memory], [generation, 6144 * MIB]);
      assert.deepEqual((await site.nodes())[SECOND], other);
      assert.deepEqual(await differences(), OF_SECOND);
    });

    it('stay in an upgrade in place, as does a later one, except the one that the owner undoes', async () => {
      const before = [FIRST, SECOND].map((node) => site.cluster.vm(node).generation);
      await site.byHand(FIRST, { what: 'memory', memory: 4608 });
      await site.cluster.succeeds('release', 'v1.12.5');
      await site.cluster.succeeds('roll', '--yes', '--set', `rollout.acceptMissing=${SECOND}:memory`);
      const [first, second] = [site.cluster.vm(FIRST), site.cluster.vm(SECOND)];
      assert.deepEqual([first.generation, second.generation], before);
      const { talos, memory } = (await site.nodes())[FIRST]!;
      assert.deepEqual([talos, memory, second.memory], ['v1.12.5', 4608, 4096 * MIB]);
      await site.byHand(FIRST, { what: 'memory', memory: 6144 });
      assert.deepEqual(await differences(), byHand(SECOND, 'host', 'watchdog'));
    });

    it('do not block the replacement of a VM that has got its name back, also with a new API token', async () => {
      const { lab, project } = site.cluster.engine;
      const proxmox = lab.parts.proxmox.byHand;
      const [{ vmid }, { generation }] = [vmOf(FIRST), site.cluster.vm(FIRST)];
      proxmox.edit(vmid, { name: 'mine' });
      await site.refresh();
      proxmox.edit(vmid, { name: FIRST });
      const [, file = ''] = /put it into\s+(\S+)/.exec(await site.cluster.succeeds('secrets')) ?? [];
      writeFileSync(resolve(project, file), proxmox.makeToken('root@pam!second'));
      proxmox.removeToken('prox-ops@pve!lab');
      await site.cluster.succeeds(...QUICK_ROLL, '--replace', FIRST);
      assert.notEqual(site.cluster.vm(FIRST).generation, generation);
      assert.deepEqual(await differences(), byHand(SECOND, 'host', 'watchdog'));
    });
  });
}
