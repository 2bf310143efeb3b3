import assert from 'node:assert/strict';
import { coreApi, dataDisk, generations, untilUnknown } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';

const [WORKER, VM_ID, HOST] = ['k8s-work-1', 8004, 'thor'];

/** Needs a cluster without a pending change, and leaves none. Cases that assert the monitor's invariants come before it. */
export function testBrokenWorker(engine: EngineLab): void {
  describe('the printed advice for a worker', () => {
    it('registers it with start if its Node was deleted from Kubernetes', async () => {
      const before = generations(engine);
      await (await coreApi(engine)).deleteNode({ name: WORKER });
      assert.match(await engine.exits(2, 'health'), new RegExp(`Kubernetes has no node ${WORKER}`));
      assert.match(await engine.exits(0, 'status'), new RegExp(`${WORKER} is down[^]*prox-ops start`));
      await engine.exits(0, 'start');
      assert.deepEqual(JSON.parse(await engine.exits(0, 'status', '--json')).differences, []);
      assert.deepEqual(generations(engine), before);
    });

    it('gives it a new VM with its data disk if its system disk has died', async () => {
      const [before, data] = [generations(engine), structuredClone(dataDisk(engine, WORKER).content)];
      const { byHand, site } = engine.lab.parts.proxmox;
      await engine.lab.monitor.byHand(() => {
        byHand.stop(VM_ID);
        site.volumes.free(site.volumes.get(site.vms.find(VM_ID)!.config['scsi0']!.split(',')[0]!, HOST));
        return Promise.resolve();
      });
      await untilUnknown(engine, WORKER);
      assert.match((await engine.proxOps('status')).output, /has lost its system disk[^]*roll --replace k8s-work-1/);
      await engine.exits(0, 'roll', '--replace', WORKER, '--yes');
      assert.notEqual(generations(engine)[WORKER], before[WORKER]);
      assert.deepEqual(dataDisk(engine, WORKER).content, data);
    });
  });
}
