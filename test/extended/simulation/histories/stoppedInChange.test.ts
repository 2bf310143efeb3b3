import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { NO_TROUBLE } from '../../../simulation/process';

const UPGRADE = { 'releases.a.talos': 'v1.12.5' };

/** The VM of w2 is stopped while its machine boots. */
async function stoppedIn(line: string, edits: Record<string, unknown> = {}) {
  const day = await BadDay.start({ data: 'nvme' });
  const { proxmox, site } = day.site;
  day.edit(edits);
  day.outages.before(/\|talosctl (reboot|upgrade) w2/, () =>
    site.world.clock.after(1000, () => proxmox.byHand.stop(112)),
  );
  const vm = proxmox.site.vms.find(112)!;
  return { day, vm, first: await day.run(line) };
}

describe('a VM that stops during a change that keeps it', () => {
  for (const [line, edits, next] of [
    ['reboot w2', {}, 'roll'],
    ['roll --nodes w2', UPGRADE, 'roll --nodes w2'],
    ['roll --nodes w2', UPGRADE, 'abort'],
  ] as const)
    it(`is started by '${next}' after '${line}'`, async () => {
      const { day, vm, first } = await stoppedIn(line, edits);
      assert.deepEqual([first.exitCode, vm.power], [4, undefined], first.printed);
      const { exitCode, printed } = await day.run(next);
      assert.deepEqual(
        [exitCode, day.site.isUnfinished(), day.site.proxmox.site.vms.has(vm)],
        [0, false, true],
        printed,
      );
      assert.deepEqual([...day.site.flaws(), ...day.site.violations()], []);
    });

  it('is started to revert its settings', async () => {
    const { day, first } = await stoppedIn('roll', { 'nodes.w2.hardware.dataDisk': 105 });
    assert.deepEqual([day.site.isUnfinished(), ...day.site.flaws()], [false], first.printed);
    await day.followAdvice();
  });

  it('stays out of service with the reason, if it cannot start', async () => {
    const { day } = await stoppedIn('reboot w2');
    await day.outages.failStorage('thor', 'nvme');
    const { exitCode, printed } = await day.run('roll');
    assert.deepEqual([exitCode, day.site.isUnfinished()], [4, true], printed);
    assert.match(printed, /no such logical volume pve\/data/);
    await day.outages.reviveStorage('thor', 'nvme');
    await day.followAdvice();
  });

  it('is not started by a run that replaces it', async () => {
    const { day, vm } = await stoppedIn('reboot w2');
    const starts: number[] = [];
    day.site.hosts.events.on('vm.started', ({ generation }) => starts.push(generation));
    const { printed } = await day.run('roll --replace w2');
    assert.ok(!starts.includes(vm.generation), printed);
    await day.followAdvice();
  });
});

describe('a new VM that stops after it has become Ready, and before its replacement ends', () => {
  for (const [node, vmId] of Object.entries({ c2: 102, w2: 112 }))
    it(`is started by the next roll (${node})`, async () => {
      const day = await BadDay.start();
      const { site, proxmox } = day.site;
      site.world.trouble = ({ process }) => {
        if (process.driver.phase !== `restore ${node}`) return NO_TROUBLE;
        site.kill(process.driver, 'both');
        return { answer: 'no' };
      };
      assert.equal((await day.run(`roll --replace ${node}`)).exitCode, 'killed');
      site.world.trouble = () => NO_TROUBLE;
      await day.site.byHand(node, { what: 'stop' });
      const vm = proxmox.site.vms.find(vmId)!;
      const { exitCode, printed } = await day.run('roll');
      assert.deepEqual([exitCode, proxmox.site.vms.has(vm)], [0, true], printed);
      assert.deepEqual([...day.site.flaws(), ...day.site.violations()], []);
    });
});
