import assert from 'node:assert/strict';
import type { BelongingName } from '../../../simulation/histories/belongings';
import type { Step } from '../../../simulation/histories/draw';
import { edited, type EditName } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { ProxmoxOwner } from '../../../simulation/histories/proxmoxOwner';
import { type Cluster, liveThrough, LARGE } from '../../../simulation/histories/simulate';

const LOCAL = { system: 'local-lvm', data: 'local-lvm' };
const ALL: BelongingName[] = ['object store', 'metrics database', 'snapshot', 'notes'];

/** @returns what went wrong, and what the owner has given up. */
async function outcomeOf(
  kept: BelongingName[],
  kind: EditName,
  cluster: Cluster,
): Promise<[string | undefined, string]> {
  const story: string[] = [];
  const steps: Step[] = [
    ...kept.map((what): Step => ({ does: 'keep', what, seed: 1 })),
    { does: 'edit', kinds: [kind], seed: 1 },
    { does: 'settle', seed: 1 },
  ];
  const failure = await liveThrough(steps, cluster, story);
  assert.ok(
    failure !== undefined || story.some((line) => /^> prox-ops roll.*: 0 \S/.test(line)),
    'no node was changed',
  );
  return [
    failure,
    story.flatMap((line) => /the owner gives up (.*)/.exec(line)?.[1]?.replaceAll(/@\w{8}/g, '@ID') ?? []).join(', '),
  ];
}

describe('what an owner keeps on the VMs of a simulated cluster', () => {
  for (const what of ALL)
    it(`survives a minor release without a blocker: ${what}`, async () =>
      assert.deepEqual(await outcomeOf([what], 'Talos minor', LOCAL), [undefined, '']));

  it('survives a minor release of an adopted cluster', async () => {
    const adopted = { ...LOCAL, adopted: 'Terraform' } as const;
    assert.deepEqual(await outcomeOf(['object store', 'snapshot'], 'Talos minor', adopted), [undefined, '']);
  });

  for (const kind of ['host', 'worker removed', 'data disk removed'] as const) {
    it(`is lost only after the owner has named it: ${kind}`, async () =>
      assert.deepEqual(await outcomeOf(['object store', 'notes'], kind, LARGE), [
        undefined,
        'default:/var/lib/objects@ID',
      ]));

    it(`includes the data disk of an adopted node: ${kind}`, async () =>
      assert.deepEqual(await outcomeOf([], kind, { ...LARGE, adopted: 'Terraform' }), [undefined, '']));
  }

  it('breaks I9 if a program deletes a VM with it', async () => {
    const site = await ProxmoxHistory.start({ ...LOCAL, ownsDisks: true });
    await new ProxmoxOwner(site, () => undefined).take({ does: 'keep', what: 'metrics database', seed: 1 });
    for (const line of ['snapshot 112 monday', 'stop 112']) await site.shell(['qm', ...line.split(' ')], 'thor');
    await site.outside('script', (process) =>
      site.hosts.clientOf(process).writer.task('thor', 'DELETE', '/nodes/thor/qemu/112'),
    );
    assert.deepEqual(
      site.violations().flatMap((what) => /^I9: the VM of w2 was deleted with (.*)/.exec(what)?.[1] ?? []),
      [
        'the last copy of volume default:/var/lib/metrics',
        'its snapshot monday',
        'its data disk local-lvm:vm-112-disk-1',
      ],
    );
  });

  it('includes copies on two hosts, until the owner names the volumes', async () => {
    const story: string[] = [];
    const site = await ProxmoxHistory.start(LOCAL);
    site.text = edited(
      site.text,
      ['w2', 'w3'].map((node) => ({ key: `nodes.${node}.host`, value: 'odin' })),
    );
    await new ProxmoxOwner(site, (line) => story.push(line)).take({ does: 'settle', seed: 1 });
    assert.match(story.join('\n'), /the owner gives up oneHost:/);
  });
});

describe('a simulated control plane that was migrated', () => {
  async function waysAfterMigrationTo(host: string): Promise<string[]> {
    const site = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' });
    await site.byHand('c2', { what: 'migrate', host });
    const [{ ways } = assert.fail()] = (await site.status()).differences;
    return Object.keys(ways ?? {});
  }

  it('gets only the way back from the host of another one', async () =>
    assert.deepEqual(await waysAfterMigrationTo('odin'), ['undo']));

  it('may stay on a host without another one', async () =>
    assert.deepEqual(await waysAfterMigrationTo('frey'), ['keep', 'undo']));
});
