import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Deployment } from '../../driver/engine/state/deployment';
import { editStack, generations, talosVersions } from '../support/engine-cluster';
import { type HandmadeLab, QUICK } from '../support/handmade-lab';
import { REPOSITORY } from '../support/stack-files';
import { adoptedBy08 } from './adoptedCluster';
import { installFrom } from './earlierCluster';

const COMMENT = 'The search engine needs this.';

/** An owner's program with which no state can fit the VMs, because each run describes them in another way. */
const RESTLESS = `
require('@pulumi/pulumi').runtime.registerStackTransformation(({ name, props, opts }) =>
  name.endsWith('-vm') ? { props: { ...props, description: props.description.apply((text) => text + ', ' + Date.now()) }, opts } : undefined);
module.exports = require(${JSON.stringify(join(REPOSITORY, 'build/index.js'))});
`;

describe('a cluster that release 0.8.0 has adopted', function () {
  this.timeout(1_200_000);
  this.bail(true);
  let lab: HandmadeLab;

  const worker = () => lab.spec.nodes[1] ?? assert.fail();
  const stackFile = () => readFileSync(lab.engine.stackFile, 'utf8');
  const boots = () => lab.spec.nodes.map(({ name }) => lab.engine.lab.parts.talos.byNode(name)?.bootId);
  const assertKeepsVms = async () => assert.doesNotMatch(await lab.engine.pulumiSucceeds('preview'), /replace|delete/);

  before(async () => {
    lab = await adoptedBy08();
    const heldBack = [{ machine: { sysctls: { 'vm.max_map_count': '262144' } } }];
    editStack(lab.engine, (file) => {
      const patches = Object.assign(file.createNode(heldBack), { commentBefore: COMMENT });
      file.setIn(['config', 'prox-ops:talos', 'patches', 'worker'], patches);
    });
    lab.engine.lab.parts.proxmox.byHand.edit(102, { description: 'Has the Zigbee stick.' });
    installFrom(lab.engine, REPOSITORY);
  });
  after(() => lab?.engine.close());

  it('asks for one adopt before any change', async () => {
    assert.match(stackFile(), /\bkeep:/);
    const request = /restarts\s+nothing:\s+npx prox-ops adopt\n/;
    for (const args of [['plan'], ['up', '--yes'], ['roll', '--yes']])
      assert.match(await lab.proxOps(2, ...args), request);
    assert.match(await lab.engine.pulumiFails('preview'), /To finish the adoption/);
  });

  it('shows how the adoption would be finished, with the edit that was held back', async () => {
    const before = stackFile();
    assert.match(
      await lab.proxOps(0, 'adopt', '--dry-run'),
      /timeServers is \[\][^]*max_map_count[^]*restarts no node/,
    );
    assert.equal(stackFile(), before);
  });

  it('keeps its state and its stack file if the provider would change a VM after the migration', async () => {
    const vms = async () => {
      const { deployment } = JSON.parse(await lab.engine.pulumiSucceeds('stack', 'export')) as Deployment;
      const own = deployment.resources?.filter(({ urn }) => urn.endsWith('-vm')) ?? [];
      return own.map(({ inputs, outputs }) => ({ inputs, outputs }));
    };
    const before = [await vms(), stackFile()];
    const project = join(lab.engine.project, 'Pulumi.yaml');
    writeFileSync(join(lab.engine.project, 'restless.js'), RESTLESS);
    writeFileSync(project, readFileSync(project, 'utf8').replace(/^main:.*(\n .*)*/m, 'main: restless.js'));
    const output = await lab.proxOps(1, 'adopt');
    installFrom(lab.engine, REPOSITORY);
    assert.match(output, /provider\s+would\s+change\s+description/);
    assert.deepEqual([await vms(), stackFile()], before);
  });

  it('finishes the adoption, which restarts nothing and keeps the comments', async () => {
    const before = boots();
    assert.match(await lab.proxOps(0, 'adopt'), /restarts no node/);
    assert.deepEqual([stackFile().includes(COMMENT), /\bkeep(Configuration)?:/.test(stackFile())], [true, false]);
    await assertKeepsVms();
    await lab.proxOps(0, 'roll', '--yes', ...QUICK);
    assert.match((await lab.machine(worker())).configuration, /max_map_count/);
    assert.deepEqual(boots(), before);
  });

  it('gets a patch release in place', async () => {
    const before = generations(lab.engine);
    await lab.proxOps(0, 'release', 'v1.13.8', '--kubernetes', lab.spec.kubernetes);
    assert.doesNotMatch(await lab.proxOps(0, 'plan'), /will be deleted/);
    await lab.proxOps(0, 'roll', '--yes', ...QUICK);
    assert.deepEqual(Object.values(talosVersions(lab.engine)), ['v1.13.8', 'v1.13.8']);
    assert.deepEqual(generations(lab.engine), before);
    assert.match(
      String((await lab.machine(worker())).vm['description']),
      /^Talos v1\.13\.8, .*\n+Has the Zigbee stick\.$/,
    );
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

  it('gets Kubernetes in place, which restarts nothing', async () => {
    const before = boots();
    await lab.proxOps(0, 'release', 'v1.13.8', '--kubernetes', 'v1.35.3');
    await lab.proxOps(0, 'roll', '--yes', ...QUICK);
    const { configuration } = await lab.machine(lab.spec.nodes[0]);
    assert.match(configuration, /kubelet:v1\.35\.3/);
    assert.doesNotMatch(configuration, /validSubnets|advertisedSubnets/);
    assert.deepEqual(boots(), before);
    assert.match(await lab.proxOps(0, 'plan'), /Nothing to do/);
  });
});
