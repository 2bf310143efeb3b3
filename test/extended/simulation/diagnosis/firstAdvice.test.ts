import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';

async function beforeUpgrade(cluster = {}): Promise<BadDay> {
  const day = await BadDay.start(cluster);
  await day.run('release v1.13.0 --kubernetes v1.34.1');
  return day;
}

/** The VMs of c2 and w2 run on frey, and thor is off. */
async function afterMigration(): Promise<BadDay> {
  const day = await beforeUpgrade({ system: 'ceph', data: 'ceph' });
  for (const vmId of ['102', '112']) await day.site.shell(['qm', 'migrate', vmId, 'frey', '--online'], 'thor');
  await day.site.inProxmox(() => day.site.proxmox.byHand.killHost('thor'));
  return day;
}

function fillPool({ site }: BadDay): void {
  site.proxmox.byHand.create({ name: 'media', host: 'thor', vmid: 500, options: { scsi0: 'local-lvm:4096' } });
}

describe('the first advice', function () {
  this.timeout(120_000);

  it('of roll offers the host to which a VM was migrated, if its old host is off', async () => {
    const day = await afterMigration();
    const { exitCode, output } = await day.run('roll');
    assert.equal(exitCode, 2, output);
    assert.match(output, /VM of c2 was migrated from thor to frey[^]*set nodes\.c2\.host: frey[^]*Switch that host on/);
    assert.match(output, /set nodes\.w2\.host: frey/);
  });

  it('of status is no roll while a holder and a host are out of reach', async () => {
    const printed = await (await afterMigration()).status();
    assert.doesNotMatch(printed, /To update them/);
    assert.match(printed, /w2-data[^]*about c2 and w2 can block the update/);
  });

  it('of status is no roll while a storage is full, or a VM is locked', async () => {
    const day = await beforeUpgrade();
    assert.match(await day.status(), /To update them/);
    await day.site.inProxmox(() => fillPool(day));
    day.site.proxmox.site.vms.find(113)!.lock = 'snapshot';
    const printed = await day.status();
    assert.doesNotMatch(printed, /To update them/);
    assert.match(printed, /local-lvm of thor is full[^]*qm unlock 113[^]*Fix that first/);
  });

  it('is not to start a node whose VM a run has deleted', async () => {
    const day = await beforeUpgrade();
    await day.run('roll --nodes c1,c2,c3');
    day.outages.afterWrite(/DELETE .*\/qemu\/112/, () => fillPool(day));
    assert.equal((await day.run('roll --nodes w2')).exitCode, 4);
    await day.site.inProxmox(() => day.site.site.world.clock.delay(300_000));
    const { warnings = [] } = (await day.site.plan()) ?? {};
    const advice = JSON.stringify(warnings);
    assert.match(advice, /Free some space/);
    assert.doesNotMatch(advice, /Start the machine of w2/);
  });

  it('about the lock of a backup names qm unlock before the wait', async () => {
    const day = await beforeUpgrade();
    day.site.proxmox.site.vms.find(101)!.lock = 'backup';
    assert.match(await day.status(), /If no backup is running, run on odin: qm unlock 101/);
    assert.match((await day.run('roll')).printed, /qm unlock 101[^]*c1 \(1 of 6\)/);
  });

  it('does not blame the release if the previous one stays silent, too', async () => {
    const day = await beforeUpgrade();
    const { machines } = day.site.site.world;
    const [hasUplink, old] = [machines.hasUplink.bind(machines), machines.of('c1')];
    machines.hasUplink = (vm) => hasUplink(vm) && (vm.vmId !== 101 || vm === old);
    const { exitCode, output, printed } = await day.run('roll');
    assert.equal(exitCode, 4, printed);
    assert.match(printed, /rolling back/);
    assert.match(output, /the release is not the cause\. Check that no other device has taken the address 127\./);
    assert.match(await day.status(), /the release is not the cause\. Check that no other device has taken/);
  });
});
