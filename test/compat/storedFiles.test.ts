import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import semver from 'semver';
import { bootConfiguration } from '../../config/nodes/bootConfiguration';
import { parsePins } from '../../config/shapes/pins';
import { planCluster } from '../../config/plan';
import { checkStackText } from '../../driver/stack/stackDocument';
import { fromLease, toLease } from '../../operations/src/lease/leaseRecord';
import { checkoutOf, RELEASES } from './releases';

for (const [version, { commit, format }] of Object.entries(RELEASES))
  describe(`files of release ${version}`, function () {
    let checkout: string;
    before(async () => (checkout = await checkoutOf({ commit })));
    const earlier = (path: string) => createRequire(__filename)(join(checkout, path));

    it('include stack files that are valid, and describe the same machines', () => {
      const fixtures = readdirSync(join(checkout, 'test/fixtures/valid')).map((name) => `test/fixtures/valid/${name}`);
      const then = {
        ...earlier(`build/driver/${format === 1 ? '' : 'stack/'}stackDocument`),
        ...earlier('build/config/plan'),
        ...earlier(`build/config/${semver.lt(version, '0.5.0') ? '' : 'nodes/'}bootConfiguration`),
      };
      const now = { checkStackText, planCluster, bootConfiguration };
      const machines = (release: typeof now, file: string) => {
        const { config, problems } = release.checkStackText(readFileSync(join(checkout, file), 'utf8'));
        assert.ok(config, `${file}: ${JSON.stringify(problems)}`);
        return release.planCluster(config).nodes.map((node) => {
          const { name, uuid, templateVmId, nics } = node;
          return [name, uuid, templateVmId, nics.map(({ mac }) => mac), release.bootConfiguration(config, node)];
        });
      };
      for (const file of ['Pulumi.prod.yaml', 'Pulumi.lab.yaml', ...fixtures])
        assert.deepEqual({ [file]: machines(now, file) }, { [file]: machines(then, file) });
    });

    it('include a versions.yaml that is valid', () => {
      const { tools } = parsePins(readFileSync(join(checkout, 'versions.yaml'), 'utf8'), 'versions.yaml');
      assert.equal(tools.pulumi, ['0.1.0', '0.2.0'].includes(version) ? 'v3.200.0' : 'v3.277.0');
    });

    it('include the lease of a batch, which is read and written again without a loss', () => {
      const nodes = ['w1', 'w2'].map((node) => ({
        ...{ node, vm: `uuid-of-${node}`, step: 'drain', evacuated: true },
        ...{ places: { 'pvc-1': 2 }, before: { 'pods web': 1 } },
      }));
      const record = {
        ...{ holder: 'me@laptop:7', run: 'run-1', renewedAt: 2000, acquiredAt: 1000, seconds: 30, transitions: 1 },
        ...(format === 1 ? { open: nodes[0], mates: nodes.slice(1) } : { inProgress: nodes }),
        batch: ['w1', 'w2'],
      };
      const module = { '0.1.0': 'actions/turnRecord', '0.2.0': 'actions/leaseRecord' }[version] ?? 'lease/leaseRecord';
      const written = earlier(`operations/dist/${module}`).toLease(record, 'ns');
      assert.deepEqual(fromLease(written).inProgress, nodes);
      assert.deepEqual(toLease(fromLease(written), 'ns'), written);
    });
  });
