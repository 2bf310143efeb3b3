import assert from 'node:assert/strict';
import { LabHistory } from '../support/labHistory';

const [FIRST, SECOND] = ['lab-work-1', 'lab-work-2'];
const MIB = 2 ** 20;

/** Each test continues with the cluster of the previous one. */
describe('changes by hand that pulumi refresh has read', function () {
  this.timeout(30 * 60_000);
  let site: LabHistory;

  before(async () => {
    site = await LabHistory.start('current', 243);
  });
  afterEach(() => assert.deepEqual(site.violations(), []));
  after(() => site?.cluster.engine.close());

  const vmIdOf = (node: string): number => site.cluster.engine.lab.status().vms.find(({ name }) => name === node)!.vmid;
  const differences = async (): Promise<string[]> =>
    (await site.status()).differences
      .map(({ node, text, ways }) => `${node} ${text.split(' ')[0]}${ways ? ' by hand' : ''}`)
      .sort();
  const OF_SECOND = ['host', 'memory', 'watchdog'].map((setting) => `${SECOND} ${setting} by hand`);

  it('still names them, and plans nothing', async () => {
    for (const node of [FIRST, SECOND]) await site.byHand(node, { what: 'memory', memory: 6144 });
    site.cluster.engine.lab.parts.proxmox.byHand.edit(vmIdOf(SECOND), { watchdog: 'model=i6300esb,action=reset' });
    await site.byHand(SECOND, { what: 'migrate', host: (await site.nodes())[FIRST]!.host });
    await site.refresh();
    assert.deepEqual(await differences(), [`${FIRST} memory by hand`, ...OF_SECOND]);
    assert.deepEqual((await site.plan())?.nodes, []);
  });

  it('restarts the node whose pending memory is kept, and leaves the other one alone', async () => {
    const [{ generation }, other] = [site.cluster.vm(FIRST), (await site.nodes())[SECOND]];
    site.cluster.set(['nodes', FIRST, 'hardware'], { memory: 6144 });
    await site.cluster.succeeds('roll', '--yes');
    assert.deepEqual([site.cluster.vm(FIRST).generation, site.cluster.vm(FIRST).memory], [generation, 6144 * MIB]);
    assert.deepEqual((await site.nodes())[SECOND], other);
    assert.deepEqual(await differences(), OF_SECOND);
  });

  it('undoes one of them in an upgrade, and leaves the others', async () => {
    const { generation } = site.cluster.vm(SECOND);
    await site.cluster.succeeds('release', 'v1.12.5');
    await site.cluster.succeeds('roll', '--yes', '--set', `rollout.acceptMissing=${SECOND}:memory`);
    assert.deepEqual([site.cluster.vm(SECOND).generation, site.cluster.vm(SECOND).memory], [generation, 4096 * MIB]);
    assert.deepEqual(await differences(), [`${SECOND} host by hand`, `${SECOND} watchdog by hand`]);
  });

  it('replaces a VM that has got its name back after the refresh', async () => {
    const { byHand } = site.cluster.engine.lab.parts.proxmox;
    const [vmId, { generation }] = [vmIdOf(FIRST), site.cluster.vm(FIRST)];
    byHand.edit(vmId, { name: 'mine' });
    await site.refresh();
    byHand.edit(vmId, { name: FIRST });
    await site.cluster.succeeds('roll', '--yes', '--replace', FIRST);
    assert.notEqual(site.cluster.vm(FIRST).generation, generation);
    assert.deepEqual(await differences(), [`${SECOND} host by hand`, `${SECOND} watchdog by hand`]);
  });
});
