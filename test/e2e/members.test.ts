import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { generations, setKey, waitForOutput } from '../support/engine-cluster';
import { assertNoChange, SMALL, useLab } from '../support/lab-suite';
import { testNetwork } from '../support/network';
import { REPOSITORY } from '../support/stack-files';

const BASE = 207;
const UP = ['up', '--yes', '--skip-preview'];

const PROGRAM = `
const k8s = require('@pulumi/kubernetes');
const pulumi = require('@pulumi/pulumi');
const { Cluster } = require(${JSON.stringify(join(REPOSITORY, 'build/components/index.js'))});

const cluster = new Cluster();
const nodes = cluster.facts.nodes.map(({ name }) => cluster.node(name));
const provider = new k8s.Provider('mine', { kubeconfig: cluster.kubeconfig });
if (!process.env.CNI_IS_RESTORED)
  new k8s.helm.v3.Release('cni', { name: 'cilium', namespace: 'kube-system', chart: 'lab/charts/cilium' }, { provider });
for (const { name, vm, joined } of nodes) {
  const args = { metadata: { name, namespace: 'default' }, data: { vm: vm.id } };
  new k8s.core.v1.ConfigMap('of-' + name, args, { ...cluster.kubernetesOptions, dependsOn: joined });
}
module.exports = {
  kubeconfig: cluster.kubeconfig,
  talosconfig: cluster.talosconfig,
  server: pulumi.unsecret(cluster.kubeconfig.apply((text) => /https:[\\w.:/]+/.exec(text)[0])),
  macs: pulumi.all(nodes.map(({ vm }) => vm.macAddresses.apply((all) => all.length))).apply((all) => all.length),
  templates: cluster.templates.map(({ vm }) => vm.name),
};
`;

/** Each test continues the one before. */
describe('a program that uses the members of a cluster', () => {
  const engine = useLab({ ...SMALL, base: BASE });

  const outputs = async () => JSON.parse(await engine.pulumiSucceeds('stack', 'output', '--json'));

  /** When each resource of the owner was created. */
  async function owned(): Promise<Record<string, string>> {
    const { resources } = JSON.parse(await engine.pulumiSucceeds('stack', 'export')).deployment;
    const all = resources as { urn: string; created: string }[];
    const named = all.map(({ urn, created }) => [urn.split('::').at(-1)!, created] as const);
    return Object.fromEntries(named.filter(([name]) => /^(mine|cni|of-.*)$/.test(name)));
  }

  before(async () => {
    const file = join(engine.project, 'Pulumi.yaml');
    const project = parseDocument(readFileSync(file, 'utf8'));
    project.set('main', 'index.js');
    writeFileSync(file, project.toString());
    writeFileSync(join(engine.project, 'index.js'), PROGRAM);
    // Without k8s-work-1, the lab adds no workloads.
    for (const key of ['nodes.k8s-work-1', 'linstor', 'cilium', 'roles.worker.dataDisk'])
      setKey(engine, key, undefined);
    setKey(engine, 'cluster.cni', 'none');
    setKey(engine, 'addons', { driverAccess: false });
    await engine.pulumiSucceeds('stack', 'select', '--create', 'lab');
  });

  it('ends a first build whose API never answers, and leaves a talosconfig to find out why', async () => {
    engine.lab.faults.set('kubernetes-api-down');
    setKey(engine, 'rollout.nodeReadyTimeout', 30);
    await engine.pulumiFails(...UP);
    setKey(engine, 'rollout.nodeReadyTimeout', undefined);
    assert.deepEqual(await owned(), {});
    assert.match(await engine.exits(0, 'talosconfig'), /^contexts:/m);
  });

  it('installs its CNI with its own provider in the update that finishes the build', async () => {
    const update = engine.start('pulumi', [...UP, '--non-interactive', '--color', 'never']);
    const finished = engine.finished(update);
    await waitForOutput(update, /k8s-work-2-gate creating/);
    engine.lab.faults.clear();
    const { code, output } = await finished;
    assert.equal(code, 0, output);
    assert.deepEqual(Object.keys(await owned()).sort(), ['cni', 'mine', 'of-k8s-ctrl-1', 'of-k8s-work-2']);
  });

  it('changes nothing, and does not wait, in an update while the API is down', async () => {
    engine.lab.faults.set('kubernetes-api-down');
    await engine.pulumiSucceeds(...UP, '--expect-no-changes').finally(() => engine.lab.faults.clear());
  });

  /** Gives k8s-work-2 a new VM. Another node must have a change too, so that no update of the whole stack follows. */
  async function replaceWorker(memory: number): Promise<void> {
    const before = generations(engine);
    setKey(engine, 'roles.worker.memory', memory);
    await engine.exits(0, 'roll', '--yes', '--nodes', 'k8s-work-2', '--strategy', 'replace');
    const changed = Object.entries(generations(engine)).filter(([name, now]) => now !== before[name]);
    assert.deepEqual(Object.keys(Object.fromEntries(changed)), ['k8s-work-2']);
  }

  it('keeps the resources and outputs of all nodes and templates in the update of one node', async () => {
    const before = [await owned(), await outputs()];
    assert.equal(before[1].macs, 2);
    setKey(engine, 'nodes.k8s-ctrl-1.hardware', { memory: 17_408 });
    await replaceWorker(4096).finally(() => setKey(engine, 'nodes.k8s-ctrl-1.hardware', undefined));
    assert.deepEqual([await owned(), await outputs()], before);
  });

  it('keeps its resources and outputs while a new worker is not built yet', async () => {
    const address = testNetwork(BASE).map('10.20.67.6');
    setKey(engine, 'nodes.k8s-work-3', { role: 'worker', vmId: 8006, host: 'odin', address });
    const before = await owned();
    await replaceWorker(5120);
    assert.deepEqual([await owned(), (await outputs()).macs], [before, 2]);
  });

  it('is destroyed, and rebuilt from a snapshot with that worker', async () => {
    const before = await outputs();
    const snapshot = join(engine.project, 'etcd.db');
    await engine.exits(0, 'snapshot', snapshot);
    await engine.exits(0, 'destroy', '--yes');
    engine.environment.CNI_IS_RESTORED = '1';
    await engine.exits(0, 'rebuild', '--yes', '--snapshot', snapshot);
    assert.deepEqual(await outputs(), { ...before, macs: 3 });
    await assertNoChange(engine);
  });

  it('is adopted with that program', async () => {
    const before = [generations(engine), await outputs()];
    await engine.exits(0, 'talosconfig', 'talosconfig');
    const site = ['--talosconfig', 'talosconfig', '--image-factory', engine.lab.world.network.imageFactoryUrl];
    await engine.exits(0, 'adopt', '--yes', '--overwrite', ...site);
    await engine.exits(0, 'up', '--yes');
    assert.deepEqual([generations(engine), (await outputs()).server], [before[0], before[1].server]);
    await assertNoChange(engine);
  });
});
