import assert from 'node:assert/strict';
import { encryptedVolume, luks } from '../support/encryption';
import { editStack, generations } from '../support/engine-cluster';
import { EarlierCluster, WORKERS } from '../compat/earlierCluster';
import { RELEASES } from '../compat/releases';

const CONTROL = 'lab-ctrl-1';
const [UNDONE, OLDER_FORM, ...UNUSED] = WORKERS;
const TOMORROW = new Date(Date.now() + 86_400_000).toISOString().slice(0, 10);
const FAST = ['--yes', '--skip-policies', `${TOMORROW}: other tests check them`];
const ENCRYPTED = [encryptedVolume('STATE'), encryptedVolume('EPHEMERAL')];
const PHOTOS = {
  apiVersion: 'v1alpha1',
  kind: 'UserVolumeConfig',
  name: 'photos',
  provisioning: { diskSelector: { match: '!system_disk' }, minSize: '1GB' },
};

// Each test continues where the one before has ended.
describe('a cluster in which release 0.4.0 has turned on encryption for every node', function () {
  this.timeout(1_200_000);
  let cluster: EarlierCluster;

  const patch = (node: string, ...patches: object[]): void => cluster.set(['nodes', node, 'patches'], patches);
  const stops = (): number =>
    cluster.engine.lab.world.events.all().filter(({ type }) => type === 'machine.down').length;

  before(async () => {
    cluster = await EarlierCluster.start(RELEASES['0.4.0']);
    cluster.install('earlier');
    await cluster.describe();
    editStack(cluster.engine, (document, nodes) => UNUSED.forEach((name) => document.deleteIn([...nodes, name])));
    cluster.set(['rollout'], { healthPasses: 1, watchTime: 0, firstWatchTime: 0 });
    patch(UNDONE, PHOTOS);
    await cluster.succeeds('up', ...FAST);
    await cluster.succeeds('secrets', 'export', 'secrets-copy.yaml');
    patch(CONTROL, ...ENCRYPTED);
    patch(UNDONE, ...ENCRYPTED, { ...PHOTOS, filesystem: { type: 'ext4' } });
    patch(OLDER_FORM, { machine: { systemDiskEncryption: { state: luks() } } });
    await cluster.succeeds('roll', ...FAST);
    cluster.install('current');
  });
  after(() => cluster?.engine.close());

  async function says(exitCode: number, args: string[], ...patterns: RegExp[]): Promise<void> {
    const { code, output } = await cluster.proxOps(...args);
    assert.equal(code, exitCode, output);
    for (const pattern of patterns) assert.match(output.replaceAll(/\s+/g, ' '), pattern);
  }

  for (const [command, exitCode] of Object.entries({ plan: 0, health: 2, verify: 2 }))
    it(`hears from ${command} that no node will boot, and what saves each`, () =>
      says(
        exitCode,
        [command],
        ...[CONTROL, UNDONE].map((node) => new RegExp(`${node} will not boot again`)),
        /Keep lab-work-1 running\. Undo that change/,
        /lab-work-2 may not boot again/,
      ));

  it('stops no machine that would not come back', async () => {
    const before = stops();
    await says(2, ['shutdown', '--yes'], /lab-ctrl-1 will not boot again/);
    await says(2, ['reboot', OLDER_FORM, '--yes'], /lab-work-2 may not boot again/);
    await says(2, ['roll', '--replace', UNDONE, ...FAST], /lab-work-1 will lack a volume/);
    assert.equal(stops(), before);
  });

  it('saves a node with a new VM, also its only control plane', async () => {
    const before = generations(cluster.engine);
    for (const node of [OLDER_FORM, CONTROL]) {
      await cluster.succeeds('roll', '--replace', node, ...FAST);
      assert.notEqual(generations(cluster.engine)[node], before[node]);
    }
  });

  it('saves a node without a boot when the change is undone', async () => {
    const before = stops();
    patch(UNDONE, PHOTOS);
    await cluster.succeeds('up', ...FAST);
    assert.equal(stops(), before);
  });

  it('is then healthy after all machines were off', async () => {
    await cluster.succeeds('shutdown', '--yes');
    await cluster.succeeds('start');
    await cluster.succeeds('health', '--wait');
  });
});
