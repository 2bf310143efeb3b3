import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { PolicyCheck } from '../../../driver/run/results';
import { setKey, withEdits } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { REPOSITORY } from '../../support/stack-files';

const REFUSING_PACK = join(REPOSITORY, 'test/fixtures/policies/refuse-everything');

/** Needs a cluster that is not built yet, and builds nothing. */
export function testFirstPolicies(engine: EngineLab): void {
  describe('the policies', () => {
    function configure(policies: object): void {
      const own = JSON.parse(readFileSync(join(REPOSITORY, 'policies/config.json'), 'utf8')) as object;
      writeFileSync(join(engine.project, 'Pulumi.lab.policies.json'), JSON.stringify({ ...own, ...policies }));
    }

    function withPack(act: () => Promise<void>): Promise<void> {
      return withEdits(engine, () => {
        setKey(engine, 'policyPacks', [relative(engine.project, REFUSING_PACK)]);
        return act();
      });
    }

    afterEach(() => configure({}));

    it('block up before anything is created, also those of a pack that --policy-pack names', async () => {
      configure({ 'vm-tags': { required: ['backup-daily'] } });
      const output = await engine.exits(2, 'up', '--policy-pack', REFUSING_PACK);
      assert.match(output, /blocked by [^]*backup-daily/);
      assert.match(output, /blocked by [^]*refused by the fixture/);
      assert.deepEqual(engine.lab.status().vms, []);
    });

    it('of a pack that the stack file names block up without a flag', () =>
      withPack(async () => {
        assert.match(await engine.exits(2, 'up'), /refused by the fixture/);
        configure({ 'no-vm': 'advisory' });
        assert.match(await engine.exits(1, 'up'), /policies\.json: 1 problem:\s+line 1, no-vm: [^]*'no-vms'\?/);
        assert.deepEqual(engine.lab.status().vms, []);
      }));

    it('accept the cluster at the levels of the policy file, and list what cannot be checked yet', () =>
      withPack(async () => {
        configure({ 'no-vms': 'advisory' });
        const text = join(engine.project, 'check.txt');
        const report = JSON.parse(await engine.exits(0, 'check', '--json', '--out', text)) as PolicyCheck;
        assert.deepEqual([...new Set(report.findings.map(({ policy }) => policy))], ['no-vms']);
        assert.match(readFileSync(text, 'utf8'), /note {2}no-vms/);
        assert.ok(report.postponed.length > 0, 'a first preview does not know the schematic yet');
        assert.ok(report.resources > 50);
        assert.deepEqual(engine.lab.status().vms, []);
      }));

    // The commands above have created the stack.
    it('say nothing about unknown values in a plain preview', async () => {
      const pack = join(REPOSITORY, 'policies');
      const flags = ['--policy-pack', join(pack, 'run'), '--policy-pack-config', join(pack, 'config.json')];
      const { code, output } = await engine.pulumi(['preview', ...flags]);
      assert.equal(code, 0, output);
      assert.match(output, /prox-ops@v/);
      assert.doesNotMatch(output, /can't run policy/);
    });
  });
}
