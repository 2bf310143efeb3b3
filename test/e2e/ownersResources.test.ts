import assert from 'node:assert/strict';
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AppsV1Api, KubeConfig } from '@kubernetes/client-node';
import { parseDocument } from 'yaml';
import type { Plan } from '../../driver/run/results';
import { editStack, generations, killAt } from '../support/engine-cluster';
import { assertNoChange, useCluster } from '../support/lab-suite';
import { REPOSITORY } from '../support/stack-files';
import { atTerminal } from '../support/terminal';

const [FIRST, WORKER, SECOND, SPARE] = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
/** The VMs and the template of test/fixtures/ownersProgram.js. */
const OWN_VMS = [500, 501, 502];

/** Each test continues the one before. */
describe("a stack with the owner's own VMs and other resources", () => {
  const files: Record<string, string> = { photos: 'photos-1', notes: 'notes-1' };
  const path = (name: string): string => join(engine.project, name);
  const saveFiles = (): void => writeFileSync(path('files.json'), JSON.stringify(files));
  const engine = useCluster({ nodes: [FIRST, WORKER, SECOND, SPARE], linstor: { placeCount: 2 }, base: 131 }, () => {
    const project = parseDocument(readFileSync(path('Pulumi.yaml'), 'utf8'));
    project.set('main', 'program.js');
    writeFileSync(path('Pulumi.yaml'), project.toString());
    copyFileSync(join(REPOSITORY, 'test/fixtures/ownersProgram.js'), path('program.js'));
    engine.environment['PROX_OPS_TEST_LIBRARY'] = join(REPOSITORY, 'build/components');
    saveFiles();
  });
  const ownVms = () => structuredClone(OWN_VMS.map((id) => engine.lab.parts.proxmox.site.vms.find(id)));
  /** What the provider of the files has done since the last call. */
  const operations = (): string[] => {
    const lines = readFileSync(path('operations.log'), 'utf8').split('\n').filter(Boolean);
    writeFileSync(path('operations.log'), '');
    return lines.sort();
  };
  const typing = (command: string, reply: string, first?: () => void) => {
    const env = { ...engine.lab.processEnvironment(), ...engine.environment };
    const program = `${process.execPath} ${join(REPOSITORY, 'driver/bin/prox-ops.js')}`;
    const prompt = { test: (screen: string) => /Type 'yes': $/.test(screen) && (first?.(), true) } as RegExp;
    return atTerminal(`${program} ${command}`, { cwd: engine.project, env }, [[prompt, reply]]);
  };
  let built: ReturnType<typeof ownVms>;

  before(() => {
    built = ownVms();
    assert.ok(built.every(Boolean));
    operations();
  });
  afterEach(() => assert.deepEqual(ownVms(), built));

  it('has only the nodes in status, verify and orphans', async () => {
    await engine.exits(0, 'snapshot');
    for (const command of ['status', 'verify', 'orphans'])
      assert.doesNotMatch(await engine.exits(0, command, '--json'), /nas|"vm[iI]d": ?50\d/);
    await engine.exits(0, 'plan', '--exit-code');
  });

  it('names a deletion, and makes it only with --yes', async () => {
    delete files['photos'];
    saveFiles();
    const { ownResources } = JSON.parse(await engine.exits(0, 'plan', '--json')) as Plan;
    assert.deepEqual(
      ownResources.map(({ action, name }) => `${action} ${name}`),
      ['delete photos'],
    );
    assert.match(await engine.exits(1, 'up'), /photos \(dynamic resource\) will be deleted[^]*Pass --yes/);
    assert.ok(existsSync(path('photos-1')));
    assert.match(await engine.exits(0, 'up', '--yes'), /photos \(dynamic resource\) will be deleted/);
    assert.deepEqual(operations(), ['delete photos-1']);
  });

  it('does not delete what has left the program since the prompt', async () => {
    files['notes'] = 'notes-2';
    saveFiles();
    const { code, output } = await typing('up', 'yes', () => writeFileSync(path('files.json'), '{}'));
    assert.match(output, /notes \(dynamic resource\) will be replaced[^]*would\s+delete\s+notes/);
    assert.deepEqual([code, operations()], [2, []]);
  });

  it('replaces a resource that may hold data only after a confirmation', async () => {
    saveFiles();
    assert.match(await engine.exits(1, 'up'), /notes \(dynamic resource\) will be replaced[^]*Pass --yes/);
    assert.deepEqual(operations(), []);
    assert.match(await engine.exits(0, 'up', '--yes'), /notes \(dynamic resource\) will be replaced/);
    assert.deepEqual(operations(), ['create notes-2', 'delete notes-1']);
  });

  it('replaces nodes, and keeps what has an input from their VMs if that stays the same', async () => {
    // It allows no outage of etcd.
    engine.lab.monitor.disarm();
    const before = generations(engine);
    await engine.exits(0, 'roll', '--replace', `${FIRST},${WORKER}`, '--yes');
    const after = generations(engine);
    assert.deepEqual(
      Object.keys(after).filter((name) => after[name] !== before[name]),
      [FIRST, WORKER],
    );
    assert.deepEqual(operations(), []);
    await assertNoChange(engine);
  });

  it('aborts a killed rollout', async () => {
    await killAt(engine, { type: 'phase.started', node: SPARE, phase: 'drain' }, 'roll', '--replace', SPARE, '--yes');
    await engine.exits(0, 'abort', '--yes');
    assert.deepEqual(operations(), []);
  });

  it('drains the host of those VMs, and shuts the cluster down and starts it', async () => {
    await engine.exits(0, 'shutdown', '--yes');
    await engine.exits(0, 'start');
    await engine.exits(0, 'host', 'drain', 'thor', '--yes');
    await engine.exits(0, 'host', 'resume', 'thor');
  });

  it('removes a node together with the resources that the program has for it', async () => {
    editStack(engine, (document, nodes) => document.deleteIn([...nodes, SPARE]));
    const output = await engine.exits(0, 'roll', '--yes');
    for (const name of ['child', 'record']) assert.match(output, new RegExp(`${SPARE}-${name} .*will be deleted`));
    assert.deepEqual(operations(), [`delete ${SPARE}-8006`, `delete ${SPARE}-child`]);
    // These want a worker for each replica, and `rebuild` waits for a healthy cluster.
    const config = new KubeConfig();
    config.loadFromString(await engine.lab.parts.kubernetes.adminKubeconfig());
    const [apps, body] = [config.makeApiClient(AppsV1Api), [{ op: 'replace', path: '/spec/replicas', value: 2 }]];
    await apps.patchNamespacedDeployment({ namespace: 'shop', name: 'api', body });
    await apps.patchNamespacedStatefulSet({ namespace: 'data', name: 'db', body });
    await engine.exits(0, 'health', '--wait');
  });

  it('rotates the credentials, catches up, and restores a backup', async () => {
    await engine.exits(0, 'secrets', 'rotate', '--yes');
    await engine.exits(0, 'catch-up');
    writeFileSync(path('key'), 'a passphrase for the archive', { mode: 0o600 });
    await engine.exits(0, 'backup', 'saved.age', '--passphrase-file', 'key');
    await engine.exits(0, 'restore', 'saved.age', '--passphrase-file', 'key');
    await assertNoChange(engine);
  });

  it('destroys the cluster with what needs it, and rebuilds both', async () => {
    const output = await engine.exits(0, 'destroy', '--yes');
    assert.match(output, /ALSO DELETED: your own .*k8s-work-1-record/);
    assert.match(output, /Kept: your own resources: .*nas \(VM\)/);
    const ofNodes = Object.entries({ [FIRST]: 8001, [WORKER]: 8004, [SECOND]: 8005 }).flatMap(([name, id]) => [
      `${name}-${id}`,
      `${name}-child`,
    ]);
    assert.deepEqual(
      operations(),
      ofNodes.map((name) => `delete ${name}`),
    );
    assert.deepEqual(ownVms(), built);
    assert.match(await engine.exits(0, 'destroy', '--yes'), /Nothing to destroy/);
    writeFileSync(path('files.json'), '{}');
    assert.match(await engine.exits(2, 'up', '--yes'), /would start empty[^]*prox-ops rebuild/);
    const rebuilt = await engine.exits(0, 'rebuild', '--yes');
    assert.match(rebuilt, /notes .* will be deleted/);
    assert.match(rebuilt, /snapshot: restored/);
    assert.deepEqual(operations(), [...ofNodes.map((name) => `create ${name}`), 'delete notes-2']);
    await assertNoChange(engine);
  });

  it("deletes the cluster's Talos secrets, and not the owner's", async () => {
    const command = ['destroy', '--yes', '--lose-secrets', 'prox-ops'];
    const { code, output } = await engine.proxOpsWith({ TALOS_DESTROY_SECRETS: '1' }, ...command);
    assert.equal(code, 0, output);
    const state = await engine.pulumiSucceeds('stack', 'export');
    assert.match(state, /::other-secrets"/);
    assert.doesNotMatch(state, /::prox-ops-secrets"/);
  });
});
