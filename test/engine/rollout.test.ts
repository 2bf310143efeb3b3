import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runEnvironment } from '@prox-ops/operations';
import {
  editStack,
  generations,
  powerCut,
  setHostStorage,
  talosVersions,
  waitForOutput,
} from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2'];
/** The nodes that get another release. */
const REPLACED = ['k8s-ctrl-1', 'k8s-work-1'];
const RELEASE = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };

type Properties = { clone?: { full: boolean }; access?: { plaintext: string } };
type Entry = { urn: string; inputs: Properties; outputs: Properties };

/**
 * What only the real engine can show, and what must work after every change. test/simulation and the nightly test/e2e have
 * everything else. Each test continues with the cluster of the previous one.
 */
describe('a rollout on the real engine', () => {
  let engine: EngineLab;

  before(async () => {
    const rollout = { healthPasses: 1, strategy: 'replace' };
    engine = await EngineLab.start({ base: 111, nodes: NODES, rollout, linstor: { placeCount: 1 } });
    // The host of k8s-work-1. The others keep their system disks on Ceph.
    setHostStorage(engine, 'thor', 'local-lvm');
  });

  after(async () => {
    await engine?.close();
  });

  it('needs a cluster, which up builds', async () => {
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
    const status = engine.lab.status();
    assert.equal(status.kubernetes.nodes.filter((node) => node.ready).length, NODES.length);
    assert.equal(status.etcd.members.filter((member) => member.role === 'voter').length, 3);
  });

  it('is not updated again by an up that finds nothing to change', async () => {
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    assert.match(up.output, /Nothing had to be changed/);
    const { stdout } = await engine.pulumi(['stack', 'history', '--json']);
    assert.equal((JSON.parse(stdout) as object[]).length, 1);
  });

  it('is refused by the preview of pulumi up, which would replace two nodes', async () => {
    const before = generations(engine);
    editStack(engine, (document, nodes) => {
      document.setIn(['config', 'prox-ops:releases', 'b'], document.createNode(RELEASE));
      for (const node of REPLACED) document.setIn([...nodes, node, 'release'], 'b');
    });
    const up = await engine.pulumi(['up', '--yes']);
    assert.notEqual(up.code, 0);
    assert.match(up.output, /only one node, and this one has k8s-\S+ (and )?k8s-\S+/);
    assert.match(up.output, /prox-ops roll/);
    assert.deepEqual(generations(engine), before);
  });

  it('is refused by the rollout lease in pulumi up --skip-preview', async () => {
    const before = generations(engine);
    const up = await engine.pulumi(['up', '--yes', '--skip-preview'], runEnvironment({ planOnly: true }));
    assert.notEqual(up.code, 0);
    assert.match(up.output, /cannot begin\. The rollout lease is not free/);
    assert.deepEqual(generations(engine), before);
  });

  it('is refused by a policy before a node is touched', async () => {
    const before = generations(engine);
    const settings = join(engine.project, 'Pulumi.lab.policies.json');
    writeFileSync(
      settings,
      JSON.stringify({ 'vm-tags': { required: ['backup-daily'] }, 'host-memory': { reserve: 262_000 } }),
    );
    const roll = await engine.proxOps('roll', '--yes');
    writeFileSync(settings, '{}');
    assert.equal(roll.code, 2, roll.output);
    assert.match(roll.output, /the tag backup-daily would miss/);
    // This policy needs the hosts of the stack file.
    assert.match(roll.output, /only 144 MiB are available/);
    assert.deepEqual(generations(engine), before);
  });

  it('I8 replaces both nodes in a second run after it was killed while it created a VM', async () => {
    const before = generations(engine);
    const driver = engine.begin('roll', '--yes', '--json');
    const finished = engine.finished(driver);
    await waitForOutput(driver, /"phase\.started","node":"k8s-ctrl-1","phase":"create VM"/);
    powerCut(driver);
    await finished;
    const again = await engine.proxOps('roll', '--yes');
    assert.equal(again.code, 0, again.output);
    const after = generations(engine);
    for (const node of NODES) assert.equal(after[node] !== before[node], REPLACED.includes(node), node);
    for (const node of REPLACED) assert.equal(talosVersions(engine)[node], RELEASE.talos);
    await assertInvariants(engine);
  });

  it('has made a linked clone on LVM-thin and a copy on Ceph, and has credentials only in outputs', async () => {
    const { stdout } = await engine.pulumi(['stack', 'export', '--show-secrets']);
    const { resources } = (JSON.parse(stdout) as { deployment: { resources: Entry[] } }).deployment;
    const entry = (name: string) => resources.find(({ urn }) => urn.endsWith(`::${name}`))!;
    assert.equal(entry('k8s-work-1-vm').inputs.clone?.full, false);
    assert.match(engine.lab.parts.proxmox.hardware(8001)?.disks[0]?.volid ?? '', /^vms-ceph:vm-8001-disk-\d$/);
    for (const name of ['k8s-work-1-identity', 'k8s-work-1-drain', 'k8s-work-2-drain']) {
      assert.match(entry(name).inputs.access?.plaintext ?? '', /^"[\w-]{43}"$/);
      assert.ok(entry(name).outputs.access?.plaintext.includes('talosconfig'));
    }
  });

  it('leaves no change for a preview, neither of a replaced node nor of one that was only built', async () => {
    const preview = await engine.pulumi(['preview', '--expect-no-changes']);
    assert.equal(preview.code, 0, preview.output);
  });
});
