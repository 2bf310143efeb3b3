import assert from 'node:assert/strict';
import { plannedFate } from '@prox-ops/operations/preflight/rules/storage/plannedFate';
import type { DiskFate } from '@prox-ops/operations/runtime/contract/diskTerms';
import { NO_TROUBLE } from '../../../simulation/process';
import { dataOn } from '../../../simulation/proxmox/guests';
import { edited } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { planWith } from '../../../simulation/flags';

const [NODE, VM, HOLDER] = ['w2', 112, 1_000_112];
const LOCAL = { system: 'local-lvm', data: 'local-lvm' };
const SHARED = { system: 'ceph', data: 'ceph' };
const OWNED = { ...LOCAL, ownsDisks: true } as const;
const MINUTE = 60_000;

function set(history: ProxmoxHistory, key: string, value: unknown): void {
  history.text = edited(history.text, [{ key: `nodes.${NODE}${key}`, value }]);
}

/** The edit of the node in the stack file. A replacement needs none. */
const EDITS: Record<string, [key: string, value: unknown]> = {
  restart: ['.hardware', { cores: 6, memory: 6144 }],
  move: ['.host', 'frey'],
  remove: ['', undefined],
};

function cutOffProxmox({ site: { world } }: ProxmoxHistory, fromPhase = ''): void {
  let isCutOff = false;
  world.trouble = ({ system, process }) => {
    isCutOff ||= process.driver.phase.startsWith(fromPhase);
    return isCutOff && system === 'proxmox' ? { answer: 'no' } : NO_TROUBLE;
  };
}

/** `refused` if the plan has a blocker. */
function fateInPlan(history: ProxmoxHistory, replace: string[] = []): Promise<DiskFate> {
  return history.read('plan', async ({ stack }) => {
    const {
      plan,
      report: { blockers },
    } = await planWith(stack, { ...(replace.length > 0 && { replace }), strategy: 'auto' });
    const change = plan.nodes.find(({ name }) => name === NODE) ?? assert.fail('the plan does not change the node');
    return blockers.some(({ code }) => code !== 'state-locked') ? 'refused' : plannedFate(change);
  });
}

/** What Proxmox shows after the steps. @param meanwhile happens once the plan has passed, so only a step can notice it. */
async function fateInRun(
  history: ProxmoxHistory,
  replace: string[],
  meanwhile = (): void => undefined,
): Promise<DiskFate | 'deleted'> {
  const { machines } = history.site.world;
  const before = machines.of(NODE)!;
  const [host, id] = [before.host, before.data!.id];
  const args = ['roll', '--set', 'rollout.strategy=auto', ...replace.flatMap((node) => ['--replace', node])];
  const { exitCode, begun, output } = await history.run(args, undefined, { phases: 0, act: meanwhile });
  assert.deepEqual(begun, [NODE], output);
  const after = machines.of(NODE);
  if (after === before) return exitCode === 0 ? 'stays' : 'refused';
  assert.equal(exitCode, 0, output);
  if (after && after.data?.id === id) return after.host === host ? 'follows' : 'reattached';
  const exists = history.proxmox.site.volumes.all().some(({ content }) => dataOn(content)?.id === id);
  return exists ? 'leftBehind' : 'deleted';
}

