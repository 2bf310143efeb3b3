import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ownershipTagsIn } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { SAVED } from '../compat/earlierCluster';
import { RELEASES } from '../compat/releases';
import { eventually } from '../real/harness';
import {
  clusterVms,
  coreApi,
  generations,
  powerCut,
  setKey,
  waitForOutput,
  withEdits,
} from '../support/engine-cluster';
import type { EngineLab } from '../support/engine-lab';
import { LabHistory } from '../support/labHistory';
import { testNetwork } from '../support/network';
import { parseAllDocuments } from 'yaml';
import { parseMachineConfiguration } from '@prox-ops/operations/clients/talosOutput';

const BASE = 236;
const [CONTROL_PLANE, WORKER, LATE] = ['lab-ctrl-1', 'lab-work-1', 'lab-work-3'];

describe('what prox-ops deletes', function () {
  this.timeout(1_200_000);
  this.bail(true);
  let site: LabHistory;
  let engine: EngineLab;

  before(async () => {
    site = await LabHistory.start('earlier', BASE, 1, RELEASES['0.7.0']);
    engine = site.cluster.engine;
  });
  afterEach(() => assert.deepEqual(site.violations(), []));
  after(() => engine?.close());

  const qm = (...words: (string | number)[]) => engine.lab.parts.proxmox.console.run(['qm', ...words.map(String)]);
  const vms = () => engine.lab.parts.proxmox.site.vms.all();
  const marks = () => vms().map(({ vmid, config }) => ({ vmid, marks: ownershipTagsIn(tagsIn(config['tags'])) }));
  const boots = async () => Object.values(await site.nodes()).map(({ boot }) => boot);

  function worker(vmId: number, address: string): object {
    const { host } = clusterVms(engine).find(({ name }) => name === WORKER)!;
    return { role: 'worker', vmId, host, address: testNetwork(BASE).map(address) };
  }

  function assertAllMarked(): string {
    const owner = marks()[0]?.marks[0]?.owner ?? assert.fail('no mark');
    assert.deepEqual(
      marks(),
      vms().map(({ vmid }) => ({ vmid, marks: [{ owner, vmId: vmid }] })),
    );
    return owner;
  }

  async function refused(why: RegExp, ...args: string[]): Promise<void> {
    const before = generations(engine);
    const { code, output } = await (args[0] === 'pulumi'
      ? site.cluster.pulumi(...args.slice(1))
      : site.cluster.proxOps(...args));
    assert.notEqual(code, 0, output);
    assert.match(output.replace(/\s+/g, ' '), why);
    assert.deepEqual(generations(engine), before);
  }

  it('marks the VMs, templates and holders of release 0.7.0, and restarts none', async () => {
    const before = [generations(engine), await boots()];
    await site.cluster.succeeds('up', '--yes');
    assertAllMarked();
    assert.deepEqual([generations(engine), await boots()], before);
    const { code, output } = await site.cluster.pulumi('preview', '--expect-no-changes');
    assert.equal(code, 0, output);
  });

  it('rolls them to a new release, whose templates and VMs have the mark', async () => {
    const before = generations(engine);
    await site.cluster.succeeds('release', 'v1.13.9');
    await site.cluster.succeeds('roll', '--yes', '--strategy', 'replace');
    assertAllMarked();
    assert.notEqual(generations(engine)[WORKER], before[WORKER]);
    assert.deepEqual(new Set(Object.values(await site.nodes()).map(({ talos }) => talos)), new Set(['v1.13.9']));
  });

  it("keeps an owner's VM that has taken the id of a template, also in a direct `pulumi up`", async () => {
    const { vmid, host } = clusterVms(engine).find(({ template, name }) => template && name.includes('12-4'))!;
    await qm('destroy', vmid);
    await engine.lab.parts.proxmox.console.run(['qm', 'create', `${vmid}`, '--name', 'accounting'], host);
    setKey(engine, 'releases.a', undefined);
    await refused(/another VM has its id now: it is accounting/, 'pulumi', 'up', '--yes', '--skip-preview');
    await site.cluster.succeeds('up', '--yes');
    assert.deepEqual(
      vms().flatMap(({ config }) => (/accounting|12-4/.test(config['name'] ?? '') ? config['name'] : [])),
      ['accounting'],
    );
    await qm('destroy', vmid);
  });

  it('keeps the VM of a worker that has joined after its run, and then treats it like any other', async () => {
    setKey(engine, `nodes.${LATE}`, worker(777, '10.20.67.97'));
    const run = site.cluster.begin('up', '--yes');
    const ended = engine.finished(run);
    await waitForOutput(run, new RegExp(`created machine configuration ${LATE}`));
    powerCut(run);
    await ended;
    await eventually(async () => (await coreApi(engine)).readNode({ name: LATE }));
    setKey(engine, `nodes.${LATE}.hardware`, { memory: 5120 });
    await site.cluster.succeeds('unlock');
    await refused(/needs a rollout|prox-ops roll/, 'up', '--yes');
    const before = generations(engine);
    await site.cluster.succeeds('roll', '--yes');
    assert.deepEqual([generations(engine), (await site.nodes())[LATE]?.memory], [before, 5120]);
    assert.deepEqual((await site.status()).differences, []);
  });

  it('replaces a dead node without a mark, and says that it has no proof', async () => {
    const { vmid } = clusterVms(engine).find(({ name }) => name === LATE)!;
    const tags = tagsIn(vms().find((vm) => vm.vmid === vmid)?.config['tags']).filter((tag) => !/^owner-/.test(tag));
    await qm('stop', vmid);
    await qm('set', vmid, '--tags', tags.join(';'));
    const output = await site.cluster.succeeds('roll', '--yes', '--replace', LATE);
    assert.match(output.replace(/\s+/g, ' '), new RegExp(`Nothing proves that VM ${vmid} belongs to this cluster`));
    assertAllMarked();
  });

  it('sends no configuration and adds no node after an authority was rotated', async () => {
    const live = parseMachineConfiguration(await site.talosctl(CONTROL_PLANE, 'get', 'machineconfig', '-o', 'json'));
    const { cluster } = parseAllDocuments(live ?? '')[0]!.toJS();
    const patch = JSON.stringify({ cluster: { aggregatorCA: cluster.etcd.ca } });
    await site.talosctl(CONTROL_PLANE, 'patch', 'machineconfig', '--patch', patch);
    const why = /another CA for the API aggregator/;
    for (const [key, value] of [
      [`nodes.${CONTROL_PLANE}.labels`, { a: 'b' }],
      ['nodes.lab-work-4', worker(778, '10.20.67.96')],
    ] as const)
      await withEdits(engine, () => {
        setKey(engine, key, value);
        return refused(why, 'up', '--yes');
      });
    await withEdits(engine, () => {
      setKey(engine, `nodes.${CONTROL_PLANE}.labels`, { a: 'b' });
      return refused(why, 'pulumi', 'up', '--yes', '--skip-preview');
    });
  });

  it('destroys such a cluster only for a user who names its VM, and keeps the mark in a rebuild', async () => {
    const owner = assertAllMarked();
    await site.cluster.succeeds('secrets', 'export', 'secrets-copy.yaml');
    await refused(new RegExp(`destroy --lose-vm ${CONTROL_PLANE}`), 'destroy', '--yes');
    await site.cluster.succeeds('destroy', '--yes', '--lose-vm', CONTROL_PLANE, '--lose-etcd');
    await site.cluster.succeeds('rebuild', '--yes', '--empty', '--secrets-copy', 'secrets-copy.yaml');
    assert.equal(assertAllMarked(), owner);
  });

  it('deletes and changes nothing of a later build with the same names and other secrets', async () => {
    const [owner, state] = [assertAllMarked(), join(engine.project, SAVED, 'state')];
    cpSync(state, `${state}-of-trial`, { recursive: true });
    engine.environment.TALOS_DESTROY_SECRETS = '1';
    await site.cluster.succeeds('destroy', '--yes', '--lose-secrets', 'lab');
    delete engine.environment.TALOS_DESTROY_SECRETS;
    await site.cluster.succeeds('up', '--yes', '--empty');
    assert.notEqual(assertAllMarked(), owner);

    rmSync(state, { recursive: true });
    renameSync(`${state}-of-trial`, state);
    await refused(/ownership tag of a cluster with other secrets/, 'destroy', '--yes');
    await withEdits(engine, () => {
      setKey(engine, `nodes.${WORKER}.labels`, { a: 'b' });
      return refused(/another CA for Talos/, 'up', '--yes');
    });
    engine.environment.PROX_OPS_TEARDOWN = 'lab';
    await refused(/other secrets/, 'pulumi', 'destroy', '--yes', '--skip-preview', '--exclude-protected');
  });
});
