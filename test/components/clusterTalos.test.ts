import assert from 'node:assert/strict';
import { configuration, Recording } from './support/recording';

const CONFIG = 'talos:machine/configurationApply:ConfigurationApply';

describe('the Talos resources of the production cluster', () => {
  let recording: Recording;

  before(async () => {
    recording = await Recording.of(configuration());
  });

  it('protects and retains the secrets, and keeps the version of the first build', () => {
    const { opts } = recording.get('prox-ops-secrets');
    assert.equal(opts.protect, true);
    assert.equal(opts.retainOnDelete, true);
    assert.deepEqual(opts.ignoreChanges, ['talosVersion']);
    assert.equal(opts.import, undefined);
  });

  it('imports an existing secrets.yaml', async () => {
    const imported = await Recording.of(configuration((raw) => (raw.talos.importSecrets = 'talos/secrets.yaml')));
    assert.equal(imported.get('prox-ops-secrets').opts.import, 'talos/secrets.yaml');
    assert.equal(imported.get('prox-ops-secrets').opts.protect, true);
  });

  it('replaces a configuration together with its VM', () => {
    for (const { opts, parent, name, secrets } of recording.ofType(CONFIG)) {
      assert.equal(opts.deleteBeforeReplace, true);
      assert.deepEqual(opts.replaceOnChanges, ['node']);
      assert.equal(`${parent}-config`, name);
      assert.ok(secrets.includes('machineConfigurationInput'));
    }
  });

  it('gives a machine configuration all of its timeouts, because the provider fails when one is missing', () => {
    for (const { inputs } of recording.ofType(CONFIG))
      assert.deepEqual(Object.keys(inputs.timeouts).sort(), ['create', 'delete', 'update']);
  });

  it('lets the provider render no machine configuration, and gives mocks the patches', () => {
    assert.deepEqual(
      recording.calls.filter(({ token }) => token.startsWith('talos:machine/')),
      [],
    );
    assert.match(recording.get('k8s-ctrl-1-config').inputs.machineConfigurationInput.value, /hostname: k8s-ctrl-1\n/);
  });

  it('creates only machines in an update that ends before the bootstrap', async () => {
    const machines = await Recording.of(configuration(), undefined, { beforeKubernetes: true });
    const made = new Set(machines.all.map(({ type }) => type));
    assert.ok(made.has('prox-ops:cluster:ControlPlane'));
    assert.equal(machines.ofType(CONFIG).length, 15);
    const own = [...made].filter((type) => type.startsWith('pulumi-nodejs:dynamic/'));
    assert.deepEqual(own.map((type) => type.split(':').at(-1)).sort(), [
      'DataDisk',
      'DataDiskSize',
      'DeletionGuard',
      'NodeIdentity',
    ]);
    for (const type of ['talos:machine/bootstrap:Bootstrap', 'talos:cluster/kubeconfig:Kubeconfig'])
      assert.equal(made.has(type), false);
  });

  it('never changes or repeats the bootstrap', () => {
    const { opts, dependsOn } = recording.get('prox-ops-bootstrap');
    assert.deepEqual(opts.ignoreChanges, ['node', 'endpoint', 'clientConfiguration', 'timeouts']);
    assert.deepEqual(dependsOn, ['k8s-ctrl-1-config']);
  });

  it('gets the kubeconfig after the bootstrap', () => {
    assert.deepEqual(recording.get('prox-ops-kubeconfig').dependsOn, ['prox-ops-bootstrap']);
  });
});
