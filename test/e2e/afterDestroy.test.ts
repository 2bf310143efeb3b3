import assert from 'node:assert/strict';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { RecordFile } from '../../driver/features/rebuild/record';
import { clusterVms, coreApi, killAfter } from '../support/engine-cluster';
import { SMALL, useCluster } from '../support/lab-suite';
import { REPOSITORY } from '../support/stack-files';
import { resourcesOf } from '../support/state-secrets';

/** Each test continues the one before. */
describe('what cannot be undone', () => {
  function writeProgram(before = '', options = '{}'): void {
    const lines = [
      `const pulumi = require('@pulumi/pulumi');`,
      `const { Cluster } = require(${JSON.stringify(join(REPOSITORY, 'build/components'))});`,
      before,
      `const { kubeconfig, talosconfig } = new Cluster(undefined, {}, ${options});`,
      'module.exports = { kubeconfig, talosconfig };',
    ];
    writeFileSync(join(engine.project, 'program.js'), lines.join('\n'));
  }

  const engine = useCluster({ ...SMALL, base: 133 }, () => {
    const file = join(engine.project, 'Pulumi.yaml');
    const project = parseDocument(readFileSync(file, 'utf8'));
    project.set('main', 'program.js');
    writeFileSync(file, project.toString());
    writeProgram();
  });
  const kept = { namespace: 'default', name: 'volume-index' };
  const protectedEntries = async (): Promise<number> =>
    resourcesOf(await engine.pulumiSucceeds('stack', 'export')).filter(({ protect }) => protect).length;

  it('refuses protect on the cluster, also from a transform, and up clears it from the state', async () => {
    writeProgram(
      'pulumi.runtime.registerStackTransformation(({ props, opts }) => ({ props, opts: { ...opts, protect: true } }));',
    );
    assert.match(await engine.exits(2, 'plan'), /transform of your program sets protect/);
    await engine.pulumiSucceeds('up', '--yes', '--skip-preview');
    assert.ok((await protectedEntries()) > 1);
    writeProgram('', '{ protect: true }');
    assert.match((await engine.proxOps('plan')).output, /Remove protect from its options/);
    writeProgram();
    await engine.exits(0, 'up');
    assert.equal(await protectedEntries(), 1, 'the Talos secrets');
  });

  it('keeps the first snapshot when a killed destroy is repeated', async () => {
    await (await coreApi(engine)).createNamespacedConfigMap({ ...kept, body: { metadata: kept } });
    engine.lab.monitor.disarm();
    await killAfter(engine, 'vm.deleted', 'destroy', '--yes');
    const first = new RecordFile(engine.project, 'lab').pendingSnapshot();
    assert.ok(first && existsSync(first.file));
    assert.match(await engine.exits(0, 'destroy', '--yes'), /from its snapshot: npx prox-ops rebuild/);
    assert.match(await engine.exits(0, 'destroy', '--yes'), /Nothing to destroy/);
    assert.deepEqual(new RecordFile(engine.project, 'lab').pendingSnapshot(), first);
    assert.match(await engine.exits(2, 'up', '--yes'), /would start empty[^]*up --empty/);
  });

  it('gives the data disks to no empty cluster on a machine without that snapshot', async () => {
    const { path } = new RecordFile(engine.project, 'lab');
    renameSync(path, `${path}.away`);
    for (const command of ['rebuild', 'up'])
      assert.match(await engine.exits(2, command, '--yes'), new RegExp(`earlier cluster[^]*${command} --empty`));
    const direct = await engine.pulumi(['up', '--yes', '--skip-preview']);
    assert.match(direct.output, /k8s-work-\d did not get its existing data disk/);
    assert.doesNotMatch(await engine.pulumiSucceeds('stack', 'export'), /machine\/bootstrap:Bootstrap/);
    assert.deepEqual(
      clusterVms(engine).filter(({ name }) => name.startsWith('k8s-work')),
      [],
    );
    renameSync(`${path}.away`, path);
  });

  it('rebuilds from the snapshot of destroy', async () => {
    assert.match(await engine.exits(0, 'rebuild', '--yes'), /snapshot: restored/);
    assert.equal((await (await coreApi(engine)).readNamespacedConfigMap(kept)).metadata?.name, kept.name);
  });
});
