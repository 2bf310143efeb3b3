import assert from 'node:assert/strict';
import { setKey } from '../../support/engine-cluster';
import type { LabHistory } from '../../support/labHistory';
import { QUICK_ROLL } from '../../support/rollout-cluster';

const NODE = 'lab-work-2';

/** I15. Needs a cluster that matches its stack file, and leaves that file as it was. The next run must repair the state. */
export function testWrongDiff(siteOf: () => LabHistory): void {
  describe('a provider that wants to replace a VM, which no preview shows', () => {
    before(function () {
      // Only the emulated plugin has this fault.
      if (process.env['PROX_OPS_TEST_PLUGINS'] === 'installed') this.skip();
    });

    for (const [what, key, value] of [
      ['a new tag', 'tags', ['rack-2']],
      ['a restart', 'hardware', { cores: 3 }],
    ] as const)
      it(`is stopped in a run for ${what}`, async () => {
        const site = siteOf();
        const { cluster, text } = site;
        const { generation } = cluster.vm(NODE);
        setKey(cluster.engine, `nodes.${NODE}.${key}`, value);
        cluster.engine.environment['PROX_OPS_PLUGIN_WRONG_DIFF'] = NODE;
        const { code, output } = await cluster.proxOps(...QUICK_ROLL);
        delete cluster.engine.environment['PROX_OPS_PLUGIN_WRONG_DIFF'];
        site.text = text;
        assert.notEqual(code, 0, output);
        assert.match(output.replaceAll(/\s+/g, ' '), /lab-work-2 .*because this run has not planned to/);
        assert.equal(cluster.vm(NODE).generation, generation);
      });
  });
}
