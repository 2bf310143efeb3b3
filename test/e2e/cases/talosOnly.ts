import assert from 'node:assert/strict';
import { nodesWith, updateCount } from '../../support/applied';
import { generations, killAt, release, setKey, talosVersions, withEdits } from '../../support/engine-cluster';
import { GPU_WORKER as SECOND, WORKER as FIRST } from '../../support/config-changes';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { assertNoChange } from '../../support/lab-suite';
import { eventsOf } from '../../support/run-events';

const CONTROL_PLANE = 'k8s-ctrl-1';
const NEW = 'v1.11.5';

function killAfter(engine: EngineLab, node: string, ...command: string[]) {
  return killAt(engine, { type: 'node.finished', node }, ...command, '--yes');
}

/** The nodes that differ from the stack file. None may count as changed by hand. */
async function differing(engine: EngineLab): Promise<string[]> {
  const status = await engine.exits(0, 'status', '--json');
  const { differences } = JSON.parse(status) as { differences: { node: string; ways?: object }[] };
  assert.ok(!differences.some(({ ways }) => ways), status);
  return [...new Set(differences.map(({ node }) => node))].sort();
}

/** Needs a cluster without a pending change, and leaves none. Reboots a worker. */
export function testKilledSettings(engine: EngineLab): void {
  describe('a direct update after a run was killed before its own', () => {
    let vms: object;
    before(() => void (vms = generations(engine)));
    afterEach(() => assert.deepEqual(generations(engine), vms));

    it('takes a sysctl back that only one node has got', async () => {
      await withEdits(engine, async () => {
        setKey(engine, 'talos.patches.cluster', [{ machine: { sysctls: { 'vm.max_map_count': '262147' } } }]);
        await killAfter(engine, FIRST, 'up');
        assert.deepEqual([nodesWith(engine, '262147'), await differing(engine)], [[FIRST], [CONTROL_PLANE, SECOND]]);
      });
      assert.deepEqual(await differing(engine), [FIRST]);
      await engine.pulumiSucceeds('up', '--yes', '--skip-preview');
      assert.deepEqual(nodesWith(engine, '262147'), []);
    });

    it('keeps the VM of a rebooted node', async () => {
      setKey(engine, `nodes.${FIRST}.patches`, [{ machine: { env: { TZ: 'Europe/Oslo' } } }]);
      await killAfter(engine, FIRST, 'roll');
      await engine.pulumiSucceeds('up', '--yes', '--skip-preview');
      assert.deepEqual([nodesWith(engine, 'Europe/Oslo'), await differing(engine)], [[FIRST], []]);
      await assertInvariants(engine);
    });
  });
}

/** Needs Talos 1.11.3 and no pending change, and leaves none. Reboots the only control plane, which the monitor reports. */
export function testKilledUpgrade(engine: EngineLab): void {
  describe('an upgrade of Talos in place', () => {
    it('continues after a kill, and ends with one update', async () => {
      const vms = generations(engine);
      await release(engine, NEW);
      await killAfter(engine, CONTROL_PLANE, 'roll', '--strategy', 'in-place');
      assert.deepEqual(await differing(engine), [FIRST, SECOND]);
      const before = await updateCount(engine);
      const stdout = await engine.exits(0, 'roll', '--yes', '--json', '--strategy', 'in-place');
      const begun = eventsOf({ stdout }).flatMap((event) => (event.type === 'node.started' ? event.node : []));
      assert.deepEqual([begun, (await updateCount(engine)) - before], [[FIRST, SECOND], 1]);
      assert.deepEqual([Object.values(talosVersions(engine)), generations(engine)], [[NEW, NEW, NEW], vms]);
      await assertNoChange(engine);
      const { invariants } = await engine.lab.monitor.judgement();
      const violated = invariants.flatMap(({ violations }) => violations.map(({ what }) => what));
      assert.deepEqual(violated, ['etcd lost its quorum: 0 of 1 voters run']);
    });
  });
}
