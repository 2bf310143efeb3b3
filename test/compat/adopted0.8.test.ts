import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { editStack, generations, talosVersions } from '../support/engine-cluster';
import { isoLab } from '../support/handmade';
import { HandmadeLab, QUICK } from '../support/handmade-lab';
import { REPOSITORY } from '../support/stack-files';
import { installFrom } from './earlierCluster';
import { checkoutOf, RELEASES } from './releases';

describe('a cluster that release 0.8.0 has adopted', function () {
  this.timeout(1_200_000);
  this.bail(true);
  let lab: HandmadeLab;

  const worker = () => lab.spec.nodes[1] ?? assert.fail();
  const stackFile = () => readFileSync(lab.engine.stackFile, 'utf8');
  const assertKeepsVms = async () => assert.doesNotMatch(await lab.engine.pulumiSucceeds('preview'), /replace|delete/);

  before(async () => {
    const earlier = await checkoutOf(RELEASES['0.8.0']);
    lab = await HandmadeLab.start(142, (network) => {
      const spec = isoLab(network);
      Object.assign(spec.nodes[1]?.options ?? {}, { scsi1: 'local-lvm:10', rng0: 'source=/dev/urandom' });
      return spec;
    });
    lab.engine.environment['PROX_OPS_TOOLS_FROM_PATH'] = '1';
    installFrom(lab.engine, earlier);
    // That release refuses a VM without cloud-init.
    const policies = join(lab.engine.project, 'Pulumi.lab.policies.json');
    writeFileSync(policies, JSON.stringify({ 'address-fixed': 'advisory' }));
    await lab.adopt(0);
    await lab.proxOps(0, 'up', '--yes');
    rmSync(policies);
    const heldBack = [{ machine: { sysctls: { 'vm.max_map_count': '262144' } } }];
    editStack(lab.engine, (file) => file.setIn(['config', 'prox-ops:talos', 'patches', 'worker'], heldBack));
    installFrom(lab.engine, REPOSITORY);
  });
  after(() => lab?.engine.close());

  it('has nothing to do after the update of prox-ops', async () => {
    assert.match(stackFile(), /\bkeep:/);
    assert.match(await lab.proxOps(0, 'plan'), /A rollout would change nothing[^]*has rng0/);
    await assertKeepsVms();
  });

  it('gets a patch release in place, but not the edits that were held back', async () => {
    const before = generations(lab.engine);
    await lab.proxOps(0, 'release', 'v1.13.8', '--kubernetes', lab.spec.kubernetes);
    assert.doesNotMatch(await lab.proxOps(0, 'plan'), /will be deleted/);
    await lab.proxOps(0, 'roll', '--yes', ...QUICK);
    assert.deepEqual(Object.values(talosVersions(lab.engine)), ['v1.13.8', 'v1.13.8']);
    assert.deepEqual(generations(lab.engine), before);
    assert.doesNotMatch((await lab.machine(worker())).configuration, /max_map_count/);
    assert.doesNotMatch(stackFile(), /\bkeep:/);
    await assertKeepsVms();
  });

  it('replaces a VM once the loss of its device is accepted, and keeps its name and its data', async () => {
    const dataDisk = () => lab.engine.lab.parts.proxmox.hardware(102)?.disks[1]?.content.state ?? assert.fail();
    dataDisk()['photos'] = 'all';
    const replace = ['roll', '--yes', '--replace', worker().name, ...QUICK];
    assert.match(await lab.proxOps(2, ...replace), /rng0/);
    await lab.proxOps(0, ...replace, '--set', `rollout.acceptMissing=${worker().name}:rng0`);
    const { vm, configuration } = await lab.machine(worker());
    assert.deepEqual([vm['name'], vm['rng0'], dataDisk()['photos']], ['talos-w1', undefined, 'all']);
    assert.match(configuration, /max_map_count/);
  });
});
