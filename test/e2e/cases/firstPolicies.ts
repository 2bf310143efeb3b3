import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EngineLab } from '../../support/engine-lab';
import { REPOSITORY } from '../../support/stack-files';

/** Needs a cluster that is not built yet. */
export function testFirstPolicies(engine: EngineLab): void {
  describe('the policies', () => {
    function configure(policies: object): void {
      const own = JSON.parse(readFileSync(join(REPOSITORY, 'policies/config.json'), 'utf8')) as object;
      writeFileSync(join(engine.project, 'Pulumi.lab.policies.json'), JSON.stringify({ ...own, ...policies }));
    }

    it('accept the cluster before it is built, and list what cannot be checked yet', async () => {
      const check = await engine.proxOps('check', '--json');
      assert.equal(check.code, 0, check.output);
      const report = JSON.parse(check.stdout) as { findings: unknown[]; postponed: unknown[]; resources: number };
      assert.deepEqual(report.findings, []);
      assert.ok(report.postponed.length > 0, 'a first preview does not know the schematic yet');
      assert.ok(report.resources > 50);
    });

    it('block up before anything is created', async () => {
      configure({ 'vm-tags': { required: ['backup-daily'] } });
      const up = await engine.proxOps('up');
      assert.notEqual(up.code, 0);
      assert.match(up.output, /backup-daily/);
      assert.deepEqual(engine.lab.status().vms, []);
    });

    it('of a pack that --policy-pack names block up, too', async () => {
      configure({});
      const pack = join(REPOSITORY, 'test/fixtures/policies/refuse-everything');
      const up = await engine.proxOps('up', '--policy-pack', pack);
      assert.notEqual(up.code, 0);
      assert.match(up.output, /refused by the fixture/);
      assert.deepEqual(engine.lab.status().vms, []);
    });
  });
}
