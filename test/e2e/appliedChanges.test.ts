import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { effectOnPage } from '../support/change-table';
import {
  applyChange,
  compatibleGroups,
  type ConfigChange,
  configChanges,
  GPU_WORKER,
  WORKER,
} from '../support/config-changes';
import { coreApi, generations, setKey } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { assertNoChange, SMALL, useCluster } from '../support/lab-suite';
import { testNetwork } from '../support/network';
import { REPOSITORY } from '../support/stack-files';
import { testKubernetesUpgrade } from './cases/kubernetesUpgrade';
import { testKilledSettings, testKilledUpgrade } from './cases/talosOnly';

const PAGE = join(REPOSITORY, 'docs/config-changes.md');
const BASE = 118;
const NODES = ['k8s-ctrl-1', WORKER, GPU_WORKER];

/** Events of the lab when a machine is restarted or replaced. */
const RESTARTS = /^(vm\.(created|started|stopped|stop-requested|deleted)|machine\.down)$/;

/** Templates are created and deleted too, and do not count. */
function isOfNode(event: object): boolean {
  const { name, node = name } = event as { name?: string; node?: string };
  return node !== undefined && NODES.includes(node);
}

describe('the changes of docs/config-changes.md that keep the VM', () => {
  const address = (production: string) => testNetwork(BASE).map(production);
  let unchanged: string;

  const engine = useCluster({ ...SMALL, base: BASE, nodes: NODES }, () =>
    setKey(engine, 'releases.a.kubernetes', 'v1.33.4'),
  );

  before(() => void (unchanged = readFileSync(engine.stackFile, 'utf8')));

  function change(...changes: ConfigChange[]): void {
    const document = parseDocument(unchanged);
    for (const one of changes) applyChange(document, one);
    writeFileSync(engine.stackFile, document.toString({ lineWidth: 0 }));
  }

  /** The changes that the page lists with such an effect, in groups that can be applied at once. */
  function groupsWith(effect: RegExp): ConfigChange[][] {
    const page = readFileSync(PAGE, 'utf8');
    const all = configChanges(address).flatMap(([, changes]) => changes);
    return compatibleGroups(all.filter((one) => one.previewOnly === undefined && effect.test(effectOnPage(page, one))));
  }

  /** The next group is applied on top of this one, because a disk cannot shrink again. */
  async function assertApplied(group: ConfigChange[]): Promise<void> {
    await assertArrived(group);
    await assertNoChange(engine);
    unchanged = readFileSync(engine.stackFile, 'utf8');
  }

  /** Runs `act` and asserts that no machine was restarted or replaced. */
  async function undisturbed(act: () => Promise<unknown>): Promise<void> {
    const before = generations(engine);
    const { events } = engine.lab.world;
    const since = events.all().length;
    await act();
    const happened = events.all().slice(since);
    assert.deepEqual(
      happened.filter((event) => RESTARTS.test(event.type) && isOfNode(event)),
      [],
    );
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
  }

  async function labelsOf(node: string): Promise<Record<string, string>> {
    return (await (await coreApi(engine)).readNode({ name: node })).metadata?.labels ?? {};
  }

  /** Asserts that some of the changes reached the machines. */
  async function assertArrived(group: ConfigChange[]): Promise<void> {
    const vm = engine.lab.status().vms.find(({ name }) => name === WORKER);
    const hardware = engine.lab.parts.proxmox.hardware(vm?.vmid ?? 0);
    const gibibytes = hardware?.disks.map(({ bytes }) => bytes / 2 ** 30);
    for (const { what } of group) {
      if (what === 'a larger system disk') assert.equal(gibibytes?.[0], 120);
      if (what === 'a larger data disk') assert.equal(gibibytes?.[1], 250);
      if (what === 'more memory') assert.equal(hardware?.memory, 40 * 2 ** 30);
      if (what === 'a trunk for Multus') assert.equal(hardware?.nics.at(-1)?.trunks, '62;81');
      if (what === 'a node label') assert.equal((await labelsOf(WORKER)).rack, 'two');
    }
  }

  it('refuses a smaller disk in a direct update, before anything is changed', async () => {
    change({ key: 'nodes', what: 'by hand', edits: [[['prox-ops:nodes', WORKER, 'hardware'], { disk: 80 }]] });
    await undisturbed(async () => {
      assert.match(await engine.pulumiFails('up', '--yes'), /scsi0 of k8s-work-1.*100 to 80 GiB/);
    });
    change();
  });

  it('refuses another name of the cluster with one message', async () => {
    change({ key: 'cluster.name', what: 'by hand', edits: [[['prox-ops:cluster', 'name'], 'other']] });
    const { code, output } = await engine.proxOps('plan');
    change();
    assert.notEqual(code, 0);
    assert.match(output, /Talos secrets/);
    assert.doesNotMatch(output, /unprotect|preview failed/);
  });

  it('applies settings one node at a time while all machines run', async () => {
    const groups = groupsWith(/^(applied to|at once on|no node changes)/);
    assert.ok(groups.flat().length >= 20, `expected at least 20 changes, found ${groups.flat().length}`);
    for (const group of groups) {
      change(...group);
      await undisturbed(() => engine.exits(0, 'up'));
      await assertApplied(group);
    }
  });

  testKilledSettings(engine);
  testKubernetesUpgrade(engine);
  testKilledUpgrade(engine);

  describe('with an outage of its only etcd member', () => {
    before(() => void (unchanged = readFileSync(engine.stackFile, 'utf8')));

    it('reboots and restarts one node at a time, and keeps all VMs', async () => {
      const before = generations(engine);
      for (const group of groupsWith(/^(reboots|restarts) /)) {
        change(...group);
        await engine.exits(0, 'roll', '--yes');
        assert.deepEqual(generations(engine), before);
        await assertApplied(group);
      }
      const { invariants } = await engine.lab.monitor.judgement();
      const violated = invariants.flatMap(({ violations }) => violations.map(({ what }) => what));
      assert.deepEqual(new Set(violated), new Set(['etcd lost its quorum: 0 of 1 voters run']));
    });
  });
});
