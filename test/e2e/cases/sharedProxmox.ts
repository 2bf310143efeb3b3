import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cordoned, dataDisk, generations } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { assertBlocked } from '../../support/lab-suite';
import { QUICK_ROLL, replacingVmOf } from '../../support/rollout-cluster';

const [NODE, vmid] = ['k8s-work-2', 8005];

interface Entry {
  type: string;
  inputs?: Record<string, unknown>;
  outputs?: Record<string, unknown>;
}

/**
 * Needs a cluster that matches its stack file, and a token with only the documented privileges. Replaces k8s-work-2, and leaves
 * its VM in HA and in a pool.
 */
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

    it('returns a node to service if Proxmox refuses to delete its VM after the shutdown', async () => {
      const { byHand } = engine.lab.parts.proxmox;
      const [before, { volid }] = [generations(engine), dataDisk(engine, NODE)];
      const stop = engine.lab.world.events.on('vm.stopped', () => byHand.edit(vmid, { protection: '1' }));
      const roll = await engine.proxOps(...QUICK_ROLL, '--replace', NODE).finally(stop);
      assert.match(roll.output, /protection mode enabled/);
      await engine.exits(0, 'abort');
      byHand.edit(vmid, { protection: undefined });
      assert.deepEqual([generations(engine), dataDisk(engine, NODE).volid], [before, volid]);
      assert.equal(await cordoned(engine, NODE), false);
      await engine.exits(0, 'health');
    });

    it('deletes a VM without the disks of another cluster, and restores what the VM belonged to', async () => {
      const { site } = engine.lab.parts.proxmox;
      const disk = site.volumes.allocate({ storage: 'vms-ceph', host: 'odin', vmid, bytes: 2 ** 30 }).volid;
      site.memberships.ha = [{ sid: `vm:${vmid}`, type: 'vm', state: 'started' }];
      site.memberships.backup = [{ id: 'nightly', vmid: String(vmid) }];
      site.pools.create('cluster');
      site.pools.add('cluster', vmid);
      await restoreEarlierState();

      assert.match(await engine.pulumiFails('preview', ...(await replacingVmOf(engine, NODE))), /other disks/);
      const missing = await assertBlocked(engine, 'privileges-missing', ...QUICK_ROLL, '--replace', NODE);
      assert.match(missing, /Sys\.Console.*Pool\.Allocate/);

      const role = site.access.roles.get('ProxOps') ?? [];
      site.access.roles.set('ProxOps', [...role, 'Sys.Console', 'Pool.Allocate']);
      const before = generations(engine);
      await engine.exits(0, 'roll', '--yes', '--replace', NODE);
      assert.notEqual(generations(engine)[NODE], before[NODE]);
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
