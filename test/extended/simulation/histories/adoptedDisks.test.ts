import assert from 'node:assert/strict';
import { SimulatedStack } from '../../../simulation/engine/stack';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { edited } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { NO_TROUBLE } from '../../../simulation/process';
import { product, viewOf } from '../../../simulation/product';
import { dataOn } from '../../../simulation/proxmox/guests';

const { gatherProxmox } = product('build/driver/features/orphans/gather');
const { judgeLeftovers } = product('build/driver/features/orphans/judge');
const { ownOf } = product('build/driver/features/orphans/own');

const [NODE, VM] = ['w3', 113];

/** What the owner changes about the node in the stack file. */
const EDITS = {
  move: ['.host', 'frey'],
  removal: ['', undefined],
  'dataDisk: 0': ['.hardware', { dataDisk: 0 }],
} as const;

describe('a data disk that its VM owns', function () {
  this.timeout(10 * 60_000);
  let history: ProxmoxHistory;
  let dataId: unknown;

  async function start(data = 'local-lvm'): Promise<void> {
    history = await ProxmoxHistory.start({ system: 'local-lvm', data, ownsDisks: true });
    dataId = usedData();
  }

  function edit(name: keyof typeof EDITS): void {
    const [key, value] = EDITS[name];
    history.text = edited(history.text, [{ key: `nodes.${NODE}${key}`, value }]);
  }

  async function succeeds(...args: string[]): Promise<void> {
    const { exitCode, output } = await history.run(args);
    assert.equal(exitCode, 0, output);
  }

  const qm = async (words: string) => assert.equal((await history.shell(['qm', ...words.split(' ')])).output, '');
  const usedData = () => history.site.world.machines.of(NODE)?.data?.id;
  const volume = () => history.proxmox.site.volumes.all().find(({ content }) => dataOn(content)?.id === dataId);

  async function leftDisks(): Promise<string[]> {
    const { site, hosts } = history;
    const leftovers = await history.outside('orphans', async (process) => {
      const own = ownOf(
        await viewOf(new SimulatedStack(site, process, []).asStack()).state(),
        site.file.read().config,
        [],
      );
      return judgeLeftovers(await gatherProxmox(hosts.clientOf(process)), own);
    });
    return leftovers.filter(({ kind }) => kind === 'data disk').map(({ name }) => name);
  }

  /** Kills a rollout right before its n-th request that changes the VM or a holder. False if it has fewer. */
  async function rollUntilWrite(n: number): Promise<boolean> {
    const { site } = history;
    let writes = 0;
    site.world.trouble = ({ system, request, process }) => {
      const isWrite = system === 'proxmox' && !request.startsWith('GET') && /qemu(\/(100011\d|113)|\?|$)/.test(request);
      if (!isWrite || ++writes !== n) return NO_TROUBLE;
      site.kill(process.driver, 'both');
      return { answer: 'no' };
    };
    const { exitCode } = await history.run(['roll']);
    site.world.trouble = () => NO_TROUBLE;
    return exitCode === 'killed';
  }

  for (const [change, storage] of [
    ['move', 'local-lvm'],
    ['move', 'ceph'],
    ['removal', 'local-lvm'],
    ['dataDisk: 0', 'local-lvm'],
  ] as const) {
    it(`outlives a ${change} on ${storage}, wherever that run is killed`, async () => {
      for (let n = 1, isKilled = true; isKilled; n++) {
        await start(storage);
        edit(change);
        isKilled = await rollUntilWrite(n);
        assert.ok(isKilled || n > 4, 'the run was never killed');
        await succeeds('roll');
        const { volid } = volume() ?? assert.fail(`the disk is gone after a kill before request ${n}`);
        const expected = storage === 'ceph' ? [true, []] : [false, [volid]];
        assert.deepEqual([usedData() === dataId, await leftDisks()], expected, `killed before request ${n}`);
        assert.deepEqual([history.violations(), (await history.plan())?.nodes], [[], []]);
      }
    });

    it(`returns to its VM if a ${change} on ${storage} is aborted after the handover`, async () => {
      await start(storage);
      const { text, site } = history;
      edit(change);
      site.world.trouble = ({ process }) => {
        if (volume()?.volid.includes(`vm-${VM}-`)) return NO_TROUBLE;
        site.kill(process.driver, 'both');
        return { answer: 'no' };
      };
      assert.equal((await history.run(['roll'])).exitCode, 'killed');
      site.world.trouble = () => NO_TROUBLE;
      history.text = text;
      await succeeds('abort');
      await succeeds('roll');
      assert.deepEqual([usedData(), history.flaws(), history.violations()], [dataId, [], []]);
      assert.deepEqual((await history.status()).differences, []);
    });
  }

  for (const change of ['move', 'removal', 'dataDisk: 0'] as const) {
    it(`is named in the plan of a ${change}`, async () => {
      await start();
      edit(change);
      const left = (await history.plan())?.warnings.filter(({ code }) => code === 'data-disk-left');
      assert.match(left?.[0]?.message ?? '', /stays on loki/);
    });

    it(`blocks a ${change} while a snapshot keeps it from its holder`, async () => {
      await start();
      await qm(`snapshot ${VM} monday`);
      edit(change);
      const { blockers = [], begun } = await history.run(['roll']);
      assert.deepEqual([blockers.some(({ code }) => code === 'data-disk-not-transferable'), begun], [true, []]);
    });
  }

  it('keeps its VM if Proxmox refuses the handover', async () => {
    await start();
    edit('removal');
    history.site.world.trouble = ({ request }) => (request.includes('move_disk') ? { answer: 'refused' } : NO_TROUBLE);
    assert.notEqual((await history.run(['roll'])).exitCode, 0);
    assert.match(String(history.proxmox.site.vms.find(VM)?.config['scsi1']), /vm-113-disk/);
  });

  it('does not keep its node in the cluster once it is lost', async () => {
    await start();
    await history.inProxmox(() => history.proxmox.site.volumes.free(volume()!));
    edit('removal');
    await succeeds('roll');
    assert.equal(history.proxmox.site.vms.find(VM), undefined);
  });

  it('is not the only one that is kept: a disk that the stack file does not have outlives the VM, too', async () => {
    await start();
    edit('removal');
    const add = ['qm', 'set', String(VM), '--scsi5', 'local-lvm:7', '--ide1', 'local-lvm:9'];
    const act = () => void history.proxmox.console.run(add);
    assert.equal((await history.run(['roll'], undefined, { phases: 2, act })).exitCode, 0);
    assert.equal((await leftDisks()).length, 3);
  });
});

describe('the backup option of data disks', () => {
  for (const [what, cluster] of Object.entries({ built: {}, adopted: { adopted: 'Terraform' } } as const))
    it(`is switched on without a change of any ${what} node, unless the stack file says no`, async () => {
      const day = await BadDay.start(cluster);
      await day.run('roll');
      const { site } = day;
      const isLeftOut = async (value: boolean | undefined): Promise<boolean> => {
        day.edit({ 'proxmox.backupDataDisks': value });
        const { exitCode, begun, printed } = await day.run('roll');
        assert.deepEqual([exitCode, begun, (await site.status()).differences], [0, [], []], printed);
        return String(site.proxmox.site.vms.find(VM)?.config['scsi1']).includes('backup=0');
      };
      assert.deepEqual([await isLeftOut(false), await isLeftOut(undefined)], [true, false]);
    });
});
