import assert from 'node:assert/strict';
import { edited } from '../../../simulation/histories/edits';
import { SimulatedHistory } from '../../../simulation/histories/simulatedSite';
import { rollWith } from '../../../simulation/flags';

describe('an unattended run after a merge', () => {
  let history: SimulatedHistory;

  beforeEach(() => void (history = new SimulatedHistory(true)));

  async function assertReachesEachNodeOnce(): Promise<void> {
    assert.equal(await history.read('roll', (options) => rollWith(options, { unattended: true })), 0);
    const changed = history.site.events.flatMap((event) => (event.type === 'node.finished' ? event.node : []));
    assert.deepEqual(changed.sort(), Object.keys(await history.nodes()).sort());
    assert.deepEqual([(await history.status()).differences, history.violations()], [[], []]);
  }

  it('installs a new extension', async () => {
    const value = ['siderolabs/drbd', 'siderolabs/iscsi-tools'];
    history.text = edited(history.text, [{ key: 'talos.extensions.standard', value }]);
    await assertReachesEachNodeOnce();
  });

  it('installs only the later of two releases', async () => {
    for (const talos of ['v1.12.7', 'v1.12.8'])
      assert.equal((await history.run(['release', talos, '--kubernetes', 'v1.34.1'])).exitCode, 0);
    await assertReachesEachNodeOnce();
    assert.deepEqual(new Set(Object.values(await history.nodes()).map(({ talos }) => talos)), new Set(['v1.12.8']));
  });
});
