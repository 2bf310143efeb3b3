import assert from 'node:assert/strict';
import { setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { nodesWith, updateCount } from '../../support/applied';

const WORKERS = ['k8s-work-1', 'k8s-work-2'];

/** Needs a cluster whose state prox-ops has written last. Leaves no change pending, and ends with a direct update. */
export function testLastUpdate(engine: EngineLab): void {
  describe('the last update of a run', () => {
    const sysctl = (name: string, value: string) => [{ machine: { sysctls: { [name]: value } } }];
    const setOnAll = (value: string) => setKey(engine, 'talos.patches', { cluster: sysctl('vm.max_map_count', value) });

    async function updatesOf(...args: string[]): Promise<number> {
      const before = await updateCount(engine);
      await engine.exits(0, ...args);
      return (await updateCount(engine)) - before;
    }

    /** The engine orders resources and dependencies differently each time, and a provider its lists of defaults. */
    async function state() {
      const { deployment } = JSON.parse(await engine.pulumiSucceeds('stack', 'export', '--show-secrets')) as {
        deployment: { resources: { urn: string }[] };
      };
      const isUrns = (value: unknown) => Array.isArray(value) && value.every((one) => String(one).startsWith('urn:'));
      // Only a direct update has this hook: the commands make its check themselves.
      const isOfDirectUpdate = (value: unknown) =>
        /^{"BeforeCreate":\["[\w-]+-has-its-etcd"]}$/.test(JSON.stringify(value));
      const sorted = (key: string, value: string[]) =>
        key === '__defaults' || (key === 'resourceHooks' && isOfDirectUpdate(value))
          ? undefined
          : isUrns(value)
            ? [...value].sort()
            : value;
      const byUrn = Object.fromEntries(deployment.resources.map((one) => [one.urn, one]));
      return JSON.parse(JSON.stringify(byUrn, sorted)) as unknown;
    }

    it('is skipped by an up right after a rollout', async () => assert.equal(await updatesOf('up'), 0));

    it('is the only one if a sysctl comes with another change', async () => {
      setOnAll('262149');
      setKey(engine, 'rollout.drainTimeout', 123);
      assert.deepEqual([await updatesOf('up'), nodesWith(engine, '262149').length], [1, 3]);
    });

    it('is skipped by up for a sysctl, and by the next up', async () => {
      setOnAll('262147');
      assert.deepEqual([await updatesOf('up'), await updatesOf('up')], [0, 0]);
    });

    it('is skipped by roll for a sysctl of two nodes', async () => {
      for (const node of WORKERS) setKey(engine, `nodes.${node}.patches`, sysctl('fs.file-max', '262148'));
      assert.equal(await updatesOf('roll', '--yes'), 0);
    });

    // The control plane has the record of up, and the workers have those of roll.
    it('would have left the state as it is', async () => {
      const without = await state();
      for (const value of [/262147/, /262148/]) assert.match(JSON.stringify(without), value);
      await engine.pulumiSucceeds('up', '--yes', '--skip-preview', '--expect-no-changes');
      assert.deepEqual(await state(), without);
    });
  });
}
