import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { patchLayers } from '../../config/machines/machinePatches';
import { planCluster } from '../../config/plan';
import { newSecrets, renderMachine } from '../../driver/stack/renderMachine';
import { checkStackText } from '../../driver/stack/stackDocument';
import { ensureTools } from '../../tools/index.js';
import { readFixture } from '../stored/fixture';
import { checkoutOf, RELEASES } from './releases';

const MODULES = [
  'config/plan',
  'config/machines/machinePatches',
  'driver/stack/renderMachine',
  'driver/stack/stackDocument',
];

describe('the example stack files of the last release', () => {
  it('render the same machine configurations as with that release', async () => {
    const [version, last] = Object.entries(RELEASES).at(-1)!;
    const checkout = await checkoutOf(last);
    process.env.PROX_OPS_TALOSCTL ??= (await ensureTools(['talosctl'])).talosctl;
    const secrets = await newSecrets();
    const now = { checkStackText, planCluster, patchLayers, renderMachine };
    const then = Object.assign({}, ...MODULES.map((path) => createRequire(__filename)(join(checkout, 'build', path))));
    const rendered = (release: typeof now, text: string, role: string) => {
      const config = release.checkStackText(text).config ?? assert.fail(text);
      const node = release.planCluster(config).nodes.findLast((one) => one.role === role);
      return node && release.renderMachine(config, node, secrets, release.patchLayers(config, node, 'installer'));
    };
    for (const { file, text } of readFixture(version).examples)
      for (const role of ['controlplane', 'worker'])
        assert.equal(await rendered(now, text, role), await rendered(then, text, role), `${file}: ${role}`);
  });
});