describe('the data disk of a node, in the plan and after the steps', function () {
  this.timeout(2 * MINUTE);

  for (const [custody, storages, fates] of [
    ['held', LOCAL, { restart: 'stays', replace: 'follows', move: 'leftBehind', remove: 'leftBehind' }],
    ['held on shared storage', SHARED, { replace: 'follows', move: 'reattached', remove: 'leftBehind' }],
    ['owned by its VM', OWNED, { restart: 'stays', replace: 'follows', move: 'leftBehind', remove: 'leftBehind' }],
    ['owned by its VM on shared storage', { ...OWNED, ...SHARED }, { move: 'reattached', remove: 'leftBehind' }],
  ] as const)
    for (const [change, fate] of Object.entries(fates))
      it(`${custody}, ${change}: ${fate}`, async () => {
        const history = await ProxmoxHistory.start(storages);
        const edit = EDITS[change];
        if (edit) set(history, ...edit);
        const replace = edit ? [] : [NODE];
        assert.deepEqual([await fateInPlan(history, replace), await fateInRun(history, replace)], [fate, fate]);
      });

  for (const [custody, storages, act] of [
    ['stranded', LOCAL, ({ proxmox }) => proxmox.byHand.remove(HOLDER, { keepDisks: true })],
    [
      'lost',
      LOCAL,
      ({ proxmox: { site } }) => site.volumes.free(site.volumes.get(`local-lvm:vm-${HOLDER}-disk-0`, 'thor')),
    ],
    ['unknown, and recorded as held', LOCAL, (history) => cutOffProxmox(history)],
    ['unknown, and recorded as owned by its VM', OWNED, (history) => cutOffProxmox(history)],
  ] satisfies [string, typeof LOCAL, (history: ProxmoxHistory) => void][])
    it(`${custody}, replace: refused`, async () => {
      const history = await ProxmoxHistory.start(storages);
      const inRun = await fateInRun(history, [NODE], () => act(history));
      assert.deepEqual([await fateInPlan(history, [NODE]), inRun], ['refused', 'refused']);
    });

  for (const [custody, storages, fate] of [
    ['detached', LOCAL, 'follows'],
    ['lost with the VM that owned it', OWNED, 'empty'],
  ] as const)
    it(`${custody}, replace of a deleted VM: ${fate}`, async () => {
      const history = await ProxmoxHistory.start(storages);
      const { machines } = history.site.world;
      const { id } = machines.of(NODE)!.data!;
      await history.inProxmox(() => history.proxmox.byHand.remove(VM));
      assert.equal(await fateInPlan(history, [NODE]), fate);
      const { exitCode, output } = await history.run(['roll', '--replace', NODE]);
      assert.deepEqual([exitCode, machines.of(NODE)?.data?.id === id ? 'follows' : 'empty'], [0, fate], output);
    });

  for (const [custody, storages] of [
    ['held', SHARED],
    ['owned by its VM', { ...OWNED, ...SHARED }],
  ] as const) {
    const migrated = async (): Promise<ProxmoxHistory> => {
      const history = await ProxmoxHistory.start(storages);
      await history.byHand(NODE, { what: 'migrate', host: 'frey' });
      set(history, '.host', 'frey');
      return history;
    };

    it(`${custody}, a migration that the stack file keeps: stays`, async () => {
      const history = await migrated();
      assert.deepEqual((await history.plan())?.nodes, [{ name: NODE, action: 'apply' }]);
      assert.deepEqual([await fateInPlan(history), await fateInRun(history, [])], ['stays', 'stays']);
    });

    it(`${custody}, replace after such a migration: follows`, async () => {
      const history = await migrated();
      assert.deepEqual([await fateInPlan(history, [NODE]), await fateInRun(history, [NODE])], ['follows', 'follows']);
    });
  }

  it('promised by a replacement that was killed before the drain: nothing is left to do', async () => {
    const history = await ProxmoxHistory.start(OWNED);
    assert.equal((await history.run(['roll', '--replace', NODE], 1)).exitCode, 'killed');
    assert.deepEqual([(await history.plan())?.nodes, (await history.run(['roll'])).begun], [[], []]);
  });

  for (const phase of ['drain', 'last check'])
    it(`promised by a replacement that lost Proxmox in its ${phase}: not reported as moved`, async () => {
      const history = await ProxmoxHistory.start(OWNED);
      cutOffProxmox(history, phase);
      assert.equal(await fateInRun(history, [NODE]), 'refused');
      history.site.world.trouble = () => NO_TROUBLE;
      assert.deepEqual([(await history.status()).differences, (await history.plan())?.nodes], [[], []]);
      assert.deepEqual([await fateInPlan(history, [NODE]), await fateInRun(history, [NODE])], ['follows', 'follows']);
      assert.deepEqual(history.violations(), []);
    });
});
