import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { planNewRelease } from '../../support/data-cluster';
import { generations } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { assertBlocked } from '../../support/lab-suite';

interface Entry {
  type: string;
  inputs?: Record<string, unknown>;
  outputs?: Record<string, unknown>;
}

/** Gives k8s-work-2 the release of slot b. The lab's token has only the documented privileges. */
export function testSharedProxmox(engine: EngineLab): void {
  describe('on a Proxmox with HA, backups and another cluster', () => {
    async function exportState(): Promise<{ file: string; text: string }> {
      const file = join(engine.project, 'state.json');
      await engine.pulumi(['stack', 'export', '--file', file]);
      return { file, text: readFileSync(file, 'utf8') };
    }

    /**
     * Changes the state to that of an earlier version: it purged VMs and deleted their unreferenced disks, and two
     * lifecycle resources had other types.
     */
    async function restoreEarlierState(): Promise<void> {
      const { file, text } = await exportState();
      const state = JSON.parse(text) as { deployment: { resources: Entry[] } };
      for (const { type, inputs, outputs } of state.deployment.resources)
        for (const properties of [inputs, outputs]) {
          if (type.endsWith(':VmLegacy'))
            Object.assign(properties ?? {}, { deleteUnreferencedDisksOnDestroy: true, purgeOnDestroy: true });
          if (type.endsWith(':HealthGate')) delete properties?.deletesOnlyItself;
        }
      const earlier = JSON.stringify(state)
        .replaceAll('prox-ops:HealthGate', 'prox-ops:RolloutTurn')
        .replaceAll('prox-ops:NodeReady', 'prox-ops:HealthGate');
      writeFileSync(file, earlier, { mode: 0o600 });
      const imported = await engine.pulumi(['stack', 'import', '--file', file]);
      assert.equal(imported.code, 0, imported.output);
    }

    it('deletes a VM without the disks of another cluster, and restores what the VM belonged to', async () => {
      planNewRelease(engine, 'k8s-work-2');
      const { site } = engine.lab.parts.proxmox;
      const vmid = site.vms.all().find(({ config }) => config.name === 'k8s-work-2')?.vmid ?? assert.fail();
      const disk = site.volumes.allocate({ storage: 'vms-ceph', host: 'odin', vmid, bytes: 2 ** 30 }).volid;
      site.memberships.ha = [{ sid: `vm:${vmid}`, type: 'vm', state: 'started' }];
      site.memberships.backup = [{ id: 'nightly', vmid: String(vmid) }];
      site.pools.create('cluster');
      site.pools.add('cluster', vmid);
      await restoreEarlierState();

      assert.match(await engine.pulumiFails('preview'), /other disks/);
      const missing = await assertBlocked(engine, 'privileges-missing', 'roll', '--yes', '--nodes', 'k8s-work-2');
      assert.match(missing, /Sys\.Console.*Pool\.Allocate/);

      const role = site.access.roles.get('ProxOps') ?? [];
      site.access.roles.set('ProxOps', [...role, 'Sys.Console', 'Pool.Allocate']);
      const before = generations(engine);
      const roll = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-2');
      assert.equal(roll.code, 0, roll.output);
      assert.notEqual(generations(engine)['k8s-work-2'], before['k8s-work-2']);
      assert.ok(site.volumes.find(disk, 'odin'), 'the disk of another cluster');
      const { ha, backup } = site.memberships;
      assert.deepEqual(
        [ha.map(({ sid }) => sid), backup.map((job) => job.vmid), site.pools.poolOf(vmid)],
        [[`vm:${vmid}`], [String(vmid)], 'cluster'],
      );
      await assertInvariants(engine);
    });
  });
}
