import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { editStack, generations } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';

const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];

interface Entry {
  type: string;
  inputs?: Record<string, unknown>;
  outputs?: Record<string, unknown>;
}

/** The lab's token has only the documented privileges. Each test continues with the cluster of the previous one. */
describe('Proxmox privileges and memberships', () => {
  let engine: EngineLab;

  before(async () => {
    engine = await EngineLab.start({ base: 141, nodes: NODES, rollout: { healthPasses: 1 } });
  });

  after(async () => {
    await engine?.close();
  });

  it('names a missing privilege before anything is built', async () => {
    engine.lab.faults.set('privilege-missing', 'VM.Config.CDROM');
    for (const command of [['config', 'check', '--online'], ['up']]) {
      const { code, output } = await engine.proxOps(...command);
      assert.equal(code, 2, output);
      assert.match(output, /prox-ops@pve!lab lacks VM\.Config\.CDROM on the path \/vms\./);
      assert.match(
        output,
        /pveum role modify ProxOps --append 1 --privs "VM\.Config\.CDROM" && pveum acl modify \/vms /,
      );
    }
    assert.deepEqual(engine.lab.status().vms, []);
    engine.lab.faults.clear();
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
  });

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
    editStack(engine, (document, nodes) => {
      document.setIn(
        ['config', 'prox-ops:releases', 'b'],
        document.createNode({ talos: 'v1.12.4', kubernetes: 'v1.34.1' }),
      );
      document.setIn([...nodes, 'k8s-work-2', 'release'], 'b');
    });
    const { site } = engine.lab.parts.proxmox;
    const vmid = site.vms.all().find(({ config }) => config.name === 'k8s-work-2')?.vmid ?? assert.fail();
    const disk = site.volumes.allocate({ storage: 'vms-ceph', host: 'odin', vmid, bytes: 2 ** 30 }).volid;
    site.memberships.ha = [{ sid: `vm:${vmid}`, type: 'vm', state: 'started' }];
    site.memberships.backup = [{ id: 'nightly', vmid: String(vmid) }];
    site.pools.create('cluster');
    site.pools.add('cluster', vmid);
    await restoreEarlierState();

    const bare = await engine.pulumi(['preview']);
    assert.notEqual(bare.code, 0);
    assert.match(bare.output, /deleting the VM of \S+ could destroy other disks/);
    const refused = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-2');
    assert.equal(refused.code, 2, refused.output);
    assert.match(refused.output, /lacks Sys\.Console on the path [^]*lacks Pool\.Allocate on the path /);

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
