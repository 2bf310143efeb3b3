import assert from 'node:assert/strict';
import { existsSync, renameSync } from 'node:fs';
import { RecordFile } from '../../../driver/features/rebuild/record';
import { clusterVms, coreApi, killAtEvent } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertNoChange } from '../../support/lab-suite';
import { FIRST, operations, SECOND, setFiles, WORKER } from '../../support/owners-program';

const KEPT = { namespace: 'default', name: 'volume-index' };
const FILES_OF_NODES = Object.entries({ [FIRST]: 8001, [WORKER]: 8004, [SECOND]: 8005 }).flatMap(([name, id]) => [
  `${name}-${id}`,
  `${name}-child`,
]);

/** Needs the owner's program with the file notes-2, two workers and a disarmed monitor. Leaves no cluster. */
export function testAfterDestroy(engine: EngineLab): void {
  describe('that is destroyed', () => {
    const record = () => new RecordFile(engine.project, 'lab');

    it('deletes what needs the cluster, and keeps the first snapshot when a killed destroy is repeated', async () => {
      await (await coreApi(engine)).createNamespacedConfigMap({ ...KEPT, body: { metadata: KEPT } });
      const destroy = engine.begin('destroy', '--yes');
      const killed = engine.finished(destroy);
      await killAtEvent(engine, destroy, (event) => event.type === 'vm.deleted' && /^k8s-\w+-\d+$/.test(event.name));
      const { output } = await killed;
      assert.match(output, /ALSO DELETED: your own [^]*k8s-work-1-record/);
      assert.match(output, /Kept: your own resources: .*nas \(VM\)/);
      const first = record().pendingSnapshot();
      assert.ok(first && existsSync(first.file));

      assert.match(await engine.exits(0, 'destroy', '--yes'), /from its snapshot: npx prox-ops rebuild/);
      assert.deepEqual(
        // A deletion that the killed run has not recorded is repeated.
        [...new Set(operations(engine))],
        FILES_OF_NODES.map((name) => `delete ${name}`),
      );
      assert.match(await engine.exits(0, 'destroy', '--yes'), /Nothing to destroy/);
      assert.deepEqual(record().pendingSnapshot(), first);
      assert.match(await engine.exits(2, 'up', '--yes'), /would start empty[^]*prox-ops rebuild[^]*up --empty/);
    });

    it('gives the data disks to no empty cluster on a machine without that snapshot', async () => {
      const { path } = record();
      renameSync(path, `${path}.away`);
      try {
        for (const command of ['rebuild', 'up'])
          assert.match(await engine.exits(2, command, '--yes'), new RegExp(`earlier cluster[^]*${command} --empty`));
        const direct = await engine.pulumi(['up', '--yes', '--skip-preview']);
        assert.match(direct.output, /k8s-work-\d did not get its existing data disk/);
      } finally {
        renameSync(`${path}.away`, path);
      }
      assert.doesNotMatch(await engine.pulumiSucceeds('stack', 'export'), /machine\/bootstrap:Bootstrap/);
      assert.deepEqual(
        clusterVms(engine).filter(({ name }) => name.startsWith('k8s-work')),
        [],
      );
    });

    it('rebuilds the cluster from the snapshot of destroy, with what needs it', async () => {
      setFiles(engine, {});
      const output = await engine.exits(0, 'rebuild', '--yes');
      assert.match(output, /notes .* will be deleted/);
      assert.match(output, /snapshot: restored/);
      assert.equal((await (await coreApi(engine)).readNamespacedConfigMap(KEPT)).metadata?.name, KEPT.name);
      assert.deepEqual(operations(engine), [...FILES_OF_NODES.map((name) => `create ${name}`), 'delete notes-2']);
      await assertNoChange(engine);
    });

    it("deletes the cluster's Talos secrets, and not the owner's", async () => {
      const command = ['destroy', '--yes', '--lose-secrets', 'prox-ops'];
      const { code, output } = await engine.proxOpsWith({ TALOS_DESTROY_SECRETS: '1' }, ...command);
      assert.equal(code, 0, output);
      const state = await engine.pulumiSucceeds('stack', 'export');
      assert.match(state, /::other-secrets"/);
      assert.doesNotMatch(state, /::prox-ops-secrets"/);
    });
  });
}
