import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { PastingOwner } from './pastingOwner';
import { product } from '../../../simulation/product';
import { planWith } from '../../../simulation/flags';

const { planText } = product('build/driver/show/planView');

const causesOf = async ({ site }: BadDay): Promise<string[]> => {
  const { status, situation } = await site.readStatus();
  return (status?.causes ?? situation?.causes ?? []).map(({ cause: { node = 'all', kind } }) => `${node}: ${kind}`);
};
const volumesOn = ({ site }: BadDay, storage: string): string[] =>
  site.proxmox.site.volumes.all().flatMap((one) => (one.storage === storage ? one.volid : []));
const assertWhole = ({ site, story }: BadDay): void =>
  assert.deepEqual([...site.flaws(), ...site.violations()], [], story.join('\n'));

describe('a VM without its system disk', function () {
  this.timeout(120_000);

  it('gets a new one with its neighbour, and no advice is refused', async () => {
    const day = await BadDay.start({ data: 'nvme' });
    const before = volumesOn(day, 'nvme');
    await day.outages.replaceDisk('thor', 'local-lvm');
    assert.match(await day.status(), /qm destroy 9002\n.*VM 102 has lost its system disk.*roll --replace c2 w2/);
    const owner = new PastingOwner(day.site);
    await owner.followAdvice();
    assert.doesNotMatch(owner.story.join('\n'), /is blocked|prox-ops start/);
    assert.deepEqual(volumesOn(day, 'nvme'), before);
  });

  it('is not started, and its plan says that the rest of it is deleted', async () => {
    const day = await BadDay.start();
    await day.outages.loseSystemDisk('w2');
    const { exitCode, printed } = await day.run('start');
    assert.deepEqual([exitCode, /roll --replace w2/.test(printed)], [2, true], printed);
    assert.match(await planOf(day, 'w2'), /its VM has lost its system disk[^]*The VM of w2 will be deleted/);
  });

  it('gets a new one although Proxmox lists a snapshot, which was lost with that disk', async () => {
    const day = await BadDay.start();
    await day.site.shell(['qm', 'snapshot', '102', 'monday']);
    await day.outages.loseSystemDisk('c2');
    const { exitCode, printed } = await day.run('roll --replace c2');
    assert.equal(exitCode, 0, printed);
  });

  it('counts as missing after that disk was detached and removed', async () => {
    const day = await BadDay.start();
    for (const line of ['qm stop 112', 'qm set 112 --delete scsi0']) await day.site.shell(line.split(' '), 'thor');
    assert.deepEqual(await causesOf(day), ['w2: disk changed', 'w2: vm stopped']);
    await day.site.deletions.advised(() => day.site.shell('qm set 112 --delete unused0'.split(' '), 'thor'));
    assert.deepEqual(await causesOf(day), ['w2: vm missing']);
    await new PastingOwner(day.site).followAdvice();
  });

  it('keeps a data disk that it still owns', async () => {
    const day = await BadDay.start({ adopted: 'Terraform', data: 'nvme' });
    await day.outages.loseSystemDisk('w2');
    await day.followAdvice();
    assertWhole(day);
  });

  for (const system of ['ceph', 'local-lvm'])
    it(`is not drained without a data disk that it owned, with its system disk on ${system}`, async () => {
      const day = await BadDay.start({ adopted: 'Terraform', system });
      await day.outages.replaceDisk('loki', 'local-lvm');
      const { exitCode, printed } = await day.run('roll --replace w3');
      assert.deepEqual([exitCode, day.site.isUnfinished()], [2, false], printed);
      const [, line] = /with an empty disk.*, run on loki: (.*)/.exec(await day.status())!;
      assert.equal((await day.site.deletions.advised(() => day.site.shell(line!.split(' '), 'loki'))).exitCode, 0);
      if (system === 'ceph') await day.site.run(['roll', '--replace', 'w3']);
      await new PastingOwner(day.site).followAdvice();
    });

  it('is not deleted with a further disk', async () => {
    const day = await BadDay.start({ data: 'nvme' });
    await day.site.shell('qm set 112 --scsi5 nvme:4'.split(' '), 'thor');
    await day.outages.loseSystemDisk('w2');
    const before = volumesOn(day, 'nvme');
    const { exitCode, printed } = await day.run('roll --replace w2');
    assert.deepEqual([exitCode, /scsi5/.test(printed), volumesOn(day, 'nvme')], [2, true, before], printed);
  });

  it('is replaced if its disk dies during its drain', async () => {
    const day = await BadDay.start();
    day.outages.before(/^drain w2\|.*eviction/, ({ process }) => day.site.site.kill(process, 'both'));
    await day.run('roll --replace w2');
    assert.ok(day.site.isUnfinished());
    await day.outages.loseSystemDisk('w2');
    const { exitCode, printed } = await day.run('roll');
    assert.equal(exitCode, 0, printed);
    assertWhole(day);
  });

  it('is replaced if its disk dies during its reboot', async () => {
    const day = await BadDay.start();
    day.outages.before(/^drain w2\|.*eviction/, ({ process }) => day.site.site.kill(process, 'both'));
    await day.run('reboot w2');
    assert.ok(day.site.isUnfinished());
    await day.outages.loseSystemDisk('w2');
    await new PastingOwner(day.site).followAdvice();
  });

  it('has lost its copy of etcd', async () => {
    const day = await BadDay.start();
    for (const node of ['c1', 'c2']) await day.outages.loseSystemDisk(node);
    assert.equal((await causesOf(day))[0], 'all: etcd lost');
    assert.doesNotMatch(await day.status(), /prox-ops (start|roll)/);
  });

  it('is not assumed while its storage cannot be read', async () => {
    const day = await BadDay.start({ data: 'nvme' });
    await day.outages.failStorage('thor', 'local-lvm');
    assert.deepEqual((await causesOf(day)).sort(), ['c2: storage unavailable', 'w2: storage unavailable']);
    assert.doesNotMatch(await day.status(), /prox-ops (start|roll)|qm destroy/);
    await day.outages.reviveStorage('thor', 'local-lvm');
    assert.equal((await day.run('start')).exitCode, 0);
    assertWhole(day);
  });
});

function planOf({ site }: BadDay, node: string): Promise<string> {
  return site.read('plan', async ({ stack }) => {
    const { plan, report } = await planWith(stack, { replace: [node] });
    return planText(plan, report);
  });
}
