import assert from 'node:assert/strict';
import { coreApi, dataDisk, generations, setKey, untilUnknown } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertBlocked } from '../../support/lab-suite';
import { testAddress } from '../../support/network';

const [HOST, NEXT_HOST] = ['baldar', 'thor'];
const [CONTROL_PLANE, WORKER, WORKER_VM] = ['k8s-ctrl-1', 'k8s-work-2', 8005];
const RESTORED_VM = 900;

/**
 * Needs three control planes, k8s-work-1 and k8s-work-2, one copy of each volume, and `proxmox.backupDataDisks`. Leaves a healthy cluster
 * without the host baldar.
 */
export function testLostHost(engine: EngineLab, base: number): void {
  describe("the loss of the endpoint's host, with a control plane and a worker", () => {
    const byHand = () => engine.lab.parts.proxmox.byHand;
    let backup: ReturnType<ReturnType<typeof byHand>['backup']>;
    let before: Record<string, number>;
    let data: unknown;
    const contents = () => structuredClone(dataDisk(engine, WORKER).content);

    /** A volume whose only copy is on the worker's data disk. */
    async function createPhotos(): Promise<void> {
      const api = await coreApi(engine);
      const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [WORKER] }];
      const [metadata, storage] = [{ name: 'photos' }, { storage: '1Gi' }];
      const spec = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
      const place = {
        local: { path: '/var/mnt/data' },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      };
      await api.createPersistentVolume({ body: { metadata, spec: { ...spec, ...place, capacity: storage } } });
      const claim = { metadata, spec: { ...spec, volumeName: 'photos', resources: { requests: storage } } };
      await api.createNamespacedPersistentVolumeClaim({ namespace: 'default', body: claim });
    }

    it('asks another host while that one is silent, and does not count it as lost', async () => {
      [backup, before, data] = [byHand().backup(WORKER_VM), generations(engine), contents()];
      await createPhotos();
      byHand().killHost(HOST);
      await untilUnknown(engine, CONTROL_PLANE, WORKER);
      const status = await engine.exits(0, 'status');
      assert.match(status, /uses\s+the\s+host\s+heimdall/);
      assert.match(status, /its\s+host\s+baldar\s+is\s+offline/);
      assert.doesNotMatch(status, /qm\s+reset/);

      for (const node of [CONTROL_PLANE, WORKER]) setKey(engine, `nodes.${node}.host`, NEXT_HOST);
      await assertBlocked(engine, 'vm-on-silent-host', 'roll', '--yes');
    });

    it('names the folder that keeps the ids of the VMs after the host was removed', async () => {
      byHand().removeHost(HOST);
      assert.match(await engine.exits(0, 'status'), /mv \/etc\/pve\/nodes\/baldar/);
    });

    it('names restore-disk for the data that is gone', async () => {
      byHand().removeHostFolder(HOST);
      const blockers = await assertBlocked(engine, 'last-copy', 'roll', '--yes');
      assert.match(blockers, /default\/photos.*restore-disk k8s-work-2 --from VMID/);
    });

    it('returns with restore-disk and one roll', async () => {
      byHand().restore(backup, { vmid: RESTORED_VM, host: NEXT_HOST });
      const restored = await engine.exits(0, 'restore-disk', WORKER, '--from', String(RESTORED_VM), '--yes');
      assert.match(restored, /a VM:\s+npx prox-ops roll\n/);
      const output = await engine.exits(0, 'roll', '--yes');
      assert.doesNotMatch(output, /interrupted|empty data disk|forgotten|outlived|while it still serves/);

      // It has the worker's name.
      byHand().remove(RESTORED_VM);
      const hosts = Object.fromEntries(engine.lab.status().vms.map(({ name, host }) => [name, host]));
      assert.deepEqual([hosts[CONTROL_PLANE], hosts[WORKER]], [NEXT_HOST, NEXT_HOST]);
      for (const name of ['k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1'])
        assert.equal(generations(engine)[name], before[name]);
      assert.deepEqual(contents(), data);
      assert.doesNotMatch(await engine.exits(0, 'health', '--wait'), /no\s+answer\s+from\s+Proxmox/);
    });

    it('uses a new endpoint from the first update on', async () => {
      setKey(engine, 'proxmox.endpoint', `https://${testAddress(base, '66.12')}:8006`);
      const output = await engine.exits(0, 'roll', '--yes', '--replace', 'k8s-ctrl-2');
      assert.doesNotMatch(output, /does not answer at/);
      const state = await engine.pulumiSucceeds('stack', 'export', '--show-secrets');
      assert.equal(state.includes(testAddress(base, '66.10:')), false);
    });
  });
}
