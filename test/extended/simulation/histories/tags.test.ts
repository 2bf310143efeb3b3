import assert from 'node:assert/strict';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';

describe('tags that were changed in Proxmox', () => {
  let site: ProxmoxHistory;

  beforeEach(async () => void (site = await ProxmoxHistory.start({ system: 'local-lvm', data: 'local-lvm' })));
  afterEach(() => assert.deepEqual(site.violations(), []));

  const vmNamed = (name: RegExp) => site.proxmox.site.vms.all().find(({ config }) => name.test(config['name'] ?? ''))!;

  async function retag(name: RegExp, edit: (tags: string) => string) {
    const { vmid, config } = vmNamed(name);
    const before = config['tags'] ?? '';
    await site.inProxmox(() => site.proxmox.byHand.edit(vmid, { tags: edit(before) }));
    return before;
  }

  /** Pastes the last line of each first advice. @returns what `status` has printed at first. */
  async function repair() {
    const { printed } = await site.readStatus();
    for (let round = 0; round < 3; round++) {
      const [first] = (await site.status()).differences;
      if (!first) return printed;
      const [, host, words = ''] = /run on (\w+): (qm set .*)$/.exec(first.ways?.undo.text ?? '') ?? [];
      assert.ok(host, first.ways?.undo.text);
      assert.equal((await site.shell(words.replaceAll("'", '').split(' '), host)).exitCode, 0);
    }
    return assert.fail('the advice does not end');
  }

  it('are restored with qm set, and keep the ownership tag', async () => {
    const before = await retag(/^w2$/, (tags) => `${tags.replace(/;standard|;worker/g, '')};mine`);
    assert.match(await repair(), /of w2 has lost its tag standard\./);
    assert.equal(vmNamed(/^w2$/).config['tags'], before);
  });

  it('block the replacement of a VM whose ownership tag has an earlier id, until it is corrected', async () => {
    await retag(/^w2$/, (tags) => tags.replace(/(owner-\w+)-\d+/, '$1-812'));
    const { exitCode, output } = await site.run(['roll', '--replace', 'w2']);
    assert.deepEqual([exitCode, /qm set \d+ --tags/.test(output)], [2, true], output);
    await repair();
    assert.equal((await site.run(['roll', '--replace', 'w2'])).exitCode, 0);
  });

  it('let a dead node without an ownership tag be replaced, with a warning that nothing proves whose VM it is', async () => {
    const before = await retag(/^w2$/, (tags) => tags.replace(/owner-[\w-]+;/, ''));
    await site.byHand('w2', { what: 'stop' });
    const { exitCode, output } = await site.run(['roll', '--replace', 'w2']);
    assert.deepEqual([exitCode, vmNamed(/^w2$/).config['tags']], [0, before], output);
    const warnings = site.site.events.flatMap((event) => (event.type === 'preflight' ? event.warnings : []));
    assert.match(JSON.stringify(warnings), /Nothing proves that VM 112 belongs to this cluster/);
  });

  it('are reported for a template that has lost its ownership tag, long before it is deleted', async () => {
    const before = await retag(/^talos-/, (tags) => tags.replace(/owner-[\w-]+;/, ''));
    assert.match(await repair(), /template \d+ .* has lost its ownership tag/);
    assert.equal(vmNamed(/^talos-/).config['tags'], before);
  });
});
