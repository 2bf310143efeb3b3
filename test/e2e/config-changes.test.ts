import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CoreV1Api, KubeConfig } from '@kubernetes/client-node';
import { parseDocument } from 'yaml';
import { applyChange, configChanges, compatibleGroups, type ConfigChange, WORKER } from '../support/config-changes';
import { effectsOf, type Effects } from '../support/change-effects';
import { changeTables, effectOnPage, type Row } from '../support/change-table';
import { generations } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { generatedPart, withGeneratedPart } from '../support/generated-part';
import { testNetwork } from '../support/network';
import { REPOSITORY } from '../support/stack-files';
import { assertInvariants } from '../support/invariants';

const CONTROL_PLANES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3'];
const GPU_WORKERS = ['k8s-work-4', 'k8s-work-14'];
const WORKERS = [WORKER, ...GPU_WORKERS];
const GROUPS: [string, string[]][] = [
  ['every node', [...CONTROL_PLANES, ...WORKERS]],
  ['every control plane', CONTROL_PLANES],
  ['every worker', WORKERS],
  ['every node of that variant', GPU_WORKERS],
  ['every node of that variant', [...CONTROL_PLANES, WORKER]],
];
const SCRIPT = 'docs config-changes';
const PAGE = join(REPOSITORY, 'docs/config-changes.md');
const BASE = 117;

/** Events of the lab when a machine is restarted or replaced. */
const RESTARTS = /^(vm\.(created|started|stopped|stop-requested|deleted)|machine\.down)$/;

/** Templates are created and deleted too, and do not count. */
function isOfNode(event: object): boolean {
  const { name, node = name } = event as { name?: string; node?: string };
  return node !== undefined && [...CONTROL_PLANES, ...WORKERS].includes(node);
}

describe('docs/config-changes.md, the effects of changes to the stack file', () => {
  const address = (production: string) => testNetwork(BASE).map(production);
  let engine: EngineLab;
  let unchanged: string;

  before(async () => {
    const nodes = [...CONTROL_PLANES, ...WORKERS];
    engine = await EngineLab.start({ base: BASE, nodes, rollout: { healthPasses: 1 }, linstor: { placeCount: 1 } });
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
    unchanged = readFileSync(engine.stackFile, 'utf8');
  });

  after(async () => {
    await engine.close();
  });

  function change(...changes: ConfigChange[]): void {
    const document = parseDocument(unchanged);
    for (const one of changes) applyChange(document, one);
    writeFileSync(engine.stackFile, document.toString({ lineWidth: 0 }));
  }

  async function planOf(one: ConfigChange): Promise<Effects> {
    change(one);
    const plan = await engine.proxOps('plan', '--json');
    change();
    return effectsOf(plan);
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
    const again = await engine.pulumi(['preview', '--expect-no-changes']);
    assert.equal(again.code, 0, again.output);
    unchanged = readFileSync(engine.stackFile, 'utf8');
  }

  /** Runs `act` and asserts that no machine was restarted or replaced. */
  async function undisturbed(act: () => Promise<void>): Promise<void> {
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
    const config = new KubeConfig();
    config.loadFromString(await engine.lab.parts.kubernetes.adminKubeconfig());
    return (await config.makeApiClient(CoreV1Api).readNode({ name: node })).metadata?.labels ?? {};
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

  it('matches the plans of a cluster', async () => {
    const topics: [title: string, rows: Row[]][] = [];
    const failures: string[] = [];
    for (const [title, changes] of configChanges(address)) {
      const ofTopic: Row[] = [];
      for (const one of changes)
        await planOf(one).then(
          (effects) => ofTopic.push({ change: one, effects }),
          (error: unknown) => failures.push(`${one.key}, ${one.what}: ${String(error)}`),
        );
      topics.push([title, ofTopic]);
    }
    const tables = changeTables(topics, GROUPS);
    if (process.env.PROX_OPS_WRITE_DOCS === '1')
      writeFileSync(PAGE, withGeneratedPart(readFileSync(PAGE, 'utf8'), SCRIPT, tables));
    assert.deepEqual(failures, []);
    assert.equal(generatedPart(readFileSync(PAGE, 'utf8'), SCRIPT), tables);
  }).timeout(60 * 60_000);

  it('refuses a smaller disk in a direct update, before anything is changed', async () => {
    change({ key: 'nodes', what: 'by hand', edits: [[['prox-ops:nodes', WORKER, 'hardware'], { disk: 80 }]] });
    await undisturbed(async () => {
      const up = await engine.pulumi(['up', '--yes']);
      assert.notEqual(up.code, 0);
      assert.match(up.output, /disk scsi0 of k8s-work-1 cannot shrink from 100 to 80 GiB/);
    });
    change();
  });

  it('refuses another name of the cluster with one message', async () => {
    change({ key: 'cluster.name', what: 'by hand', edits: [[['prox-ops:cluster', 'name'], 'other']] });
    const { code, output } = await engine.proxOps('plan');
    change();
    assert.notEqual(code, 0);
    assert.match(output, /would delete the Talos secrets/);
    assert.doesNotMatch(output, /unprotect|preview failed/);
  });

  it('applies settings one node at a time while all machines run', async () => {
    const groups = groupsWith(/^(applied to|at once on|no node changes)/);
    assert.ok(groups.flat().length >= 20, `expected at least 20 changes, found ${groups.flat().length}`);
    for (const group of groups) {
      change(...group);
      await undisturbed(async () => {
        const up = await engine.proxOps('up');
        assert.equal(up.code, 0, up.output);
      });
      await assertApplied(group);
    }
  });

  it('reboots and restarts one node at a time, and keeps all VMs', async () => {
    const before = generations(engine);
    for (const group of groupsWith(/^(reboots|restarts) /)) {
      change(...group);
      const up = await engine.proxOps('up');
      assert.match(up.output, /This update would (restart|reboot) /);
      const roll = await engine.proxOps('roll', '--yes');
      assert.equal(roll.code, 0, roll.output);
      assert.deepEqual(generations(engine), before);
      await assertInvariants(engine);
      await assertApplied(group);
    }
  });

  it('applies a changed configuration in a roll without replacing a node', async () => {
    change({ key: 'nodes', what: 'by hand', edits: [[['prox-ops:nodes', WORKER, 'labels'], { rack: 'three' }]] });
    await undisturbed(async () => {
      const roll = await engine.proxOps('roll', '--yes');
      assert.equal(roll.code, 0, roll.output);
    });
    assert.equal((await labelsOf(WORKER)).rack, 'three');
  });
});
