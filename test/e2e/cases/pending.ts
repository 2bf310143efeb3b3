import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { setKey, withEdits } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { REPOSITORY } from '../../support/stack-files';
import { privateValues } from '../../support/state-secrets';
import { atTerminal } from '../../support/terminal';

const NODE = 'k8s-work-1';
const [VALUE, SECRET] = ['262147', 'cellar'];

/** Needs a cluster without a pending change, and leaves none. */
export function testPending(engine: EngineLab): void {
  describe('the commands that show what is pending', () => {
    async function withPatches(act: () => Promise<void>): Promise<void> {
      await withEdits(engine, async () => {
        setKey(engine, 'talos.patches', { cluster: [{ machine: { sysctls: { 'vm.max_map_count': VALUE } } }] });
        const path = 'prox-ops:talos.patches.cluster[0].machine.nodeLabels.site';
        await engine.pulumiSucceeds('config', 'set', '--secret', '--path', path, SECRET);
        await act();
      });
    }

    it('end with 0 if nothing is, and with 1 if a node does not answer', async () => {
      await engine.exits(0, 'plan', '--exit-code');
      engine.lab.faults.set('talos-unreachable', NODE);
      try {
        for (const command of ['status', 'plan'])
          assert.match(await engine.exits(1, command, '--exit-code'), /not known whether .* k8s-work-1 /);
      } finally {
        engine.lab.faults.clear();
      }
    });

    it('end with 7 after an edit if they are asked to, and show a terminal each value once, before the preview', () =>
      withPatches(async () => {
        await engine.exits(0, 'status');
        await engine.exits(7, 'status', '--exit-code');
        const place = { cwd: engine.project, env: { ...engine.lab.processEnvironment(), ...engine.environment } };
        const file = join(engine.project, 'plan.json');
        const plan = `${process.execPath} ${join(REPOSITORY, 'driver/bin/prox-ops.js')} plan --exit-code --out ${file}`;
        const { code, output } = await atTerminal(plan, place);
        assert.deepEqual([code, output.split(VALUE).length - 1, output.includes(SECRET)], [7, 1, false], output);
        assert.match(output, new RegExp(`${VALUE}[^]*┌[^]*nothing blocks the rollout\\.\\s*$`));
        assert.ok(readFileSync(file, 'utf8').includes(VALUE));
        rmSync(file);
      }));

    it('print a whole machine configuration without the secrets of the state and of patches', () =>
      withPatches(async () => {
        const secrets = privateValues(await engine.pulumiSucceeds('stack', 'export', '--show-secrets'));
        for (const flags of [[], ['--json']]) {
          const { code, output } = await engine.proxOps('config', 'render', 'k8s-ctrl-1', ...flags);
          assert.deepEqual([code, output.includes(VALUE)], [0, true], output);
          assert.equal([...secrets, SECRET].filter((secret) => output.includes(secret)).length, 0);
        }
      }));

    it('find the talosctl that prox-ops has installed, which is not on PATH', async () => {
      const folders = (engine.lab.processEnvironment()['PATH'] ?? '').split(delimiter);
      const PATH = folders.filter((folder) => !existsSync(join(folder, 'talosctl'))).join(delimiter);
      const { code, output } = await engine.proxOpsWith({ PATH, PROX_OPS_TALOSCTL: '' }, 'status', '--exit-code');
      assert.equal(code, 0, output);
    });
  });
}
