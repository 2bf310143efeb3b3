import assert from 'node:assert/strict';
import { type EarlierCluster, SKIP_POLICIES, WORKERS } from '../../compat/earlierCluster';
import { encryptedVolume, luks } from '../../support/encryption';
import { generations, setKey } from '../../support/engine-cluster';
import { assertAllTagged, ownershipTags } from '../../support/ownershipTags';

const CONTROL = 'lab-ctrl-1';
const [UNDONE, OLDER_FORM, ...UNUSED] = WORKERS;
const FAST = ['--yes', ...SKIP_POLICIES];
const ENCRYPTED = [encryptedVolume('STATE'), encryptedVolume('EPHEMERAL')];
const PHOTOS = {
  apiVersion: 'v1alpha1',
  kind: 'UserVolumeConfig',
  name: 'photos',
  provisioning: { diskSelector: { match: '!system_disk' }, minSize: '1GB' },
};

/**
 * Needs an empty lab with release 0.4.0, which builds a control plane and two workers, and turns on encryption for each. Leaves
 * that cluster healthy, with the current release and with unused templates of Talos v1.12.5 in slot b.
 */
export function testUnbootable(lab: () => EarlierCluster): void {
  let cluster: EarlierCluster;

  const patch = (node: string, ...patches: object[]): void => cluster.set(['nodes', node, 'patches'], patches);
  const stops = (): number =>
    cluster.engine.lab.world.events.all().filter(({ type }) => type === 'machine.down').length;

  before(async () => {
    cluster = lab();
    cluster.install('earlier');
    await cluster.describe();
    for (const name of UNUSED) setKey(cluster.engine, `nodes.${name}`, undefined);
    cluster.set(['rollout'], { healthPasses: 1, watchTime: 0, firstWatchTime: 0 });
    patch(UNDONE, PHOTOS);
    await cluster.succeeds('up', ...FAST);
    await cluster.succeeds('secrets', 'export', 'secrets-copy.yaml');
    patch(CONTROL, ...ENCRYPTED);
    patch(UNDONE, ...ENCRYPTED, { ...PHOTOS, filesystem: { type: 'ext4' } });
    patch(OLDER_FORM, { machine: { systemDiskEncryption: { state: luks() } } });
    await cluster.succeeds('roll', ...FAST);
    assert.deepEqual(
      ownershipTags(cluster.engine).flatMap(({ tags }) => tags),
      [],
    );
    cluster.install('current');
  });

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

  it('saves a node without a boot when the change is undone, and tags all VMs, templates and holders meanwhile', async () => {
    const before = [stops(), generations(cluster.engine)];
    patch(UNDONE, PHOTOS);
    cluster.set(['releases', 'b'], { talos: 'v1.12.5', kubernetes: 'v1.34.1' });
    await cluster.succeeds('up', ...FAST);
    assert.deepEqual([stops(), generations(cluster.engine)], before);
    assertAllTagged(cluster.engine);
    const { code, output } = await cluster.pulumi('preview', '--expect-no-changes');
    assert.equal(code, 0, output);
  });

  it('saves a node with a new VM, also its only control plane, and tags that VM', async () => {
    const before = generations(cluster.engine);
    await cluster.succeeds('roll', '--replace', OLDER_FORM, CONTROL, ...FAST);
    for (const node of [OLDER_FORM, CONTROL]) assert.notEqual(generations(cluster.engine)[node], before[node]);
    assertAllTagged(cluster.engine);
  });

  it('is then healthy after all machines were off', async () => {
    await cluster.succeeds('shutdown', '--yes');
    await cluster.succeeds('start');
    await cluster.succeeds('health', '--wait');
  });
}
