import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { SystemDisk } from '../../lab/talos/disk';
import {
  clusterVms,
  coreApi,
  generations,
  killAt,
  powerCut,
  release,
  setKey,
  talosVersions,
} from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { assertBlocked, assertNoChange, SMALL, useCluster } from '../support/lab-suite';
import { eventsOf, phaseOf, untilEvent } from '../support/run-events';

const [CONTROL_PLANE, FIRST, SECOND] = SMALL.nodes as [string, string, string];
const NEW = 'v1.11.5';

describe('changes that only Talos makes', () => {
  const engine = useCluster({ ...SMALL, base: 116 });
  let [original, vms] = ['', {}];

  before(() => void ([original, vms] = [readFileSync(engine.stackFile, 'utf8'), generations(engine)]));
  afterEach(() => assert.deepEqual(generations(engine), vms));

  const patch = (machine: object): void => setKey(engine, 'talos.patches', { cluster: [{ machine }] });

  function nodesWith(text: string): string[] {
    const has = (vmid: number): boolean => {
      const hardware = engine.lab.parts.proxmox.hardware(vmid);
      return (hardware && SystemDisk.of(hardware)?.configuration)?.includes(text) === true;
    };
    return clusterVms(engine).flatMap(({ name, vmid, template }) => (!template && has(vmid) ? name : []));
  }

  async function updates(): Promise<number> {
    return (JSON.parse(await engine.pulumiSucceeds('stack', 'history', '--json', '--page-size', '99')) as []).length;
  }

  async function killAfter(node: string, ...command: string[]): Promise<void> {
    const run = engine.begin(...command, '--yes', '--json');
    const ended = engine.finished(run);
    await untilEvent(run, { type: 'node.finished', node });
    powerCut(run);
    await ended;
  }

  /** The nodes that differ from the stack file. None may count as changed by hand. */
  async function differing(): Promise<string[]> {
    const status = await engine.exits(0, 'status', '--json');
    const { differences } = JSON.parse(status) as { differences: { node: string; ways?: object }[] };
    assert.ok(!differences.some(({ ways }) => ways), status);
    return [...new Set(differences.map(({ node }) => node))].sort();
  }

  async function roll(): Promise<string[]> {
    const stdout = await engine.exits(0, 'roll', '--yes', '--json');
    return eventsOf({ stdout }).flatMap((event) => (event.type === 'node.started' ? event.node : []));
  }

  it('takes a sysctl back that a killed run has given to one node', async () => {
    patch({ sysctls: { 'vm.max_map_count': '262147' } });
    await killAfter(FIRST, 'up');
    assert.deepEqual([nodesWith('262147'), await differing()], [[FIRST], [CONTROL_PLANE, SECOND]]);
    writeFileSync(engine.stackFile, original);
    assert.deepEqual(await differing(), [FIRST]);
    await engine.pulumiSucceeds('up', '--yes', '--skip-preview');
    assert.deepEqual(nodesWith('262147'), []);
  });

  it('plans without a write to the stack file, also if that lacks the salt of the state', async () => {
    const text = original.replace(/^encryptionsalt:.*\n/m, '');
    assert.notEqual(text, original);
    writeFileSync(engine.stackFile, text);
    await engine.exits(0, 'plan');
    assert.equal(readFileSync(engine.stackFile, 'utf8'), text);
    writeFileSync(engine.stackFile, original);
  });

  it('gives all nodes a sysctl with one update', async () => {
    patch({ sysctls: { 'vm.max_map_count': '262147' } });
    const before = await updates();
    assert.equal((await roll()).length, 3);
    assert.deepEqual([(await updates()) - before, nodesWith('262147').length], [1, 3]);
    await assertNoChange(engine);
  });

  it('keeps the VM of a rebooted node in a direct update, if the run was killed before its own', async () => {
    setKey(engine, `nodes.${FIRST}.patches`, [{ machine: { env: { TZ: 'Europe/Oslo' } } }]);
    await killAfter(FIRST, 'roll');
    await engine.pulumiSucceeds('up', '--yes', '--skip-preview');
    assert.deepEqual([nodesWith('Europe/Oslo'), await differing()], [[FIRST], []]);
  });

  it('continues a killed upgrade in place, and ends it with one update', async () => {
    await assertInvariants(engine);
    await release(engine, NEW);
    await killAfter(CONTROL_PLANE, 'roll', '--strategy', 'in-place');
    assert.deepEqual(await differing(), [FIRST, SECOND]);
    setKey(engine, 'rollout.strategy', 'in-place');
    const before = await updates();
    assert.deepEqual(await roll(), [FIRST, SECOND]);
    assert.deepEqual([(await updates()) - before, Object.values(talosVersions(engine))], [1, [NEW, NEW, NEW]]);
    await assertNoChange(engine);
    // The only control plane has rebooted.
    const { invariants } = await engine.lab.monitor.judgement();
    const violated = invariants.flatMap(({ violations }) => violations.map(({ what }) => what));
    assert.deepEqual(violated, ['etcd lost its quorum: 0 of 1 voters run']);
  });

  it('makes the running Talos the default again if a node was booted from its menu before the abort', async () => {
    const { parts, world } = engine.lab;
    const { vmid } = clusterVms(engine).find(({ name }) => name === FIRST)!;
    const disk = SystemDisk.of(parts.proxmox.hardware(vmid)!)!;
    const previous = disk.installed;
    const text = readFileSync(engine.stackFile, 'utf8');
    await release(engine, 'v1.11.6');
    await killAt(engine, phaseOf(FIRST, 'join'), 'roll', '--yes', '--strategy', 'in-place', '--nodes', FIRST);
    // The menu starts the previous release once.
    const { installed } = disk;
    assert.equal(installed.version, 'v1.11.6');
    disk.installed = previous;
    const booted = new Promise<void>((resolve) => {
      const stop = world.events.on('machine.running', ({ node, talosVersion }) => {
        if (node === FIRST && talosVersion === previous.version) resolve(stop());
      });
    });
    await parts.proxmox.console.run(['qm', 'reset', String(vmid)]);
    await booted;
    disk.installed = installed;

    await engine.exits(0, 'abort', '--yes');
    assert.deepEqual([talosVersions(engine)[FIRST], disk.installed.version], [previous.version, previous.version]);
    await engine.exits(0, 'health');
    writeFileSync(engine.stackFile, text);
  });

  it('notices a Node that was deleted from Kubernetes, drains no other one, and registers it with start', async () => {
    await (await coreApi(engine)).deleteNode({ name: SECOND });
    assert.match(await engine.exits(2, 'health'), new RegExp(`Kubernetes has no node ${SECOND}`));
    assert.match(await engine.exits(0, 'status'), new RegExp(`${SECOND} is down[^]*prox-ops start`));
    await assertBlocked(engine, 'changed-by-hand', 'roll', '--yes', '--replace', FIRST);
    await engine.exits(0, 'start');
    assert.deepEqual(await differing(), []);
  });
});
