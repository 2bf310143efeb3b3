import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { reportFigures } from '../../../lab/proxmox/reporting';
import { type Durations, FASTEST } from '../../../lab/world/durations';
import { killAt, objectIds, powerCut, release, setKey, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { phaseOf } from '../../support/run-events';

const ONLY = 'k8s-ctrl-1';
const VM_ID = 8001;

/**
 * No other machine has the data of etcd. The safety monitor must be off, because it allows no outage of etcd. Leaves a
 * release pending on workers. Run it with PROX_OPS_TEST_PLUGINS=installed, too: what a failed creation leaves in the state depends
 * on the plugin. @param durations those of the running lab.
 */
export function testOnlyControlPlane(engine: EngineLab, durations: Durations): void {
  describe('its only control plane', () => {
    before(() => setKey(engine, 'rollout.rollback', undefined));

    it('rolls it back if the API server of its new VM never starts', async () => {
      const objects = await objectIds(engine);
      await release(engine, 'v1.12.4');
      engine.lab.faults.set('api-server-crashes', ONLY, 1);
      const options = ['--nodes', ONLY, '--strategy', 'replace', '--set', 'rollout.nodeReadyTimeout=45'];
      const { code, output } = await engine.proxOps('roll', '--yes', ...options);
      assert.equal(code, 3, output);
      assert.equal(talosVersions(engine)[ONLY], 'v1.11.3');
      assert.deepEqual(await objectIds(engine), objects);
      await engine.exits(0, 'rollback', ONLY, '--clear');
    });

    describe('whose replacement is interrupted three times', function () {
      this.bail(true);
      const roll = ['roll', '--yes', '--nodes', ONLY];
      let objects: Record<string, string>;

      before(async () => {
        objects = await objectIds(engine);
        setKey(engine, 'rollout.strategy', 'replace');
        setKey(engine, `nodes.${ONLY}.hardware.memory`, 14_336);
      });

      it('continues after a kill, and needs root to unlock a clone that has lost its power', async () => {
        const { site, byHand } = engine.lab.parts.proxmox;
        const { host } = site.vms.find(VM_ID) ?? assert.fail();
        await killAt(engine, phaseOf(ONLY, 'create VM'), ...roll);

        durations.clone = durations.linkedClone = 60_000;
        const killed = engine.begin(...roll);
        const end = engine.finished(killed);
        while (site.vms.find(VM_ID)?.lock !== 'clone' && killed.exitCode === null) await sleep(50);
        assert.equal(killed.exitCode, null, killed.exitCode === null ? '' : (await end).output);
        powerCut(killed);
        byHand.killHost(host);
        await end;
        Object.assign(durations, FASTEST);
        byHand.bootHost(host);
        reportFigures(site);

        assert.match(await engine.exits(2, ...roll), new RegExp(`run on ${host}:\\s+qm unlock 8001`));
        delete site.vms.find(VM_ID)?.lock;
      });

      it('removes that clone, and stops when Proxmox refuses the options of the next one', async () => {
        engine.lab.faults.set('config-fails', ONLY);
        assert.match(await engine.exits(4, ...roll), /removed VM 8001 /);
        engine.lab.faults.clear();
      });

      it('removes that clone, too, and ends with all objects of Kubernetes', async () => {
        assert.match(await engine.exits(0, ...roll), /removed VM 8001 /);
        assert.deepEqual(await objectIds(engine), objects);
        await engine.exits(0, 'health');
        const { differences } = JSON.parse(await engine.exits(0, 'status', '--json')) as {
          differences: { node: string }[];
        };
        assert.deepEqual(
          differences.filter(({ node }) => node === ONLY),
          [],
        );
      });
    });
  });
}
