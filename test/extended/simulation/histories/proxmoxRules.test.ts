import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { NO_TROUBLE } from '../../../simulation/process';

const [VM, HOLDER] = [111, 1_000_111];

describe('a cluster on Proxmox VE 9.3', function () {
  this.timeout(120_000);
  let day: BadDay;
  const vmOf = (vmId: number) => day.site.proxmox.site.vms.find(vmId)!;

  async function assertRuns(line: string, exitCode = 0): Promise<string> {
    const ended = await day.run(line);
    assert.equal(ended.exitCode, exitCode, ended.printed);
    return ended.printed;
  }

  async function enter(line: string): Promise<void> {
    const { exitCode, output } = await day.site.shell(line.split(' '), 'odin');
    assert.equal(exitCode, 0, output);
  }

  async function assertWhole(): Promise<void> {
    await day.site.inProxmox(() => undefined);
    assert.deepEqual([...day.site.flaws(), ...day.site.violations()], []);
  }

  describe('after Move Storage of a data disk', () => {
    beforeEach(async () => {
      day = await BadDay.start();
      await enter(`qm disk move ${VM} scsi1 nvme`);
    });

    afterEach(async () => {
      assert.deepEqual([vmOf(HOLDER).config['protection'], vmOf(VM).power !== undefined], ['1', true]);
      await assertWhole();
    });

    for (const [moment, request] of Object.entries({ before: /1000111\/move_disk/, after: /config\?protection=1/ }))
      for (const command of ['roll', 'abort'])
        it(`protects the holder again with ${command}, if a run is killed ${moment} the earlier disk leaves it`, async () => {
          day.outages.before(request, ({ process }) => day.site.site.kill(process, 'both'));
          await day.run('roll');
          assert.equal(vmOf(HOLDER).config['protection'], '0');
          await assertRuns(command);
          const disks = day.site.proxmox.site.volumes.list('local-lvm', 'odin');
          assert.equal(disks.filter(({ owner = 0 }) => owner >= HOLDER).length, 1);
        });

    it('returns the node with the disk that it has, if the holder cannot make room', async () => {
      day.site.site.world.trouble = ({ request }) =>
        request.includes('move_disk') ? { answer: 'refused' } : NO_TROUBLE;
      assert.match((await day.run('roll')).printed, /its data disk is not protected/);
      assert.match(vmOf(VM).config['scsi1'] ?? '', /^nvme:vm-111-/);
      assert.equal(day.site.isUnfinished(), false);
    });

    it('does not stop a VM for that while its owner has protected it', async () => {
      await enter(`qm set ${VM} --protection 1`);
      const { power } = vmOf(VM);
      assert.match(await day.status(), /It cannot be protected yet. VM 111 is protected/);
      await day.run('roll');
      assert.equal(vmOf(VM).power, power);
      await enter(`qm set ${VM} --protection 0`);
      await assertRuns('roll');
    });
  });

  it('replaces a node on a storage that takes only the disks of VMs, and not one that takes only their states', async () => {
    day = await BadDay.start();
    await enter('pvesm set local-lvm --content vm-state');
    assert.match(await assertRuns('roll --replace w1', 2), /local-lvm/);
    await enter('pvesm set local-lvm --content vm-vol');
    assert.deepEqual((await day.site.status()).differences, []);
    await assertRuns('roll --replace w1');
    await assertWhole();
  });

  it('does not drain an adopted node whose snippet is deleted, and restarts it once the VM names none', async () => {
    day = await BadDay.start({ adopted: 'Terraform' });
    await day.site.shell(['qm', 'set', '112', '--cicustom', 'vendor=local:snippets/w2.yaml'], 'thor');
    day.edit({ 'nodes.w2.hardware.memory': 12_288 });
    assert.match(await assertRuns('roll', 2), /w2.yaml[^]*qm set 112 --delete cicustom/);
    await day.site.shell(['qm', 'set', '112', '--delete', 'cicustom'], 'thor');
    await assertRuns('roll');
    await assertWhole();
  });
});
