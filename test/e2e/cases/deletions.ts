import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { parseMachineConfiguration } from '@prox-ops/operations/clients/talosOutput';
import { parseAllDocuments } from 'yaml';
import { savedAccess } from '../../../config/run/savedAccess';
import type { EarlierCluster } from '../../compat/earlierCluster';
import { eventually } from '../../real/harness';
import {
  clusterVms,
  coreApi,
  generations,
  powerCut,
  setKey,
  waitForOutput,
  withEdits,
} from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { LabHistory } from '../../support/labHistory';
import { assertAllTagged } from '../../support/ownershipTags';

const [CONTROL_PLANE, WORKER, LATE] = ['lab-ctrl-1', 'lab-work-1', 'lab-work-3'];

/**
 * Needs a control plane and two workers, and unused templates of Talos v1.12.5 in slot b. Leaves another cluster with the same
 * names, and the state of the first one.
 */
export function testDeletions(cluster: () => EarlierCluster): void {
  let site: LabHistory;
  let engine: EngineLab;

  before(async () => {
    site = new LabHistory(cluster());
    engine = site.cluster.engine;
    await site.cluster.succeeds('talosconfig', 'talosconfig');
    assert.deepEqual(site.violations(), []);
  });
  afterEach(() => assert.deepEqual(site.violations(), []));

  const qm = (...words: (string | number)[]) => engine.lab.parts.proxmox.console.run(['qm', ...words.map(String)]);
  const vms = () => engine.lab.parts.proxmox.site.vms.all();
  const state = () => savedAccess(engine.project, 'lab').state;

  function worker(vmId: number, address: string): object {
    const { host } = clusterVms(engine).find(({ name }) => name === WORKER)!;
    return { role: 'worker', vmId, host, address: engine.lab.world.network.map(address) };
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

  it("keeps an owner's VM that has taken the id of a template, also in a direct `pulumi up`", async () => {
    const { vmid, host } = clusterVms(engine).find(({ template, name }) => template && name.includes('12-5'))!;
    await qm('destroy', vmid);
    await engine.lab.parts.proxmox.console.run(['qm', 'create', `${vmid}`, '--name', 'accounting'], host);
    setKey(engine, 'releases.b', undefined);
    await refused(/another VM has its id now: it is accounting/, 'pulumi', 'up', '--yes', '--skip-preview');
    await site.cluster.succeeds('up', '--yes');
    assert.deepEqual(
      vms().flatMap(({ config }) => (/accounting|12-5/.test(config['name'] ?? '') ? config['name'] : [])),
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

  it('destroys such a cluster only for a user who names its VM, and gives a build with other secrets another tag', async () => {
    const owner = assertAllTagged(engine);
    await refused(new RegExp(`destroy --lose-vm ${CONTROL_PLANE}`), 'destroy', '--yes');
    cpSync(state(), `${state()}-of-trial`, { recursive: true });
    engine.environment.TALOS_DESTROY_SECRETS = '1';
    await site.cluster.succeeds('destroy', '--yes', '--lose-vm', CONTROL_PLANE, '--lose-etcd', '--lose-secrets', 'lab');
    delete engine.environment.TALOS_DESTROY_SECRETS;
    await site.cluster.succeeds('up', '--yes', '--empty');
    assert.notEqual(assertAllTagged(engine), owner);
  });

  it('deletes and changes nothing of that later build with the earlier state', async () => {
    rmSync(state(), { recursive: true });
    renameSync(`${state()}-of-trial`, state());
    await refused(/ownership tag of a cluster with other secrets/, 'destroy', '--yes');
    await withEdits(engine, () => {
      setKey(engine, `nodes.${WORKER}.labels`, { a: 'b' });
      return refused(/another CA for Talos/, 'up', '--yes');
    });
    engine.environment.PROX_OPS_TEARDOWN = 'lab';
    await refused(/other secrets/, 'pulumi', 'destroy', '--yes', '--skip-preview', '--exclude-protected');
  });
}
