import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { cordoned, generations, powerCut, runPod } from '../support/engine-cluster';
import { EarlierCluster, SKIP_POLICIES, WORKERS } from './earlierCluster';
import type { Release } from './releases';
import { isOwnershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';

const [INTERRUPTED, WITHOUT_UP, BY_PULUMI, AFTER_UP] = WORKERS;
/** What Pulumi may change without an effect on a machine. */
const ONLY_IN_STATE = ['deleteUnreferencedDisksOnDestroy', 'purgeOnDestroy', 'timeouts'];
const ARCHIVE = ['archive.age', '--passphrase-file', 'archive-passphrase'] as const;
/** The earlier release must still read the stack file. */
const NO_WATCH = ['--set', 'rollout.watchTime=0', '--set', 'rollout.firstWatchTime=0'];

interface PreviewStep {
  op: string;
  urn: string;
  diffReasons?: string[];
  oldState?: { inputs: { startup?: { downDelay?: number }; tags?: string[] } };
  newState?: PreviewStep['oldState'];
}

/** Proxmox takes the default downDelay and the mark while the VM runs. */
function isHarmless(key: string, { oldState, newState }: PreviewStep): boolean {
  const tags = newState?.inputs.tags?.filter((tag) => !isOwnershipTag(tag));
  if (key.startsWith('tags')) return isDeepStrictEqual(tags, oldState?.inputs.tags);
  if (!key.startsWith('startup')) return ONLY_IN_STATE.includes(key);
  // The provider fills in -1 for a delay that is not set, and lists such keys in `__defaults`.
  const [before, after] = [oldState, newState].map((state) => ({ ...state?.inputs.startup, __defaults: [] }));
  return before?.downDelay === -1 && isDeepStrictEqual(after, { ...before, downDelay: 600 });
}

/** Tests on one cluster that an earlier release builds. Each continues where the one before has ended. */
export function testUpdateFrom(release: Release): void {
  const { format, archives } = release;
  let cluster: EarlierCluster;

  before(async () => {
    cluster = await EarlierCluster.start(release);
    await cluster.build();
    await cluster.succeeds('secrets', 'export', 'secrets-copy.yaml');
    if (archives) {
      writeFileSync(join(cluster.engine.project, ARCHIVE[2]), 'the passphrase of a test', { mode: 0o600 });
      await cluster.succeeds('backup', ...ARCHIVE);
    }
    for (const node of WORKERS) cluster.vm(node).dataDisk.content.state['photos'] = `of ${node}`;
  });
  beforeEach(() => cluster.install('current'));
  after(() => cluster?.engine.close());

  async function replacesAndKeepsData(nodes: string[], act: () => Promise<unknown>): Promise<void> {
    const before = generations(cluster.engine);
    await act();
    const replaced = Object.entries(generations(cluster.engine)).filter(([name, now]) => now !== before[name]);
    assert.deepEqual(replaced.map(([name]) => name).sort(), nodes);
    for (const node of nodes) {
      assert.equal(cluster.vm(node).dataDisk.content.state['photos'], `of ${node}`);
      assert.equal(await cordoned(cluster.engine, node), false);
    }
  }

  const roll = (node: string, ...more: string[]) =>
    cluster.succeeds('roll', '--yes', ...NO_WATCH, '--nodes', node, ...more);

  /** The events of the latest run, as its file has them. */
  function lastLog() {
    const runs = join(cluster.engine.project, '.prox-ops/runs');
    const file = readdirSync(runs)
      .sort()
      .findLast((name) => name.endsWith('.jsonl'))!;
    const lines = readFileSync(join(runs, file), 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line));
  }

  async function assertPlansNothing(): Promise<void> {
    const { nodes, effects, differences = [] } = JSON.parse(await cluster.succeeds('plan', '--json'));
    assert.deepEqual({ nodes, effects, differences }, { nodes: [], effects: [], differences: [] });
  }

  it('has a plan that restarts, replaces and configures no node', assertPlansNothing);

  it('has a preview that replaces nothing, and changes no image, no machine configuration and no VM but for its downDelay and mark', async () => {
    const { code, stdout, output } = await cluster.pulumi('preview', '--json');
    assert.equal(code, 0, output);
    const { steps = [], changeSummary } = JSON.parse(stdout);
    const changes = (steps as PreviewStep[])
      .filter(({ op, urn }) => op.includes('replace') || (op !== 'same' && /\$(proxmoxve|talos):/.test(urn)))
      .filter((step) => step.op !== 'update' || !step.diffReasons?.every((key) => isHarmless(key, step)))
      .map(({ op, urn, diffReasons = [] }) => `${op} ${urn.split('::').at(-1)} ${diffReasons.join()}`);
    assert.deepEqual(changes, []);
    assert.ok(changeSummary.same > 0);
  });

  it('has a copy of its secrets that still matches', () => cluster.succeeds('secrets', 'check', 'secrets-copy.yaml'));

  if (archives)
    it('gets its lost state and access back from the archive, with nothing to change', async () => {
      const saved = dirname(cluster.saved().state);
      renameSync(saved, `${saved}-earlier`);
      try {
        await cluster.succeeds('restore', ...ARCHIVE);
        await cluster.succeeds('secrets', 'check', 'secrets-copy.yaml');
        await assertPlansNothing();
      } finally {
        // The next tests need the state as the earlier release wrote it.
        rmSync(saved, { recursive: true, force: true });
        renameSync(`${saved}-earlier`, saved);
      }
    });

  if (format === 1)
    it('loses no VM to a bare `pulumi up` before its state is migrated', async () => {
      cluster.set(['nodes', INTERRUPTED, 'release'], 'b');
      await replacesAndKeepsData([], async () => {
        assert.match((await cluster.pulumi('up', '--yes')).output, /An earlier version of prox-ops created it/);
      });
    });

  it('shows the lease and the event log of a rollout that was killed before the update', async () => {
    cluster.install('earlier');
    cluster.set(['nodes', INTERRUPTED, 'release'], 'b');
    // The drain waits for this pod.
    await runPod(cluster.engine, 'slow', INTERRUPTED);
    cluster.engine.lab.faults.set('pod-never-terminates', INTERRUPTED);
    let ended: string | undefined;
    const running = cluster
      .proxOps('roll', '--yes', '--nodes', INTERRUPTED, ...SKIP_POLICIES)
      .then(({ output }) => (ended = output));
    while (ended === undefined && !(await cordoned(cluster.engine, INTERRUPTED))) await sleep(20);
    assert.equal(ended, undefined);
    powerCut({ pid: lastLog()[0].actor.pid } as ChildProcess);
    await running;
    cluster.engine.lab.faults.clear();
    cluster.install('current');
    const { lease } = JSON.parse(await cluster.succeeds('status', '--json'));
    assert.equal(lease.inProgress[0].node, INTERRUPTED);
    const { outcome, nodes } = JSON.parse(await cluster.succeeds('report', '--json'));
    assert.deepEqual([outcome, nodes[0].spans[0].phase], ['cut off', 'preflight']);
    assert.match(await cluster.succeeds('report', '--list'), /\bup\b.*done.*\broll\b.*cut off/s);
  });

  // One run for both: at its end, a roll migrates the state of all other nodes.
  it('keeps the data disks of that node and of the next one in a `roll` without an `up` before it', async () => {
    cluster.set(['nodes', WITHOUT_UP, 'release'], 'b');
    await replacesAndKeepsData([INTERRUPTED, WITHOUT_UP], () => roll(INTERRUPTED, WITHOUT_UP));
  });

  it('keeps its VMs in an `up`, after which the state has only current provider code', async () => {
    const before = generations(cluster.engine);
    await cluster.succeeds('up', ...SKIP_POLICIES);
    assert.deepEqual(generations(cluster.engine), before);
    const unmarked = cluster.engine.lab.parts.proxmox.site.vms
      .all()
      .filter(({ config }) => !tagsIn(config['tags']).some(isOwnershipTag));
    assert.deepEqual(
      unmarked.map(({ vmid }) => vmid),
      [],
    );
    const { resources } = JSON.parse((await cluster.pulumi('stack', 'export')).stdout).deployment;
    const code = (resources as { outputs?: { __provider?: string } }[]).flatMap((one) => one.outputs?.__provider ?? []);
    assert.ok(code.length > 0);
    for (const text of code) assert.match(text, /^exports\.handler = .*Provider\(.*\);$/);
  });

  describe('once its state is migrated', () => {
    it('keeps the data disk in a bare `pulumi up`', async () => {
      cluster.set(['nodes', BY_PULUMI, 'release'], 'b');
      await replacesAndKeepsData([BY_PULUMI], async () => {
        const { code, output } = await cluster.pulumi('up', '--yes', '--skip-preview');
        assert.equal(code, 0, output);
      });
    });

    // Such a VM still owns its data disk. real/life does the same for a VM that does not.
    if (format === 1)
      it('keeps the VM of a node that gets more memory', async () => {
        cluster.set(['nodes', AFTER_UP, 'hardware'], { memory: 2560 });
        await replacesAndKeepsData([], () => roll(AFTER_UP, ...SKIP_POLICIES));
        assert.equal(cluster.vm(AFTER_UP).memory, 2560 * 2 ** 20);
      });

    it('keeps the data disk in a replacement after an `up`, also if only the memory changes', async () => {
      cluster.set(['nodes', AFTER_UP, 'hardware'], { memory: 3072 });
      // Pulumi alone cannot move a disk that its VM still owns without a new release.
      if (format === 1)
        assert.match(
          (await cluster.pulumi('up', '--yes', '--skip-preview')).output,
          /would not get its data disk .* because VM \d+ owns it/,
        );
      await replacesAndKeepsData([AFTER_UP], () => roll(AFTER_UP, ...SKIP_POLICIES, '--strategy', 'replace'));
    });
  });
}
