import assert from 'node:assert/strict';
import { edited } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';

describe('an update of prox-ops, after an earlier release has added an empty line to a file', () => {
  it('shows the difference, and restarts the node only when its owner names it', async () => {
    const site = await ProxmoxHistory.start({ system: 'ceph', data: 'local-lvm' });
    const { world } = site.site;
    const exits = async (code: number, ...args: string[]): Promise<string> => {
      const { exitCode, output } = await site.run(args);
      assert.equal(exitCode, code, output);
      return output;
    };
    const files = [{ op: 'create', path: '/var/a', permissions: 420, content: 'a\n  \nb\n' }];
    site.text = edited(site.text, [{ key: 'nodes.w2.patches', value: [{ machine: { files } }] }]);
    const { render } = world;
    world.render = (...args) => render(...args).replace(String.raw`a\n  \n`, String.raw`a\n\n  \n`);
    await exits(0, 'roll');
    world.render = render;

    const blockers = (await site.plan())?.blockers.map(({ code, node }) => `${code} ${node}`);
    assert.deepEqual(blockers, ['text-altered w2']);
    assert.match(await exits(2, 'roll'), /w2 needs a restart/);
    await exits(0, 'roll', '--nodes', 'w2');
    assert.deepEqual((await site.plan())?.nodes, []);
  });
});
